// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/gateway"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/remotehost"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/stored"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// The data belongs to the Cluster, not to the control plane object, which GitOps tools delete and recreate routinely:
//
//   - Child objects have the Cluster as a second owner, so the garbage collector keeps them under every propagation policy.
//   - Deleting only the control plane completes immediately, and the next control plane adopts the running children.
//   - The etcd volumes, the key pairs and the identity have [contract.DataFinalizer], which guards against direct deletion.
//   - Data is deleted only after the API server has confirmed that the Cluster is being deleted.

const blockMoveValue = "hosted-control-plane"

// planProtection adds the finalizer, so that the control plane outlives its workers, and blocks clusterctl move until
// the data is ready to be moved. Data on a remote host stays where it is.
func planProtection(s *state.State, p *plan.Plan) {
	patch := plan.PatchMetadata{Object: s.ControlPlane, AddFinalizer: controlplanev1.ControlPlaneFinalizer}
	if !s.ReadyToMove() && s.Host == nil {
		patch.SetAnnotations = map[string]string{contract.BlockMoveAnnotation: blockMoveValue}
		if !s.IsMoveTarget() {
			// Forget the snapshot of a canceled move before the API server restarts, or the next move would use it.
			patch.RemoveAnnotation = stored.MovedData.Key
		}
	}
	p.Add(plan.Required, patch)
}

// readyForDeletion is false while workers still need the API server. Until then, the control plane is maintained as usual.
// In a foreground deletion of the Cluster, the garbage collector would delete every child that is recreated.
func readyForDeletion(s *state.State) bool {
	foreground := slices.Contains(s.ControlPlane.Finalizers, metav1.FinalizerDeleteDependents)
	return s.Deleting() && (len(s.Cluster.Workers) == 0 || !s.HasFinalizer() || foreground)
}

// planDeletion deletes the workloads, the volumes and the Secrets that a new Cluster with the same name must not inherit.
// The garbage collector deletes the other children with the Cluster.
func planDeletion(s *state.State, p *plan.Plan) {
	const cause = "the Cluster is being deleted"
	if !s.HasFinalizer() || deleteWorkloads(s, p, cause) || !gateway.ReleaseHosts(s, p, cause) {
		return
	}
	if s.IdentitySecret != nil {
		p.DeleteProtected(plan.Required, s.IdentitySecret, cause)
	}
	if secret := s.EncryptionSecret; secret != nil && secret.Labels[contract.RoleLabel] != "" {
		p.DeleteProtected(plan.Required, secret, cause)
	}
	for _, purpose := range pki.Purposes() {
		if secret := s.PairSecrets[purpose]; secret != nil && managesPair(secret) {
			p.DeleteProtected(plan.Required, secret, cause)
		}
	}
	for _, volume := range s.AllVolumes {
		if deletesVolumes(s) {
			p.DeleteVolume(plan.Required, volume, cause)
			continue
		}
		p.Add(plan.Required, plan.SetClusterOwner{Object: volume.Claim})
		p.ReleaseVolume(plan.Required, volume.Claim, cause)
	}
	remotehost.PlanDeletion(s, p, cause)
	removeFinalizer(s, p)
}

func deletesVolumes(s *state.State) bool {
	return ptr.Deref(s.ControlPlane.Spec.Storage.Etcd.AutoDeletePVCs, true)
}

// deleteWorkloads reports whether the volumes must be listed again, because a StatefulSet can create one until it is deleted.
func deleteWorkloads(s *state.State, p *plan.Plan, cause string) (again bool) {
	if s.K0s.Deployment != nil {
		p.Delete(plan.Required, s.K0s.Deployment, cause)
	}
	for i := range s.K0s.RevisionSecrets {
		p.Delete(plan.Required, &s.K0s.RevisionSecrets[i], cause)
	}
	for _, m := range s.Etcd.Members {
		if m.StatefulSet != nil && m.StatefulSet.DeletionTimestamp.IsZero() {
			p.AddWithEvent(plan.Required, plan.Because(cause), plan.Delete{Object: m.StatefulSet}, plan.ReconcileAgain{})
			again = true
		}
	}
	return again
}

// planHandover leaves all children to the Cluster's next control plane, which may not exist yet.
func planHandover(s *state.State, p *plan.Plan) {
	switch {
	case !s.HasFinalizer():
		return
	case s.Cluster.SuccessorExists:
	case !s.Deleting():
		p.Requeue(time.Minute)
		return
	case neverServed(s) && discardFailedStart(s, p):
		return
	default:
		leaveToCluster(s, p)
	}
	p.AddWithEvent(plan.Required, plan.Eventf(plan.ChildrenOrphaned,
		"Left the data, the CAs and all other child objects to the next control plane of Cluster %s", s.Cluster.Name),
		plan.OrphanChildren{}, plan.PatchMetadata{Object: s.ControlPlane, RemoveAnnotation: contract.BlockMoveAnnotation})
	removeFinalizer(s, p)
}

func neverServed(s *state.State) bool {
	return s.IsNew() && !s.Cluster.Initialized &&
		!slices.ContainsFunc(s.AllVolumes, func(v state.Volume) bool { return v.Protected })
}

// discardFailedStart deletes the children that have immutable settings and no data, so that recreating the control plane
// can correct a wrong StorageClass or load balancer class. It reports whether another reconcile is required.
func discardFailedStart(s *state.State, p *plan.Plan) bool {
	const cause = "the control plane was deleted before it was initialized"
	if deleteWorkloads(s, p, cause) || !gateway.ReleaseHosts(s, p, cause) {
		return true
	}
	if s.Service != nil {
		p.Delete(plan.Required, s.Service, cause)
	}
	for _, volume := range s.AllVolumes {
		if unprovisioned(volume) {
			p.DeleteVolume(plan.Required, volume, cause)
		}
	}
	return false
}

func unprovisioned(volume state.Volume) bool {
	spec := volume.Claim.Spec
	return spec.VolumeName == "" && spec.DataSourceRef == nil && spec.Selector == nil
}

// leaveToCluster covers the time without a control plane: clusterctl must not move the Cluster without its data, and the
// garbage collector must delete the volumes with the Cluster. planTakeover reverts these changes.
func leaveToCluster(s *state.State, p *plan.Plan) {
	blockMove := map[string]string{contract.BlockMoveAnnotation: blockMoveValue}
	if s.IdentitySecret != nil {
		p.Add(plan.Required, plan.PatchMetadata{Object: s.IdentitySecret, SetAnnotations: blockMove})
	} else if s.Initialized() {
		secret := s.DesiredIdentitySecret()
		secret.Annotations = blockMove
		p.Apply(plan.Required, secret)
	}
	for _, volume := range s.AllVolumes {
		if discarded := neverServed(s) && unprovisioned(volume); !discarded {
			p.Add(plan.Required, plan.SetClusterOwner{Object: volume.Claim, Owned: deletesVolumes(s)})
		}
	}
}

func removeFinalizer(s *state.State, p *plan.Plan) {
	p.Add(plan.Required, plan.StopProbing{},
		plan.PatchMetadata{Object: s.ControlPlane, RemoveFinalizer: controlplanev1.ControlPlaneFinalizer})
}
