// SPDX-License-Identifier: Apache-2.0

// Package pod holds the subcommands of the manager that guard, save and restore the data of a control plane from inside of its
// pods. They run once, beside every k0s and etcd image, and need no shell. What runs all the time is in package sidecar.
package pod

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/sidecar"
	"github.com/k0smotron/k0smotron/shared/pki"
)

const (
	// questionTime bounds one question to etcd.
	questionTime = 4 * time.Second
	// partSuffix marks a file that is not whole yet.
	partSuffix = ".part"
	modeFolder = 0o755
	modeFile   = 0o600
)

func commands() sidecar.Commands {
	return sidecar.Commands{
		"check-data": guardCommand, "claim-prefix": claimCommand,
		"snapshot": snapshotCommand, "verify": proveCommand, "remove": removeCommand, "install-data": restoredCommand,
	}
}

// IsCommand tells whether the arguments of the program call a subcommand.
func IsCommand(args []string) bool { return commands().Has(args) }

// Run runs a subcommand with its arguments.
func Run(ctx context.Context, args []string) error { return commands().Run(ctx, args) }

func readPair(dir string, purpose pki.Purpose) (pki.Pair, error) {
	files := purpose.Files()
	cert, certErr := os.ReadFile(filepath.Join(dir, files.Cert)) //nolint:gosec // The pod's template names the folder.
	key, keyErr := os.ReadFile(filepath.Join(dir, files.Key))    //nolint:gosec // As above.
	if err := errors.Join(certErr, keyErr); err != nil {
		return pki.Pair{}, fmt.Errorf("reading the pair %q of the cluster: %w", purpose, err)
	}
	return pki.Pair{Cert: cert, Key: key}, nil
}

// sync makes the names in a folder durable.
func sync(path string) error {
	dir, err := os.Open(path) //nolint:gosec // The pod's template names the folder.
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
