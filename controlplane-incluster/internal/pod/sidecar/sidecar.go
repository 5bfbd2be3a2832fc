// SPDX-License-Identifier: Apache-2.0

// Package sidecar implements the subcommands that run in every k0s and etcd pod. Their memory usage and startup time affect
// every control plane, so this package must not import a Kubernetes client.
package sidecar

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/k0smotron/k0smotron/shared/command"
	"github.com/k0smotron/k0smotron/shared/listener"
)

// maxConnections limits the unauthenticated connections on each port.
const maxConnections = 128

// Run runs a subcommand of this package with its arguments.
func Run(ctx context.Context, args []string) error {
	return command.Commands{
		"copy-files": copyFilesCommand, "health": healthCommand, "maintain": maintainCommand, "metrics": metricsCommand,
		"tunnel": tunnelCommand, "node-proxy": nodeProxyCommand,
	}.Run(ctx, args)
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
