// SPDX-License-Identifier: Apache-2.0

// Command sidecar runs beside k0s and etcd in the pods of a control plane. It is a program of its own in the image of the manager,
// which takes twice as much memory before it has done anything.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/sidecar"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := sidecar.Run(ctx, os.Args[1:])
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "Error:", err)
		os.Exit(1)
	}
}
