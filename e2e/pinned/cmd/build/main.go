// SPDX-License-Identifier: Apache-2.0

// Command build implements .github/tools/build. It runs in the directory of the e2e module.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/pinned"
)

func main() {
	if err := run(context.Background(), os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "build:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	cache, err := layout.CacheDir()
	if err != nil {
		return err
	}
	builder := pinned.Builder{Repo: "..", Cache: cache, Progress: os.Stderr}
	kinds := map[string]func(context.Context, string) (string, error){"tools": builder.Tools, "binaries": builder.Binaries}
	if len(args) < 2 || kinds[args[0]] == nil {
		return errors.New("specify tools or binaries, followed by at least one name")
	}
	for _, name := range args[1:] {
		dir, err := kinds[args[0]](ctx, name)
		if err != nil {
			return err
		}
		fmt.Println(dir)
	}
	return nil
}
