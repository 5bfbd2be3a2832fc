// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// license must appear in the first three lines of every source file.
const license = "SPDX-License-Identifier: Apache-2.0"

func checkHeaders(ctx context.Context, root string, _ io.Writer) ([]string, error) {
	return eachFile(ctx, root, func(name string, content []byte) []string {
		if !needsHeader(name, content) {
			return nil
		}
		lines := bytes.SplitN(content, []byte("\n"), 4)
		for _, line := range lines[:min(3, len(lines))] {
			if bytes.Contains(line, []byte(license)) {
				return nil
			}
		}
		return []string{name + ": does not begin with " + license}
	})
}

// needsHeader reports whether a file is hand-written source code. Test data and generated files are exempt.
func needsHeader(name string, content []byte) bool {
	if strings.Contains(name, "/testdata/") {
		return false
	}
	switch {
	case isGo(name):
		return !isGenerated(content)
	case filepath.Base(name) == "Makefile", strings.HasPrefix(name, ".github/workflows/"):
		return true
	default:
		return isShell(name, content)
	}
}

// unfinishedWork matches the usual tags for unfinished work. They are split so that this file does not match.
var unfinishedWork = regexp.MustCompile(`\b(TO` + `DO|FIX` + `ME|XX` + `X)\b`)

func checkUnfinishedWork(ctx context.Context, root string, _ io.Writer) ([]string, error) {
	return eachFile(ctx, root, func(name string, content []byte) []string {
		if strings.HasSuffix(name, ".sum") || isGenerated(content) || bytes.IndexByte(content, 0) >= 0 {
			return nil
		}
		var violations []string
		number := 0
		for line := range bytes.Lines(content) {
			number++
			if unfinishedWork.Match(line) {
				violations = append(violations, fmt.Sprintf("%s:%d: %s", name, number, bytes.TrimSpace(line)))
			}
		}
		return violations
	})
}

// unsafeQuotes matches markers that gofmt would corrupt or has corrupted. In doc comments, gofmt replaces two single
// quotes with a typographic quote, which makes a CEL rule invalid.
var unsafeQuotes = regexp.MustCompile(`^\s*// ?\+.*(''|` + "``" + `|[“”])`)

func checkMarkers(ctx context.Context, root string, _ io.Writer) ([]string, error) {
	return eachFile(ctx, root, func(name string, content []byte) []string {
		if !isGo(name) || isGenerated(content) {
			return nil
		}
		var violations []string
		number := 0
		for line := range bytes.Lines(content) {
			number++
			if unsafeQuotes.Match(line) {
				violations = append(violations,
					fmt.Sprintf("%s:%d: gofmt rewrites '' in markers; use \"\" inside rule=`...` instead", name, number))
			}
		}
		return violations
	})
}

// unreleased is the version that `go mod tidy` writes for a sibling that go.mod does not require yet.
const unreleased = " v0.0.0-00010101000000-000000000000"

func checkSiblings(ctx context.Context, root string, _ io.Writer) ([]string, error) {
	return eachFile(ctx, root, func(name string, content []byte) []string {
		if filepath.Base(name) != "go.mod" || !bytes.Contains(content, []byte(unreleased)) {
			return nil
		}
		return []string{name + ": requires a sibling without a version; use its latest release, or v0.1.0 if it has none"}
	})
}

// parentPath matches string literals that are paths starting with "..".
var parentPath = regexp.MustCompile(`"(\.\.(?:/[^"]*)?)"`)

// checkInputs finds tests that read files outside their module. Go's test cache ignores such files unless they are read
// through a symlink inside the module. Lab tests, which have a build constraint, track their inputs separately.
func checkInputs(ctx context.Context, root string, _ io.Writer) ([]string, error) {
	return eachFile(ctx, root, func(name string, content []byte) []string {
		module, _, _ := strings.Cut(name, "/")
		if !isTest(name) || !slices.Contains(modules(), module) || bytes.Contains(content, []byte("\n//go:build ")) {
			return nil
		}
		var violations []string
		for _, found := range parentPath.FindAllSubmatch(content, -1) {
			if read := path.Join(path.Dir(name), string(found[1])); !within(read, module) {
				violations = append(violations,
					fmt.Sprintf("%s: the test cache ignores changes to %s; use a symlink in %s/testdata", name, read, module))
			}
		}
		return violations
	})
}

func checkShell(ctx context.Context, root string, out io.Writer) ([]string, error) {
	var scripts []string
	_, err := eachFile(ctx, root, func(name string, content []byte) []string {
		if isShell(name, content) && !strings.Contains(name, "/testdata/") {
			scripts = append(scripts, name)
		}
		return nil
	})
	if err != nil || len(scripts) == 0 {
		return nil, err
	}
	program, missing := exec.LookPath("shellcheck")
	if missing != nil {
		return nil, fmt.Errorf("looking for shellcheck (Debian: apt install shellcheck): %w", missing)
	}
	cmd := exec.CommandContext(ctx, program, append([]string{"--format=gcc"}, scripts...)...)
	cmd.Dir = root
	found, err := cmd.CombinedOutput()
	if err == nil {
		fmt.Fprintf(out, "     %d scripts\n", len(scripts))
		return nil, nil
	}
	return strings.Split(strings.TrimSpace(string(found)), "\n"), nil
}

func eachFile(ctx context.Context, root string, check func(name string, content []byte) []string) ([]string, error) {
	files, err := tracked(ctx, root)
	if err != nil {
		return nil, err
	}
	var violations []string
	for _, name := range files {
		content, err := os.ReadFile(filepath.Join(root, name))
		if err != nil {
			return nil, fmt.Errorf("reading %s: %w", name, err)
		}
		violations = append(violations, check(name, content)...)
	}
	return violations, nil
}
