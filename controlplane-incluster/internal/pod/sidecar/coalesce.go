// SPDX-License-Identifier: Apache-2.0

package sidecar

import (
	"context"
	"sync"
	"time"
)

// checkInterval is the minimum interval between two runs of a coalesced check.
const checkInterval = 100 * time.Millisecond

// coalescer shares one run of a check among concurrent requests and limits the rate of runs. Unauthenticated clients
// therefore cannot generate load on the API server or etcd. The zero value is ready to use.
type coalescer[T any] struct {
	mutex    sync.Mutex
	current  *checkRun[T]
	cooldown <-chan time.Time
}

type checkRun[T any] struct {
	done   chan struct{}
	result T
	err    error
}

// do returns the result of the current or a new run, or an error if ctx is canceled first. The check is not canceled with
// ctx and must enforce its own timeout.
func (c *coalescer[T]) do(ctx context.Context, check func(context.Context) (T, error)) (T, error) {
	c.mutex.Lock()
	if c.current == nil {
		c.current = &checkRun[T]{done: make(chan struct{})}
		go c.execute(context.WithoutCancel(ctx), c.current, check)
	}
	run := c.current
	c.mutex.Unlock()
	select {
	case <-run.done:
		return run.result, run.err
	case <-ctx.Done():
		var none T
		return none, ctx.Err()
	}
}

func (c *coalescer[T]) execute(ctx context.Context, run *checkRun[T], check func(context.Context) (T, error)) {
	if c.cooldown != nil {
		<-c.cooldown
	}
	c.cooldown = time.After(checkInterval)
	run.result, run.err = check(ctx)
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.current = nil
	close(run.done)
}
