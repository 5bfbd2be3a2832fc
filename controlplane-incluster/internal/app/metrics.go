// SPDX-License-Identifier: Apache-2.0

package app

import (
	"context"

	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/shard"
	"github.com/k0smotron/k0smotron/shared/backup/runner"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/metrics"
	"github.com/k0smotron/k0smotron/shared/quorum"
)

// etcdStatus returns the last observed state of a control plane's managed etcd, without any request.
type etcdStatus func(controlPlane client.ObjectKey) (quorum.Votes, etcd.Usage)

// metricsSource provides the metrics of hosted control planes.
type metricsSource struct {
	metrics.ControlPlanes[*controlplanev1.K0smotronControlPlane]

	etcd etcdStatus
}

func newMetricsSource(cache client.Reader, own shard.Shard, status etcdStatus) metricsSource {
	source := metricsSource{etcd: status}
	source.Cache, source.Kind, source.WatchFilter, source.Shards = cache, "K0smotronControlPlane", own.Name, own.All
	source.New = func() *controlplanev1.K0smotronControlPlane { return &controlplanev1.K0smotronControlPlane{} }
	return source
}

// Collect implements [metrics.Source].
func (m metricsSource) Collect(ctx context.Context, scrape metrics.Scrape) error {
	scrape.Gauge(metrics.ManagerShards, float64(1+len(m.Shards)))
	return m.Export(ctx, scrape, m.summarize)
}

func (m metricsSource) summarize(
	scrape metrics.Scrape, _ *clusterv1.Cluster, controlPlane *controlplanev1.K0smotronControlPlane,
) metrics.Summary {
	status := &controlPlane.Status
	votes, usage := m.etcd(client.ObjectKeyFromObject(controlPlane))
	runner.Export(scrape, status.Backup, usage)
	return metrics.Summary{
		Version: status.Version, DesiredVersion: controlPlane.Spec.Version, Stopped: stoppedState(controlPlane), Etcd: votes,
		Desired: controlPlane.Spec.Replicas, Ready: status.ReadyReplicas, UpToDate: status.UpToDateReplicas,
	}
}

func stoppedState(controlPlane *controlplanev1.K0smotronControlPlane) string {
	switch available := conditions.Get(controlPlane, controlplanev1.AvailableCondition); {
	case ptr.Deref(controlPlane.Spec.Replicas, 1) == 0:
		return controlplanev1.HibernatedReason
	case available == nil:
	case available.Reason == controlplanev1.MovingReason, available.Reason == controlplanev1.CopiedReason:
		return available.Reason
	}
	return ""
}
