// SPDX-License-Identifier: Apache-2.0

// Package release validates a release tag and publishes the output of package dist to ghcr.io and GitHub.
package release

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/mod/modfile"
	"golang.org/x/mod/module"
	"golang.org/x/mod/semver"
	"sigs.k8s.io/yaml"

	"github.com/k0smotron/k0smotron/e2e/dist"
	"github.com/k0smotron/k0smotron/e2e/lab/command"
)

// ModulePrefix is the common prefix of the module paths in this repository.
const ModulePrefix = "github.com/k0smotron/k0smotron/"

// Release is one version of one provider.
type Release struct {
	// Provider is the released provider.
	Provider dist.Provider
	// Version has the form vX.Y.Z, optionally with a pre-release suffix.
	Version string
}

// ParseTag parses a Git tag of the form <directory>/vX.Y.Z.
func ParseTag(tag string) (Release, error) {
	directory, version, _ := strings.Cut(tag, "/")
	for _, p := range dist.Providers() {
		if p.Directory == directory && semver.IsValid(version) && semver.Canonical(version) == version {
			return Release{Provider: p, Version: version}, nil
		}
	}
	return Release{}, fmt.Errorf("invalid tag %q: must be <provider directory>/vX.Y.Z, such as bootstrap/v0.1.0", tag)
}

// Tag returns the release's Git tag in the source repository.
func (r Release) Tag() string { return r.Provider.Directory + "/" + r.Version }

// Check returns an error if clusterctl could not install, or Go could not import, a release of the checkout at root.
func (r Release) Check(ctx context.Context, root string) error {
	manifests, err := dist.Render(root, r.Provider)
	if err != nil {
		return err
	}
	if manifests.Version != r.Version {
		return fmt.Errorf("the image tag in %s/config/manager is %s; set it to %s and run `make generate`",
			r.Provider.Directory, manifests.Version, r.Version)
	}
	if err := r.checkReleaseSeries(root); err != nil {
		return err
	}
	return r.checkModule(ctx, root)
}

func (r Release) checkReleaseSeries(root string) error {
	path := filepath.Join(root, r.Provider.Directory, "metadata.yaml")
	content, err := os.ReadFile(path)
	if err != nil {
		return fmt.Errorf("reading provider metadata: %w", err)
	}
	var metadata struct{ ReleaseSeries []struct{ Major, Minor int } }
	if err := yaml.Unmarshal(content, &metadata); err != nil {
		return fmt.Errorf("parsing %s: %w", path, err)
	}
	want := semver.MajorMinor(r.Version)
	for _, series := range metadata.ReleaseSeries {
		if fmt.Sprintf("v%d.%d", series.Major, series.Minor) == want {
			return nil
		}
	}
	return fmt.Errorf("%s: releaseSeries has no entry for %s; add one", path, want)
}

// checkModule verifies the requirements on sibling modules. Importers ignore our replace directives, so each required
// version must be a tag with the same code that the provider was tested with.
func (r Release) checkModule(ctx context.Context, root string) error {
	path := filepath.Join(root, r.Provider.Directory, "go.mod")
	content, err := os.ReadFile(path)
	if err != nil {
		return fmt.Errorf("reading module file: %w", err)
	}
	file, err := modfile.Parse(path, content, nil)
	if err != nil {
		return fmt.Errorf("parsing module file: %w", err)
	}
	if err := module.Check(file.Module.Mod.Path, r.Version); err != nil {
		return fmt.Errorf("%s: the module path must end in the major version: %w", path, err)
	}
	for _, required := range file.Require {
		if sibling, found := strings.CutPrefix(required.Mod.Path, ModulePrefix); found {
			directory, _, _ := strings.Cut(sibling, "/")
			if err := checkSibling(ctx, root, directory, required.Mod.Version); err != nil {
				return fmt.Errorf("%s requires %s: %w", path, required.Mod, err)
			}
		}
	}
	return nil
}

func checkSibling(ctx context.Context, root, directory, version string) error {
	tag := directory + "/" + version
	if err := command.Run(ctx, "git", "-C", root, "rev-parse", "--verify", "refs/tags/"+tag); err != nil {
		return fmt.Errorf("tag %s not found; create and push it first: %w", tag, err)
	}
	imported := directory
	if directory != "shared" {
		// A provider may import only the API packages of another provider.
		imported += "/api"
	}
	changed, err := command.Output(ctx, "git", "-C", root, "diff", "--name-only", "refs/tags/"+tag, "--",
		imported, ":!*_test.go", ":!*.md", ":!*/testdata/*")
	if err != nil {
		return err
	}
	if changed != "" {
		return fmt.Errorf("these files changed after %s; tag a new version of %s and require it:\n%s",
			tag, directory, changed)
	}
	return nil
}
