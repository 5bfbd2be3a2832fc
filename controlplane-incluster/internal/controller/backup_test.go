// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// inVolume is where the tests keep snapshots.
var inVolume = controlplanev1.SnapshotLocation{ClaimName: "snapshots"}

func daily(c *controlplanev1.K0smotronControlPlane) {
	c.Spec.Backup = controlplanev1.BackupSpec{SnapshotLocation: inVolume, Schedule: "@daily"}
}

func (w *world) schedule() *batchv1.CronJob {
	w.t.Helper()
	return get(w, w.names().Backup(), &batchv1.CronJob{})
}

// backupPod is one that was made for a backup, with what its containers have said.
func (w *world) backupPod(name string, snapshot, prove *corev1.ContainerStateTerminated) {
	w.t.Helper()
	template := w.schedule().Spec.JobTemplate.Spec.Template
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{
		Namespace: w.namespace, Name: name, Labels: template.Labels, Annotations: template.Annotations,
	}}
	pod.Spec = *template.Spec.DeepCopy()
	require.NoError(w.t, env.Client.Create(w.t.Context(), pod))
	env.ChangeStatus(w.t, pod, func() {
		pod.Status.InitContainerStatuses = []corev1.ContainerStatus{
			{Name: desired.ContainerSnapshot, State: corev1.ContainerState{Terminated: snapshot}},
		}
		pod.Status.ContainerStatuses = []corev1.ContainerStatus{
			{Name: desired.ContainerVerify, State: corev1.ContainerState{Terminated: prove}},
		}
	})
}

// TestBackup: snapshots are taken of what runs, and the status tells what has come of them.
func TestBackup(t *testing.T) {
	t.Parallel()
	w := newWorld(t, daily).available()
	w.reconcile()
	w.is(controlplanev1.BackedUpCondition, metav1.ConditionUnknown)
	schedule := w.schedule()
	assert.Equal(t, "@daily", schedule.Spec.Schedule)
	runs := func(schedule *batchv1.CronJob) string {
		return desired.RevisionName(schedule.Spec.JobTemplate.Spec.Template.Spec)
	}
	assert.Equal(t, w.revision().Name, runs(schedule))

	at := metav1.NewTime(time.Now().Truncate(time.Second).AddDate(1, 0, 0))
	w.backupPod("first", &corev1.ContainerStateTerminated{
		FinishedAt: at, Message: `{"name":"tiger/1.db","size":12345678,"revision":9,"keys":3}`,
	}, &corev1.ContainerStateTerminated{})
	w.reconcile()
	w.is(controlplanev1.BackedUpCondition, metav1.ConditionTrue)
	last := w.controlPlane.Status.Backup.LastVerified
	assert.Equal(t, "tiger/1.db", last.Name)
	assert.Equal(t, "12Mi", last.Size.String())
	assert.Equal(t, get(w, "first", &corev1.Pod{}).CreationTimestamp, last.Time, "the clock of a node may be ahead")

	// Two objects of the same second are told apart by nothing.
	time.Sleep(time.Second)
	w.backupPod("second", &corev1.ContainerStateTerminated{
		FinishedAt: metav1.Now(), Message: `{"name":"tiger/2.db","size":1}`,
	}, &corev1.ContainerStateTerminated{ExitCode: 1, Message: "Error: the snapshot has 2 keys\n"})
	w.reconcile()
	told := w.is(controlplanev1.BackedUpCondition, metav1.ConditionFalse)
	assert.Contains(t, told.Message, "tiger/2.db is there, but it is not proven")
	assert.Contains(t, told.Message, "the snapshot has 2 keys")
	assert.Equal(t, "tiger/2.db", w.controlPlane.Status.Backup.LastSnapshot.Name)
	assert.Equal(t, "tiger/1.db", w.controlPlane.Status.Backup.LastVerified.Name)
	w.is(controlplanev1.AvailableCondition, metav1.ConditionTrue)

	// A change comes to it when it has come to the pods.
	w.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.ControlPlaneFlags = []string{"--debug"} })
	w.reconcile()
	assert.Equal(t, runs(schedule), runs(w.schedule()))
	w.runK0s(1)
	w.reconcile()
	assert.Equal(t, w.revision().Name, runs(w.schedule()))

	w.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Backup = controlplanev1.BackupSpec{} })
	w.reconcile()
	assert.True(t, apierrors.IsNotFound(env.Client.Get(t.Context(), client.ObjectKeyFromObject(schedule), schedule)))
	assert.Nil(t, conditions.Get(w.controlPlane, controlplanev1.BackedUpCondition))
}

// TestBackupBeingProven: the last proof counts while the next snapshot is proven, and no longer when that has ended without.
func TestBackupBeingProven(t *testing.T) {
	t.Parallel()
	w := newWorld(t, daily).available()
	w.reconcile()
	at := time.Now().Truncate(time.Second)
	snapshot := func(name string, after time.Duration) *corev1.ContainerStateTerminated {
		return &corev1.ContainerStateTerminated{
			FinishedAt: metav1.NewTime(at.Add(after)),
			Message:    `{"name":"` + name + `","size":1}`,
		}
	}
	remove := func(name string) {
		pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: name}}
		require.NoError(t, env.Client.Delete(t.Context(), pod, client.GracePeriodSeconds(0)))
	}
	w.backupPod("first", snapshot("tiger/1.db", 0), &corev1.ContainerStateTerminated{})
	w.reconcile()
	remove("first")

	w.backupPod("second", snapshot("tiger/2.db", time.Hour), nil)
	w.reconcile()
	assert.Equal(t, "tiger/2.db", w.controlPlane.Status.Backup.LastSnapshot.Name)
	w.is(controlplanev1.BackedUpCondition, metav1.ConditionTrue)

	remove("second")
	w.reconcile()
	assert.Contains(
		t,
		w.is(controlplanev1.BackedUpCondition, metav1.ConditionFalse).Message,
		"tiger/2.db was never proven",
	)
}

// TestABackupIsWhereItIsKept: what is in another place is no backup, and one that a bucket does not have is none either.
func TestABackupIsWhereItIsKept(t *testing.T) {
	t.Parallel()
	w := newWorld(t, daily).available()
	w.reconcile()
	at := metav1.NewTime(time.Now().Truncate(time.Second))
	taken := func(name string) *corev1.ContainerStateTerminated {
		return &corev1.ContainerStateTerminated{FinishedAt: at, Message: `{"name":"` + name + `","size":1}`}
	}
	w.backupPod("volume", taken("tiger/1.db"), &corev1.ContainerStateTerminated{})
	w.reconcile()
	w.is(controlplanev1.BackedUpCondition, metav1.ConditionTrue)

	w.change(func(c *controlplanev1.K0smotronControlPlane) {
		c.Spec.Backup.SnapshotLocation = controlplanev1.SnapshotLocation{
			Bucket: controlplanev1.BucketSpec{URL: "s3://backups", SecretName: "backups"},
		}
	})
	w.reconcile()
	w.is(controlplanev1.BackedUpCondition, metav1.ConditionUnknown)
	assert.Equal(t, controlplanev1.BackupStatus{Location: "s3://backups"}, w.controlPlane.Status.Backup)

	w.backupPod("bucket", taken("tiger/2.db"), nil)
	w.reconcile()
	assert.Empty(t, w.controlPlane.Status.Backup.LastSnapshot.Name, "it is in the pod alone")
	pod := get(w, "bucket", &corev1.Pod{})
	env.ChangeStatus(t, pod, func() {
		pod.Status.InitContainerStatuses = append(pod.Status.InitContainerStatuses, corev1.ContainerStatus{
			Name: desired.ContainerUpload, State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{
				ExitCode: 1, Message: "Error: reading the bucket: access denied",
			}},
		})
	})
	w.reconcile()
	told := w.is(controlplanev1.BackedUpCondition, metav1.ConditionFalse)
	assert.Contains(t, told.Message, "no snapshot can be taken")
	assert.Contains(t, told.Message, "access denied")
}

// TestBackupNow: a person asks for a snapshot, and gets one, or reads why its pod is refused.
func TestBackupNow(t *testing.T) {
	t.Parallel()
	w := newWorld(t, func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Backup.ClaimName = "snapshots" }).available()
	w.change(func(c *controlplanev1.K0smotronControlPlane) { c.Annotations[contract.BackupAnnotation] = "" })
	w.reconcile()
	w.reconcile()
	jobs := &batchv1.JobList{}
	require.NoError(t, env.Client.List(t.Context(), jobs, inNamespace(w)))
	require.Len(t, jobs.Items, 1)
	assert.NotContains(t, w.controlPlane.Annotations, contract.BackupAnnotation)

	job := &jobs.Items[0]
	w.warn(job.Name, job.UID, "failed quota: tenant", 1)
	assert.NotZero(t, w.reconcile().RequeueAfter)
	assert.Contains(t, w.is(controlplanev1.BackedUpCondition, metav1.ConditionFalse).Message, "failed quota: tenant")
	require.NoError(t, env.Client.Delete(t.Context(), job, client.PropagationPolicy(metav1.DeletePropagationBackground)))
	w.reconcile()
	w.is(controlplanev1.BackedUpCondition, metav1.ConditionUnknown)
	assert.NotContains(t, w.controlPlane.Annotations, "k0smotron.io/backup-job")
}

// TestWrongSchedule is told, and changes nothing else.
func TestWrongSchedule(t *testing.T) {
	t.Parallel()
	w := newWorld(t).available()
	w.change(func(c *controlplanev1.K0smotronControlPlane) {
		c.Spec.Backup = controlplanev1.BackupSpec{SnapshotLocation: inVolume, Schedule: "every day"}
	})
	w.reconcile()
	assert.Contains(t, w.is(controlplanev1.BackedUpCondition, metav1.ConditionFalse).Message, "spec.backup.schedule")
	w.is(controlplanev1.AvailableCondition, metav1.ConditionTrue)
}

// TestBackupCutOff: only a pod that will never go on makes room for another. One that has failed tells why.
func TestBackupCutOff(t *testing.T) {
	t.Parallel()
	w := newWorld(t, daily).available()
	w.reconcile()
	for name, tc := range map[string]struct {
		phase   corev1.PodPhase
		sandbox corev1.ConditionStatus
		ended   *corev1.ContainerStateTerminated
	}{
		"new":     {corev1.PodPending, corev1.ConditionFalse, nil},
		"working": {corev1.PodPending, corev1.ConditionTrue, &corev1.ContainerStateTerminated{}},
		"failed":  {corev1.PodFailed, corev1.ConditionFalse, &corev1.ContainerStateTerminated{ExitCode: 1}},
		"failing": {corev1.PodPending, corev1.ConditionFalse, &corev1.ContainerStateTerminated{ExitCode: 1}},
		"cut-off": {corev1.PodPending, corev1.ConditionFalse, &corev1.ContainerStateTerminated{}},
	} {
		w.backupPod(name, tc.ended, nil)
		pod := get(w, name, &corev1.Pod{})
		env.ChangeStatus(t, pod, func() {
			pod.Status.Phase = tc.phase
			pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReadyToStartContainers, Status: tc.sandbox}}
		})
		w.reconcile()
		assert.Equal(t, name == "cut-off", env.Client.Get(t.Context(), client.ObjectKeyFromObject(pod), pod) != nil, name)
	}
}

// TestScheduleGoesOnWithoutAllPods: a pod that finds no room after hibernation holds up no snapshot.
func TestScheduleGoesOnWithoutAllPods(t *testing.T) {
	t.Parallel()
	w := newWorld(t, daily).available()
	scale := func(wished, running int32) {
		w.change(func(c *controlplanev1.K0smotronControlPlane) {
			c.Spec.Replicas, c.Spec.Storage.Etcd.Replicas = &wished, new(int32(1))
		})
		w.reconcile()
		w.runDeployment(running)
		w.reconcile()
	}
	scale(0, 0)
	assert.True(t, *w.schedule().Spec.Suspend)
	scale(3, 2)
	assert.False(t, *w.schedule().Spec.Suspend)
}

// TestScheduleWaitsForARollout: and says so, because none is kept until then.
func TestScheduleWaitsForARollout(t *testing.T) {
	t.Parallel()
	w := newWorld(t).available()
	w.change(func(c *controlplanev1.K0smotronControlPlane) {
		daily(c)
		c.Spec.ControlPlaneFlags = []string{"--debug"}
	})
	w.reconcile()
	assert.Contains(t, w.is(controlplanev1.BackedUpCondition, metav1.ConditionUnknown).Message, "the schedule begins")
}
