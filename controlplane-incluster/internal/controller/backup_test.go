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

var inVolume = controlplanev1.SnapshotLocation{ClaimName: "snapshots"}

func daily(c *controlplanev1.K0smotronControlPlane) {
	c.Spec.Backup = controlplanev1.BackupSpec{SnapshotLocation: inVolume, Schedule: "@daily"}
}

func (f *fixture) cronJob() *batchv1.CronJob {
	f.t.Helper()
	return get(f, f.names().Backup(), &batchv1.CronJob{})
}

// backupPod creates a backup pod with the given results of its snapshot and verify containers.
func (f *fixture) backupPod(name string, snapshot, verify *corev1.ContainerStateTerminated) {
	f.t.Helper()
	template := f.cronJob().Spec.JobTemplate.Spec.Template
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{
		Namespace: f.namespace, Name: name, Labels: template.Labels, Annotations: template.Annotations,
	}}
	pod.Spec = *template.Spec.DeepCopy()
	require.NoError(f.t, env.Client.Create(f.t.Context(), pod))
	env.ChangeStatus(f.t, pod, func() {
		pod.Status.InitContainerStatuses = []corev1.ContainerStatus{
			{Name: desired.ContainerSnapshot, State: corev1.ContainerState{Terminated: snapshot}},
		}
		pod.Status.ContainerStatuses = []corev1.ContainerStatus{
			{Name: desired.ContainerVerify, State: corev1.ContainerState{Terminated: verify}},
		}
	})
}

func TestBackup_ReportsSnapshotsAndFollowsRollouts(t *testing.T) {
	t.Parallel()
	f := newFixture(t, daily).available()
	f.reconcile()
	f.condition(controlplanev1.BackedUpCondition, metav1.ConditionUnknown)
	cronJob := f.cronJob()
	assert.Equal(t, "@daily", cronJob.Spec.Schedule)
	revisionOf := func(cronJob *batchv1.CronJob) string {
		return desired.RevisionName(cronJob.Spec.JobTemplate.Spec.Template.Spec)
	}
	assert.Equal(t, f.revision().Name, revisionOf(cronJob))

	at := metav1.NewTime(time.Now().Truncate(time.Second).AddDate(1, 0, 0))
	f.backupPod("first", &corev1.ContainerStateTerminated{
		FinishedAt: at, Message: `{"name":"tiger/1.db","size":12345678,"revision":9,"keys":3}`,
	}, &corev1.ContainerStateTerminated{})
	f.reconcile()
	f.condition(controlplanev1.BackedUpCondition, metav1.ConditionTrue)
	last := f.controlPlane.Status.Backup.LastVerified
	assert.Equal(t, "tiger/1.db", last.Name)
	assert.Equal(t, "12Mi", last.Size.String())
	assert.Equal(t, get(f, "first", &corev1.Pod{}).CreationTimestamp, last.Time, "the Node's clock must be ignored")

	// Creation timestamps have a resolution of one second.
	time.Sleep(time.Second)
	f.backupPod("second", &corev1.ContainerStateTerminated{
		FinishedAt: metav1.Now(), Message: `{"name":"tiger/2.db","size":1}`,
	}, &corev1.ContainerStateTerminated{ExitCode: 1, Message: "Error: the snapshot has 2 keys\n"})
	f.reconcile()
	condition := f.condition(controlplanev1.BackedUpCondition, metav1.ConditionFalse)
	assert.Contains(t, condition.Message, "tiger/2.db was taken but could not be verified")
	assert.Contains(t, condition.Message, "the snapshot has 2 keys")
	assert.Equal(t, "tiger/2.db", f.controlPlane.Status.Backup.LastSnapshot.Name)
	assert.Equal(t, "tiger/1.db", f.controlPlane.Status.Backup.LastVerified.Name)
	f.condition(controlplanev1.AvailableCondition, metav1.ConditionTrue)

	// The CronJob is only updated after the rollout.
	f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.ControlPlaneFlags = []string{"--debug"} })
	f.reconcile()
	assert.Equal(t, revisionOf(cronJob), revisionOf(f.cronJob()))
	f.runK0s(1)
	f.reconcile()
	assert.Equal(t, f.revision().Name, revisionOf(f.cronJob()))

	f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Backup = controlplanev1.BackupSpec{} })
	f.reconcile()
	assert.True(t, apierrors.IsNotFound(env.Client.Get(t.Context(), client.ObjectKeyFromObject(cronJob), cronJob)))
	assert.Nil(t, conditions.Get(f.controlPlane, controlplanev1.BackedUpCondition))
}

func TestBackup_StaysTrueOnlyWhileVerificationIsRunning(t *testing.T) {
	t.Parallel()
	f := newFixture(t, daily).available()
	f.reconcile()
	at := time.Now().Truncate(time.Second)
	snapshot := func(name string, after time.Duration) *corev1.ContainerStateTerminated {
		return &corev1.ContainerStateTerminated{
			FinishedAt: metav1.NewTime(at.Add(after)),
			Message:    `{"name":"` + name + `","size":1}`,
		}
	}
	remove := func(name string) {
		pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: name}}
		require.NoError(t, env.Client.Delete(t.Context(), pod, client.GracePeriodSeconds(0)))
	}
	f.backupPod("first", snapshot("tiger/1.db", 0), &corev1.ContainerStateTerminated{})
	f.reconcile()
	remove("first")

	f.backupPod("second", snapshot("tiger/2.db", time.Hour), nil)
	f.reconcile()
	assert.Equal(t, "tiger/2.db", f.controlPlane.Status.Backup.LastSnapshot.Name)
	f.condition(controlplanev1.BackedUpCondition, metav1.ConditionTrue)

	remove("second")
	f.reconcile()
	assert.Contains(
		t,
		f.condition(controlplanev1.BackedUpCondition, metav1.ConditionFalse).Message,
		"tiger/2.db was never verified",
	)
}

func TestBackup_OnlyCountsSnapshotsInCurrentLocation(t *testing.T) {
	t.Parallel()
	f := newFixture(t, daily).available()
	f.reconcile()
	at := metav1.NewTime(time.Now().Truncate(time.Second))
	taken := func(name string) *corev1.ContainerStateTerminated {
		return &corev1.ContainerStateTerminated{FinishedAt: at, Message: `{"name":"` + name + `","size":1}`}
	}
	f.backupPod("volume", taken("tiger/1.db"), &corev1.ContainerStateTerminated{})
	f.reconcile()
	f.condition(controlplanev1.BackedUpCondition, metav1.ConditionTrue)

	f.change(func(c *controlplanev1.K0smotronControlPlane) {
		c.Spec.Backup.SnapshotLocation = controlplanev1.SnapshotLocation{
			Bucket: controlplanev1.BucketSpec{URL: "s3://backups", SecretName: "backups"},
		}
	})
	f.reconcile()
	f.condition(controlplanev1.BackedUpCondition, metav1.ConditionUnknown)
	assert.Equal(t, controlplanev1.BackupStatus{Location: "s3://backups"}, f.controlPlane.Status.Backup)

	f.backupPod("bucket", taken("tiger/2.db"), nil)
	f.reconcile()
	assert.Empty(t, f.controlPlane.Status.Backup.LastSnapshot.Name, "the snapshot is not uploaded yet")
	pod := get(f, "bucket", &corev1.Pod{})
	env.ChangeStatus(t, pod, func() {
		pod.Status.InitContainerStatuses = append(pod.Status.InitContainerStatuses, corev1.ContainerStatus{
			Name: desired.ContainerUpload, State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{
				ExitCode: 1, Message: "Error: reading the bucket: access denied",
			}},
		})
	})
	f.reconcile()
	condition := f.condition(controlplanev1.BackedUpCondition, metav1.ConditionFalse)
	assert.Contains(t, condition.Message, "Cannot take a snapshot")
	assert.Contains(t, condition.Message, "access denied")
}

func TestBackup_OnDemandReportsRejectedPod(t *testing.T) {
	t.Parallel()
	f := newFixture(t, func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Backup.ClaimName = "snapshots" }).available()
	f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Annotations[contract.BackupAnnotation] = "" })
	f.reconcile()
	f.reconcile()
	jobs := &batchv1.JobList{}
	require.NoError(t, env.Client.List(t.Context(), jobs, inNamespace(f)))
	require.Len(t, jobs.Items, 1)
	assert.NotContains(t, f.controlPlane.Annotations, contract.BackupAnnotation)

	job := &jobs.Items[0]
	f.warn(job.Name, job.UID, "failed quota: tenant", 1)
	assert.NotZero(t, f.reconcile().RequeueAfter)
	assert.Contains(
		t,
		f.condition(controlplanev1.BackedUpCondition, metav1.ConditionFalse).Message,
		"failed quota: tenant",
	)
	require.NoError(t, env.Client.Delete(t.Context(), job, client.PropagationPolicy(metav1.DeletePropagationBackground)))
	f.reconcile()
	f.condition(controlplanev1.BackedUpCondition, metav1.ConditionUnknown)
	assert.NotContains(t, f.controlPlane.Annotations, "k0smotron.io/backup-job")
}

func TestBackup_ReportsInvalidSchedule(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	f.change(func(c *controlplanev1.K0smotronControlPlane) {
		c.Spec.Backup = controlplanev1.BackupSpec{SnapshotLocation: inVolume, Schedule: "every day"}
	})
	f.reconcile()
	assert.Contains(
		t,
		f.condition(controlplanev1.BackedUpCondition, metav1.ConditionFalse).Message,
		"spec.backup.schedule",
	)
	f.condition(controlplanev1.AvailableCondition, metav1.ConditionTrue)
}

func TestBackup_ResumesScheduleWithOneReadyPod(t *testing.T) {
	t.Parallel()
	f := newFixture(t, daily).available()
	scale := func(replicas, running int32) {
		f.change(func(c *controlplanev1.K0smotronControlPlane) {
			c.Spec.Replicas, c.Spec.Storage.Etcd.Replicas = &replicas, new(int32(1))
		})
		f.reconcile()
		f.runDeployment(running)
		f.reconcile()
	}
	scale(0, 0)
	assert.True(t, *f.cronJob().Spec.Suspend)
	scale(3, 2)
	assert.False(t, *f.cronJob().Spec.Suspend)
}

func TestBackup_ScheduleWaitsForRollout(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	f.change(func(c *controlplanev1.K0smotronControlPlane) {
		daily(c)
		c.Spec.ControlPlaneFlags = []string{"--debug"}
	})
	f.reconcile()
	assert.Contains(
		t,
		f.condition(controlplanev1.BackedUpCondition, metav1.ConditionUnknown).Message,
		"Scheduled backups start",
	)
}
