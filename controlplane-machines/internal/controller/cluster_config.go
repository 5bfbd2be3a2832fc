// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/workloadclient"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/clusterconfig"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/nodepolicy"
)

const (
	// configPollInterval is the interval between checks of k0s's configuration status.
	configPollInterval = 2 * time.Second
	// configPollTimeout limits the fast polling. k0s normally responds within seconds; after that, the regular interval is
	// sufficient.
	configPollTimeout = 2 * time.Minute
	// driftCheckInterval is how often changes to the ClusterConfig in the workload cluster are reverted.
	driftCheckInterval = time.Minute
)

// lastConfigStatus returns k0s's last status for the current configuration. It remains valid while the cluster is
// unreachable.
func (o *observation) lastConfigStatus(before controlPlaneMemory) clusterconfig.Status {
	applied := o.ControlPlane.Annotations[contract.AppliedConfigAnnotation]
	switch {
	case applied == clusterconfig.MarkReconciled(o.fingerprint):
		return clusterconfig.Status{Outcome: clusterconfig.OutcomeReconciled}
	case applied == o.fingerprint && before.fingerprint == applied && before.configStatus.Outcome != clusterconfig.OutcomeUnknown:
		return before.configStatus
	case o.k0s == nil:
		return clusterconfig.Status{Message: "Waiting for the workload cluster to become reachable"}
	default:
		return clusterconfig.Status{}
	}
}

// reconcileClusterConfig applies the cluster-wide configuration and polls until k0s accepts or rejects it. It does
// nothing until the cluster's identity is confirmed.
func (r *Reconciler) reconcileClusterConfig(ctx context.Context, o *observation) {
	if !o.isConfigured() || o.deleting() || o.k0s == nil || !o.State.HasClusterUID {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, workloadclient.Timeout)
	defer cancel()
	memory := r.memories.get(o.ControlPlane)
	if err := r.syncClusterConfig(ctx, o, &memory); err != nil {
		o.ConfigStatus = clusterconfig.Status{
			Message: "Cannot apply or verify the cluster-wide configuration: " + conditions.Stable(err.Error()),
		}
	}
	if memory.fingerprint != o.fingerprint {
		memory.fingerprint, memory.configAppliedAt = o.fingerprint, o.now
	}
	memory.configStatus = o.ConfigStatus
	r.memories.set(o.ControlPlane, memory)
	if o.ConfigStatus.Outcome == clusterconfig.OutcomeUnknown && o.now.Sub(memory.configAppliedAt) <= configPollTimeout {
		o.requeueAfter(configPollInterval)
	}
}

func (r *Reconciler) syncClusterConfig(ctx context.Context, o *observation, memory *controlPlaneMemory) error {
	record := o.ControlPlane.Annotations[contract.AppliedConfigAnnotation]
	changed := record != o.fingerprint && record != clusterconfig.MarkReconciled(o.fingerprint)
	emit := r.Events.Observer(o.ControlPlane, "applied the cluster-wide part of spec.k0sConfigSpec.k0s")
	access := clusterconfig.Access{
		Client: o.connection.Live, FieldOwner: r.FieldOwner,
		Observer: func(ctx context.Context, change apply.Change) {
			changed, memory.configAppliedAt = true, o.now
			emit(ctx, change)
		},
	}
	config := &unstructured.Unstructured{Object: o.configuration.ClusterWide}
	if changed || o.now.Sub(memory.configCheckedAt) >= driftCheckInterval {
		if done, err := access.Apply(ctx, config); err != nil || !done {
			o.ConfigStatus = clusterconfig.Status{}
			return err
		}
		memory.configCheckedAt = o.now
	}
	switch {
	case changed:
		o.ConfigStatus, record = clusterconfig.Status{}, o.fingerprint
	case record == o.fingerprint:
		var err error
		if o.ConfigStatus, err = access.Status(ctx, config.GroupVersionKind().GroupVersion()); err != nil {
			return err
		}
		if o.ConfigStatus.Outcome == clusterconfig.OutcomeReconciled {
			record = clusterconfig.MarkReconciled(o.fingerprint)
		}
	}
	return r.Applier.Annotate(ctx, o.ControlPlane, contract.AppliedConfigAnnotation, record)
}

// reconcileNodePolicy applies the admission policy that limits what a worker's credentials can do.
func (r *Reconciler) reconcileNodePolicy(ctx context.Context, o *observation) {
	memory := r.memories.get(o.ControlPlane)
	if o.k0s == nil || !o.State.HasClusterUID {
		return
	}
	bounded, cancel := context.WithTimeout(ctx, workloadclient.Timeout)
	defer cancel()
	applier := r.workloadApplier(o).WithObserver(r.Events.Observer(o.ControlPlane, nodepolicy.EventCause))
	o.recordFailure(ctx, memory.policy.Ensure(bounded, applier, o.now))
	r.memories.set(o.ControlPlane, memory)
}
