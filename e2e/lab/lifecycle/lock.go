// SPDX-License-Identifier: Apache-2.0

package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"net"
	"syscall"
	"time"

	"github.com/k0smotron/k0smotron/e2e/lab/kernel"
)

// withLock waits for the lab's lock and runs work while holding it. Without the lock, an abandoned `lab up` could start
// untracked processes during `lab down`.
func (l *Lab) withLock(ctx context.Context, work func(context.Context) error) error {
	lock, err := l.acquireLock(ctx)
	if err != nil {
		return err
	}
	return errors.Join(work(ctx), lock.Close())
}

// acquireLock binds an abstract Unix socket, which the kernel releases even if the process is killed.
func (l *Lab) acquireLock(ctx context.Context) (net.Listener, error) {
	name := "@k0smotron-lab" + l.Paths.State
	for logged := false; ; logged = true {
		lock, err := (&net.ListenConfig{}).Listen(ctx, "unix", name)
		if err == nil {
			return lock, nil
		}
		if !errors.Is(err, syscall.EADDRINUSE) {
			return nil, fmt.Errorf("locking the lab: %w", err)
		}
		if !logged && l.Out != nil {
			fmt.Fprintf(l.Out, "waiting for process %s to release the lab lock\n", lockHolder(ctx, name))
		}
		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("waiting for process %s to release the lab lock: %w", lockHolder(ctx, name), ctx.Err())
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// lockHolder returns the PID of the process that listens on the named socket.
func lockHolder(ctx context.Context, name string) string {
	const unknown = "(unknown)"
	connection, err := (&net.Dialer{}).DialContext(context.WithoutCancel(ctx), "unix", name)
	if err != nil {
		return unknown
	}
	defer connection.Close()
	socket, ok := connection.(*net.UnixConn)
	if !ok {
		return unknown
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return unknown
	}
	pid := unknown
	err = raw.Control(func(fd uintptr) {
		if peer, err := kernel.PeerPID(fd); err == nil {
			pid = fmt.Sprint(peer)
		}
	})
	if err != nil {
		return unknown
	}
	return pid
}
