// SPDX-License-Identifier: Apache-2.0

// Package pod implements the one-shot subcommands that check, back up and restore a control plane's data. They run in init
// containers and Jobs, and need no shell or tools from the k0s and etcd images. Package sidecar has the long-running ones.
package pod

import (
	"context"
	"time"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/pod/archive"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/command"
)

const (
	// requestTimeout limits one etcd request.
	requestTimeout = 4 * time.Second
	modeFile       = 0o600
)

func commands() command.Commands {
	return command.Commands{
		"check-data": checkDataCommand, "claim-prefix": claimPrefixCommand, "unpack-components": unpackCommand,
		"snapshot": snapshotCommand, "verify": verifyCommand, "remove": removeCommand, "install-data": installDataCommand,
		snapshots.CommandList: listCommand, snapshots.CommandCheckLatest: checkLatestCommand,
		"prepare-verify": prepareVerifyCommand, "import-archive": archive.Command,
	}
}

// IsCommand reports whether args starts with a subcommand of this package.
func IsCommand(args []string) bool { return commands().Has(args) }

// Run runs a subcommand with its arguments.
func Run(ctx context.Context, args []string) error { return commands().Run(ctx, args) }
