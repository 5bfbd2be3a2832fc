// SPDX-License-Identifier: Apache-2.0

package app

import (
	"context"
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	toolscache "k8s.io/client-go/tools/cache"
	"k8s.io/utils/clock"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/state"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/metrics"
)

// Values of the state label of [metrics.Machines].
const (
	stateWaiting  = "Waiting"
	stateJoining  = "Joining"
	stateJoined   = "Joined"
	stateFailed   = "Failed"
	stateTimedOut = "TimedOut"
	statePaused   = "Paused"
)

// metricsSource provides the join metrics. It aggregates by Cluster, so the series do not grow with the Machines.
type metricsSource struct {
	cache       client.Reader
	clock       clock.PassiveClock
	watchFilter string
}

// Collect implements [metrics.Source].
func (m metricsSource) Collect(ctx context.Context, scrape metrics.Scrape) error {
	clusters, machines := &clusterv1.ClusterList{}, &clusterv1.MachineList{}
	for _, list := range []client.ObjectList{clusters, machines} {
		if err := m.cache.List(ctx, list, client.UnsafeDisableDeepCopy); err != nil {
			return fmt.Errorf("reading %T: %w", list, err)
		}
	}
	byCluster := map[client.ObjectKey][]*clusterv1.Machine{}
	for i := range machines.Items {
		if machine := &machines.Items[i]; m.bootstraps(machine) {
			key := client.ObjectKey{Namespace: machine.Namespace, Name: machine.Spec.ClusterName}
			byCluster[key] = append(byCluster[key], machine)
		}
	}
	for i := range clusters.Items {
		if key := client.ObjectKeyFromObject(&clusters.Items[i]); len(byCluster[key]) > 0 {
			exportJoins(scrape.For(key), &clusters.Items[i], byCluster[key])
		}
	}
	return nil
}

func (m metricsSource) bootstraps(machine *clusterv1.Machine) bool {
	kind := machine.Spec.Bootstrap.ConfigRef.Kind
	return (kind == string(state.Worker) || kind == string(state.Controller)) &&
		machine.DeletionTimestamp.IsZero() && contract.IsWatched(machine, m.watchFilter)
}

func exportJoins(scrape metrics.Scrape, cluster *clusterv1.Cluster, machines []*clusterv1.Machine) {
	counts := map[string]float64{}
	var oldest time.Time
	for _, machine := range machines {
		current := joinState(cluster, machine)
		counts[current]++
		if current == stateWaiting && (oldest.IsZero() || oldest.After(machine.CreationTimestamp.Time)) {
			oldest = machine.CreationTimestamp.Time
		}
	}
	for _, name := range []string{stateWaiting, stateJoining, stateJoined, stateFailed, stateTimedOut, statePaused} {
		scrape.Gauge(metrics.Machines, counts[name], name)
	}
	scrape.Timestamp(metrics.OldestWaiting, oldest)
}

// joinState uses the Machine's copy of the config's Ready condition. Once the bootstrap data exists, every blocker
// in that condition counts as a failure, because it may hide the timeout.
func joinState(cluster *clusterv1.Cluster, machine *clusterv1.Machine) string {
	switch owner, ready := state.MachineOwner(machine), conditions.Get(machine, clusterv1.BootstrapConfigReadyCondition); {
	case owner.Joined:
		return stateJoined
	case len(contract.PauseCauses(cluster, machine)) > 0:
		return statePaused
	case owner.DataSecretName == "":
		return stateWaiting
	case ready == nil || ready.Status == metav1.ConditionTrue:
		return stateJoining
	case ready.Reason == bootstrapv1.JoinTimeoutReason:
		return stateTimedOut
	}
	return stateFailed
}

// Watch implements [metrics.Source].
func (m metricsSource) Watch(
	histogram func(metrics.Name) prometheus.Observer,
) (client.Object, toolscache.ResourceEventHandler) {
	duration := histogram(metrics.JoinDuration)
	return &clusterv1.Machine{}, toolscache.ResourceEventHandlerFuncs{UpdateFunc: func(oldObject, newObject any) {
		before, okBefore := oldObject.(*clusterv1.Machine)
		after, okAfter := newObject.(*clusterv1.Machine)
		if okBefore && okAfter && m.bootstraps(after) && !state.MachineOwner(before).Joined &&
			state.MachineOwner(after).Joined {
			duration.Observe(max(0, m.clock.Since(after.CreationTimestamp.Time).Seconds()))
		}
	}}
}
