// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// planProtection adds the finalizer, so that the control plane outlives its workers, and blocks clusterctl move until
// the data is ready to be moved.
func planProtection(s *state.State, p *plan.Plan) {
	patch := plan.PatchMetadata{Object: s.ControlPlane, AddFinalizer: controlplanev1.ControlPlaneFinalizer}
	if !s.ReadyToMove() {
		patch.SetAnnotations = map[string]string{contract.BlockMoveAnnotation: "hosted-control-plane"}
		if !s.IsMoveTarget() {
			// Forget the snapshot of a canceled move before the API server restarts, or the next move would use it.
			patch.RemoveAnnotation = contract.MovedDataAnnotation
		}
	}
	p.Add(plan.Required, patch)
}

func hasFinalizer(s *state.State) bool {
	return slices.Contains(s.ControlPlane.Finalizers, controlplanev1.ControlPlaneFinalizer)
}

// readyForDeletion is false while workers still need the API server. Until then, the control plane is maintained as usual.
func readyForDeletion(s *state.State) bool {
	return s.Deleting() && (len(s.Cluster.Workers) == 0 || !hasFinalizer(s))
}

// planDeletion deletes the workloads, and then the etcd volumes, which have no owner so that they can be retained. The
// garbage collector deletes the other children.
func planDeletion(s *state.State, p *plan.Plan) {
	const cause = "the control plane is being deleted"
	if !hasFinalizer(s) {
		return
	}
	deleteIfOwned := func(child client.Object) {
		if metav1.IsControlledBy(child, s.ControlPlane) {
			p.Delete(plan.Required, child, cause)
		}
	}
	if s.K0s.Deployment != nil {
		deleteIfOwned(s.K0s.Deployment)
	}
	for _, m := range s.Etcd.Members {
		if m.StatefulSet != nil {
			deleteIfOwned(m.StatefulSet)
		}
	}
	// A Cluster that is recreated immediately must not inherit this identity.
	if s.IdentitySecret != nil {
		deleteIfOwned(s.IdentitySecret)
	}
	p.AddWithEvent(plan.Required, plan.Because(cause),
		plan.ReleaseVolumes{Delete: ptr.Deref(s.ControlPlane.Spec.Storage.Etcd.AutoDeletePVCs, true)})
	removeFinalizer(s, p)
}

// planHandover leaves all children to the control plane that the Cluster now references, because the workers depend on
// the existing CAs and endpoint.
func planHandover(s *state.State, p *plan.Plan) {
	switch {
	case !hasFinalizer(s):
	case !s.Cluster.SuccessorExists && !s.Deleting():
		p.Requeue(time.Minute)
	default:
		p.AddWithEvent(plan.Required,
			plan.Eventf(plan.ChildrenOrphaned, "Released all child objects: the Cluster now references %s", s.Cluster.Successor),
			plan.OrphanChildren{}, plan.PatchMetadata{Object: s.ControlPlane, RemoveAnnotation: contract.BlockMoveAnnotation})
		removeFinalizer(s, p)
	}
}

func removeFinalizer(s *state.State, p *plan.Plan) {
	p.Add(plan.Required, plan.StopProbing{},
		plan.PatchMetadata{Object: s.ControlPlane, RemoveFinalizer: controlplanev1.ControlPlaneFinalizer})
}
