// SPDX-License-Identifier: Apache-2.0

// Package snapshots is what all who take, prove, keep and restore snapshots of etcd have to agree on: names, what comes with the data,
// and which ones are deleted.
package snapshots

import (
	"encoding/json"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/k0smotron/k0smotron/shared/pki"
)

// ProvenSuffix is that of an empty file beside a snapshot that is proven.
const VerifiedSuffix = ".verified"

// The program for buckets, which is beside the manager in its image: its subcommands, and the variable with the key for encryption.
const (
	// BucketKeep puts the snapshot that was just taken into the bucket.
	BucketUpload = "upload"
	// BucketProven notes that it is proven.
	BucketMarkVerified = "mark-verified"
	// BucketFetch gets one for a restore.
	BucketDownload = "download"
	// BucketKey is the variable.
	EnvEncryptionKey = "ENCRYPTION_KEY"
)

const (
	suffix = ".db"
	// nameOfTime sorts as the times do.
	nameOfTime = "20060102T150405Z"
	// fileTaken tells in a pod which snapshot was taken there.
	fileTaken = "snapshot.json"
)

// RecordKey is where an etcd keeps the [Record] of its cluster: outside of all that an API server reads.
const RecordKey = "k0smotron.io/cluster"

// Record is what a cluster needs besides its data. It is kept among them, so that a snapshot is enough to bring the cluster back.
type Record struct {
	// Storage identifies the data: the UID of the namespace kube-system.
	Storage string `json:"storage"`
	// Prefix is what the keys of the cluster begin with.
	Prefix string `json:"prefix"`
	// Pairs are the CAs and the keys of ServiceAccounts. That of etcd is not among them: nobody else knows it.
	Pairs map[pki.Purpose]pki.Pair `json:"pairs"`
}

// Taken describes a snapshot.
type Info struct {
	// Name is its path where it is kept.
	Name string `json:"name"`
	// Size is that of its file in bytes.
	Size int64 `json:"size"`
	// Revision is one that it holds, and Keys is how many keys there were then.
	Revision int64 `json:"revision"`
	Keys     int64 `json:"keys"`
}

// Write leaves it for the containers that follow.
func (t Info) Write(dir string) error {
	text, err := json.Marshal(t)
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, fileTaken), text, 0o600)
	}
	if err != nil {
		return fmt.Errorf("telling which snapshot was taken: %w", err)
	}
	return nil
}

// ReadTaken reads what Write has left.
func ReadInfo(dir string) (Info, error) {
	taken := Info{}
	text, err := os.ReadFile(filepath.Join(dir, fileTaken)) //nolint:gosec // The pod's template names the folder.
	if err == nil {
		err = json.Unmarshal(text, &taken)
	}
	if err != nil {
		return Info{}, fmt.Errorf("reading which snapshot was taken: %w", err)
	}
	return taken, nil
}

// Name is that of the file for a snapshot: its time and its revision. Names sort as the times do.
func Name(taken time.Time, revision int64) string {
	return fmt.Sprintf("%s-%d%s", taken.UTC().Format(nameOfTime), revision, suffix)
}

// Revision is that in such a name. Others, such as those that a user gives, are false.
func Revision(file string) (int64, bool) {
	name, isSnapshot := strings.CutSuffix(path.Base(file), suffix)
	taken, revision, _ := strings.Cut(name, "-")
	_, wrong := time.Parse(nameOfTime, taken)
	number, err := strconv.ParseInt(revision, 10, 64)
	return number, isSnapshot && wrong == nil && err == nil
}

// Sorted finds the snapshots that we have taken among all files of a folder, the oldest first.
func Sorted(files []string) (unproven, proven []string) {
	files = slices.Sorted(slices.Values(files))
	for _, file := range files {
		_, ours := Revision(file)
		_, isProven := slices.BinarySearch(files, file+VerifiedSuffix)
		switch {
		case !ours:
		case isProven:
			proven = append(proven, file)
		default:
			unproven = append(unproven, file)
		}
	}
	return unproven, proven
}

// Surplus are the proven ones that go when one more is: the oldest but keep, never one that is newer than this.
func Expired(files []string, proven string, keep int) []string {
	_, all := Sorted(files)
	all = slices.DeleteFunc(all, func(other string) bool { return other > proven })
	return all[:max(0, len(all)-keep)]
}

// Failed are those that were never proven, but for the last one: so failures do not fill the place.
func Failed(files []string) []string {
	unproven, _ := Sorted(files)
	return unproven[:max(0, len(unproven)-1)]
}

// Bump is how many revisions a snapshot skips when it is restored.
func RevisionBump(file string, now time.Time) int64 {
	taken, _ := Revision(strings.TrimSuffix(file, ".age")) // As it is called in a bucket.
	return RevisionsToSkip(taken, now)
}

// Skip is how many revisions data skip that may be old. Whoever watches the cluster has seen later ones than they have, and would
// hear nothing until they come again. So it goes on from the time in microseconds: nobody writes more than one revision in each, and
// this may be done more than once, with any old data.
func RevisionsToSkip(last int64, now time.Time) int64 {
	return max(now.UnixMicro()-last, time.Second.Microseconds()) // Clocks may go back.
}
