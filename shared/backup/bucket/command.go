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
	"k8s.io/utils/clock"

	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/backup/staged"
	"github.com/k0smotron/k0smotron/shared/command"
)

// commandTimeout limits a subcommand, because some cloud SDKs retry forever.
const commandTimeout = 30 * time.Minute

// envVarName matches the Secret keys that are exported as environment variables.
var envVarName = regexp.MustCompile(`^[A-Z][A-Z0-9_]*$`)

// options are the flags of all subcommands.
type options struct {
	url, credentials, volume, work, snapshot, dir, report string

	retention        snapshots.Retention
	timeout          time.Duration
	staging          Staging
	requireSignedURL bool
}

func (o *options) parse(name string, args []string) error {
	flags := pflag.NewFlagSet(name, pflag.ContinueOnError)
	flags.StringVar(&o.url, "url", "", "URL of the bucket.")
	flags.StringVar(&o.credentials, "credentials", "", "Directory with one file per credential environment variable.")
	flags.StringVar(&o.volume, "volume", "", "Local directory for snapshots.")
	flags.StringVar(&o.work, "work", "", "Directory with the snapshot metadata.")
	flags.StringVar(&o.snapshot, "snapshot", "", "Snapshot to restore.")
	flags.IntVar(&o.retention.Latest, "keep", 0, "Number of verified snapshots to retain.")
	flags.IntVar(&o.retention.Days, "keep-days", 0, "Number of days whose first snapshot is also retained.")
	flags.StringArrayVar(&o.retention.Pinned, "pin", nil, "Snapshot that must be retained.")
	flags.StringVar(&o.dir, "dir", "", "Directory to list.")
	flags.StringVar(&o.report, "report", "", "File to which the listing is written for the manager.")
	flags.DurationVar(&o.timeout, "timeout", commandTimeout, "Time limit for the subcommand.")
	flags.StringVar(&o.staging.Copy, "copy", "", "Name of the copy that a machine downloads.")
	flags.StringVar(
		&o.staging.Target.Storage,
		"storage",
		"",
		"Required UID of the kube-system namespace; empty accepts any UID.",
	)
	flags.StringVar(&o.staging.Target.Prefix, "prefix", "", "Required etcd key prefix.")
	flags.BoolVar(
		&o.requireSignedURL,
		"require-signed-url",
		false,
		"Verify that a machine could download from the bucket.",
	)
	return flags.Parse(args)
}

// Run runs a subcommand with its arguments.
func Run(ctx context.Context, args []string) error {
	if len(args) == 0 {
		return errors.New("specify a subcommand, such as " + snapshots.BucketUpload + " or " + snapshots.BucketDownload)
	}
	var o options
	if err := errors.Join(command.CheckNamespace(os.Getenv), o.parse(args[0], args[1:])); err != nil {
		return err
	}
	if err := exportCredentials(o.credentials); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, o.timeout)
	defer cancel()
	opened, err := blob.OpenBucket(ctx, o.url)
	if err != nil {
		return fmt.Errorf("opening bucket %s: %w", o.url, err)
	}
	defer func() { _ = opened.Close() }()
	store, err := New(opened, os.Getenv(snapshots.EnvEncryptionKey))
	if err != nil {
		return err
	}
	switch args[0] {
	case snapshots.CommandList:
		return snapshots.WriteListing(ctx, store, o.dir, o.report)
	case snapshots.CommandCheckLatest:
		return snapshots.CheckLatest(ctx, store, o.dir, o.snapshot)
	case staged.CommandStage:
		return o.stage(ctx, store)
	case staged.CommandUnstage:
		return store.Unstage(ctx, o.staging.Copy)
	case snapshots.BucketDownload:
		return store.Download(ctx, o.volume, o.snapshot)
	}
	info, err := snapshots.ReadInfo(o.work)
	if err == nil && o.requireSignedURL {
		err = store.CheckSignedURL(ctx, info.Name)
	}
	switch {
	case err != nil:
		return err
	case args[0] == snapshots.BucketUpload:
		return store.Upload(ctx, o.volume, info.Name)
	case args[0] == snapshots.BucketMarkVerified:
		return snapshots.MarkVerified(ctx, store, info.Name, o.retention)
	}
	return errors.New("unknown subcommand " + args[0])
}

func (o *options) stage(ctx context.Context, store *Store) error {
	in := o.staging
	in.Snapshot, in.Dir, in.Key, in.Target.Now = o.snapshot, o.volume, staged.Key(
		os.Getenv(staged.EnvKey),
	), clock.RealClock{}.Now()
	report, err := store.Stage(ctx, in)
	if err == nil {
		_, err = fmt.Fprintln(os.Stdout, in.Key.Seal(report))
	}
	return err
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
