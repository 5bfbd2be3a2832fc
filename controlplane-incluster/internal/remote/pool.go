// SPDX-License-Identifier: Apache-2.0

package remote

import (
	"context"
	"crypto/sha256"
	"errors"
	"slices"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/workqueue"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/workload"
)

// maxReconciles is the number of reconcile workers that the hosts of one namespace may occupy at a time.
const maxReconciles = 3

// ErrConnecting is returned until the first connection attempt has finished.
var ErrConnecting = errors.New("connecting to the host cluster")

// Pool maintains connections in the background, so that an unreachable host never blocks a reconcile. The control planes
// in a namespace that have the same kubeconfig share a connection and its informers.
type Pool struct {
	// ProbeInterval separates health probes and connection attempts.
	ProbeInterval time.Duration
	// MaxWorkers is the number of reconcile workers that all hosts together may occupy, or 0 for no limit.
	MaxWorkers int

	options workload.DirectOptions
	watched []client.Object

	mutex       sync.Mutex
	connections map[connectionKey]*connection
	// byControlPlane has an entry for every control plane in the clusters of a connection.
	byControlPlane map[client.ObjectKey]*connection
	reconciles     map[string]int
	subscribers    []func(controlPlane, cluster client.ObjectKey)
}

type connectionKey struct {
	namespace  string
	kubeconfig [sha256.Size]byte
}

// connection is guarded by the pool's mutex.
type connection struct {
	key  connectionKey
	stop context.CancelFunc
	// clusters maps the names of the control planes that use the connection to the names of their Clusters.
	clusters map[string]string
	// Exactly one of host and err is set.
	host *Host
	err  error
	// size is the estimated size of the cached objects, in bytes.
	size int
}

// NewPool returns a Pool that watches the objects of the given kinds that have the role label.
func NewPool(options workload.DirectOptions, watched []client.Object) *Pool {
	return &Pool{
		ProbeInterval: 10 * time.Second, options: options, watched: watched, reconciles: map[string]int{},
		connections: map[connectionKey]*connection{}, byControlPlane: map[client.ObjectKey]*connection{},
	}
}

// Connect returns a new connection without a cache that is not part of the pool. The caller must close it.
func (p *Pool) Connect(kubeconfig []byte) (*Host, error) { return Connect(kubeconfig, p.options) }

// Use keeps a connection open for a control plane until [Pool.Forget] is called or the kubeconfig changes.
func (p *Pool) Use(ctx context.Context, controlPlane client.ObjectKey, cluster string, kubeconfig []byte) {
	key := connectionKey{controlPlane.Namespace, sha256.Sum256(kubeconfig)}
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if c := p.byControlPlane[controlPlane]; c != nil && c.key == key && c.clusters[controlPlane.Name] == cluster {
		return
	}
	p.forget(controlPlane)
	c := p.connections[key]
	if c == nil {
		running, stop := context.WithCancel(context.WithoutCancel(ctx))
		c = &connection{key: key, stop: stop, clusters: map[string]string{}, err: ErrConnecting}
		p.connections[key] = c
		go p.maintain(running, c, kubeconfig)
	}
	c.clusters[controlPlane.Name], p.byControlPlane[controlPlane] = cluster, c
	p.notify(c, func(name string) bool { return name == cluster })
}

// Get returns the connection of a control plane, or the reason why there is none. It does not block.
func (p *Pool) Get(controlPlane client.ObjectKey) (*Host, error) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if c := p.byControlPlane[controlPlane]; c != nil {
		return c.host, c.err
	}
	return nil, ErrConnecting
}

// Forget closes the connection of a control plane, unless others use it. It does nothing for a nil Pool.
func (p *Pool) Forget(controlPlane client.ObjectKey) {
	if p != nil {
		p.mutex.Lock()
		defer p.mutex.Unlock()
		p.forget(controlPlane)
	}
}

func (p *Pool) forget(controlPlane client.ObjectKey) {
	c := p.byControlPlane[controlPlane]
	if c == nil {
		return
	}
	delete(p.byControlPlane, controlPlane)
	if delete(c.clusters, controlPlane.Name); len(c.clusters) == 0 {
		c.stop()
		delete(p.connections, c.key)
	}
}

// Acquire reserves a reconcile worker for a namespace, so that its slow hosts cannot delay other namespaces. It returns
// nil if the namespace or the pool has reached its limit.
func (p *Pool) Acquire(namespace string) (release func()) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	total := 0
	for _, count := range p.reconciles {
		total += count
	}
	if p.reconciles[namespace] >= maxReconciles || p.MaxWorkers > 0 && total >= p.MaxWorkers {
		return nil
	}
	p.reconciles[namespace]++
	return func() {
		p.mutex.Lock()
		defer p.mutex.Unlock()
		if p.reconciles[namespace]--; p.reconciles[namespace] == 0 {
			delete(p.reconciles, namespace)
		}
	}
}

// Source enqueues the selected key when the connection of a control plane or one of its objects on the host changes.
func (p *Pool) Source(selectKey func(controlPlane, cluster client.ObjectKey) client.ObjectKey) source.Source {
	return source.Func(func(_ context.Context, queue workqueue.TypedRateLimitingInterface[reconcile.Request]) error {
		p.mutex.Lock()
		defer p.mutex.Unlock()
		p.subscribers = append(p.subscribers, func(controlPlane, cluster client.ObjectKey) {
			queue.Add(reconcile.Request{NamespacedName: selectKey(controlPlane, cluster)})
		})
		return nil
	})
}

// notify requires the mutex.
func (p *Pool) notify(c *connection, affects func(cluster string) bool) {
	namespace := c.key.namespace
	for name, cluster := range c.clusters {
		if !affects(cluster) {
			continue
		}
		for _, subscriber := range p.subscribers {
			subscriber(client.ObjectKey{Namespace: namespace, Name: name}, client.ObjectKey{Namespace: namespace, Name: cluster})
		}
	}
}

// onChange notifies all users of the connection if the changed object is unknown.
func (p *Pool) onChange(c *connection, changed any) {
	object, known := changed.(client.Object)
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.notify(c, func(cluster string) bool {
		return !known || object.GetLabels()[clusterv1.ClusterNameLabel] == cluster ||
			slices.ContainsFunc(object.GetOwnerReferences(), func(owner metav1.OwnerReference) bool {
				return desired.Names{Cluster: cluster}.IsHostOwner(owner)
			})
	})
}
