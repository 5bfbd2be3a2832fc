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

	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

// Version is the k0s version that the lab runs and that its manifests specify.
const Version = "v1.36.3+k0s.2"

// BinaryEnvVar is the environment variable with the path of the k0s binary to use.
const BinaryEnvVar = "K0S_BINARY"

// NextBinaryEnvVar is the environment variable with the path of a different k0s version for upgrade scenarios.
const NextBinaryEnvVar = "K0S_NEXT_BINARY"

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

// Find returns the k0s binary to use, downloading it or building the stand-in if necessary.
func Find(ctx context.Context, p layout.Paths) (Binary, error) {
	if path := os.Getenv(BinaryEnvVar); path != "" {
		return fromPath(ctx, path)
	}
	binary, err := downloadRelease(ctx, release(layout.Arch()), filepath.Join(p.Cache, "k0s-official"))
	if err == nil {
		return binary, nil
	}
	if !errors.Is(err, errUnreachable) {
		return Binary{}, err
	}
	return buildStandIn(ctx, p)
}

// fromPath returns the binary at path. It rejects any version other than Version, which would cause obscure failures
// later.
func fromPath(ctx context.Context, path string) (Binary, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return Binary{}, fmt.Errorf("resolving %s: %w", BinaryEnvVar, err)
	}
	version, err := versionOf(ctx, path)
	if err != nil {
		return Binary{}, fmt.Errorf("getting the version of %s=%s: %w", BinaryEnvVar, path, err)
	}
	if version != Version {
		return Binary{}, fmt.Errorf("%s=%s is k0s %s, but the lab requires %s", BinaryEnvVar, path, version, Version)
	}
	return Binary{Path: path, Version: Version, Origin: "k0s " + Version + " from " + BinaryEnvVar}, nil
}

// Next returns the k0s binary for upgrade scenarios. found is false if NextBinaryEnvVar is not set.
func Next(ctx context.Context) (next Binary, found bool, err error) {
	path := os.Getenv(NextBinaryEnvVar)
	if path == "" {
		return Binary{}, false, nil
	}
	version, err := versionOf(ctx, path)
	if err != nil {
		return Binary{}, false, fmt.Errorf("getting the version of %s=%s: %w", NextBinaryEnvVar, path, err)
	}
	if version == Version {
		return Binary{}, false, fmt.Errorf(
			"%s=%s is k0s %s, the lab's default version; use a different version",
			NextBinaryEnvVar,
			path,
			version,
		)
	}
	return Binary{Path: path, Version: version, Origin: "k0s " + version + " from " + NextBinaryEnvVar}, true, nil
}

func versionOf(ctx context.Context, path string) (string, error) {
	version, err := command.Output(ctx, path, "version")
	return strings.TrimSpace(version), err
}

func buildStandIn(ctx context.Context, p layout.Paths) (Binary, error) {
	path := filepath.Join(p.Cache, "bin", "lab", "k0sstandin")
	err := command.Run(ctx, "env", "CGO_ENABLED=0", "go", "build", "-C", filepath.Join(p.Repo, "e2e"),
		"-trimpath", "-buildvcs=false", "-ldflags=-s -w", "-o", path, "./lab/k0sstandin")
	if err != nil {
		return Binary{}, fmt.Errorf("building the stand-in for k0s: %w", err)
	}
	return Binary{
		Path: path, Version: Version, StandIn: true,
		Origin: "a stand-in for k0s (github.com is unreachable and " + BinaryEnvVar + " is not set)",
	}, nil
}
