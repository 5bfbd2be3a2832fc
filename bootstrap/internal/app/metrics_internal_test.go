// SPDX-License-Identifier: Apache-2.0

package app

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clocktesting "k8s.io/utils/clock/testing"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/k0smotron/k0smotron/shared/metrics"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/testenv/scrape"
)

func TestMetrics_CountMachinesByJoinState(t *testing.T) {
	t.Parallel()
	provider, err := Provider()
	require.NoError(t, err)
	meta := metav1.ObjectMeta{Namespace: "zoo", Name: "tiger", CreationTimestamp: metav1.Unix(100, 0)}
	machine := func(name string, status metav1.ConditionStatus, reason string) *clusterv1.Machine {
		m := &clusterv1.Machine{ObjectMeta: meta}
		m.Name, m.Spec.ClusterName = name, "tiger"
		m.Spec.Bootstrap.ConfigRef.Kind, m.Spec.Bootstrap.DataSecretName = "K0sWorkerConfig", &name
		m.Status.Conditions = []metav1.Condition{{Type: "BootstrapConfigReady", Status: status, Reason: reason}}
		return m
	}
	joining, joined := machine("joining", "True", "Ready"), machine("joined", "False", "BootstrapFailed")
	waiting, foreign := machine("waiting", "False", "FileSourceMissing"), machine("foreign", "False", "JoinTimeout")
	joined.Status.NodeRef.Name, waiting.Spec.Bootstrap.DataSecretName = "node", nil
	foreign.Spec.Bootstrap.ConfigRef.Kind = "KubeadmConfig"
	cluster := &clusterv1.Cluster{ObjectMeta: meta}
	cache := fake.NewClientBuilder().WithScheme(provider.Scheme).WithObjects(cluster, joining, joined, waiting, foreign,
		machine("slow", "False", "JoinTimeout"), machine("failed", "False", "BootstrapFailed"),
		machine("mismatch", "False", "ProviderIDMismatch")).Build()
	collector := metrics.NewCollector(t.Context(), "v1",
		metricsSource{cache: cache, clock: clocktesting.NewFakePassiveClock(time.Unix(190, 0))})
	collector.OnUpdate(joining, joined)
	collector.OnUpdate(joined, joined)
	testenv.Golden(t, "testdata/metrics.txt", []byte(scrape.Samples(t, collector)))

	cluster.Spec.Paused = new(true)
	require.NoError(t, cache.Update(t.Context(), cluster))
	assert.Contains(t, scrape.Samples(t, collector), `state="Paused"} 5`)
	require.NoError(t, cache.Delete(t.Context(), cluster))
	assert.NotContains(t, scrape.Samples(t, collector), "tiger")
}
