// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/workloadclient"
	"github.com/k0smotron/k0smotron/shared/clusterconfig"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
)

const (
	// configPollInterval is the interval between checks of k0s's configuration status.
	configPollInterval = 2 * time.Second
	// configPollTimeout limits the fast polling. k0s normally responds within seconds; after that, the regular interval is
	// sufficient.
	configPollTimeout = 2 * time.Minute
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
	if err := r.syncClusterConfig(ctx, o); err != nil {
		o.ConfigStatus = clusterconfig.Status{
			Message: "Cannot apply or verify the cluster-wide configuration: " + conditions.Stable(err.Error()),
		}
	}
	memory := r.memories.get(o.ControlPlane)
	if memory.fingerprint != o.fingerprint {
		memory.fingerprint, memory.configAppliedAt = o.fingerprint, o.now
	}
	memory.configStatus = o.ConfigStatus
	r.memories.set(o.ControlPlane, memory)
	if o.ConfigStatus.Outcome == clusterconfig.OutcomeUnknown && o.now.Sub(memory.configAppliedAt) <= configPollTimeout {
		o.requeueAfter(configPollInterval)
	}
}

func (r *Reconciler) syncClusterConfig(ctx context.Context, o *observation) error {
	access := clusterconfig.Access{
		Client: o.connection.Live, FieldOwner: r.FieldOwner,
		Observer: r.Events.Observer(o.ControlPlane, "applied the cluster-wide part of spec.k0sConfigSpec.k0s"),
	}
	config := &unstructured.Unstructured{Object: o.configuration.ClusterWide}
	record := o.fingerprint
	switch o.ControlPlane.Annotations[contract.AppliedConfigAnnotation] {
	case clusterconfig.MarkReconciled(o.fingerprint):
		return nil
	case o.fingerprint:
		status, err := access.Status(ctx, config.GroupVersionKind().GroupVersion())
		if err != nil {
			return err
		}
		o.ConfigStatus = status
		if status.Outcome != clusterconfig.OutcomeReconciled {
			return nil
		}
		record = clusterconfig.MarkReconciled(o.fingerprint)
	default:
		o.ConfigStatus = clusterconfig.Status{}
		if done, err := access.Apply(ctx, config); err != nil || !done {
			return err
		}
	}
	return r.Applier.Annotate(ctx, o.ControlPlane, contract.AppliedConfigAnnotation, record)
}
