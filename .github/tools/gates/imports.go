// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"strings"
)

// prefix is the common prefix of the module paths in this repository.
const prefix = "github.com/k0smotron/k0smotron/"

// Package is the part of the `go list -json` output that the import check uses.
type Package struct {
	ImportPath string
	Imports    []string
}

// mayImport maps each module to the sibling modules and packages that it may import.
func mayImport() map[string][]string {
	return map[string][]string{
		"shared":                 {},
		"bootstrap":              {"shared"},
		"controlplane-incluster": {"shared"},
		"controlplane-machines":  {"shared", "bootstrap/api"},
		"e2e":                    {"shared", "bootstrap", "controlplane-incluster", "controlplane-machines"},
	}
}

// forbiddenImports returns the modules that no package may import.
func forbiddenImports() []string {
	return []string{
		"k8s.io/kubernetes", "github.com/k0sproject/k0s", "github.com/cloudflare/cfssl", "dario.cat/mergo",
		"github.com/imdario/mergo", "github.com/pkg/errors",
	}
}

// layer returns a package's level within a provider. A package may import only its own level and lower levels.
func layer(path string) int {
	_, inModule, _ := strings.Cut(path, "/")
	switch {
	case path == inModule || inModule == "" || within(inModule, "cmd"):
		return 4 // main
	case within(inModule, "internal/app"):
		return 3
	case within(inModule, "internal/controller"):
		return 2
	case within(inModule, "internal"):
		return 1
	default:
		return 0 // api
	}
}

// isTestHelper reports whether a package belongs to the shared or a provider's test environment.
func isTestHelper(path string) bool {
	module, _, _ := strings.Cut(path, "/")
	return within(path, "shared/testenv") || within(path, module+"/internal/testenv")
}

func within(path, parent string) bool {
	return path == parent || strings.HasPrefix(path, parent+"/")
}

func checkImports(ctx context.Context, root string, _ io.Writer) ([]string, error) {
	var violations []string
	for _, module := range modules() {
		packages, err := listPackages(ctx, filepath.Join(root, module))
		if err != nil {
			return nil, fmt.Errorf("listing packages of %s: %w", module, err)
		}
		for _, p := range packages {
			violations = append(violations, importViolations(module, p)...)
		}
	}
	return violations, nil
}

func listPackages(ctx context.Context, dir string) ([]Package, error) {
	cmd := exec.CommandContext(ctx, "go", "list", "-json=ImportPath,Imports", "./...")
	cmd.Dir = dir
	stdout, err := cmd.Output()
	if err != nil {
		if exit, ok := errors.AsType[*exec.ExitError](err); ok {
			return nil, fmt.Errorf("%w: %s", err, exit.Stderr)
		}
		return nil, err
	}
	var packages []Package
	for decoder := json.NewDecoder(strings.NewReader(string(stdout))); ; {
		var p Package
		switch err := decoder.Decode(&p); {
		case errors.Is(err, io.EOF):
			return packages, nil
		case err != nil:
			return nil, err
		}
		packages = append(packages, p)
	}
}

func importViolations(module string, p Package) []string {
	var violations []string
	from := strings.TrimPrefix(p.ImportPath, prefix)
	for _, imported := range p.Imports {
		if reason := importViolation(module, from, imported); reason != "" {
			violations = append(violations, fmt.Sprintf("%s imports %s: %s", from, imported, reason))
		}
	}
	return violations
}

// importViolation returns the rule that an import violates, or an empty string.
func importViolation(module, from, imported string) string {
	for _, forbidden := range forbiddenImports() {
		if within(imported, forbidden) {
			return "this dependency is forbidden"
		}
	}
	to, inRepository := strings.CutPrefix(imported, prefix)
	if !inRepository {
		return ""
	}
	if isTestHelper(to) && module != "e2e" && !isTestHelper(from) {
		return "only tests may import test helpers"
	}
	if within(to, module) {
		if isProvider(module) && !isTestHelper(from) && layer(to) > layer(from) {
			return "imports must follow the order main, internal/app, internal/controller, other internal packages, api"
		}
		return ""
	}
	for _, allowed := range mayImport()[module] {
		if within(to, allowed) {
			return ""
		}
	}
	return fmt.Sprintf("the only siblings that %s may import are %v", module, mayImport()[module])
}

func isProvider(module string) bool { return module != "shared" && module != "e2e" }
