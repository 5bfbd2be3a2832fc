// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/cluster-api/controllers/clustercache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const (
	probeTimeout     = 5 * time.Second
	maxProbeFailures = 5
	// informerTimeout exceeds the longest watch that client-go requests, which is 10 minutes.
	informerTimeout = 11 * time.Minute
)

// connection contains the clients and informers for one workload cluster.
type connection struct {
	direct       *Direct
	informers    cache.Cache
	live, cached client.Client
	// stop stops the informers. stopCause returns the reason, or nil while they run.
	stop      context.CancelCauseFunc
	stopCause func() error
	// failures is the number of consecutive failed probes.
	failures int

	mutex   sync.Mutex
	watches map[string]bool
}

func openConnection(
	ctx context.Context, kubeconfig []byte, scheme *runtime.Scheme, options CacheOptions,
) (*connection, error) {
	direct, err := NewDirect(kubeconfig, DirectOptions{
		Scheme: scheme, UserAgent: options.UserAgent, Proxy: http.ProxyFromEnvironment,
	})
	if err != nil {
		return nil, err
	}
	direct.config.QPS, direct.config.Burst = options.QPS, options.Burst
	running, stop := context.WithCancelCause(context.WithoutCancel(ctx))
	c := &connection{
		direct: direct, stop: stop, stopCause: func() error { return context.Cause(running) }, watches: map[string]bool{},
	}
	if result := c.probe(ctx); !result.OK() {
		c.close()
		return nil, errors.New(result.Message)
	}
	if err := c.createClients(); err != nil {
		c.close()
		return nil, err
	}
	go func() { stop(c.informers.Start(running)) }()
	c.informers.WaitForCacheSync(running) // No informer exists yet, so this only waits for Start.
	return c, nil
}

func (c *connection) createClients() error {
	d := c.direct
	var err error
	if c.live, err = d.Client(); err != nil {
		return err
	}
	if c.informers, err = d.Informers(cache.Options{Mapper: c.live.RESTMapper()}, c.stop, nil); err != nil {
		return err
	}
	c.cached, err = client.New(d.config, client.Options{
		Scheme: d.scheme, Mapper: c.live.RESTMapper(), HTTPClient: d.http,
		Cache: &client.CacheOptions{
			Reader: timeoutReader{c.informers}, Unstructured: true,
			DisableFor: []client.Object{&corev1.Secret{}, &corev1.ConfigMap{}},
		},
	})
	if err != nil {
		return fmt.Errorf("creating cached client: %w", err)
	}
	return nil
}

func (c *connection) probe(ctx context.Context) ProbeResult {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	return c.direct.Probe(ctx, "/")
}

// check probes the API server and returns an error if the connection must be replaced.
func (c *connection) check(ctx context.Context) error {
	if err := c.stopCause(); err != nil {
		return err
	}
	result := c.probe(ctx)
	if result.OK() {
		c.failures = 0
		return nil
	}
	c.failures++
	if c.failures >= maxProbeFailures || result.StatusCode == http.StatusUnauthorized {
		return errors.New(result.Message)
	}
	return nil
}

func (c *connection) watch(watcher clustercache.Watcher) error {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.watches[watcher.Name()] {
		return nil
	}
	if err := watcher.Watch(c.informers); err != nil {
		return fmt.Errorf("adding watch %s: %w", watcher.Name(), err)
	}
	c.watches[watcher.Name()] = true
	return nil
}

func (c *connection) close() {
	c.stop(nil)
	c.direct.Close()
}

// timeoutReader limits how long a read waits for an informer to sync.
type timeoutReader struct{ informers client.Reader }

// Get implements client.Reader.
func (r timeoutReader) Get(
	ctx context.Context,
	key client.ObjectKey,
	into client.Object,
	opts ...client.GetOption,
) error {
	ctx, cancel := context.WithTimeout(ctx, DefaultTimeout)
	defer cancel()
	return r.informers.Get(ctx, key, into, opts...)
}

// List implements client.Reader.
func (r timeoutReader) List(ctx context.Context, into client.ObjectList, opts ...client.ListOption) error {
	ctx, cancel := context.WithTimeout(ctx, DefaultTimeout)
	defer cancel()
	return r.informers.List(ctx, into, opts...)
}
