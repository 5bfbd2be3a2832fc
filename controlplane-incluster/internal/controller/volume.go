// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// decideClaim keeps the volume of etcd as long as the cluster has data: a claim that somebody deletes would take them along
// with the next restart of the pod. It grows when that is asked for, in a pass of its own: both are written to the claim.
func decideClaim(s *state, p *plan, rendering desired.Etcd, one *seat) {
	if one.claim == nil || one.set != nil && desired.IsLeaving(one.set) {
		return
	}
	// One that was made by hand stays when the cluster goes, and so would its finalizer.
	keeps := !s.identity.IsZero() && one.claim.Labels[contract.RoleLabel] != "" && (!s.leaves() || s.movedData() == "")
	change := (*apply.Applier).RemoveFinalizer
	if keeps {
		change = (*apply.Applier).EnsureFinalizer
	}
	switch larger := rendering.ExpandedClaim(one.claim); {
	case keeps != controllerutil.ContainsFinalizer(one.claim, contract.DataFinalizer):
		const part = controlplanev1.EtcdClusterHealthyCondition
		p.steps = append(p.steps, step{part, func(ctx context.Context, writer *apply.Applier, _ client.Object) error {
			return change(writer, ctx, one.claim, contract.DataFinalizer)
		}})
	case larger != nil:
		p.steps = append(p.steps, growth(p, one.claim, larger))
	}
}

// releaseClaims lets claims go that somebody has deleted after their StatefulSets, and whose members etcd does not list.
func releaseClaims(s *state, p *plan, run []*seat) {
	const part = controlplanev1.EtcdClusterHealthyCondition
	for _, one := range s.seats {
		if !slices.Contains(run, one) && one.claim != nil && !one.claim.DeletionTimestamp.IsZero() {
			p.steps = append(p.steps, step{part, func(ctx context.Context, writer *apply.Applier, _ client.Object) error {
				return writer.RemoveFinalizer(ctx, one.claim, contract.DataFinalizer)
			}})
		}
	}
}

// deletedClaim is one that somebody has deleted and that is still there, when no voter of etcd has another one.
func (s *state) deletedClaim() string {
	deleted := ""
	for _, one := range s.seats {
		member := s.member(one)
		switch {
		case one.claim == nil, len(s.answer.Etcd.Members) > 0 && (member == nil || member.Learner):
		case one.claim.DeletionTimestamp.IsZero():
			return ""
		default:
			deleted = one.claim.Name
		}
	}
	return deleted
}

// growth asks for a larger volume. Most kinds of storage can do that, some cannot: then the database goes on as it is.
func growth(p *plan, claim, larger *corev1.PersistentVolumeClaim) step {
	const part = controlplanev1.ConfigurationAppliedCondition
	return step{part, func(ctx context.Context, writer *apply.Applier, _ client.Object) error {
		err := writer.PatchSpec(ctx, claim, larger)
		if apierrors.IsForbidden(err) || apierrors.IsInvalid(err) {
			p.block(
				part,
				controlplanev1.InvalidConfigurationReason,
				"spec.storage.etcd.persistence.size: the volume stays as it is: "+
					err.Error()+"; set the size back, or let the StorageClass grow volumes (allowVolumeExpansion) if its driver can",
			)
			return nil
		}
		return err
	}}
}
