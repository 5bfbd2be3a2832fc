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

// NotConnected is the reason of a wait for the connection to a workload cluster.
const NotConnected = "WorkloadClusterNotConnected"

// reconnectDelay is how long a pass waits for a connection. A controller that also watches the Cache's source
// is woken earlier.
const reconnectDelay = 30 * time.Second

// Clusters gives access to workload clusters by the key of their Cluster. Every method answers with a *conditions.WaitError
// while the cluster is not connected.
type Clusters interface {
	// Client reads from a cache and writes live. Secrets and ConfigMaps are read live. Cached Nodes have no status.
	Client(ctx context.Context, cluster client.ObjectKey) (client.Client, error)
	// Live reads and writes without a cache.
	Live(ctx context.Context, cluster client.ObjectKey) (client.Client, error)
	// Watch lets a controller see events of the workload cluster. It is repeated in every pass: after a reconnect the
	// watch has to be set up again, and a watch that exists costs nothing.
	Watch(ctx context.Context, cluster client.ObjectKey, watcher clustercache.Watcher) error
}
