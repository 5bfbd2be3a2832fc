// SPDX-License-Identifier: Apache-2.0

package pod

import (
	"cmp"
	"context"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/k0smotron/k0smotron/shared/encryption/rewrite"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// Access describes how the manager itself reaches the etcd members of a cluster.
type Access struct {
	Kubeconfig []byte
	EtcdCA     pki.Pair
	Nodes      []string
}

// Purge runs [rewrite.Purge]. Unlike a Job, the manager serves other clusters too, so all responses are limited.
func (a Access) Purge(ctx context.Context) error {
	c := &cluster{}
	if err := cmp.Or(c.loadKubeconfig(a.Kubeconfig), c.issueCertificate(a.EtcdCA)); err != nil {
		return err
	}
	defer c.direct.Close()
	c.forwarder.Limit = 256 << 10
	members := make([]*clientv3.Client, 0, len(a.Nodes))
	defer func() {
		for _, member := range members {
			_ = member.Close()
		}
	}()
	for _, node := range a.Nodes {
		m, err := c.connect(ctx, node)
		if err != nil {
			return err
		}
		members = append(members, m.Client)
	}
	return rewrite.Purge(ctx, members)
}
