// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

const crdExceptions = ".github/crd-exceptions.txt"

// checkCRDs reports the incompatible changes to each provider's CRDs since its last release.
func checkCRDs(ctx context.Context, root string, out io.Writer) ([]string, error) {
	exceptions, err := os.ReadFile(filepath.Join(root, crdExceptions))
	if err != nil {
		return nil, fmt.Errorf("reading the exceptions: %w", err)
	}
	var violations []string
	for _, module := range modules() {
		found, err := moduleCRDChanges(ctx, root, module, out)
		if err != nil {
			return nil, err
		}
		violations = append(violations, found...)
	}
	allowed := strings.Split(string(exceptions), "\n")
	violations = slices.DeleteFunc(violations, func(line string) bool { return slices.Contains(allowed, line) })
	if len(violations) > 0 {
		violations = append(violations, "revert these changes, or justify them in "+crdExceptions)
	}
	return violations, nil
}

func moduleCRDChanges(ctx context.Context, root, module string, out io.Writer) ([]string, error) {
	base, err := crdBaseline(ctx, root, module)
	if err != nil {
		return nil, err
	}
	files, err := git(ctx, root, "ls-tree", "--name-only", base, module+"/config/crd/bases/")
	if err != nil || files == "" {
		return nil, err
	}
	fmt.Fprintf(out, "     comparing the CRDs of %s with %s\n", module, base)
	var violations []string
	for name := range strings.FieldsSeq(files) {
		before, gitErr := git(ctx, root, "show", base+":"+name)
		after, readErr := os.ReadFile(filepath.Join(root, name))
		if errors.Is(readErr, fs.ErrNotExist) {
			violations = append(violations, name+": removed")
			continue
		}
		found, err := compareCRDs([]byte(before), after)
		if err := errors.Join(gitErr, readErr, err); err != nil {
			return nil, fmt.Errorf("comparing %s: %w", name, err)
		}
		violations = append(violations, found...)
	}
	return violations, nil
}

var stableTag = regexp.MustCompile(`(?m)^.*/v\d+\.\d+\.\d+$`)

// crdBaseline returns the module's last release before HEAD. Until there is one, it returns the commit that froze the
// API by adding the list of exceptions.
func crdBaseline(ctx context.Context, root, module string) (string, error) {
	tags, tagErr := git(ctx, root,
		"tag", "--list", "--merged=HEAD", "--no-contains=HEAD", "--sort=-version:refname", module+"/v*")
	frozen, logErr := git(ctx, root, "log", "-1", "--diff-filter=A", "--format=%h", "--", crdExceptions)
	return cmp.Or(stableTag.FindString(tags), frozen, "HEAD"), errors.Join(tagErr, logErr)
}

func git(ctx context.Context, root string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, "git", args...)
	cmd.Dir, cmd.Stderr = root, os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("running git %s: %w", args[0], err)
	}
	return strings.TrimSpace(string(out)), nil
}
