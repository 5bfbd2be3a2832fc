// SPDX-License-Identifier: Apache-2.0

// Package workload gives controllers access to the API servers of workload clusters, through a [Cache] or a [Direct]
// connection. Both treat the kubeconfig and all responses as untrusted input.
package workload

import (
	"context"
	"time"

	"sigs.k8s.io/cluster-api/controllers/clustercache"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// NotConnected is the condition reason while there is no connection to a workload cluster.
const NotConnected = "WorkloadClusterNotConnected"

// reconnectDelay is the requeue delay while a cluster is not connected. [Cache.Source] triggers a reconcile sooner.
const reconnectDelay = 30 * time.Second

// Clusters provides access to workload clusters by the key of their Cluster. Every method returns a
// *conditions.WaitError while the cluster is not connected.
type Clusters interface {
	// Client reads from a cache and writes live. Secrets and ConfigMaps are read live. Cached Nodes have no status.
	Client(ctx context.Context, cluster client.ObjectKey) (client.Client, error)
	// Live reads and writes without a cache.
	Live(ctx context.Context, cluster client.ObjectKey) (client.Client, error)
	// Watch adds a watch on the workload cluster unless it already exists. Call it in every reconcile, because watches are
	// lost on a reconnect.
	Watch(ctx context.Context, cluster client.ObjectKey, watcher clustercache.Watcher) error
}
