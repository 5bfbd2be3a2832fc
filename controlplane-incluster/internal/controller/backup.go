// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/snapshots"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// readBackup reads what takes snapshots, and what has come of it.
func (r *Reconciler) readBackup(ctx context.Context, s *state) error {
	if !s.ownsEtcd() {
		return nil
	}
	var err error
	if s.backup, err = found(ctx, s, s.names().Backup(), &batchv1.CronJob{}, r.Client); err != nil {
		return err
	}
	if s.controlPlane.Spec.Backup.Name() == "" {
		return nil
	}
	pods, err := podsOf(ctx, s, desired.RoleBackup, r.Client)
	if err != nil {
		return err
	}
	slices.SortFunc(pods, func(a, b corev1.Pod) int { return a.CreationTimestamp.Compare(b.CreationTimestamp.Time) })
	s.backupPods = pods
	for i := range pods {
		if pods[i].Annotations[contract.SnapshotsAnnotation] != s.controlPlane.Spec.Backup.Name() {
			continue // It says nothing of the place that is used now.
		}
		s.backups = append(s.backups, backupOf(&pods[i]))
	}
	return r.readJobsWithoutPod(ctx, s, pods)
}

// askedJobAnnotation names the Job of a snapshot that was asked for, until that has a pod. Jobs are not watched.
const askedJobAnnotation = "k0smotron.io/backup-job"

// readJobsWithoutPod finds out why no pod has been made since a Job was: a quota, for example. Pods are sorted, the oldest first.
func (r *Reconciler) readJobsWithoutPod(ctx context.Context, s *state, pods []corev1.Pod) error {
	names := strings.Fields(s.controlPlane.Annotations[askedJobAnnotation])
	if s.backup != nil {
		for _, active := range s.backup.Status.Active {
			names = append(names, active.Name)
		}
	}
	for _, name := range names {
		job, err := found(ctx, s, name, &batchv1.Job{}, r.Live)
		if err != nil {
			return err
		}
		if job == nil || len(pods) > 0 && !pods[len(pods)-1].CreationTimestamp.Before(&job.CreationTimestamp) {
			continue
		}
		s.awaitsBackupPod = true
		s.lookAfter(hanging)
		if why := r.warning(ctx, job.Namespace, job.UID); why != "" {
			s.backups = append(s.backups, backupResult{
				job: name, problem: "is refused: " + why + "; mend that, and delete Job " + name,
			})
		}
	}
	return nil
}

// backupResult is what has come of one backup.
type backupResult struct {
	// snapshot is the one that was taken; it has no name while there is none.
	snapshot controlplanev1.SnapshotStatus
	// job is the name of the Job that has done it.
	job string
	// proven tells that everything was found in it, problem why that or the snapshot itself is not to be had.
	proven  bool
	problem string
}

func backupOf(pod *corev1.Pod) backupResult {
	result, done := backupResult{job: pod.Labels[batchv1.JobNameLabel]}, map[string]*corev1.ContainerStateTerminated{}
	for _, status := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		if ended := status.State.Terminated; ended != nil && ended.ExitCode == 0 {
			done[status.Name] = ended
		}
	}
	// A volume has a snapshot as soon as it is taken, and needs no note.
	needs := func(name string) bool {
		return done[name] == nil && slices.ContainsFunc(slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers),
			func(c corev1.Container) bool { return c.Name == name })
	}
	taken := snapshots.Info{}
	if ended := done[desired.ContainerSnapshot]; ended != nil && !needs(desired.ContainerUpload) &&
		json.Unmarshal([]byte(ended.Message), &taken) == nil {
		result.snapshot = controlplanev1.SnapshotStatus{Name: taken.Name, Size: mebibytes(taken.Size)}
		result.snapshot.Time = pod.CreationTimestamp // All come from one clock; those of nodes may be wrong.
	}
	result.proven = done[desired.ContainerVerify] != nil && !needs(desired.ContainerMarkVerified)
	if !result.proven && pod.DeletionTimestamp.IsZero() {
		result.problem = podReason(pod)
		if result.problem == "" && pod.Status.Phase == corev1.PodFailed {
			result.problem = "has failed"
		}
	}
	return result
}

// mebibytes rounds up to what people read.
func mebibytes(size int64) resource.Quantity {
	const mebibyte = 1 << 20
	return *resource.NewQuantity((size+mebibyte-1)/mebibyte*mebibyte, resource.BinarySI)
}

// decideBackup lets snapshots be taken of what runs. While something else is rolled out, it stays as it is.
func decideBackup(s *state, p *plan, provider desired.Provider) {
	const part = controlplanev1.BackedUpCondition
	settings := s.controlPlane.Spec.Backup
	if s.backup != nil && settings.Schedule == "" {
		p.remove(part, s.backup)
	}
	if since := s.unverifiedSince(); !since.IsZero() && s.now.Before(since.Add(desired.BackupTimeout)) {
		s.lookAfter(since.Add(desired.BackupTimeout).Sub(s.now))
	}
	if settings.Name() == "" || s.identity.IsZero() || len(p.etcd) == 0 || !p.runsAlone(s) {
		return
	}
	backup := desired.Backup{
		Names: s.names(), Settings: settings, Owner: s.controlPlane.UID, Identity: s.identity, Image: provider.Image,
		K0s: p.deployment.Spec.Template, Etcd: p.etcd[0].Spec.Template,
	}
	if settings.Schedule != "" {
		schedule := backup.CronJob()
		schedule.Spec.Suspend = new(s.hibernates)
		p.steps = append(p.steps, scheduleBackups(p, schedule))
	}
	decideMove(s, p, backup)
	decideAskedBackup(s, p, backup)
}

// runsAlone tells that what is wanted has started, and nothing else runs. A pod that finds no room holds up no snapshot.
func (p *plan) runsAlone(s *state) bool {
	fresh, stale := s.byRevision(p.deployment)
	return p.deployment != nil && len(stale) == 0 && countReady(fresh) >= min(1, s.replicas())
}

// decideCutOff deletes the pods of snapshots and restores whose node lost its power between two of their containers, so that their
// Jobs make others. None of the containers has failed, and the kubelet gives such a pod no second sandbox: it stays Pending.
func decideCutOff(s *state, p *plan) {
	for _, pod := range slices.Concat(s.backupPods, s.restorePods) {
		noSandbox := slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
			return c.Type == corev1.PodReadyToStartContainers && c.Status == corev1.ConditionFalse
		})
		if pod.Status.Phase == corev1.PodPending && wentWell(&pod) && noSandbox {
			p.remove(controlplanev1.BackedUpCondition, &pod)
		}
	}
}

// wentWell tells that the last init container that has ended has succeeded. Those that run beside others end in any way.
func wentWell(pod *corev1.Pod) bool {
	for _, status := range slices.Backward(pod.Status.InitContainerStatuses) {
		beside := slices.ContainsFunc(pod.Spec.InitContainers, func(c corev1.Container) bool {
			return c.Name == status.Name && c.RestartPolicy != nil
		})
		if ended := status.State.Terminated; ended != nil && !beside {
			return ended.ExitCode == 0
		}
	}
	return false
}

// decideAskedBackup takes the snapshot that somebody asks for.
func decideAskedBackup(s *state, p *plan, backup desired.Backup) {
	const part = controlplanev1.BackedUpCondition
	if _, asked := s.controlPlane.Annotations[contract.BackupAnnotation]; asked {
		job := backup.Job(string(s.controlPlane.UID) + s.controlPlane.ResourceVersion)
		p.steps = append(p.steps, step{part, func(ctx context.Context, writer *apply.Applier, owner client.Object) error {
			if err := writer.Create(ctx, owner, job); err != nil && !errors.Is(err, apply.ErrExists) {
				return err
			}
			return writer.ReplaceAnnotation(ctx, owner, contract.BackupAnnotation, askedJobAnnotation, job.Name)
		}})
	} else if s.controlPlane.Annotations[askedJobAnnotation] != "" && !s.awaitsBackupPod {
		p.steps = append(p.steps, step{part, func(ctx context.Context, writer *apply.Applier, owner client.Object) error {
			return writer.RemoveAnnotation(ctx, owner, askedJobAnnotation)
		}})
	}
}

func scheduleBackups(p *plan, schedule *batchv1.CronJob) step {
	const part = controlplanev1.BackedUpCondition
	return step{part, func(ctx context.Context, writer *apply.Applier, owner client.Object) error {
		err := writer.Apply(ctx, owner, schedule)
		if apierrors.IsInvalid(err) {
			p.block(part, controlplanev1.InvalidConfigurationReason, "spec.backup.schedule: "+err.Error())
			return nil
		}
		return err
	}}
}

// unverifiedSince is when the first snapshot was due since the last proven one; the zero time when none is missing.
func (s *state) unverifiedSince() time.Time {
	if s.backup == nil || s.backup.Status.LastScheduleTime == nil || s.hibernates {
		return time.Time{}
	}
	due, status := s.backup.Status.LastScheduleTime, s.controlPlane.Status.Backup
	switch {
	case !status.LastVerified.Time.Before(due):
		return time.Time{}
	case status.LastVerified.Time.Before(&status.UnverifiedSince):
		return status.UnverifiedSince.Time
	}
	return due.Time
}

// lastProblem is what kept the last backup from its end.
func lastProblem(backups []backupResult) string {
	if len(backups) == 0 || backups[len(backups)-1].problem == "" {
		return ""
	}
	return ": the pod " + backups[len(backups)-1].problem
}

// reportBackup tells which snapshots there are. What is known of them stays when the pods are gone that have taken them.
func reportBackup(s *state) {
	status, place := &s.controlPlane.Status.Backup, s.controlPlane.Spec.Backup.Name()
	if place != "" && place != status.Location { // Without one, what there was is still there.
		*status = controlplanev1.BackupStatus{Location: place}
	}
	for _, one := range s.backups {
		if one.snapshot.Name == "" {
			continue
		}
		if !one.snapshot.Time.Before(&status.LastSnapshot.Time) {
			status.LastSnapshot = one.snapshot
		}
		if one.proven && !one.snapshot.Time.Before(&status.LastVerified.Time) {
			status.LastVerified = one.snapshot
		}
	}
	status.UnverifiedSince = metav1.NewTime(s.unverifiedSince())
}

func backedUp(s *state, p *plan) verdict {
	settings := s.controlPlane.Spec.Backup
	if settings.Name() == "" {
		return verdict{}
	}
	if settings.Schedule != "" && s.backup == nil && !p.runsAlone(s) {
		return unsure(controlplanev1.WaitingReason, "the schedule begins when a pod is ready and none is being replaced")
	}
	if since := s.unverifiedSince(); !since.IsZero() {
		if late := since.Add(desired.BackupTimeout); !s.now.Before(late) {
			return no(controlplanev1.NoSnapshotReason, "there is no proven snapshot since "+since.UTC().Format(time.RFC3339)+
				", when one was due"+lastProblem(s.backups)+"; the events of CronJob "+s.backup.Name+" and of its Jobs tell more")
		}
	}
	return lastProof(s)
}

// lastProof judges by what has come of the last snapshot.
func lastProof(s *state) verdict {
	last := s.controlPlane.Status.Backup
	for _, one := range slices.Backward(s.backups) {
		switch {
		case one.proven && one.snapshot.Name == last.LastSnapshot.Name:
			return yes(controlplanev1.SnapshotVerifiedReason, "")
		case one.proven: // A newer one has ended without a trace.
		case one.problem != "" && one.snapshot.Name != "":
			return no(controlplanev1.SnapshotNotVerifiedReason, fmt.Sprintf(
				"snapshot %s is there, but it is not proven: the pod %s", one.snapshot.Name, one.problem))
		case one.problem != "":
			return no(controlplanev1.NoSnapshotReason, "no snapshot can be taken: the pod "+one.problem)
		}
	}
	beingProven := slices.ContainsFunc(
		s.backups,
		func(one backupResult) bool { return one.snapshot.Name == last.LastSnapshot.Name },
	)
	switch {
	case last.LastVerified.Name != last.LastSnapshot.Name && !beingProven:
		return no(controlplanev1.SnapshotNotVerifiedReason, "snapshot "+last.LastSnapshot.Name+" was never proven")
	case last.LastVerified.Name == "":
		return unsure(controlplanev1.WaitingReason, "there is no snapshot yet")
	}
	return yes(controlplanev1.SnapshotVerifiedReason, "")
}
