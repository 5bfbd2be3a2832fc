// SPDX-License-Identifier: Apache-2.0

// Command sidecar runs in every k0s and etcd pod. It is a separate binary in the provider image because the manager binary
// uses twice as much memory at startup.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/pod/sidecar"
	"github.com/k0smotron/k0smotron/shared/command"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := sidecar.Run(ctx, os.Args[1:])
	stop()
	if err != nil {
		command.Report(err)
		os.Exit(1)
	}
}
