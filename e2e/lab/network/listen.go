// SPDX-License-Identifier: Apache-2.0

package network

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"runtime"

	"github.com/k0smotron/k0smotron/e2e/lab/kernel"
)

// ListenIn opens a TCP listener in a network namespace. The listener can be used from any namespace.
func ListenIn(ctx context.Context, netns string, addr netip.AddrPort) (net.Listener, error) {
	type result struct {
		listener net.Listener
		err      error
	}
	results := make(chan result)
	go func() {
		// Never unlock the thread. It then exits with this goroutine, so no other goroutine runs in the namespace.
		runtime.LockOSThread()
		listener, err := enterAndListen(ctx, netns, addr)
		results <- result{listener, err}
	}()
	opened := <-results
	return opened.listener, opened.err
}

// enterAndListen moves the calling thread into the namespace and opens the listener.
func enterAndListen(ctx context.Context, netns string, addr netip.AddrPort) (net.Listener, error) {
	namespace, err := os.Open(filepath.Join(netnsDir, netns))
	if err != nil {
		return nil, fmt.Errorf("entering a network namespace: %w", err)
	}
	defer namespace.Close()
	if err := kernel.EnterNetns(namespace); err != nil {
		return nil, fmt.Errorf("entering network namespace %s: %w", netns, err)
	}
	listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", addr.String())
	if err != nil {
		return nil, fmt.Errorf("listening in network namespace %s: %w", netns, err)
	}
	return listener, nil
}
