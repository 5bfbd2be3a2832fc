// SPDX-License-Identifier: Apache-2.0

// Package k0s selects the lab's k0s binary and builds the images for hosted control planes.
//
// It tries three sources in order: the file in K0S_BINARY, the official release, and the lab's stand-in. The stand-in
// exists only so that the lab works offline, and is always identified as such in the output.
package k0s

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/k0smotron/k0smotron/e2e/fetch"
	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

// Version is the k0s version that the lab uses unless BinaryEnvVar provides another.
const Version = "v1.36.3+k0s.2"

// BinaryEnvVar is the environment variable with the path of the k0s binary to use.
const BinaryEnvVar = "K0S_BINARY"

// NextBinaryEnvVar is the environment variable with the path of a different k0s version for upgrade scenarios.
const NextBinaryEnvVar = "K0S_NEXT_BINARY"

// PreviousBinaryEnvVar is the environment variable with the path of a k0s release of the previous minor version. The
// minor upgrade scenarios start from it.
const PreviousBinaryEnvVar = "K0S_PREVIOUS_BINARY"

// standInEnvVar selects the stand-in without trying the download.
const standInEnvVar = "K0S_STAND_IN"

// Binary is a k0s executable.
type Binary struct {
	// Path is the executable on this host.
	Path string
	// Version is the output of `k0s version`.
	Version string
	// Origin is a human-readable description of the source.
	Origin string
	// StandIn is true for the stand-in, which supports only one controller per cluster.
	StandIn bool
}

// Find returns the k0s binary to use, downloading it if necessary. It selects the stand-in only on request or if the host
// is offline. Any other download failure, including a timeout, is an error.
func Find(ctx context.Context, p layout.Paths) (Binary, error) {
	if binary, found, err := FromEnv(ctx, BinaryEnvVar); found || err != nil {
		return binary, err
	}
	if os.Getenv(standInEnvVar) != "" {
		return buildStandIn(ctx, p, standInEnvVar+" is set")
	}
	binary, err := downloadRelease(ctx, filepath.Join(p.Cache, "k0s-official"))
	if fetch.IsOffline(err) {
		return buildStandIn(
			ctx,
			p,
			fmt.Sprintf("%s is not set and the host is offline: %v", BinaryEnvVar, errors.Unwrap(err)),
		)
	}
	if err != nil {
		return Binary{}, fmt.Errorf("downloading k0s: %w; retry, set %s to the path of a k0s binary, "+
			"or set %s=1 to use a stand-in for k0s", err, BinaryEnvVar, standInEnvVar)
	}
	return binary, nil
}

// FromEnv returns the binary whose path is in an environment variable. found is false if the variable is not set.
func FromEnv(ctx context.Context, variable string) (binary Binary, found bool, err error) {
	if os.Getenv(variable) == "" {
		return Binary{}, false, nil
	}
	path, err := filepath.Abs(os.Getenv(variable))
	if err != nil {
		return Binary{}, false, fmt.Errorf("resolving %s: %w", variable, err)
	}
	version, err := versionOf(ctx, path)
	if err != nil {
		return Binary{}, false, fmt.Errorf("getting the version of %s=%s: %w", variable, path, err)
	}
	return Binary{Path: path, Version: version, Origin: "k0s " + version + " from " + variable}, true, nil
}

// DefaultImages returns the names of the images that the binary deploys by default, or nil for the stand-in.
func (b Binary) DefaultImages(ctx context.Context) ([]string, error) {
	if b.StandIn {
		return nil, nil
	}
	names, err := command.Output(ctx, b.Path, "airgap", "list-images", "--all")
	return strings.Fields(names), err
}

func versionOf(ctx context.Context, path string) (string, error) {
	version, err := command.Output(ctx, path, "version")
	return strings.TrimSpace(version), err
}

func buildStandIn(ctx context.Context, p layout.Paths, reason string) (Binary, error) {
	path := filepath.Join(p.Cache, "bin", "lab", "k0sstandin")
	err := command.Run(ctx, "env", "CGO_ENABLED=0", "go", "build", "-C", filepath.Join(p.Repo, "e2e"),
		"-trimpath", "-buildvcs=false", "-ldflags=-s -w", "-o", path, "./lab/k0sstandin")
	if err != nil {
		return Binary{}, fmt.Errorf("building the stand-in for k0s: %w", err)
	}
	return Binary{
		Path: path, Version: Version, StandIn: true,
		Origin: "a stand-in for k0s (" + reason + ")",
	}, nil
}
