// SPDX-License-Identifier: Apache-2.0

// Command k0smotron-migrate converts manifests and migrates running clusters from k0sproject's k0smotron. It runs on the
// user's computer and is not part of the provider's image.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/go-logr/logr"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/migrate"
)

func main() {
	log.SetLogger(logr.Discard())
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := migrate.Run(ctx, os.Args[1:], migrate.Streams{In: os.Stdin, Out: os.Stdout, Err: os.Stderr})
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "Error:", err)
		os.Exit(1)
	}
}
