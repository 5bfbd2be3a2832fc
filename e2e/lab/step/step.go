// SPDX-License-Identifier: Apache-2.0

// Package step reports progress: one line per step, with the time it took.
package step

import (
	"context"
	"fmt"
	"io"
	"sync"
	"time"

	"k8s.io/utils/clock"
)

// Step is one named piece of work.
type Step struct {
	// Name describes the step, such as "starting etcd".
	Name string
	// Run performs the step and returns an optional note to print after the name.
	Run func(ctx context.Context) (string, error)
}

// Printer runs steps and prints a line for each.
type Printer struct {
	out   io.Writer
	clock clock.PassiveClock
	mu    sync.Mutex
}

// NewPrinter returns a Printer that writes to out and measures durations with c.
func NewPrinter(out io.Writer, c clock.PassiveClock) *Printer {
	return &Printer{out: out, clock: c}
}

// Run runs the steps one after another and stops at the first that fails.
func (p *Printer) Run(ctx context.Context, steps ...Step) error {
	for _, s := range steps {
		if err := p.runStep(ctx, s); err != nil {
			return err
		}
	}
	return nil
}

func (p *Printer) runStep(ctx context.Context, s Step) error {
	start := p.clock.Now()
	stop := p.heartbeat(s.Name)
	note, err := s.Run(ctx)
	stop()
	elapsed := p.clock.Since(start).Seconds()
	if err != nil {
		p.printf("✗ %-46s %6.1fs\n", s.Name, elapsed)
		return fmt.Errorf("%s: %w", s.Name, err)
	}
	p.printf("✓ %-46s %6.1fs  %s\n", s.Name, elapsed, note)
	return nil
}

// heartbeat reports a slow step at growing intervals until stop is called.
func (p *Printer) heartbeat(name string) (stop func()) {
	start, done := p.clock.Now(), make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() {
		for interval := 20 * time.Second; ; interval *= 2 {
			select {
			case <-done:
				return
			case <-time.After(interval):
				p.printf("… %-46s %6.1fs\n", name, p.clock.Since(start).Seconds())
			}
		}
	})
	return func() { close(done); running.Wait() }
}

func (p *Printer) printf(format string, args ...any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	fmt.Fprintf(p.out, format, args...)
}

// Parallel runs the steps concurrently and prints a line as each finishes. The first error cancels the other steps and
// is returned.
func (p *Printer) Parallel(ctx context.Context, steps ...Step) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var wait sync.WaitGroup
	for _, s := range steps {
		wait.Go(func() {
			if err := p.runStep(ctx, s); err != nil {
				cancel(err)
			}
		})
	}
	wait.Wait()
	return context.Cause(ctx)
}
