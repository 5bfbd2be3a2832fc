// SPDX-License-Identifier: Apache-2.0

package pod

import (
	"context"
	"os"

	"github.com/spf13/pflag"

	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
)

func listCommand(flags *pflag.FlagSet) func(context.Context) error {
	volume := flags.String("volume", "", "Directory that stores the snapshots.")
	dir := flags.String("dir", "", "Subdirectory to list.")
	report := flags.String("report", "", "File to which the listing is written for the manager.")
	return func(ctx context.Context) error {
		store := snapshots.SealedVolume{
			Volume: snapshots.Volume(*volume), Available: snapshots.AgeKeyIDs(os.Getenv(snapshots.EnvEncryptionKey)),
		}
		return snapshots.WriteListing(ctx, store, *dir, *report)
	}
}

func checkLatestCommand(flags *pflag.FlagSet) func(context.Context) error {
	volume := flags.String("volume", "", "Directory that stores the snapshots.")
	dir := flags.String("dir", "", "Subdirectory to search for newer snapshots.")
	name := flags.String("snapshot", "", "Snapshot that is about to be restored.")
	return func(ctx context.Context) error {
		return snapshots.CheckLatest(ctx, snapshots.Volume(*volume), *dir, *name)
	}
}
