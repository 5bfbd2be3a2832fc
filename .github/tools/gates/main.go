// SPDX-License-Identifier: Apache-2.0

// Command gates checks repository rules that the linters do not cover, such as import direction and license headers.
//
//	gates <repository root>
//
// It prints the result of each check and exits with status 1 if it finds a violation, or 2 if a check cannot run.
package main

import (
	"context"
	"fmt"
	"io"
	"os"
)

// A gate checks the repository at root and returns one line per violation. It may print statistics to out.
type gate struct {
	name  string
	check func(ctx context.Context, root string, out io.Writer) ([]string, error)
}

func gates() []gate {
	return []gate{
		{"import direction", checkImports},
		{"license headers", checkHeaders},
		{"unfinished work", checkUnfinishedWork},
		{"quotes in markers", checkMarkers},
		{"sibling module versions", checkSiblings},
		{"CRD compatibility", checkCRDs},
		{"test inputs", checkInputs},
		{"terminology", checkTerminology},
		{"shell scripts", checkShell},
		{"portability to macOS", checkPortability},
	}
}

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: gates <repository root>")
		os.Exit(2)
	}
	failed, err := run(context.Background(), os.Args[1], os.Stdout, gates())
	if err != nil {
		fmt.Fprintln(os.Stderr, "gates:", err)
		os.Exit(2)
	}
	if failed {
		os.Exit(1)
	}
}

func run(ctx context.Context, root string, out io.Writer, all []gate) (failed bool, err error) {
	for _, g := range all {
		violations, err := g.check(ctx, root, out)
		if err != nil {
			return true, fmt.Errorf("checking %s: %w", g.name, err)
		}
		if len(violations) == 0 {
			fmt.Fprintf(out, "ok   %s\n", g.name)
			continue
		}
		failed = true
		fmt.Fprintf(out, "FAIL %s\n", g.name)
		for _, v := range violations {
			fmt.Fprintf(out, "     %s\n", v)
		}
	}
	return failed, nil
}
