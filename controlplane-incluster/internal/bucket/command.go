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

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/snapshots"
)

// patience bounds what is done with a bucket: some libraries try for ever.
const patience = 30 * time.Minute

// variable is how the libraries of the clouds name what they read.
var variable = regexp.MustCompile(`^[A-Z][A-Z0-9_]*$`)

// Run runs a subcommand with its arguments.
func Run(ctx context.Context, args []string) error {
	if len(args) == 0 {
		return errors.New(
			"name a command: " + snapshots.BucketUpload + ", " + snapshots.BucketMarkVerified + " or " + snapshots.BucketDownload,
		)
	}
	flags := pflag.NewFlagSet(args[0], pflag.ContinueOnError)
	url := flags.String("url", "", "URL of the bucket.")
	credentials := flags.String("credentials", "", "Folder with a file for each variable with which to sign in.")
	volume := flags.String("volume", "", "Folder that keeps snapshots in this pod.")
	work := flags.String("work", "", "Folder that tells which snapshot was taken.")
	name := flags.String("snapshot", "", "Snapshot to fetch.")
	keep := flags.Int("keep", 0, "How many proven snapshots stay.")
	if err := flags.Parse(args[1:]); err != nil {
		return err
	}
	if err := signIn(*credentials); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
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
	if args[0] == snapshots.BucketDownload {
		return store.Download(ctx, *volume, *name)
	}
	taken, err := snapshots.ReadInfo(*work)
	switch {
	case err != nil:
		return err
	case args[0] == snapshots.BucketUpload:
		return store.Upload(ctx, *volume, taken.Name)
	case args[0] == snapshots.BucketMarkVerified:
		return store.MarkVerified(ctx, taken.Name, *keep)
	}
	return errors.New("there is no command " + args[0])
}

// signIn gives the libraries of the clouds the variables that a Secret holds.
func signIn(dir string) error {
	files, err := os.ReadDir(dir)
	if err != nil {
		return fmt.Errorf("reading credentials: %w", err)
	}
	for _, file := range files {
		if !variable.MatchString(file.Name()) {
			continue
		}
		value, err := os.ReadFile(filepath.Join(dir, file.Name())) //nolint:gosec // The pod's template names the folder.
		if err == nil {
			err = os.Setenv(file.Name(), string(value))
		}
		if err != nil {
			return fmt.Errorf("reading credentials: %w", err)
		}
	}
	return nil
}
