// SPDX-License-Identifier: Apache-2.0

// Command footprint detects resources that were leaked on the host. Without arguments, it prints a snapshot of the
// host. Given a file with an earlier snapshot, it fails if the host differs from the snapshot, lab resources remain, or
// processes with the caller's K0SMOTRON_CHECKS value are still running.
package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/lab/lifecycle/footprint"
)

type command struct {
	out io.Writer
	// gracePeriod is how long to wait for terminating processes to exit.
	gracePeriod time.Duration
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := command{out: os.Stdout, gracePeriod: 10 * time.Second}.run(ctx, os.Args[1:])
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "footprint:", err)
		os.Exit(1)
	}
}

func (c command) run(ctx context.Context, args []string) error {
	paths, err := layout.Default("")
	if err != nil {
		return err
	}
	switch len(args) {
	case 0:
		return c.show(ctx, paths)
	case 1:
		content, err := os.ReadFile(args[0])
		if err != nil {
			return fmt.Errorf("reading the earlier snapshot: %w", err)
		}
		return c.compare(ctx, paths, strings.Split(strings.TrimSpace(string(content)), "\n"))
	default:
		return fmt.Errorf("expected at most one file, got %d", len(args))
	}
}

func (c command) show(ctx context.Context, paths layout.Paths) error {
	state, err := footprint.Gather(ctx, paths)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(c.out, strings.Join(footprint.Snapshot(state), "\n"))
	return err
}

func (c command) compare(ctx context.Context, paths layout.Paths, before []string) error {
	for deadline := time.Now().Add(c.gracePeriod); ; {
		state, err := footprint.Gather(ctx, paths)
		if err != nil {
			return err
		}
		leftovers, err := footprint.WithoutPackageFiles(ctx, footprint.Compare(before, footprint.Snapshot(state)))
		if err != nil {
			return err
		}
		leftovers = append(leftovers, footprint.Leftovers(paths, state)...)
		if value := os.Getenv(footprint.RunIDEnvVar); value != "" {
			leftovers = append(leftovers, footprint.MarkedProcesses(state, footprint.RunIDEnvVar+"="+value)...)
		}
		if len(leftovers) == 0 {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("the host has changed since the snapshot:\n  %s", strings.Join(leftovers, "\n  "))
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(500 * time.Millisecond):
		}
	}
}
