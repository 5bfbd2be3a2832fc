// SPDX-License-Identifier: Apache-2.0

package dist

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"github.com/k0smotron/k0smotron/e2e/image"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

// nonroot is the user of every manager. It is numeric so that the kubelet can enforce runAsNonRoot. The Deployments
// specify no user, because OpenShift assigns its own.
const nonroot = "65532:65532"

// versionVariable is the variable that the linker sets to the manager's version.
const versionVariable = "github.com/k0smotron/k0smotron/shared/manager.version"

// Architectures returns the Linux architectures of a release, as GOARCH values.
func Architectures() []string { return []string{"amd64", "arm64"} }

// BuildImage compiles the provider's binaries for linux/arch and returns an image that contains only those binaries.
// The image needs no CA bundle, because the binaries embed the public root certificates.
func BuildImage(ctx context.Context, root string, p Provider, version, arch string) (image.Image, error) {
	binaries, err := buildBinaries(ctx, root, p, version, arch)
	if err != nil {
		return image.Image{}, err
	}
	return image.Image{
		Name:         p.ImageRepository() + ":" + version,
		Architecture: arch,
		Files:        binaries,
		Entrypoint:   []string{"/manager"},
		User:         nonroot,
		WorkingDir:   "/",
		Compression:  image.Gzip,
		Labels: map[string]string{
			"org.opencontainers.image.title":       p.Product,
			"org.opencontainers.image.description": p.Summary,
			"org.opencontainers.image.licenses":    "Apache-2.0",
			"org.opencontainers.image.source":      "https://github.com/k0smotron/k0smotron",
			"org.opencontainers.image.version":     version,
		},
	}, nil
}

// buildBinaries compiles the module's manager and every command in its cmd directory, except for the CLI.
func buildBinaries(ctx context.Context, root string, p Provider, version, arch string) ([]image.File, error) {
	module := filepath.Join(root, p.Directory)
	dir, err := binaryCache(module, version, arch)
	if err != nil {
		return nil, err
	}
	commands, err := filepath.Glob(filepath.Join(module, "cmd", "*"))
	if err != nil {
		return nil, fmt.Errorf("listing commands: %w", err)
	}
	packages := map[string]string{"manager": "."}
	for _, path := range commands {
		packages[filepath.Base(path)] = "./cmd/" + filepath.Base(path)
	}
	delete(packages, p.CLI)
	var binaries []image.File
	for _, name := range slices.Sorted(maps.Keys(packages)) {
		output := filepath.Join(dir, name)
		if err := (Platform{"linux", arch}).build(ctx, module, packages[name], version, output); err != nil {
			return nil, err
		}
		binaries = append(binaries, image.File{Path: "/" + name, Source: output, Mode: 0o755})
	}
	return binaries, nil
}

// binaryCache returns a stable output directory per checkout, so that go build skips linking unchanged binaries.
func binaryCache(module, version, arch string) (string, error) {
	cache, err := layout.CacheDir()
	if err != nil {
		return "", err
	}
	absolute, err := filepath.Abs(module)
	if err != nil {
		return "", fmt.Errorf("resolving %s: %w", module, err)
	}
	name := fmt.Sprintf("%s-%s-%s-%.4x", filepath.Base(module), version, arch, sha256.Sum256([]byte(absolute)))
	return filepath.Join(cache, "bin", "programs", name), nil
}
