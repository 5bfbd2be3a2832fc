// SPDX-License-Identifier: Apache-2.0

// Command release validates and publishes the release of one provider.
//
//	release check <tag> <repository root>
//	release publish <tag> <dist directory> [<cosign flag>...]
//
// Publishing reads the token for the provider's release repository from RELEASE_TOKEN.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/google/go-github/v82/github"

	"github.com/k0smotron/k0smotron/e2e/dist"
	"github.com/k0smotron/k0smotron/e2e/dist/release"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:])
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "release:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, arguments []string) error {
	if len(arguments) < 3 {
		return errors.New("usage: release check|publish <tag> <directory> [<cosign flag>...]")
	}
	action, tag, directory := arguments[0], arguments[1], arguments[2]
	r, err := release.ParseTag(tag)
	if err != nil {
		return err
	}
	switch action {
	case "check":
		return r.Check(ctx, directory)
	case "publish":
		token := os.Getenv("RELEASE_TOKEN")
		if token == "" {
			return errors.New("RELEASE_TOKEN is not set; see One-time setup in docs/release.md")
		}
		return release.Publisher{
			Release: r, Layout: dist.Layout{Out: directory}, GitHub: github.NewClient(nil).WithAuthToken(token),
			CosignFlags: arguments[3:], Progress: os.Stderr,
		}.Publish(ctx)
	default:
		return fmt.Errorf("unknown action %q: must be check or publish", action)
	}
}
