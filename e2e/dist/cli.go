// SPDX-License-Identifier: Apache-2.0

package dist

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// Platform contains a GOOS and a GOARCH value.
type Platform struct{ OS, Arch string }

// CLIPlatforms returns the platforms of the provider's CLI, or nil if it has none.
func (p Provider) CLIPlatforms() []Platform {
	if p.CLI == "" {
		return nil
	}
	var platforms []Platform
	for _, arch := range Architectures() {
		platforms = append(platforms, Platform{"linux", arch}, Platform{"darwin", arch})
	}
	return platforms
}

// CLI returns the path of a provider's CLI for one platform.
func (l Layout) CLI(p Provider, version string, platform Platform) string {
	return filepath.Join(l.Repository(p, version), p.CLI+"-"+platform.OS+"-"+platform.Arch)
}

// BuildCLI compiles the provider's CLI into the file output.
func BuildCLI(ctx context.Context, root string, p Provider, platform Platform, output string) error {
	output, err := filepath.Abs(output)
	if err != nil {
		return fmt.Errorf("finding the output directory: %w", err)
	}
	return platform.build(ctx, filepath.Join(root, p.Directory), "./cmd/"+p.CLI, "", output)
}

func (p Platform) build(ctx context.Context, module, pkg, version, output string) error {
	cmd := exec.CommandContext(ctx, "go", "build", "-trimpath", "-buildvcs=false",
		"-ldflags", "-s -w -X "+versionVariable+"="+version, "-o", output, pkg)
	cmd.Dir = module
	// Use only the module's own go.mod, and ignore the platform and CPU level configured on the build host.
	cmd.Env = append(os.Environ(), "GOWORK=off", "CGO_ENABLED=0",
		"GOOS="+p.OS, "GOARCH="+p.Arch, "GOAMD64=v1", "GOARM64=v8.0")
	if message, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("building %s of %s for %s/%s: %w\n%s", filepath.Base(output), module, p.OS, p.Arch, err, message)
	}
	return nil
}
