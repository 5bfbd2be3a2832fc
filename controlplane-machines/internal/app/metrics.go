// SPDX-License-Identifier: Apache-2.0

package app

import (
	"context"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/report"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/runner"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/metrics"
	"github.com/k0smotron/k0smotron/shared/quorum"
)

// metricsSource provides the metrics of control planes on Machines.
type metricsSource struct {
	metrics.ControlPlanes[*controlplanev1.K0sControlPlane]
}

func newMetricsSource(cache client.Reader, watchFilter string) metricsSource {
	return metricsSource{metrics.ControlPlanes[*controlplanev1.K0sControlPlane]{
		Cache: cache, Kind: "K0sControlPlane", WatchFilter: watchFilter,
		New: func() *controlplanev1.K0sControlPlane { return &controlplanev1.K0sControlPlane{} },
	}}
}

// Collect implements [metrics.Source].
func (m metricsSource) Collect(ctx context.Context, scrape metrics.Scrape) error {
	machines := &clusterv1.MachineList{}
	err := m.Cache.List(ctx, machines, client.HasLabels{clusterv1.MachineControlPlaneLabel}, client.UnsafeDisableDeepCopy)
	if err != nil {
		return fmt.Errorf("listing control plane Machines: %w", err)
	}
	votes := etcdVotes(machines.Items)
	summarize := func(own metrics.Scrape, cluster *clusterv1.Cluster, c *controlplanev1.K0sControlPlane) metrics.Summary {
		if c.Spec.Backup.Name() != "" {
			// Without a readable catalog the database metrics are omitted. BackedUp reports the cause.
			secret, _ := runner.FindCatalog(ctx, m.Cache, client.ObjectKeyFromObject(cluster))
			stored, _ := catalog.Read(secret)
			runner.Export(own, c.Status.Backup, stored.Database.Usage)
		}
		return metrics.Summary{
			Version: c.Status.Version, DesiredVersion: c.Spec.Version, Etcd: votes[client.ObjectKeyFromObject(cluster)],
			Desired: c.Spec.Replicas, Ready: c.Status.ReadyReplicas, UpToDate: c.Status.UpToDateReplicas,
			Stopped: stoppedState(c),
		}
	}
	return m.Export(ctx, scrape, summarize)
}

// stoppedState keeps a copy, which never starts, from raising alerts.
func stoppedState(controlPlane *controlplanev1.K0sControlPlane) string {
	available := conditions.Get(controlPlane, controlplanev1.AvailableCondition)
	if available != nil && available.Reason == controlplanev1.CopiedReason {
		return available.Reason
	}
	return ""
}

// etcdVotes counts the Machines that have joined etcd and have not left it, by Cluster.
func etcdVotes(machines []clusterv1.Machine) map[client.ObjectKey]quorum.Votes {
	byCluster := map[client.ObjectKey]quorum.Votes{}
	for i := range machines {
		machine := &machines[i]
		member := conditions.Get(machine, contract.EtcdMemberHealthyCondition)
		if member == nil || member.Reason == report.LeftReason {
			continue
		}
		key := client.ObjectKey{Namespace: machine.Namespace, Name: machine.Spec.ClusterName}
		votes := byCluster[key]
		if member.Status == metav1.ConditionTrue {
			votes.Healthy++
		} else if records.Machine.Get(machine).Membership == "" {
			continue
		}
		votes.Voting++
		byCluster[key] = votes
	}
	return byCluster
}
