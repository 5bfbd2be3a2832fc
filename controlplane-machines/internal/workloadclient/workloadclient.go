// SPDX-License-Identifier: Apache-2.0

// Package workloadclient connects to workload clusters through the cluster cache, and falls back to a direct
// connection. The fallback is needed because the cache connects up to 10 seconds late and disconnects on failures,
// just when health matters most. The cache also keeps a hung connection, because an API server with a stalled etcd
// still passes its probe.
package workloadclient

import (
	"context"
	"errors"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/workload"
)

// Timeout limits the requests on one connection in one reconcile, so that an unreachable cluster does not delay other
// clusters.
const Timeout = 5 * time.Second

// Access identifies a cluster and contains its credentials.
type Access struct {
	// Cluster is the namespace and name of the Cluster.
	Cluster client.ObjectKey
	// Kubeconfig is an admin kubeconfig for the control plane endpoint.
	Kubeconfig []byte
}

// Connection contains the clients for a workload cluster.
type Connection struct {
	// Objects reads from the cache, if one is available.
	Objects client.Reader
	// Live reads and writes without a cache.
	Live client.Client
	// Cached is true if Objects is a cache that supports watches.
	Cached bool
}

// ReadFunc reads from a connection. If it fails, it is called again with another connection.
type ReadFunc func(ctx context.Context, connection Connection) error

// Clusters connects to workload clusters.
type Clusters struct {
	cached workload.Clusters
	pool   *workload.Pool
}

// New returns a Clusters that uses the given cache and pool of direct connections.
func New(cached workload.Clusters, pool *workload.Pool) *Clusters {
	return &Clusters{cached: cached, pool: pool}
}

// Readiness is the result of probing the endpoint with a new connection.
type Readiness struct {
	workload.ProbeResult

	// ClusterUID is the UID of the responding cluster's kube-system namespace. It is empty if unknown.
	ClusterUID types.UID
}

// Ready probes the API server through the control plane endpoint and returns its readiness and cluster UID.
func (c *Clusters) Ready(ctx context.Context, access Access) Readiness {
	result := Readiness{ProbeResult: c.pool.Probe(ctx, access.Cluster, access.Kubeconfig, "/readyz")}
	if direct, err := c.pool.Get(access.Cluster, access.Kubeconfig); err == nil && result.OK() {
		uid, _ := direct.StorageID(ctx)
		result.ClusterUID = types.UID(uid)
	}
	return result
}

// Reach calls read with the cached connection and, if that fails, with a direct one. Each attempt is limited to
// Timeout. A load balancer pins a connection to one API server, which may hang, so a failed direct connection is
// closed.
func (c *Clusters) Reach(ctx context.Context, access Access, read ReadFunc) error {
	cacheErr := read.run(ctx, func() (Connection, error) { return c.cachedConnection(ctx, access.Cluster) })
	if cacheErr == nil {
		return nil
	}
	err := read.run(ctx, func() (Connection, error) { return c.directConnection(access) })
	if err == nil {
		return nil
	}
	c.pool.Forget(access.Cluster)
	return fmt.Errorf("reaching the workload cluster: %w", errors.Join(cacheErr, err))
}

func (l ReadFunc) run(ctx context.Context, connect func() (Connection, error)) error {
	connection, err := connect()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	return l(ctx, connection)
}

func (c *Clusters) directConnection(access Access) (Connection, error) {
	direct, err := c.pool.Get(access.Cluster, access.Kubeconfig)
	if err != nil {
		return Connection{}, err
	}
	live, err := direct.Client()
	if err != nil {
		return Connection{}, err
	}
	return Connection{Objects: live, Live: live}, nil
}

func (c *Clusters) cachedConnection(ctx context.Context, cluster client.ObjectKey) (Connection, error) {
	live, err := c.cached.Live(ctx, cluster)
	if err != nil {
		return Connection{}, err
	}
	cached, err := c.cached.Client(ctx, cluster)
	if err != nil {
		return Connection{}, err
	}
	return Connection{Objects: cached, Live: live, Cached: true}, nil
}

// Forget closes the direct connections to a cluster that is gone.
func (c *Clusters) Forget(cluster client.ObjectKey) { c.pool.Forget(cluster) }
