// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
	"errors"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/report"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

// Preview describes what the controller would do after an update. It writes nothing, does not contact the workload
// cluster, and also works in a manager that is not the leader.
func (r *Reconciler) Preview(ctx context.Context, before, after *controlplanev1.K0sControlPlane) ([]string, error) {
	// A proposed spec must neither reach the memory of the real reconciler nor start an informer.
	reader := &Reconciler{Client: r.Live, Live: r.Live, Watcher: NoWatches{}}
	o := &observation{Input: report.Input{Params: desired.Params{ControlPlane: after.DeepCopy()}}, now: r.Clock.Now()}
	switch err := reader.readOwnership(ctx, o); {
	case err != nil:
		return nil, err
	case o.deleting():
		return nil, errors.New("the control plane is being deleted")
	case o.mode != decide.Manage:
		return nil, errors.New(cmp.Or(o.Ownership.Message, "the control plane does not manage its Cluster yet"))
	}
	if err := reader.readInputs(ctx, o); err != nil {
		return nil, err
	}
	o.buildState(r.JoinTimeout)
	o.assumeConfiguredBinaries()
	summary := decide.Preview(o.State, func(reason string) string { return desired.FieldOfReason(before, after, reason) })
	summary.PauseCauses, summary.RolloutAfter = o.Paused, after.Spec.Rollout.After.Time
	return summary.Warnings(o.now), nil
}

// assumeConfiguredBinaries substitutes the configs and the Machines' status for the release and the architecture that
// the controllers report in the workload cluster.
func (o *observation) assumeConfiguredBinaries() {
	spec := &o.ControlPlane.Spec.K0sConfigSpec
	for i := range o.State.Machines {
		m := &o.State.Machines[i]
		config := byName(o.configs, m.Name)
		if !m.InPlace || config == nil {
			continue
		}
		configured, _ := k0sversion.Parse(config.Spec.Version)
		m.Update.Installed = !m.Update.Record.Exists() &&
			configured.WithBuild(config.Spec.K0sBuild).Compare(o.State.Updates.Release) == 0
		err := spec.CheckInPlace()
		if node := m.Object.Status.NodeInfo; node != nil && node.Architecture != "" {
			_, err = spec.BinaryChecksum(node.Architecture)
		}
		if err != nil {
			m.Update.Checksum.Problem = err.Error()
		}
	}
}

// NoWatches is a Watcher for a Reconciler that no manager runs.
type NoWatches struct{}

// WatchConfigs does nothing.
func (NoWatches) WatchConfigs() error { return nil }

// WatchInfrastructure does nothing.
func (NoWatches) WatchInfrastructure(context.Context, *unstructured.Unstructured) error { return nil }

// WatchWorkload does nothing.
func (NoWatches) WatchWorkload(context.Context, client.ObjectKey, *unstructured.Unstructured) error {
	return nil
}
