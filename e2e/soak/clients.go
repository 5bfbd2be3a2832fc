// SPDX-License-Identifier: Apache-2.0

package soak

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/rest"
)

const (
	keyCount     = 8
	writerCount  = 6
	watcherCount = 3
	// maxPause limits the random pause before each request. All writers together send about 15 requests per second.
	maxPause = 800 * time.Millisecond
	// stopTimeout limits the final reads and the time for watches to catch up.
	stopTimeout = 3 * time.Minute
)

// Clients read, update and watch a few ConfigMaps concurrently, and record a [History].
type Clients struct {
	connections       []connection
	writers, watchers sync.WaitGroup
	cancel            context.CancelFunc
	stopping          atomic.Bool
	// finalRevision is the revision at which the watchers stop.
	finalRevision atomic.Int64

	mutex   sync.Mutex
	history History
}

// Start creates new keys and starts the clients. They run until [Clients.Stop] is called or ctx is canceled.
func Start(ctx context.Context, config *rest.Config) (*Clients, error) {
	c, run := &Clients{}, strconv.FormatInt(time.Now().UnixMilli(), 36)
	for range writerCount + watcherCount {
		next, err := connect(config, run)
		if err != nil {
			return nil, err
		}
		c.connections = append(c.connections, next)
	}
	for i := range keyCount {
		object := c.connections[0].object(fmt.Sprintf("soak-%s-%d", run, i), "initial")
		if err := c.connections[0].request("POST").Timeout(requestTimeout).Body(object).Do(ctx).Into(object); err != nil {
			return nil, fmt.Errorf("creating a key: %w", err)
		}
		c.history.Initial = append(c.history.Initial, versionOf(object.Name, object))
	}
	c.history.Start = time.Now()
	c.finalRevision.Store(math.MaxInt64)
	ctx, c.cancel = context.WithCancel(ctx)
	for client := range writerCount {
		c.writers.Go(func() { c.write(ctx, client) })
	}
	for _, watcher := range c.connections[writerCount:] {
		c.watchers.Go(func() { c.watch(ctx, watcher) })
	}
	return c, nil
}

// write repeatedly reads a key and updates it on the condition that it has not changed.
//
//nolint:gosec // The random numbers only vary the load.
func (c *Clients) write(ctx context.Context, client int) {
	for number := 0; ctx.Err() == nil && !c.stopping.Load(); number++ {
		key := c.history.Initial[rand.N(keyCount)].Key
		time.Sleep(rand.N(maxPause))
		read := c.record(ctx, Operation{Client: client, Verb: []Verb{Get, List}[number%2], Version: Version{Key: key}})
		if read.Revision == 0 {
			continue
		}
		time.Sleep(rand.N(maxPause))
		next := Version{Key: key, Value: fmt.Sprintf("%d-%d", client, number)}
		c.record(ctx, Operation{Client: client, Verb: Update, Version: next, Expected: read.Revision})
	}
}

func (c *Clients) record(ctx context.Context, o Operation) Operation {
	o.Call = time.Since(c.history.Start)
	o = c.connections[o.Client].send(ctx, o)
	o.Return = time.Since(c.history.Start)
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.history.Operations = append(c.history.Operations, o)
	return o
}

// watch behaves like an informer: it resumes from the last revision, and lists only if that revision has expired.
func (c *Clients) watch(ctx context.Context, watcher connection) {
	from := c.history.Initial[keyCount-1].Revision
	current := Watch{From: from, Through: from}
	for ctx.Err() == nil && current.Through < c.finalRevision.Load() {
		if err := watcher.resume(ctx, &current); apierrors.IsResourceExpired(err) {
			if revision, err := watcher.currentRevision(ctx); err == nil {
				c.recordWatch(current)
				current = Watch{From: revision, Through: revision}
			}
		}
		watcher.dialer.CloseAll()
		time.Sleep(maxPause)
	}
	c.recordWatch(current)
}

func (c *Clients) recordWatch(w Watch) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.history.Watches = append(c.history.Watches, w)
}

// Stop waits for pending requests, reads each key, and waits until the watches have caught up. If that times out, it
// returns the incomplete history with an error.
func (c *Clients) Stop(ctx context.Context) (History, error) {
	ctx, cancel := context.WithTimeout(ctx, stopTimeout)
	defer cancel()
	context.AfterFunc(ctx, c.cancel)
	c.history.Duration = time.Since(c.history.Start)
	c.stopping.Store(true)
	c.writers.Wait()
	var final int64
	for _, initial := range c.history.Initial {
		for ; ctx.Err() == nil; time.Sleep(maxPause) {
			if read := c.record(ctx, Operation{Verb: Get, Version: Version{Key: initial.Key}}); read.succeeded() {
				final = max(final, read.Revision)
				break
			}
		}
	}
	c.finalRevision.Store(final)
	c.watchers.Wait()
	for _, open := range c.connections {
		open.dialer.CloseAll()
	}
	if err := ctx.Err(); err != nil {
		return c.history, fmt.Errorf("waiting for the final reads and for watches to reach revision %d: %w", final, err)
	}
	return c.history, nil
}
