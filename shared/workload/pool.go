// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"context"
	"crypto/sha256"
	"sync"

	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Pool keeps one direct connection per cluster, so that reconciles reuse TCP connections.
type Pool struct {
	options DirectOptions
	mutex   sync.Mutex
	entries map[client.ObjectKey]pooled
}

type pooled struct {
	direct *Direct
	sum    [sha256.Size]byte
}

// NewPool returns an empty pool.
func NewPool(options DirectOptions) *Pool {
	return &Pool{options: options, entries: map[client.ObjectKey]pooled{}}
}

// Get returns the connection for a cluster. It creates one if there is none or the kubeconfig has changed.
func (p *Pool) Get(cluster client.ObjectKey, kubeconfig []byte) (*Direct, error) {
	sum := sha256.Sum256(kubeconfig)
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if entry, ok := p.entries[cluster]; ok {
		if entry.sum == sum {
			return entry.direct, nil
		}
		entry.direct.Close()
		delete(p.entries, cluster)
	}
	direct, err := NewDirect(kubeconfig, p.options)
	if err != nil {
		return nil, err
	}
	p.entries[cluster] = pooled{direct: direct, sum: sum}
	return direct, nil
}

// Probe sends one GET request for a path such as /readyz. It opens a new connection, because an established one can
// keep working after the endpoint has become unreachable for new clients. Unless the status is 200, it discards the
// connection so that a load balancer can route the next request to another API server.
func (p *Pool) Probe(ctx context.Context, cluster client.ObjectKey, kubeconfig []byte, path string) ProbeResult {
	direct, err := p.Get(cluster, kubeconfig)
	if err != nil {
		return ProbeResult{Message: err.Error()}
	}
	direct.Close()
	result := direct.Probe(ctx, path)
	if !result.OK() {
		p.Forget(cluster)
	}
	return result
}

// Forget closes and removes the connection for a cluster.
func (p *Pool) Forget(cluster client.ObjectKey) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if entry, ok := p.entries[cluster]; ok {
		entry.direct.Close()
		delete(p.entries, cluster)
	}
}
