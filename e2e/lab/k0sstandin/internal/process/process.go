// SPDX-License-Identifier: Apache-2.0

// Package process supervises the component processes of the stand-in.
package process

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/k0smotron/k0smotron/e2e/lab/kernel"
)

const (
	respawnAfter = 5 * time.Second
	stopTimeout  = 20 * time.Second
)

// Process is a supervised process. Its stdout and stderr are streamed to Output.
type Process struct {
	Name   string
	Path   string
	Args   []string
	Dir    string
	UID    int
	Output io.Writer

	cancel context.CancelFunc
	done   chan struct{}
}

// Find looks for a program in binDir, then on PATH.
func Find(binDir, name string) (string, error) {
	if staged := filepath.Join(binDir, name); isFile(staged) {
		return staged, nil
	}
	path, err := exec.LookPath(name)
	if err != nil {
		return "", fmt.Errorf("looking for %s in %s and on PATH: %w", name, binDir, err)
	}
	return path, nil
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

// Start starts the process and restarts it five seconds after each exit. It returns an error only if the first start
// fails.
func (p *Process) Start(ctx context.Context) error {
	ctx, p.cancel = context.WithCancel(ctx)
	p.done = make(chan struct{})
	started := make(chan error, 1)
	go p.supervise(ctx, started)
	if err := <-started; err != nil {
		return fmt.Errorf("starting %s: %w", p.Name, err)
	}
	return nil
}

// Stop sends SIGTERM, then SIGKILL after a timeout, and waits for the process to exit.
func (p *Process) Stop() {
	if p.cancel != nil {
		p.cancel()
		<-p.done
	}
}

// supervise locks its OS thread because Pdeathsig fires when the parent thread exits. Pdeathsig ensures that no
// component outlives a killed stand-in.
func (p *Process) supervise(ctx context.Context, started chan<- error) {
	runtime.LockOSThread()
	defer close(p.done)
	command, err := p.exec(ctx)
	started <- err
	if err != nil {
		return
	}
	for !p.wait(ctx, command) {
		for retry := true; retry; {
			select {
			case <-ctx.Done():
				return
			case <-time.After(respawnAfter):
			}
			if command, err = p.exec(ctx); err != nil {
				p.logf("failed to restart: %v", err)
			}
			retry = err != nil
		}
	}
}

// wait blocks until the process exits, and reports whether it was stopped because ctx was canceled.
func (p *Process) wait(ctx context.Context, command *exec.Cmd) bool {
	exited := make(chan error, 1)
	go func() { exited <- command.Wait() }()
	select {
	case err := <-exited:
		p.logf("exited: %v", err)
		return false
	case <-ctx.Done():
	}
	_ = command.Process.Signal(syscall.SIGTERM)
	select {
	case err := <-exited:
		p.logf("stopped: %v", err)
	case <-time.After(stopTimeout):
		_ = command.Process.Kill()
		p.logf("killed: %v", <-exited)
	}
	return true
}

func (p *Process) exec(ctx context.Context) (*exec.Cmd, error) {
	// Canceling ctx must not send SIGKILL, because wait stops the process gracefully.
	command := exec.CommandContext(context.WithoutCancel(ctx), p.Path, p.Args...)
	command.Dir = p.Dir
	command.Stdout, command.Stderr = p.Output, p.Output
	command.SysProcAttr = kernel.Supervised(syscall.SIGTERM)
	if os.Geteuid() == 0 {
		command.SysProcAttr.Credential = &syscall.Credential{Uid: uint32(p.UID)}
	}
	return command, command.Start()
}

func (p *Process) logf(format string, args ...any) {
	fmt.Fprintf(p.Output, "k0s stand-in: %s "+format+"\n", append([]any{p.Name}, args...)...)
}

// Group contains the processes of a node.
type Group struct {
	mu      sync.Mutex
	running []*Process
}

// Start starts p and adds it to the group.
func (g *Group) Start(ctx context.Context, p *Process) error {
	if err := p.Start(ctx); err != nil {
		return err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.running = append(g.running, p)
	return nil
}

// Stop stops p and removes it from the group.
func (g *Group) Stop(p *Process) {
	p.Stop()
	g.mu.Lock()
	defer g.mu.Unlock()
	g.running = slices.DeleteFunc(g.running, func(other *Process) bool { return other == p })
}

// StopAll stops all processes in reverse start order.
func (g *Group) StopAll() {
	g.mu.Lock()
	running := g.running
	g.running = nil
	g.mu.Unlock()
	for _, p := range slices.Backward(running) {
		p.Stop()
	}
}

// WaitFor calls check every 100 ms until it succeeds. On timeout, the error includes the last failure.
func WaitFor(ctx context.Context, timeout time.Duration, check func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for {
		err := check(ctx)
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return errors.Join(context.Cause(ctx), err)
		case <-time.After(100 * time.Millisecond):
		}
	}
}
