// SPDX-License-Identifier: Apache-2.0

package snapshots

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"

	"github.com/k0smotron/k0smotron/shared/record"
)

// Subcommands that exist for both volumes and buckets.
const (
	// CommandList runs [WriteListing].
	CommandList = "list-snapshots"
	// CommandCheckLatest runs [CheckLatest].
	CommandCheckLatest = "check-latest"
)

// MaxListed is the number of snapshots that fit in a container's termination message of 4096 bytes.
const MaxListed = 50

// Store is a volume or bucket. All names are relative to its root.
type Store interface {
	// List returns the size in bytes of each file below dir. A missing directory is empty.
	List(ctx context.Context, dir string) (map[string]int64, error)
	// Touch creates a marker file.
	Touch(ctx context.Context, name string) error
	// Remove deletes snapshots and their markers.
	Remove(ctx context.Context, names []string) error
	// Readable reports whether a snapshot can be opened with the available keys and permissions.
	Readable(ctx context.Context, name string) (bool, error)
}

// Listing is the termination message of a check. Snapshots are sorted oldest first.
type Listing struct {
	Snapshots []Listed `json:"snapshots"`
}

// ListingFormat returns the format of a [Listing].
func ListingFormat() record.Format[Listing] {
	return record.Format[Listing]{Key: "listing", Version: 1}
}

// Listed is a verified snapshot that exists in a store.
type Listed struct {
	// File is the name without the directory.
	File string `json:"f"`
	// Size is in bytes, including any encryption overhead.
	Size       int64 `json:"s"`
	Unreadable bool  `json:"u,omitempty"`
}

// MarkVerified marks a snapshot as verified and deletes the expired snapshots in its directory.
func MarkVerified(ctx context.Context, store Store, name string, retention Retention) error {
	files, err := store.List(ctx, path.Dir(name))
	if err != nil {
		return err
	}
	if _, exists := files[name]; !exists {
		return errors.New("the snapshot was deleted during verification")
	}
	if err := store.Touch(ctx, name+VerifiedSuffix); err != nil {
		return fmt.Errorf("marking the snapshot as verified: %w", err)
	}
	files[name+VerifiedSuffix] = 0
	return store.Remove(ctx, retention.Expired(verifiedAmong(files), name))
}

// WriteListing writes the newest [MaxListed] verified snapshots in dir to the file report, as a [Listing].
func WriteListing(ctx context.Context, store Store, dir, report string) error {
	files, err := store.List(ctx, dir)
	if err != nil {
		return err
	}
	verified, listing := verifiedAmong(files), []Listed{}
	for _, name := range verified[max(0, len(verified)-MaxListed):] {
		readable, err := store.Readable(ctx, name)
		if err != nil {
			return err
		}
		listing = append(listing, Listed{File: path.Base(name), Size: files[name], Unreadable: !readable})
	}
	return writeRecord(report, ListingFormat().Encode(Listing{Snapshots: listing}))
}

// CheckLatest returns an error that names the newest verified snapshot below dir if it is newer than snapshot.
func CheckLatest(ctx context.Context, store Store, dir, snapshot string) error {
	files, err := store.List(ctx, dir)
	if err != nil {
		return err
	}
	latest := slices.MaxFunc(append([]string{snapshot}, verifiedAmong(files)...), func(a, b string) int {
		return Time(a).Compare(Time(b))
	})
	if latest == snapshot {
		return nil
	}
	return fmt.Errorf("a Cluster with this name has the newer snapshot %s in its backup location; specify that "+
		"snapshot in spec.restoreFrom, or set spec.restoreFrom.newerSnapshots to Ignore to start without the newer data",
		latest)
}

func writeRecord(file, text string) error {
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		return fmt.Errorf("writing %s: %w", file, err)
	}
	return nil
}

func verifiedAmong(files map[string]int64) []string {
	_, verified := Sorted(slices.Collect(maps.Keys(files)))
	return verified
}
