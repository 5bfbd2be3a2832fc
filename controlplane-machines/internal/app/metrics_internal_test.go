// SPDX-License-Identifier: Apache-2.0

package app

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/metrics"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/testenv/scrape"
)

func TestMetrics_CountVotingMembers(t *testing.T) {
	t.Parallel()
	provider, err := Provider()
	require.NoError(t, err)
	meta := metav1.ObjectMeta{Namespace: "zoo", Name: "tiger"}
	cluster, controlPlane := &clusterv1.Cluster{ObjectMeta: meta}, &controlplanev1.K0sControlPlane{ObjectMeta: meta}
	cluster.Spec.ControlPlaneRef.Kind, cluster.Spec.ControlPlaneRef.Name = "K0sControlPlane", "tiger"
	controlPlane.Spec.Version, controlPlane.Spec.Replicas = "v1.36.4", new(int32(3))
	controlPlane.Status.Version, controlPlane.Status.ReadyReplicas = "v1.36.3", new(int32(1))
	cache := fake.NewClientBuilder().WithScheme(provider.Scheme).WithObjects(cluster, controlPlane)
	for reason, status := range map[string]metav1.ConditionStatus{
		"Healthy": "True", "NotHealthy": "False", "ConnectionDown": "Unknown", "Left": "False", "NotVoting": "Unknown",
	} {
		machine := &clusterv1.Machine{ObjectMeta: meta, Spec: clusterv1.MachineSpec{ClusterName: "tiger"}}
		machine.Name, machine.Labels = reason, map[string]string{clusterv1.MachineControlPlaneLabel: ""}
		machine.Status.Conditions = []metav1.Condition{
			{Type: contract.EtcdMemberHealthyCondition, Status: status, Reason: reason},
		}
		if reason != "NotVoting" {
			records.EditMachine(machine, func(c *records.Controller) { c.Membership = contract.MemberJoined })
		}
		cache.WithObjects(machine)
	}
	samples := scrape.Samples(t, metrics.NewCollector(t.Context(), "v1", newMetricsSource(cache.Build(), "")))
	assert.Contains(t, samples, `etcd_members{cluster_name="tiger",namespace="zoo"} 3`)
	testenv.Golden(t, "testdata/metrics.txt", []byte(samples))

	controlPlane.Status.Conditions = []metav1.Condition{
		{Type: controlplanev1.AvailableCondition, Status: metav1.ConditionFalse, Reason: controlplanev1.CopiedReason},
	}
	cache = fake.NewClientBuilder().WithScheme(provider.Scheme).WithObjects(cluster, controlPlane)
	samples = scrape.Samples(t, metrics.NewCollector(t.Context(), "v1", newMetricsSource(cache.Build(), "")))
	assert.Contains(t, samples, `state="Copied"} 1`)
}
