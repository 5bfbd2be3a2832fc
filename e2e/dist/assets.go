// SPDX-License-Identifier: Apache-2.0

package dist

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"

	"github.com/k0smotron/k0smotron/e2e/lab/command"
)

// Assets returns the files of a provider's GitHub release, except for the checksums and their signature.
func (l Layout) Assets(p Provider, version string) ([]string, error) {
	assets, err := filepath.Glob(filepath.Join(l.Repository(p, version), "*.yaml"))
	if err != nil {
		return nil, fmt.Errorf("listing the assets of %s: %w", p.Product, err)
	}
	for _, arch := range Architectures() {
		assets = append(assets, l.Image(p, version, arch), l.SBOM(p, version, arch))
	}
	for _, platform := range p.CLIPlatforms() {
		assets = append(assets, l.CLI(p, version, platform))
	}
	return append(assets, l.Chart(p, version)), nil
}

// Clean deletes the output of earlier builds, so that a stale file is never published. It keeps unrelated files.
func (l Layout) Clean() error {
	var patterns []string
	for _, p := range Providers() {
		patterns = append(patterns, l.Repository(p, "v*"), l.Chart(p, "v*"), l.Image(p, "v*", "*"))
	}
	for _, pattern := range patterns {
		paths, err := filepath.Glob(pattern)
		if err != nil {
			return fmt.Errorf("listing previous output: %w", err)
		}
		for _, path := range paths {
			if err := os.RemoveAll(path); err != nil {
				return fmt.Errorf("deleting previous output: %w", err)
			}
		}
	}
	return nil
}

// WriteSBOM scans an image archive with syft, which must be in PATH.
func WriteSBOM(ctx context.Context, layout Layout, p Provider, version, arch string) error {
	return command.Run(ctx, "env", "SYFT_CHECK_FOR_APP_UPDATE=false",
		"syft", "scan", "docker-archive:"+layout.Image(p, version, arch),
		"--source-name="+p.ImageRepository(), "--source-version="+version,
		"--output=spdx-json="+layout.SBOM(p, version, arch))
}

// WriteChecksums writes the checksums of a provider's assets in the format of sha256sum.
func WriteChecksums(layout Layout, p Provider, version string) error {
	sums, err := checksums(layout, p, version)
	if err != nil {
		return err
	}
	return writeFile(layout.Checksums(p, version), sums)
}

// VerifyChecksums returns an error if an asset was added, deleted or modified after WriteChecksums.
func VerifyChecksums(layout Layout, p Provider, version string) error {
	recorded, err := os.ReadFile(layout.Checksums(p, version))
	if err != nil {
		return fmt.Errorf("%s %s has not been built; run `make dist`: %w", p.Product, version, err)
	}
	actual, err := checksums(layout, p, version)
	if err != nil {
		return err
	}
	if !bytes.Equal(recorded, actual) {
		return fmt.Errorf("the assets do not match %s; run `make dist`", layout.Checksums(p, version))
	}
	return nil
}

func checksums(layout Layout, p Provider, version string) ([]byte, error) {
	assets, err := layout.Assets(p, version)
	if err != nil {
		return nil, err
	}
	var sums []byte
	for _, asset := range assets {
		content, err := os.ReadFile(asset)
		if err != nil {
			return nil, fmt.Errorf("reading release asset: %w", err)
		}
		sums = fmt.Appendf(sums, "%x  %s\n", sha256.Sum256(content), filepath.Base(asset))
	}
	return sums, nil
}
