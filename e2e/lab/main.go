// SPDX-License-Identifier: Apache-2.0

// Command lab runs a real management cluster on one Linux host, for end-to-end tests and the demo.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/k0smotron/k0smotron/e2e/lab/lifecycle"
)

const usage = `lab runs a real management cluster for k0smotron on this machine. It needs Linux, root and apt.

  lab up           create or update the lab, with the providers from this source tree
  lab docker       like up, and add a Docker engine and Cluster API's Docker provider
  lab status       show processes, pods and log locations
  lab kubeconfig   print the path of the admin kubeconfig
  lab down         remove everything except the cache and the installed packages
`

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:])
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "lab:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	if len(args) != 1 {
		fmt.Fprint(os.Stderr, usage)
		return fmt.Errorf("expected one command, got %d", len(args))
	}
	lab, err := lifecycle.New(os.Stdout)
	if err != nil {
		return err
	}
	switch args[0] {
	case "up":
		return lab.Up(ctx)
	case "docker":
		if err := lab.Up(ctx); err != nil {
			return err
		}
		return lab.AddDocker(ctx)
	case "down":
		return lab.Down(ctx)
	case "status":
		return lab.Status(ctx, os.Stdout)
	case "kubeconfig":
		_, err := fmt.Println(lab.Paths.Kubeconfig())
		return err
	case "help", "-h", "--help":
		_, err := fmt.Print(usage)
		return err
	default:
		fmt.Fprint(os.Stderr, usage)
		return fmt.Errorf("unknown command %q", args[0])
	}
}
