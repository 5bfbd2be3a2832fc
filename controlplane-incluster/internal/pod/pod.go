// SPDX-License-Identifier: Apache-2.0

// Package pod implements the one-shot subcommands that check, back up and restore a control plane's data. They run in init
// containers and Jobs, and need no shell or tools from the k0s and etcd images. Package sidecar has the long-running ones.
package pod

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/pod/sidecar"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/pki"
)

const (
	// requestTimeout limits one etcd request.
	requestTimeout = 4 * time.Second
	modeDir        = 0o755
	modeFile       = 0o600
)

func commands() sidecar.Commands {
	return sidecar.Commands{
		"check-data": checkDataCommand, "claim-prefix": claimPrefixCommand, "unpack-components": unpackCommand,
		"snapshot": snapshotCommand, "verify": verifyCommand, "remove": removeCommand, "install-data": installDataCommand,
		snapshots.CommandList: listCommand, snapshots.CommandCheckLatest: checkLatestCommand,
		"prepare-verify": prepareVerifyCommand,
	}
}

// IsCommand reports whether args starts with a subcommand of this package.
func IsCommand(args []string) bool { return commands().Has(args) }

// Run runs a subcommand with its arguments.
func Run(ctx context.Context, args []string) error { return commands().Run(ctx, args) }

func readPair(dir string, purpose pki.Purpose) (pki.Pair, error) {
	files := purpose.Files()
	cert, certErr := os.ReadFile(filepath.Join(dir, files.Cert)) //nolint:gosec // The path comes from the pod template.
	key, keyErr := os.ReadFile(filepath.Join(dir, files.Key))    //nolint:gosec // As above.
	if err := errors.Join(certErr, keyErr); err != nil {
		return pki.Pair{}, fmt.Errorf("reading key pair %q: %w", purpose, err)
	}
	return pki.Pair{Cert: cert, Key: key}, nil
}

// syncDir flushes a directory's entries to disk.
func syncDir(path string) error {
	dir, err := os.Open(path) //nolint:gosec // The path comes from the pod template.
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
