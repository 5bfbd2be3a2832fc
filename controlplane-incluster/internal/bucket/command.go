// SPDX-License-Identifier: Apache-2.0

package bucket

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"time"

	"github.com/spf13/pflag"
	"gocloud.dev/blob"
	_ "gocloud.dev/blob/azureblob"             // azblob://
	_ "gocloud.dev/blob/gcsblob"               // gs://
	_ "gocloud.dev/blob/s3blob"                // s3://
	_ "golang.org/x/crypto/x509roots/fallback" // The image has no CAs.

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/instance"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/snapshots"
)

// commandTimeout limits a subcommand, because some cloud SDKs retry forever.
const commandTimeout = 30 * time.Minute

// envVarName matches the Secret keys that are exported as environment variables.
var envVarName = regexp.MustCompile(`^[A-Z][A-Z0-9_]*$`)

// Run runs a subcommand with its arguments.
func Run(ctx context.Context, args []string) error {
	if len(args) == 0 {
		return errors.New("specify a subcommand, such as " + snapshots.BucketUpload + " or " + snapshots.BucketDownload)
	}
	flags := pflag.NewFlagSet(args[0], pflag.ContinueOnError)
	url := flags.String("url", "", "URL of the bucket.")
	credentials := flags.String("credentials", "", "Directory with one file per credential environment variable.")
	volume := flags.String("volume", "", "Local directory for snapshots.")
	work := flags.String("work", "", "Directory with the snapshot metadata.")
	name := flags.String("snapshot", "", "Snapshot to restore.")
	keep := flags.Int("keep", 0, "Number of verified snapshots to retain.")
	days := flags.Int("keep-days", 0, "Number of days whose first snapshot is also retained.")
	dir := flags.String("dir", "", "Directory to list.")
	report := flags.String("report", "", "File to which the listing is written for the manager.")
	timeout := flags.Duration("timeout", commandTimeout, "Time limit for the subcommand.")
	if err := flags.Parse(args[1:]); err != nil {
		return err
	}
	if err := instance.CheckNamespace(os.Getenv); err != nil {
		return err
	}
	if err := exportCredentials(*credentials); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, *timeout)
	defer cancel()
	opened, err := blob.OpenBucket(ctx, *url)
	if err != nil {
		return fmt.Errorf("opening bucket %s: %w", *url, err)
	}
	defer func() { _ = opened.Close() }()
	store, err := New(opened, os.Getenv(snapshots.EnvEncryptionKey))
	if err != nil {
		return err
	}
	switch args[0] {
	case snapshots.CommandList:
		return snapshots.WriteListing(ctx, store, *dir, *report)
	case snapshots.CommandCheckLatest:
		return snapshots.CheckLatest(ctx, store, *dir, *name)
	case snapshots.BucketDownload:
		return store.Download(ctx, *volume, *name)
	}
	info, err := snapshots.ReadInfo(*work)
	switch {
	case err != nil:
		return err
	case args[0] == snapshots.BucketUpload:
		return store.Upload(ctx, *volume, info.Name)
	case args[0] == snapshots.BucketMarkVerified:
		return snapshots.MarkVerified(ctx, store, info.Name, snapshots.Retention{Latest: *keep, Days: *days})
	}
	return errors.New("unknown subcommand " + args[0])
}

// exportCredentials sets environment variables for the cloud SDKs from the files of a mounted Secret.
func exportCredentials(dir string) error {
	files, err := os.ReadDir(dir)
	if err != nil {
		return fmt.Errorf("reading credentials: %w", err)
	}
	for _, file := range files {
		if !envVarName.MatchString(file.Name()) {
			continue
		}
		value, err := os.ReadFile(filepath.Join(dir, file.Name())) //nolint:gosec // The path comes from the pod template.
		if err == nil {
			err = os.Setenv(file.Name(), string(value))
		}
		if err != nil {
			return fmt.Errorf("reading credentials: %w", err)
		}
	}
	return nil
}
