// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/util/workqueue"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/controllers/clustercache"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/kubeconfig"
	"github.com/k0smotron/k0smotron/shared/metrics"
)

const (
	// probeInterval is the interval between health probes, and between connection attempts.
	probeInterval = 10 * time.Second
	cacheWorkers  = 10
)

// CacheOptions configure a [Cache].
type CacheOptions struct {
	// UserAgent identifies the manager to workload API servers.
	UserAgent string
	// WatchFilter limits the cache to Clusters with this value of the label cluster.x-k8s.io/watch-filter.
	WatchFilter string
	// QPS limits the request rate per workload cluster and kind.
	QPS float32
	// Burst is the maximum burst of requests above QPS.
	Burst int
}

// Cache maintains a connection with informers for each Cluster whose infrastructure is provisioned.
//
// It replaces Cluster API's ClusterCache, which reads files that a kubeconfig specifies and has no option to limit the
// size of responses or informers.
type Cache struct {
	management client.Client
	options    CacheOptions
	up         *prometheus.GaugeVec

	mutex       sync.RWMutex
	connections map[client.ObjectKey]*connection
	subscribers []func(context.Context, *clusterv1.Cluster)
}

var _ Clusters = &Cache{}

// SetupCache adds a Cache to the manager.
func SetupCache(mgr ctrl.Manager, options CacheOptions) (*Cache, error) {
	c := &Cache{management: mgr.GetClient(), options: options, connections: map[client.ObjectKey]*connection{}}
	up := metrics.Connection()
	c.up = prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: string(up.Name), Help: up.Help}, up.Labels)
	err := ctrl.NewControllerManagedBy(mgr).
		Named("clustercache").
		For(&clusterv1.Cluster{}, builder.WithPredicates(predicate.Funcs{UpdateFunc: c.affectsConnection})).
		WithOptions(controller.Options{MaxConcurrentReconciles: cacheWorkers}).
		Complete(c)
	err = errors.Join(err, ctrlmetrics.Registry.Register(c.up), mgr.Add(manager.RunnableFunc(c.closeOnShutdown)))
	if err != nil {
		return nil, fmt.Errorf("setting up the workload cluster cache: %w", err)
	}
	return c, nil
}

// Client implements Clusters.
func (c *Cache) Client(_ context.Context, cluster client.ObjectKey) (client.Client, error) {
	conn, err := c.connected(cluster)
	if err != nil {
		return nil, err
	}
	return conn.cached, nil
}

// Live implements Clusters.
func (c *Cache) Live(_ context.Context, cluster client.ObjectKey) (client.Client, error) {
	conn, err := c.connected(cluster)
	if err != nil {
		return nil, err
	}
	return conn.live, nil
}

// Watch implements Clusters.
func (c *Cache) Watch(_ context.Context, cluster client.ObjectKey, watcher clustercache.Watcher) error {
	conn, err := c.connected(cluster)
	if err != nil {
		return err
	}
	return conn.watch(watcher)
}

// Source returns a source that enqueues the requests for a Cluster when the cluster is connected or disconnected.
func (c *Cache) Source(requests handler.MapFunc) source.Source {
	return source.Func(func(_ context.Context, queue workqueue.TypedRateLimitingInterface[ctrl.Request]) error {
		c.mutex.Lock()
		defer c.mutex.Unlock()
		c.subscribers = append(c.subscribers, func(ctx context.Context, cluster *clusterv1.Cluster) {
			for _, request := range requests(ctx, cluster) {
				queue.Add(request)
			}
		})
		return nil
	})
}

// Reconcile connects to a cluster, or probes the existing connection and closes it if it is unusable.
func (c *Cache) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	key, cluster, log := request.NamespacedName, &clusterv1.Cluster{}, ctrl.LoggerFrom(ctx)
	err := c.management.Get(ctx, key, cluster)
	if client.IgnoreNotFound(err) != nil {
		return ctrl.Result{}, fmt.Errorf("getting Cluster: %w", err)
	}
	if apierrors.IsNotFound(err) || !c.needsConnection(cluster) {
		c.replace(key, nil)
		c.up.DeleteLabelValues(key.Namespace, key.Name)
		return ctrl.Result{}, nil
	}
	if conn := c.lookup(key); conn != nil {
		if err := conn.check(ctx); err != nil {
			log.Info("Disconnecting from the workload cluster", "reason", err.Error())
			c.replace(key, nil)
			c.notify(ctx, cluster)
		}
	} else if err := c.connect(ctx, cluster); err != nil {
		log.V(2).Info("Cannot connect to the workload cluster", "reason", err.Error())
	}
	up := 0.0
	if c.lookup(key) != nil {
		up = 1
	}
	c.up.WithLabelValues(key.Namespace, key.Name).Set(up)
	return ctrl.Result{RequeueAfter: probeInterval}, nil
}

func (c *Cache) needsConnection(cluster *clusterv1.Cluster) bool {
	return contract.IsWatched(cluster, c.options.WatchFilter) && contract.InfrastructureProvisioned(cluster)
}

// affectsConnection filters Cluster updates, each of which would otherwise cause a probe.
func (c *Cache) affectsConnection(update event.UpdateEvent) bool {
	before, okBefore := update.ObjectOld.(*clusterv1.Cluster)
	after, okAfter := update.ObjectNew.(*clusterv1.Cluster)
	return okBefore && okAfter && (c.needsConnection(before) != c.needsConnection(after) ||
		contract.ControlPlaneInitialized(before) != contract.ControlPlaneInitialized(after))
}

func (c *Cache) connect(ctx context.Context, cluster *clusterv1.Cluster) error {
	secret := &corev1.Secret{}
	key := client.ObjectKey{Namespace: cluster.Namespace, Name: contract.KubeconfigName(cluster.Name)}
	if err := c.management.Get(ctx, key, secret); err != nil {
		return fmt.Errorf("getting the kubeconfig: %w", err)
	}
	conn, err := openConnection(ctx, secret.Data[kubeconfig.SecretKey], c.management.Scheme(), c.options)
	if err != nil {
		return err
	}
	ctrl.LoggerFrom(ctx).Info("Connected to the workload cluster")
	c.replace(client.ObjectKeyFromObject(cluster), conn)
	c.notify(ctx, cluster)
	return nil
}

func (c *Cache) lookup(cluster client.ObjectKey) *connection {
	c.mutex.RLock()
	defer c.mutex.RUnlock()
	return c.connections[cluster]
}

func (c *Cache) connected(cluster client.ObjectKey) (*connection, error) {
	message := "waiting for the connection to workload cluster " + cluster.Name
	conn := c.lookup(cluster)
	if conn == nil || conn.stopCause() != nil { // Stopped informers would serve stale objects.
		return nil, conditions.Waiting(NotConnected, message, reconnectDelay)
	}
	return conn, nil
}

// replace closes the connection of a cluster and stores next, which may be nil.
func (c *Cache) replace(cluster client.ObjectKey, next *connection) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if previous := c.connections[cluster]; previous != nil {
		previous.close()
		delete(c.connections, cluster)
	}
	if next != nil {
		c.connections[cluster] = next
	}
}

func (c *Cache) notify(ctx context.Context, cluster *clusterv1.Cluster) {
	c.mutex.RLock()
	subscribers := c.subscribers
	c.mutex.RUnlock()
	for _, subscriber := range subscribers {
		subscriber(ctx, cluster)
	}
}

func (c *Cache) closeOnShutdown(ctx context.Context) error {
	<-ctx.Done()
	ctrlmetrics.Registry.Unregister(c.up)
	c.mutex.RLock()
	defer c.mutex.RUnlock()
	for _, conn := range c.connections {
		conn.close()
	}
	return nil
}
