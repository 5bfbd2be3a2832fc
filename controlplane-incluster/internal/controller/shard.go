// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
	"fmt"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/shard"
)

// claimPollInterval applies while another shard holds a requested control plane, because its Lease is not watched.
const claimPollInterval = 15 * time.Second

// changeShard reconciles a control plane that this manager does not manage. The status patch triggers its new manager.
func (r *Reconciler) changeShard(
	ctx context.Context, controlPlane *controlplanev1.K0smotronControlPlane,
) (ctrl.Result, error) {
	step, holder := r.Shard.Next(controlPlane), controlPlane.Status.Shard
	if step == shard.Ignore {
		return ctrl.Result{}, nil
	}
	if step == shard.Claim && r.DefaultLease.Namespace != "" {
		key := client.ObjectKey{Namespace: r.DefaultLease.Namespace, Name: shard.LeaseName(r.DefaultLease.Name, holder)}
		lease, err := find[coordinationv1.Lease](ctx, key, r.Live)
		if err != nil {
			return ctrl.Result{}, err
		}
		if shard.HasLeader(lease, r.Clock.Now()) {
			return ctrl.Result{RequeueAfter: claimPollInterval}, nil
		}
	}
	moved := controlPlane.DeepCopy()
	moved.Status.Shard = r.Shard.Requested(controlPlane)
	if err := r.Applier.PatchStatus(ctx, controlPlane, moved); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	r.Events.Normal(ctx, moved, plan.ShardChanged, fmt.Sprintf("Reassigned the control plane from shard %s to shard %s",
		cmp.Or(holder, "(default)"), cmp.Or(moved.Status.Shard, "(default)")))
	return ctrl.Result{}, nil
}
