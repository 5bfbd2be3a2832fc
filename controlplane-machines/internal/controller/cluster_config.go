// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/workloadclient"
	"github.com/k0smotron/k0smotron/shared/clusterconfig"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/nodepolicy"
)

// driftCheckInterval is how often changes to the ClusterConfig in the workload cluster are reverted.
const driftCheckInterval = time.Minute

// lastConfigStatus returns k0s's last status for the current configuration. It remains valid while the cluster is
// unreachable.
func (o *observation) lastConfigStatus(before controlPlaneMemory) clusterconfig.Status {
	applied := clusterconfig.Record.Get(o.ControlPlane)
	current := applied.Desired == o.fingerprint
	switch {
	case current && applied.Reconciled:
		return clusterconfig.Status{Outcome: clusterconfig.OutcomeReconciled}
	case current && before.fingerprint == o.fingerprint && before.configStatus.Outcome != clusterconfig.OutcomeUnknown:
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
	checkDrift := o.now.Sub(memory.configCheckedAt) >= driftCheckInterval
	if err := r.syncClusterConfig(ctx, o, checkDrift); err != nil {
		o.ConfigStatus = clusterconfig.Status{
			Message: "Cannot apply or verify the cluster-wide configuration: " + conditions.Stable(err.Error()),
		}
	} else if checkDrift {
		memory.configCheckedAt = o.now
	}
	memory.fingerprint, memory.configStatus = o.fingerprint, o.ConfigStatus
	r.memories.set(o.ControlPlane, memory)
}

// syncClusterConfig applies the cluster-wide configuration if necessary.
//
//nolint:revive // checkDrift is an input of the decision.
func (r *Reconciler) syncClusterConfig(ctx context.Context, o *observation, checkDrift bool) error {
	access := clusterconfig.Access{
		Client: o.connection.Live, FieldOwner: r.FieldOwner,
		Observer: r.Events.Observer(o.ControlPlane, "applied the cluster-wide part of spec.k0sConfigSpec.k0s"),
	}
	config := &unstructured.Unstructured{Object: o.configuration.ClusterWide}
	group, applied := config.GroupVersionKind().GroupVersion(), clusterconfig.Record.Get(o.ControlPlane)
	observed := clusterconfig.Observation{Applied: applied, Desired: o.fingerprint, Now: o.now}
	var liveErr, statusErr error
	if checkDrift {
		observed.Live, liveErr = access.LiveHash(ctx, group)
	}
	if applied.AwaitsStatus() {
		observed.Status, statusErr = access.Status(ctx, group)
		o.ConfigStatus = observed.Status
	}
	switch step := clusterconfig.Next(observed); step {
	case clusterconfig.Update, clusterconfig.Repair:
		o.ConfigStatus = clusterconfig.Status{}
		if served, err := access.Apply(ctx, config); err != nil || !served {
			return err
		}
		o.requeueAfter(clusterconfig.PollInterval)
		applied = clusterconfig.Applied{Desired: o.fingerprint}
		if applied.Live, liveErr = access.LiveHash(ctx, group); liveErr != nil {
			return liveErr
		}
	case clusterconfig.Confirm:
		applied.Reconciled = true
	default:
		if step == clusterconfig.Poll && statusErr == nil {
			o.requeueAfter(clusterconfig.PollInterval)
		}
		return cmp.Or(liveErr, statusErr)
	}
	return r.Applier.Annotate(ctx, o.ControlPlane, clusterconfig.Record.Key, clusterconfig.Record.Encode(applied))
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
