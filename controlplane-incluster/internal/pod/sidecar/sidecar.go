// SPDX-License-Identifier: Apache-2.0

// Package sidecar implements the subcommands that run in every k0s and etcd pod. Their memory usage and startup time affect
// every control plane, so this package must not import a Kubernetes client.
package sidecar

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"slices"

	"github.com/spf13/pflag"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/instance"
	"github.com/k0smotron/k0smotron/shared/listener"
)

// maxConnections limits the unauthenticated connections on each port.
const maxConnections = 128

// Commands maps subcommand names to functions that register flags and return the command to run. All flags are required.
type Commands map[string]func(flags *pflag.FlagSet) func(ctx context.Context) error

// Run runs a subcommand of this package with its arguments.
func Run(ctx context.Context, args []string) error {
	return Commands{
		"copy-files": copyFilesCommand, "health": healthCommand, "maintain": maintainCommand, "metrics": metricsCommand,
		"tunnel": tunnelCommand, "node-proxy": nodeProxyCommand,
	}.Run(ctx, args)
}

// Has reports whether args starts with one of the subcommands.
func (c Commands) Has(args []string) bool { return len(args) > 0 && c[args[0]] != nil }

// Run runs a subcommand with its arguments.
func (c Commands) Run(ctx context.Context, args []string) error {
	if !c.Has(args) {
		return fmt.Errorf("specify one of the subcommands %v", slices.Sorted(maps.Keys(c)))
	}
	flags := pflag.NewFlagSet(args[0], pflag.ContinueOnError)
	run := c[args[0]](flags)
	if err := flags.Parse(args[1:]); errors.Is(err, pflag.ErrHelp) {
		return nil
	} else if err != nil {
		return err
	}
	var missing error
	flags.VisitAll(func(flag *pflag.Flag) {
		if !flag.Changed {
			missing = errors.Join(missing, fmt.Errorf("%s requires --%s: %s", args[0], flag.Name, flag.Usage))
		}
	})
	if missing != nil {
		return missing
	}
	if err := instance.CheckNamespace(os.Getenv); err != nil {
		return err
	}
	return run(ctx)
}

// listenAndServe serves HTTP requests. It returns nil when ctx is canceled.
func listenAndServe(ctx context.Context, address string, handler http.Handler) error {
	limited, err := listener.Listen(ctx, address, maxConnections)
	if err != nil {
		return err
	}
	server := listener.HTTPServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// With an unread body, net/http would not cancel the request when the listener closes its connection.
		if r.ContentLength != 0 {
			http.Error(w, "a request body is not allowed", http.StatusBadRequest)
			return
		}
		handler.ServeHTTP(w, r)
	}))
	server.SetKeepAlivesEnabled(false) // The kubelet and the manager connect for each request.
	context.AfterFunc(ctx, func() { _ = server.Close() })
	if err := server.Serve(limited); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serving HTTP on %s: %w", address, err)
	}
	return nil
}
