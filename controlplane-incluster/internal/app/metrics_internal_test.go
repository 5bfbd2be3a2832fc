// SPDX-License-Identifier: Apache-2.0

package app

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/shard"
	"github.com/k0smotron/k0smotron/shared/metrics"
	"github.com/k0smotron/k0smotron/shared/quorum"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/testenv/scrape"
)

type metricsFixture struct {
	cluster      *clusterv1.Cluster
	controlPlane *controlplanev1.K0smotronControlPlane
	filter       string
}

func at(second int64) metav1.Time { return metav1.NewTime(time.Unix(second, 0)) }

func newMetricsFixture() *metricsFixture {
	meta := metav1.ObjectMeta{Namespace: "zoo", Name: "tiger", CreationTimestamp: at(100)}
	cluster, c := &clusterv1.Cluster{ObjectMeta: meta}, &controlplanev1.K0smotronControlPlane{ObjectMeta: meta}
	c.Name, c.Spec.Version, c.Spec.Replicas = "tiger-cp", "v1.36.4", new(int32(3))
	cluster.Spec.ControlPlaneRef.Kind, cluster.Spec.ControlPlaneRef.Name = "K0smotronControlPlane", c.Name
	c.Status = controlplanev1.K0smotronControlPlaneStatus{
		Version: "v1.36.3", ReadyReplicas: new(int32(2)), UpToDateReplicas: new(int32(1)), CertificatesExpiryDate: at(9000),
		Conditions: []metav1.Condition{
			{Type: "Available", Status: "True", Reason: "Available", LastTransitionTime: at(130)},
			{Type: "RollingOut", Status: "True", Reason: "RollingOut", LastTransitionTime: at(500)},
			{Type: "ScalingUp", Status: "True", Reason: "ScalingUp", LastTransitionTime: at(600)},
			{Type: "ScalingDown", Status: "False", Reason: "NotScalingDown", LastTransitionTime: at(100)},
		},
		Backup: controlplanev1.BackupStatus{
			LastSnapshot: controlplanev1.SnapshotStatus{Name: "2.db", Time: at(400), Size: resource.MustParse("1Ki")},
			LastVerified: controlplanev1.SnapshotStatus{Name: "1.db", Time: at(300)},
		},
	}
	c.Status.Initialization.ControlPlaneInitialized = new(true)
	return &metricsFixture{cluster: cluster, controlPlane: c}
}

func (f *metricsFixture) collector(t *testing.T) (*metrics.Collector, client.Client) {
	t.Helper()
	provider, err := Provider()
	require.NoError(t, err)
	cache := fake.NewClientBuilder().WithScheme(provider.Scheme).WithObjects(f.cluster, f.controlPlane).Build()
	source := newMetricsSource(cache, shard.Shard{Name: f.filter}, func(client.ObjectKey) (quorum.Votes, etcd.Usage) {
		return quorum.Votes{Voting: 3, Healthy: 2}, etcd.Usage{InUse: 10, File: 20, Quota: 40}
	})
	return metrics.NewCollector(t.Context(), "v1", source), cache
}

func TestMetrics_DisappearWithCluster(t *testing.T) {
	t.Parallel()
	f := newMetricsFixture()
	collector, cache := f.collector(t)
	testenv.Golden(t, "testdata/metrics.txt", []byte(scrape.Samples(t, collector)))
	require.NoError(t, cache.Delete(t.Context(), f.controlPlane))
	assert.Contains(t, scrape.Samples(t, collector), `status="Unknown",type="Available"} 1`)
	require.NoError(t, cache.Delete(t.Context(), f.cluster))
	assert.NotContains(t, scrape.Samples(t, collector), "tiger")
}

func TestMetrics_ReportState(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]func(*metricsFixture){
		"Paused":       func(f *metricsFixture) { f.cluster.Spec.Paused = new(true) },
		"Hibernated":   func(f *metricsFixture) { f.controlPlane.Spec.Replicas = new(int32(0)) },
		"Moving":       func(f *metricsFixture) { f.controlPlane.Status.Conditions[0].Reason = "Moving" },
		"Copied":       func(f *metricsFixture) { f.controlPlane.Status.Conditions[0].Reason = "Copied" },
		"Provisioning": func(f *metricsFixture) { f.controlPlane.Status.Initialization.ControlPlaneInitialized = nil },
		"Deleting": func(f *metricsFixture) {
			f.cluster.DeletionTimestamp, f.cluster.Finalizers = new(at(1)), []string{"a"}
		},
		"Active": func(f *metricsFixture) { // The control plane of a running cluster was pruned.
			f.controlPlane.Name, f.cluster.Status.Initialization.ControlPlaneInitialized = "other", new(true)
		},
	} {
		f := newMetricsFixture()
		change(f)
		collector, _ := f.collector(t)
		assert.Contains(t, scrape.Samples(t, collector), `state="`+want+`"} 1`)
	}
}

func TestMetrics_IgnoreClustersOfOtherManagers(t *testing.T) {
	t.Parallel()
	filtered, otherKind := newMetricsFixture(), newMetricsFixture()
	filtered.filter, otherKind.cluster.Spec.ControlPlaneRef.Kind = "shard", "K0sControlPlane"
	for _, f := range []*metricsFixture{filtered, otherKind} {
		collector, _ := f.collector(t)
		assert.NotContains(t, scrape.Samples(t, collector), "tiger")
	}
}

func TestMetrics_OmitLeaderIfCacheFails(t *testing.T) {
	t.Parallel()
	withoutKinds := newMetricsSource(fake.NewFakeClient(), shard.Shard{}, nil)
	assert.NotContains(
		t,
		scrape.Samples(t, metrics.NewCollector(t.Context(), "v1", withoutKinds)),
		string(metrics.ManagerLeader),
	)
}

func TestMetrics_RecordEachDurationOnce(t *testing.T) {
	t.Parallel()
	f := newMetricsFixture()
	collector, _ := f.collector(t)
	rolling := f.controlPlane
	previous, down, done := rolling.DeepCopy(), rolling.DeepCopy(), rolling.DeepCopy()
	previous.Status = controlplanev1.K0smotronControlPlaneStatus{}
	down.Status.Conditions[0].Status = "False"
	done.Status.Conditions[1].Status, done.Status.Conditions[1].LastTransitionTime = "False", at(545)
	for _, next := range []*controlplanev1.K0smotronControlPlane{down, rolling, down, rolling, done, done} {
		collector.OnUpdate(previous, next)
		previous = next
	}
	samples := scrape.Samples(t, collector)
	assert.Contains(t, samples, "time_to_available_seconds_sum 30\n")
	assert.Contains(t, samples, "rollout_duration_seconds_sum 45\n")
}
