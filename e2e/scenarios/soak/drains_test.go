// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package soak

import (
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
)

const drainTimeout = 10 * time.Minute

// drainInTurn starts each drain as soon as the previous node is uncordoned, so only the budgets protect the cluster.
func (h hosted) drainInTurn(t *testing.T) {
	history := withClients(t, h.Cluster, func() {
		for _, node := range h.secondary.Nodes {
			require.NoError(t, h.management.drain(t.Context(), node, drainTimeout))
			logf(t, "Drained %s", node)
			h.management.retry(t, "uncordon", node)
		}
		h.waitForReplicas(t, 3)
	})
	for _, o := range history.Operations {
		if o.Error != "" {
			t.Logf("%s failed at %s: %s", o.Verb, history.Start.Add(o.Call).Format(time.TimeOnly), o.Error)
		}
	}
}

// drainAtOnce leaves evicted pods no node to run on, so the budgets must block all but the first eviction.
func (h hosted) drainAtOnce(t *testing.T) {
	const duration = 2 * time.Minute
	before := h.pods(t, "etcd")
	history := withClients(t, h.Cluster, func() {
		defer h.management.retry(t, "uncordon", "--selector="+poolLabel)
		var drains sync.WaitGroup
		for _, node := range h.secondary.Nodes {
			drains.Go(func() {
				logf(t, "Drain of %s completed: %t", node, h.management.drain(t.Context(), node, duration) == nil)
			})
		}
		drains.Wait()
		remaining := slices.DeleteFunc(h.pods(t, "etcd"), func(pod corev1.Pod) bool {
			return !isReady(pod) || !slices.ContainsFunc(before, func(old corev1.Pod) bool { return old.UID == pod.UID })
		})
		assert.Len(t, nodesOf(remaining), 2, "exactly one etcd pod must be evicted")
	})
	assert.Empty(t, history.Outages(15*time.Second), "writes may pause only for a leader election")
	h.waitForReplicas(t, 3)
}

// drainSingleReplica scales down first, which also checks that no budget of the larger control plane remains.
func (h hosted) drainSingleReplica(t *testing.T) {
	h.patch(t, `{"replicas":1,"storage":{"etcd":{"replicas":1}}}`)
	h.waitForReplicas(t, 1)
	withClients(t, h.Cluster, func() {
		h.management.retry(t, "cordon", "--selector="+poolLabel)
		for _, node := range h.secondary.Nodes {
			assert.NoError(t, h.management.drain(t.Context(), node, drainTimeout))
		}
		h.management.retry(t, "uncordon", "--selector="+poolLabel)
		h.waitForReplicas(t, 1)
	})
}

// rebalance forces the member of zone c onto a second node in zone a, and then follows docs/hosted/nodes.md.
func (h hosted) rebalance(t *testing.T) {
	extra, healthy := h.secondary.ManagerNode, h.condition("EtcdClusterHealthy", "True")
	h.secondary.AddDisks(t, extra, extra)
	h.management.retry(t, "cordon", "--selector="+poolLabel)
	h.management.retry(t, "label", "--overwrite", "node", extra, poolLabel+"=soak", corev1.LabelTopologyZone+"=zone-a")
	defer h.management.retry(t, "label", "node", extra, poolLabel+"-")
	withClients(t, h.Cluster, func() {
		h.replaceMemberOn(t, h.secondary.Nodes[2])
		h.WaitForMessage(t, healthy, `Zone "zone-a" runs 2 of 3 etcd members`, drainTimeout)
		h.management.retry(t, "uncordon", "--selector="+poolLabel)
		h.replaceMemberOn(t, extra)
		require.ElementsMatch(t, h.secondary.Nodes, nodesOf(h.pods(t, "etcd")))
		h.secondary.Kubectl(t, "wait", hostedKind, h.Name, "--timeout=5m",
			`--for=jsonpath={.status.conditions[?(@.type=="EtcdClusterHealthy")].reason}=Healthy`)
	})
}

func (h hosted) replaceMemberOn(t *testing.T, node string) {
	pods := h.pods(t, "etcd")
	require.Contains(t, nodesOf(pods), node)
	claim := "data-" + pods[slices.Index(nodesOf(pods), node)].Name
	h.secondary.Kubectl(t, "delete", "pvc", claim, "--timeout="+drainTimeout.String())
	h.waitForReplicas(t, 3)
}
