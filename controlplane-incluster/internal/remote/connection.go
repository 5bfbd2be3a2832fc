// SPDX-License-Identifier: Apache-2.0

package remote

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/wait"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/limits"
	"github.com/k0smotron/k0smotron/shared/manager"
)

const (
	// maxCacheSize limits the estimated size of the objects that are cached for all hosts of one namespace.
	maxCacheSize = 64 << 20
	// failureThreshold is the number of consecutive failed probes after which the cache is discarded.
	failureThreshold = 2
	syncTimeout      = time.Minute
)

// maintain reconnects until ctx is canceled. Every attempt starts with an empty cache, so that no decision is based on
// the state from before an outage.
func (p *Pool) maintain(ctx context.Context, c *connection, kubeconfig []byte) {
	wait.UntilWithContext(
		ctx,
		func(ctx context.Context) { p.publish(c, nil, p.serve(ctx, c, kubeconfig)) },
		p.ProbeInterval,
	)
}

func (p *Pool) publish(c *connection, host *Host, err error) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	changed := fmt.Sprint(c.err) != fmt.Sprint(err)
	if c.host, c.err = host, err; err != nil {
		c.size = 0
	}
	p.notify(c, func(string) bool { return changed })
}

// serve connects, publishes the connection, and returns the reason when it is no longer usable.
func (p *Pool) serve(ctx context.Context, c *connection, kubeconfig []byte) error {
	host, err := p.Connect(kubeconfig)
	if err != nil {
		return err
	}
	defer host.Close()
	if err := host.probe(ctx); err != nil {
		return err
	}
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	if err := p.watch(ctx, c, host, stop); err != nil {
		stop(err)
		return context.Cause(ctx)
	}
	p.publish(c, host, nil)
	failures := 0
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		if err := host.probe(ctx); err == nil {
			failures = 0
		} else if failures++; failures >= failureThreshold {
			stop(err)
		}
	}, p.ProbeInterval)
	return context.Cause(ctx)
}

func (h *Host) probe(ctx context.Context) error {
	if result := h.direct.Probe(ctx, "/api"); !result.OK() {
		return errors.New(result.Message)
	}
	return nil
}

// watch starts the informers and waits until they have synced. They call stop if they cannot stay up to date.
func (p *Pool) watch(ctx context.Context, c *connection, host *Host, stop context.CancelCauseFunc) error {
	informers, err := host.direct.Informers(cache.Options{
		Mapper: host.Live.RESTMapper(), DefaultLabelSelector: manager.HasLabel(contract.RoleLabel),
		DefaultNamespaces: map[string]cache.Config{c.key.namespace: {}}, SyncPeriod: new(time.Duration(0)),
		DefaultWatchErrorHandler: func(_ context.Context, _ *toolscache.Reflector, err error) {
			if apierrors.IsForbidden(err) || errors.Is(err, limits.ErrTooLarge) {
				stop(err)
			}
		},
	}, stop, func(bytes int) error { return p.account(ctx, c, bytes) })
	if err != nil {
		return err
	}
	go func() { stop(informers.Start(ctx)) }()
	syncCtx, cancel := context.WithTimeout(ctx, syncTimeout)
	defer cancel()
	informers.WaitForCacheSync(syncCtx) // No informer exists yet, so this only waits for Start.
	changed := func(object any) { p.onChange(c, object) }
	cached := cachedClient{Client: host.Live, informers: informers, types: map[string]bool{}}
	for _, kind := range p.watched {
		informer, err := informers.GetInformer(syncCtx, kind)
		if err == nil {
			_, err = informer.AddEventHandler(toolscache.ResourceEventHandlerFuncs{
				AddFunc: changed, DeleteFunc: changed, UpdateFunc: func(before, after any) { changed(before); changed(after) },
			})
		}
		if err != nil {
			return fmt.Errorf("watching %s objects: %w", typeName(kind), err)
		}
		cached.types[typeName(kind)], cached.types[typeName(kind)+"List"] = true, true
	}
	host.Cached = cached
	return nil
}

// account records a change in the size of a connection's cache.
func (p *Pool) account(ctx context.Context, c *connection, bytes int) error {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	c.size += bytes
	total := 0
	for key, other := range p.connections {
		if key.namespace == c.key.namespace {
			total += other.size
		}
	}
	if bytes > 0 && total > maxCacheSize {
		return fmt.Errorf("%w: the objects on the hosts of this namespace need more than %d MiB",
			limits.ErrTooLarge, maxCacheSize>>20)
	}
	return nil
}

func typeName(object runtime.Object) string { return reflect.TypeOf(object).Elem().Name() }

// cachedClient reads the watched types from the informers, and all others from the API server.
type cachedClient struct {
	client.Client

	informers client.Reader
	types     map[string]bool
}

func (c cachedClient) reader(object runtime.Object) client.Reader {
	if c.types[typeName(object)] {
		return c.informers
	}
	return c.Client
}

// Get implements client.Reader.
func (c cachedClient) Get(
	ctx context.Context,
	key client.ObjectKey,
	into client.Object,
	opts ...client.GetOption,
) error {
	return c.reader(into).Get(ctx, key, into, opts...)
}

// List implements client.Reader.
func (c cachedClient) List(ctx context.Context, into client.ObjectList, opts ...client.ListOption) error {
	return c.reader(into).List(ctx, into, opts...)
}
