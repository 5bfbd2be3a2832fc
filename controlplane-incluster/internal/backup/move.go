// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/stored"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/backup/steps"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// clusterctl moves objects but not volumes, so the user first sets the move annotation. The controller stops the API
// server, uploads a final snapshot, records its name, and then unblocks clusterctl. The target restores that snapshot.
// The volumes at the source lose their finalizer and are marked, so that no later control plane starts from them.

// planMove takes the final snapshot once no API server can write anymore.
func planMove(s *state.State, p *plan.Plan) {
	deployment := s.K0s.Deployment
	stopped := deployment != nil && *deployment.Spec.Replicas == 0 && len(s.K0s.Pods) == 0
	if !s.IsMoveSource() || s.ReadyToMove() || !stopped || !s.EtcdAvailable() {
		return
	}
	p.Requeue(time.Minute) // Jobs are not watched.
	job := backupJob(s, moveJobID(s), p.Deployment.Spec.Template, p.EtcdStatefulSets[0].Spec.Template)
	stored.Inputs.Set(job, stored.InputsRecord{SettingsHash: settingsHash(s)})
	job.Spec.TTLSecondsAfterFinished = new(
		int32(steps.RetryDelay.Seconds()),
	) // A failed Job is recreated after it expires.
	for _, a := range slices.Backward(attempts(s)) {
		if a.Verified {
			unblockMove(s, p, a.Snapshot.Name)
			return
		}
	}
	switch live := s.Backup.MoveJob; {
	case live != nil && stored.Inputs.Get(live).SettingsHash != settingsHash(s):
		p.Delete(backedUp, live, settingsChanged)
	case retryDue(s, live):
		p.Delete(backedUp, live, retrying)
	case !deleteInterruptedJob(p, backedUp, job.Name, s.Backup.Pods) && bucketSecretsProblem(s) == "":
		p.AddWithEvent(
			backedUp,
			plan.Because("taking the final snapshot for a move"),
			plan.Create{Object: job, MayExist: true},
		)
	}
}

// MoveJobName returns the name of the Job that takes the final snapshot. It requires the Deployment.
func MoveJobName(s *state.State) string { return s.Names().BackupJob(moveJobID(s)) }

// moveJobID ensures that a move does not use the snapshot of a canceled move or a previous location. It requires the
// Deployment.
func moveJobID(s *state.State) string {
	return fmt.Sprint(s.K0s.Deployment.UID, "move", s.K0s.Deployment.Generation, s.ControlPlane.Spec.Backup.Name())
}

func unblockMove(s *state.State, p *plan.Plan, snapshot string) {
	for _, m := range s.Etcd.Members {
		if m.Volume.State != state.VolumeMissing {
			p.Add(backedUp, plan.PatchMetadata{
				Object:          m.Volume.Claim,
				RemoveFinalizer: contract.DataFinalizer,
				SetAnnotations: map[string]string{
					controlplanev1.MovedAwayAnnotation: string(cmp.Or(m.Volume.MovedBy, s.ControlPlane.UID)),
				},
			})
		}
	}
	moved := stored.MovedDataRecord{Snapshot: snapshot, Source: s.ControlPlane.UID}
	// This must be the last write, because clusterctl may pause the Cluster immediately afterward.
	p.AddWithEvent(backedUp, plan.Eventf(plan.ReadyToMove, "Unblocked clusterctl move: snapshot %s is verified", snapshot),
		plan.PatchMetadata{
			Object: s.ControlPlane, RemoveAnnotation: contract.BlockMoveAnnotation,
			SetAnnotations: map[string]string{stored.MovedData.Key: stored.MovedData.Encode(moved)},
		}, plan.ReconcileAgain{})
}

// conflictingClaims returns the claims at the target of a move that already contain data of the cluster. They are still
// protected, so they were never moved away and may be newer than the snapshot.
func conflictingClaims(s *state.State) []string {
	var names []string
	expected := []string{s.MoveSnapshot(), cmp.Or(s.Backup.Restores.Active().Snapshot, s.MoveSnapshot())}
	for _, m := range s.Etcd.Members {
		if v := m.Volume; s.IsMoveTarget() && v.HasData() && v.Protected && !slices.Contains(expected, v.RestoredFrom()) {
			names = append(names, v.Claim.Name)
		}
	}
	return names
}

// moveTargetBlocker explains why the target of a move cannot restore the final snapshot.
func moveTargetBlocker(s *state.State) string {
	if !snapshots.ValidPath(s.MoveSnapshot()) {
		return "The annotation " + stored.MovedData.Key + " must name a relative path without '..' or '$'; revert it"
	}
	claims := strings.Join(conflictingClaims(s), ", ")
	if claims == "" {
		return "Cannot restore the moved data; set spec.backup to the bucket that contains snapshot " + s.MoveSnapshot()
	}
	return "The control plane was moved here with snapshot " + s.MoveSnapshot() + ", but PersistentVolumeClaim " + claims +
		" also contains data of this cluster. If the snapshot is newer, delete the claim. If the claim is newer, remove " +
		"the annotations " + controlplanev1.MoveAnnotation + " and " + stored.MovedData.Key
}

// MoveCondition reports the progress of a move at its source.
func MoveCondition(s *state.State) conditions.Result {
	if s.ReadyToMove() {
		return conditions.False(
			controlplanev1.MovingReason,
			"Stopped for a move, and all data is in the bucket; run clusterctl move. "+
				"To cancel, remove the annotation "+controlplanev1.MoveAnnotation+", but only if clusterctl has not moved the cluster",
		)
	}
	if problem := bucketSecretsProblem(s); problem != "" {
		return conditions.False(controlplanev1.MovingReason, "Stopped for a move; cannot take the final snapshot: "+problem)
	}
	notReady := slices.DeleteFunc(slices.Clone(s.Etcd.Pods), func(pod corev1.Pod) bool { return state.PodReady(&pod) })
	return conditions.False(controlplanev1.MovingReason,
		"Stopped for a move; waiting for the final snapshot"+lastFailure(s)+state.PodProblems(notReady))
}
