// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// clusterctl moves objects, and no data. So a person announces the move: the API server stops, a last snapshot goes to the
// bucket, and only then clusterctl may take the objects along, which name that snapshot. Where they arrive etcd begins with
// it. Here nothing runs again unless the person takes the announcement back: the volumes lose their finalizer, and nothing
// starts on them, also when the control plane comes back one day.

// movedData is the snapshot with which the objects are moved; empty while there is none.
func (s *state) movedData() string { return s.controlPlane.Annotations[contract.MovedDataAnnotation] }

// arrives tells that the control plane was moved here: another one has taken that snapshot.
func (s *state) arrives() bool {
	return s.movedData() != "" && !strings.HasPrefix(s.movedData(), s.names().Snapshots(s.controlPlane.UID)+"/")
}

// otherData are volumes with data of the cluster where it arrives. Nobody has moved those away, so they may be newer.
func (s *state) otherData() []string {
	var names []string
	wished := []string{s.movedData(), cmp.Or(s.controlPlane.Annotations[contract.RestoreAnnotation], s.movedData())}
	for _, one := range s.seats {
		if s.arrives() && one.hasData() && !slices.Contains(wished, one.claim.Annotations[contract.RestoredAnnotation]) &&
			controllerutil.ContainsFinalizer(one.claim, contract.DataFinalizer) {
			names = append(names, one.claim.Name)
		}
	}
	return names
}

// stranded tells why etcd does not begin with the snapshot where the control plane arrives.
func (s *state) stranded() string {
	others := strings.Join(s.otherData(), ", ")
	if others == "" {
		return "waiting for spec.backup to name the bucket with snapshot " + s.movedData() + ", which has all data"
	}
	return "this was moved here with snapshot " + s.movedData() + ", but PersistentVolumeClaim " + others + " has data " +
		"of the cluster, too. Are they older? Then delete that. Are they newer? Then take the annotations " +
		contract.MoveAnnotation + " and " + contract.MovedDataAnnotation + " away"
}

// leaves tells that somebody wants to move it away.
func (s *state) leaves() bool {
	_, announced := s.controlPlane.Annotations[contract.MoveAnnotation]
	return announced && !s.arrives()
}

// standsStill tells that nothing is written any more, and that a snapshot can be taken.
func (s *state) standsStill() bool {
	return s.deployment != nil && *s.deployment.Spec.Replicas == 0 && len(s.pods) == 0 && s.etcdWorks()
}

// decideMove takes the last snapshot, when nothing is written any more.
func decideMove(s *state, p *plan, backup desired.Backup) {
	if !s.leaves() || s.movedData() != "" || !s.standsStill() {
		return
	}
	s.lookAfter(time.Minute) // Jobs are not watched.
	// The Deployment has another generation when the move is announced again, or is another one.
	job := backup.Job(fmt.Sprint(s.deployment.UID, "move", s.deployment.Generation))
	job.Spec.TTLSecondsAfterFinished = new(int32(300)) // One that failed is tried again: no API server runs meanwhile.
	next := step{controlplanev1.BackedUpCondition, func(
		ctx context.Context, writer *apply.Applier, owner client.Object,
	) error {
		if err := writer.Create(ctx, owner, job); err != nil && !errors.Is(err, apply.ErrExists) {
			return err
		}
		return nil
	}}
	for _, one := range s.backups {
		if one.job == job.Name && one.proven {
			next.write = s.letGoWith(one.snapshot.Name)
		}
	}
	p.steps = append(p.steps, next)
}

// letGoWith lets clusterctl take the objects along with a snapshot, and the volumes go.
func (s *state) letGoWith(snapshot string) func(context.Context, *apply.Applier, client.Object) error {
	return func(ctx context.Context, writer *apply.Applier, owner client.Object) error {
		for _, left := range s.seats {
			if left.claim == nil {
				continue
			}
			if err := writer.RemoveFinalizer(ctx, left.claim, contract.DataFinalizer); err != nil {
				return err
			}
		}
		// Last: whoever waits for this runs clusterctl at once, which pauses the Cluster.
		return writer.ReplaceAnnotation(ctx, owner, contract.BlockMoveAnnotation, contract.MovedDataAnnotation, snapshot)
	}
}

// hold keeps the control plane from vanishing under its Machines: it is deleted after them, and clusterctl does not move it without its
// data.
func (r *Reconciler) hold(ctx context.Context, s *state) error {
	return r.Applier.Edit(ctx, s.controlPlane, func() {
		if s.controlPlane.DeletionTimestamp.IsZero() {
			controllerutil.AddFinalizer(s.controlPlane, controlplanev1.ControlPlaneFinalizer)
		}
		if s.movedData() != "" && !s.arrives() {
			if s.leaves() {
				return
			}
			// It stays. Before anything is written again: the next move would go with the old data.
			delete(s.controlPlane.Annotations, contract.MovedDataAnnotation)
		}
		metav1.SetMetaDataAnnotation(&s.controlPlane.ObjectMeta, contract.BlockMoveAnnotation, "hosted-control-plane")
	})
}

// moving tells how far that is.
func moving(s *state) verdict {
	if s.movedData() != "" {
		return no(
			controlplanev1.MovingReason,
			"stopped, and all data are in the bucket: run clusterctl move; to go on here, take the "+
				"annotation "+contract.MoveAnnotation+" away, but never once clusterctl has moved it",
		)
	}
	return no(controlplanev1.MovingReason, "stopped, to be moved: waiting for the last snapshot"+lastProblem(s.backups)+
		podReasons(slices.DeleteFunc(slices.Clone(s.etcdPods), func(pod corev1.Pod) bool { return podReady(&pod) })))
}
