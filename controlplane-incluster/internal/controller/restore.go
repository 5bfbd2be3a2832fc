// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
	"slices"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/quorum"
)

// A snapshot is restored into a volume of its own, never into one that has data, and the member with that volume runs when it is
// filled. In a new cluster it is the first one. Where data were lost it is another one, and etcd goes on from it as it does from a
// member that is left: the others are stopped first, and keep what they have.

// restoreDoubt is how long etcd must have been down, unless its data are known to be lost: a restart is no reason for a restore.
const restoreDoubt = time.Minute

// restore is one that is wished for.
type restore struct {
	from controlplanev1.RestoreSpec
	// one is the member that gets the data; nil while it has no volume.
	one *seat
	// job fills that; nil while there is none.
	job *batchv1.Job
}

// isUnfilled tells that a volume was made for a snapshot, and does not hold it yet.
func (s *seat) isUnfilled() bool {
	if s.claim == nil {
		return false
	}
	snapshot, forOne := s.claim.Annotations[contract.RestoredAnnotation]
	return forOne && snapshot == ""
}

// hasData tells that there is a volume that is not for a snapshot, or holds it. One that is being deleted will not have any.
func (s *seat) hasData() bool {
	return s.claim != nil && !s.isUnfilled() && s.claim.DeletionTimestamp.IsZero()
}

// isStopped tells that a member is kept from running.
func (s *seat) isStopped() bool { return s.set != nil && keptDown(s.set) }

// isHeld tells that this is so because etcd shall go on without it, and has not yet.
func (s *seat) isHeld() bool {
	return s.set != nil && s.set.Annotations[contract.EtcdStartAnnotation] == contract.EtcdStopped
}

func keptDown(object client.Object) bool {
	start := object.GetAnnotations()[contract.EtcdStartAnnotation]
	return start == contract.EtcdStopped || start == contract.EtcdAbandoned
}

// beginsWithData tells that a control plane that has never been up finds data: those of a snapshot, or in volumes that are older than
// itself.
func (s *state) beginsWithData() bool {
	return s.identity.Cluster == "" && (s.controlPlane.Spec.RestoreFrom.Snapshot != "" ||
		slices.ContainsFunc(s.seats, func(one *seat) bool {
			return one.claim != nil && (one.claim.Annotations[contract.RestoredAnnotation] != "" ||
				one.claim.CreationTimestamp.Before(&s.controlPlane.CreationTimestamp))
		}))
}

// awaitsRecord tells that it is not known yet which data are the cluster's. A snapshot has some; older volumes may be empty.
func (s *state) awaitsRecord() bool {
	return s.beginsWithData() &&
		(s.record == nil || s.record.Prefix == "" && s.controlPlane.Spec.RestoreFrom.Snapshot != "")
}

// readRestore finds out whether a snapshot is to be restored, and how far that is. Once a new cluster has the data, it reads what
// else they hold.
func (r *Reconciler) readRestore(ctx context.Context, s *state) error {
	var err error
	if slices.ContainsFunc(s.seats, (*seat).isUnfilled) {
		if s.restorePods, err = podsOf(ctx, s, desired.RoleRestore, r.Client); err != nil {
			return err
		}
	}
	if s.restore = s.wantedRestore(); s.restore == nil {
		if s.beginsWithData() && countReady(s.etcdPods) > 0 {
			r.readRecord(ctx, s)
		}
		return nil
	}
	if s.restore.one == nil {
		return nil
	}
	name := s.names().Restore(s.restore.one.claim.UID, s.restore.from)
	s.restore.job, err = found(ctx, s, name, &batchv1.Job{}, r.Live)
	return err
}

// restorers are the pods that bring a snapshot into a volume.
func (s *state) restorers(one *seat) []corev1.Pod {
	return slices.DeleteFunc(slices.Clone(s.restorePods), func(pod corev1.Pod) bool {
		return one == nil || !slices.ContainsFunc(pod.Spec.Volumes, func(volume corev1.Volume) bool {
			return volume.PersistentVolumeClaim != nil && volume.PersistentVolumeClaim.ClaimName == one.claim.Name
		})
	})
}

// wantedRestore is what somebody wishes for; nil when there is no such wish, or it has been fulfilled.
func (s *state) wantedRestore() *restore {
	if len(s.otherData()) > 0 {
		return nil
	}
	wanted := &restore{}
	snapshot := s.controlPlane.Annotations[contract.RestoreAnnotation]
	if snapshot == "" && s.arrives() {
		snapshot = s.movedData()
	}
	switch {
	case s.identity.Cluster == "" && !slices.ContainsFunc(s.seats, (*seat).hasData):
		wanted.from = s.controlPlane.Spec.RestoreFrom // Volumes that somebody has kept hold newer data than any snapshot.
	case snapshot != "" && !s.identity.IsZero() && s.controlPlane.Spec.Backup.Name() != "":
		wanted.from = controlplanev1.RestoreSpec{SnapshotLocation: s.controlPlane.Spec.Backup.SnapshotLocation, Snapshot: snapshot}
	}
	if wanted.from.Snapshot == "" {
		return nil
	}
	if at := slices.IndexFunc(s.seats, func(one *seat) bool { return one.isFor(wanted) }); at >= 0 {
		wanted.one = s.seats[at]
	}
	return wanted
}

// isFor tells that a volume was made for a snapshot, and awaits it.
func (s *seat) isFor(wanted *restore) bool {
	return wanted != nil && s.isUnfilled() && s.claim.DeletionTimestamp.IsZero() &&
		s.claim.Annotations[contract.SnapshotAnnotation] == wanted.from.Snapshot
}

func (r *Reconciler) readRecord(ctx context.Context, s *state) {
	ca, err := pki.ParseCA(pairOf(s.pairs[pki.EtcdCA]))
	if err != nil {
		return // The Secret of the CA has a condition of its own.
	}
	ctx, cancel := context.WithTimeout(ctx, questionTime)
	defer cancel()
	if s.record, s.recordProblem = r.Members.Record(ctx, s.etcdAccess(ca)); s.recordProblem != nil {
		s.lookAfter(membersPause)
	}
}

// decideRestore takes the next step of a restore.
func decideRestore(s *state, p *plan, rendering desired.Etcd, provider desired.Provider) {
	const part = controlplanev1.EtcdClusterHealthyCondition
	one, replaces := (*seat)(nil), s.identity.Cluster != ""
	if s.restore != nil {
		one = s.restore.one
		s.lookAfter(membersPause) // Jobs are not watched.
	}
	switch {
	case s.restore == nil && s.arrives():
		p.block(part, controlplanev1.WaitingReason, s.stranded())
	case s.restore == nil:
	case replaces && (s.hasRestored() || s.needsNoRestore()): // Else an old wish would be fulfilled at the next restart.
		if s.arrives() {
			p.forget(contract.MoveAnnotation) // First this: with the other one gone it would be an announcement.
			p.forget(contract.MovedDataAnnotation)
		}
		p.forget(contract.RestoreAnnotation)
		s.restore = nil
	case replaces && one == nil && !s.etcdIsLost():
		s.restore = nil
	case one == nil:
		claim := rendering.EtcdClaim(s.freeSeat())
		claim.Annotations = map[string]string{
			contract.RestoredAnnotation: "", contract.SnapshotAnnotation: s.restore.from.Snapshot,
		}
		if replaces {
			claim.Annotations[contract.EtcdStartAnnotation] = contract.EtcdRestored
		}
		p.steps = append(p.steps, step{part, func(ctx context.Context, writer *apply.Applier, _ client.Object) error {
			// Volumes of etcd belong to nobody: see delete.go.
			return writer.Create(ctx, nil, claim)
		}})
	case replaces && s.controlPlane.Annotations[contract.RecoverFromAnnotation] != s.names().EtcdMember(one.number):
		p.steps = append(p.steps, step{part, func(ctx context.Context, writer *apply.Applier, owner client.Object) error {
			return writer.Annotate(ctx, owner, contract.RecoverFromAnnotation, s.names().EtcdMember(one.number))
		}})
	case s.restore.job != nil && s.restore.job.Status.Succeeded > 0:
		p.steps = append(p.steps, step{part, func(ctx context.Context, writer *apply.Applier, _ client.Object) error {
			return writer.Annotate(ctx, one.claim, contract.RestoredAnnotation, s.restore.from.Snapshot)
		}})
	case s.restore.job == nil && s.othersAreStopped(one):
		p.create(part, rendering.RestoreJob(provider, desired.Restore{
			Ordinal: one.number, Claim: one.claim.UID, From: s.restore.from, Storage: s.identity.Storage, Now: s.now,
		}))
	}
	p.dropUnfilled(s)
}

// dropUnfilled removes a volume that was made for a snapshot which nobody wishes for any more, or that somebody has deleted to
// begin again.
func (p *plan) dropUnfilled(s *state) {
	const part = controlplanev1.EtcdClusterHealthyCondition
	for _, one := range s.seats {
		if !one.isUnfilled() || one.isFor(s.restore) {
			continue
		}
		for _, pod := range s.restorers(one) { // One that begins now waits for the volume, and the volume for its end.
			p.remove(part, &batchv1.Job{ObjectMeta: metav1.ObjectMeta{
				Namespace: pod.Namespace, Name: pod.Labels[batchv1.JobNameLabel],
			}})
		}
		if s.controlPlane.Annotations[contract.RecoverFromAnnotation] == s.names().EtcdMember(one.number) {
			p.forget(contract.RecoverFromAnnotation)
		}
		if one.set != nil && s.identity.Cluster != "" {
			p.remove(part, one.set)
		}
		p.steps = append(p.steps, step{part, func(ctx context.Context, writer *apply.Applier, _ client.Object) error {
			return writer.RemoveFinalizer(ctx, one.claim, contract.DataFinalizer)
		}})
		if one.claim.DeletionTimestamp.IsZero() {
			p.remove(part, one.claim)
		}
	}
}

// forget takes an annotation off the control plane.
func (p *plan) forget(annotation string) {
	const part = controlplanev1.EtcdClusterHealthyCondition
	p.steps = append(p.steps, step{part, func(ctx context.Context, writer *apply.Applier, owner client.Object) error {
		return writer.RemoveAnnotation(ctx, owner, annotation)
	}})
}

// hasRestored tells that the member from which etcd goes on has the snapshot. After a move there is no other.
func (s *state) hasRestored() bool {
	return slices.ContainsFunc(s.seats, func(one *seat) bool {
		return (s.goesOnFrom(one) || s.arrives()) && one.claim != nil && one.lost() == "" &&
			one.claim.Annotations[contract.RestoredAnnotation] == s.restore.from.Snapshot
	})
}

// needsNoRestore tells that etcd works. While a restore stops one member after the other, the last ones are no majority, although
// their pods may be ready for some more seconds.
func (s *state) needsNoRestore() bool {
	return s.etcdWorks() && (s.restore.one == nil || !slices.ContainsFunc(s.seats, (*seat).isHeld))
}

// etcdWorks tells whether most members do, as far as they vote.
func (s *state) etcdWorks() bool {
	votes := quorum.Votes{}
	for _, one := range s.seats {
		member := s.member(one)
		noVote := len(s.answer.Etcd.Members) > 0 && (member == nil || member.Learner)
		if one.set == nil || one.isStopped() || one.isUnfilled() || noVote {
			continue
		}
		votes.Voting++
		if one.pod != nil && podReady(one.pod) {
			votes.Healthy++
		}
	}
	return votes.Voting > 0 && votes.HasQuorum() && s.answer.Etcd.Alarm != etcd.AlarmCorrupt
}

// etcdIsLost tells whether there is more than a restart behind it that etcd does not work.
func (s *state) etcdIsLost() bool {
	return !s.etcdWorks() && !slices.ContainsFunc(s.seats, func(one *seat) bool {
		since := one.downSince(false)
		return one.set != nil && !one.isStopped() && one.lost() == "" && (since.IsZero() || s.now.Sub(since) < restoreDoubt)
	})
}

// othersAreStopped tells that no other member runs. One on a node that is only cut off may, and then serve its own data.
func (s *state) othersAreStopped(but *seat) bool {
	return !slices.ContainsFunc(s.seats, func(one *seat) bool {
		return one != but && (one.set != nil && !one.isStopped() || one.pod != nil)
	})
}

// restoring tells how far a restore is.
func restoring(s *state) verdict {
	r := s.restore
	pods := s.restorers(r.one)
	message := "snapshot " + r.from.Snapshot + " is being restored" + podReasons(slices.Concat(pods, s.etcdPods))
	failed := r.job != nil && slices.ContainsFunc(r.job.Status.Conditions, func(c batchv1.JobCondition) bool {
		return c.Type == batchv1.JobFailed && c.Status == corev1.ConditionTrue
	})
	if failed {
		message = "snapshot " + r.from.Snapshot + " cannot be restored" + cmp.Or(
			podReasons(pods),
			": Job "+r.job.Name+" has failed",
		) +
			"; name another one, or wait some minutes until this one is tried again"
	}
	return no(controlplanev1.RestoringReason, message)
}
