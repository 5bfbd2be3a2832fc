// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"errors"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/stored"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/queue"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/backup/steps"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/record"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

var inVolume = controlplanev1.SnapshotLocation{ClaimName: "snapshots"}

func daily(c *controlplanev1.K0smotronControlPlane) {
	c.Spec.Backup = controlplanev1.BackupSpec{SnapshotLocation: inVolume, Schedule: "@daily"}
}

func newBackup(namespace, name string) *controlplanev1.K0smotronBackup {
	return &controlplanev1.K0smotronBackup{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name},
		Spec:       controlplanev1.K0smotronBackupSpec{ClusterName: testenv.ClusterName},
	}
}

func bucketSecret(namespace string) *corev1.Secret {
	return &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "backups"},
		Data:       map[string][]byte{steps.KeyEncryption: []byte("key")},
	}
}

func isCheck(job *batchv1.Job) bool {
	return slices.ContainsFunc(job.Spec.Template.Spec.Containers,
		func(c corev1.Container) bool { return c.Name == snapshots.CommandList })
}

func snapshotDir(job *batchv1.Job) string {
	for _, container := range job.Spec.Template.Spec.InitContainers {
		for _, arg := range container.Args {
			if dir, found := strings.CutPrefix(arg, "--dir="); found && container.Name == steps.ContainerSnapshot {
				return dir
			}
		}
	}
	return ""
}

// listingPod returns the pod of a check that found the given snapshots.
func listingPod(job *batchv1.Job, names []string) *corev1.Pod {
	listed := make([]string, 0, len(names))
	for _, name := range names {
		listed = append(listed, `{"f":"`+path.Base(name)+`","s":1}`)
	}
	pod := verifiedPod(job, "")
	pod.Status = corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{{
		Name: snapshots.CommandList,
		State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{
			Message: `{"v":1,"snapshots":[` + strings.Join(listed, ",") + "]}",
		}},
	}}}
	return pod
}

// emptyQueue returns a queue that does not load the Jobs of other tests.
func emptyQueue(t *testing.T) *queue.Queue {
	t.Helper()
	slots := queue.New(1)
	require.NoError(t, slots.Load(func() ([]queue.Job, error) { return nil, nil }))
	return slots
}

func (f *fixture) reconcileBackups() {
	f.t.Helper()
	f.reconcileBackupsWith(emptyQueue(f.t))
}

func (f *fixture) reconcileBackupsWith(slots *queue.Queue) {
	f.t.Helper()
	request := ctrl.Request{NamespacedName: client.ObjectKeyFromObject(f.cluster)}
	_, err := f.reconciler.Backups(slots).Reconcile(f.t.Context(), request)
	require.NoError(f.t, err)
}

func (f *fixture) loseCatalog() {
	require.NoError(f.t, env.Client.Delete(f.t.Context(), f.secret("backup-catalog")))
}

// backupFixture simulates the Jobs and the backup location.
type backupFixture struct {
	*fixture

	stored []string
}

// newBackupFixture returns a control plane with the verified backup "first". It runs with the manager's RBAC role.
func newBackupFixture(t *testing.T, overrides ...func(*controlplanev1.K0smotronControlPlane)) *backupFixture {
	t.Helper()
	f := &backupFixture{fixture: newFixture(t, overrides...).available()}
	f.reconciler = newReconciler(env.WithRole(t, testenv.Role(t, managerRole)).Client, f.clock, f.workload)
	f.createLocation()
	f.runJobs()
	f.expect(controlplanev1.NoSnapshotReason, "no verified snapshot")
	env.Create(t, newBackup(f.namespace, "first"))
	f.runJobs()
	f.expect(controlplanev1.SnapshotVerifiedReason, "")
	return f
}

func (f *backupFixture) createLocation() {
	claim := newClaim(f.names(), inVolume.ClaimName)
	claim.Labels = nil
	f.ensure(claim)
	f.ensure(bucketSecret(f.namespace))
}

func (f *backupFixture) startPod(pod *corev1.Pod) {
	status := pod.Status
	env.Create(f.t, pod)
	env.ChangeStatus(f.t, pod, func() { pod.Status = status })
}

// runJobs completes Jobs until the controller is idle.
func (f *backupFixture) runJobs() {
	for range 6 {
		f.reconcileBackups()
		for _, job := range f.jobs() {
			pod := listingPod(&job, f.stored)
			if !isCheck(&job) {
				f.stored = append(f.stored, snapshotDir(&job)+"/"+snapshots.Name(f.clock.Now(), 7))
				pod = verifiedPod(&job, f.stored[len(f.stored)-1])
			}
			f.startPod(pod)
			f.step(time.Second)
		}
	}
}

// expect requires BackedUp to have a reason and a substring in its message.
func (f *backupFixture) expect(reason, message string) {
	f.t.Helper()
	f.reconcileBackups()
	f.reconcile()
	condition := conditions.Get(f.controlPlane, controlplanev1.BackedUpCondition)
	require.Equal(f.t, reason, condition.Reason, condition.Message)
	assert.Equal(f.t, reason == controlplanev1.SnapshotVerifiedReason, condition.Status == metav1.ConditionTrue)
	assert.Contains(f.t, condition.Message, message)
}

// reasons returns the reason of each K0smotronBackup by name.
func (f *backupFixture) reasons() map[string]string {
	list, reasons := &controlplanev1.K0smotronBackupList{}, map[string]string{}
	require.NoError(f.t, env.Client.List(f.t.Context(), list, inNamespace(f.fixture)))
	for _, object := range list.Items {
		reasons[object.Name] = conditions.Get(&object, controlplanev1.VerifiedCondition).Reason
	}
	return reasons
}

func (f *backupFixture) discard(object client.Object) {
	require.NoError(
		f.t,
		env.Client.Delete(f.t.Context(), object, client.PropagationPolicy(metav1.DeletePropagationBackground)),
	)
}

func TestBackup_RunsOnce(t *testing.T) {
	t.Parallel()
	f := newBackupFixture(t, inBucket)
	original := get(f.fixture, "first", &controlplanev1.K0smotronBackup{})
	assert.Equal(t, "1Mi", original.Status.Snapshot.Size.String())
	assert.Equal(t, f.cluster.UID, original.OwnerReferences[0].UID, "clusterctl moves only owned objects")
	for _, restored := range []bool{false, true} {
		f.discard(original)
		f.expect(controlplanev1.SnapshotVerifiedReason, "")
		again := newBackup(f.namespace, "first")
		if restored {
			again.Annotations = original.Annotations
			f.loseCatalog()
		}
		env.Create(t, again)
		f.runJobs()
		assert.Len(t, f.stored, 1)
		assert.Equal(t, original.Status.Snapshot, get(f.fixture, "first", again).Status.Snapshot)
	}
	f.reconcile()
	before := f.versions()
	f.step(time.Minute)
	f.expect(controlplanev1.SnapshotVerifiedReason, "")
	assert.Equal(t, before, f.versions(), "an idle cluster must cause no writes")

	copied := newBackup(f.namespace, "copied")
	copied.Annotations = original.Annotations
	env.Create(t, copied)
	f.runJobs()
	assert.Len(t, f.stored, 2, "another name is another request")
}

func TestBackup_FindsSnapshotsAfterLosingAllRecords(t *testing.T) {
	t.Parallel()
	f := newBackupFixture(t, inBucket)
	f.discard(newBackup(f.namespace, "first"))
	f.loseCatalog()
	f.runJobs()
	f.expect(controlplanev1.SnapshotVerifiedReason, "")
	assert.Equal(t, []string{f.controlPlane.Status.Backup.LastVerified.Name}, f.stored)
	assert.Len(t, f.reasons(), 1)
}

func TestBackup_ScheduleCreatesAndExpiresObjects(t *testing.T) {
	t.Parallel()
	f := newBackupFixture(t, daily, func(c *controlplanev1.K0smotronControlPlane) {
		c.Spec.Backup.Keep, c.Spec.Backup.KeepDays = 1, new(int32(0))
	})
	for _, days := range []int{1, 5} {
		f.clock.SetTime(testenv.Now.AddDate(0, 0, days))
		f.stored = nil // The Job prunes the previous snapshot.
		f.runJobs()
		require.Len(t, f.stored, 1, "missed times must result in one backup")
	}
	f.discard(newBackup(f.namespace, "tiger-20300106-120000"))
	f.runJobs()
	assert.Len(t, f.stored, 1)
	assert.Equal(t, map[string]string{"first": "Expired", "tiger-20300106-120000": "SnapshotVerified"}, f.reasons())
}

func TestBackedUp_FollowsLocation(t *testing.T) {
	t.Parallel()
	f := newBackupFixture(t, daily)
	claim := get(f.fixture, inVolume.ClaimName, &corev1.PersistentVolumeClaim{})
	f.discard(claim)
	f.expect(controlplanev1.LocationUnavailableReason, "is being deleted")
	env.Change(t, claim, func() { claim.Finalizers = nil })
	f.expect(controlplanev1.LocationUnavailableReason, "does not exist")
	f.createLocation()
	f.expect(controlplanev1.WaitingReason, "check")
	names := f.stored
	f.stored = nil
	f.runJobs()
	f.expect(controlplanev1.SnapshotMissingReason, names[0])
	assert.Empty(t, f.controlPlane.Status.Backup.LastVerified.Name)
	f.stored = names
	f.step(time.Hour)
	f.runJobs()
	f.expect(controlplanev1.SnapshotVerifiedReason, "")

	f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Backup = controlplanev1.BackupSpec{} })
	f.reconcile()
	assert.Nil(t, conditions.Get(f.controlPlane, controlplanev1.BackedUpCondition))
	f.change(inBucket)
	f.stored = nil
	f.runJobs()
	f.expect(controlplanev1.NoSnapshotReason, "no verified snapshot")
	assert.Equal(t, map[string]string{"first": "NotTracked"}, f.reasons())
}

func TestBackedUp_FollowsEncryptionKey(t *testing.T) {
	t.Parallel()
	f := newBackupFixture(t, inBucket)
	secret := get(f.fixture, "backups", &corev1.Secret{})
	env.Change(t, secret, func() { secret.Data[steps.KeyEncryption] = []byte("another") })
	f.expect(controlplanev1.WaitingReason, "check")
	pod := listingPod(&f.jobs()[0], f.stored)
	exit := pod.Status.ContainerStatuses[0].State.Terminated
	exit.Message = strings.Replace(exit.Message, "}", `,"u":true}`, 1)
	f.startPod(pod)
	f.expect(controlplanev1.SnapshotUnreadableReason, "another key")
	f.discard(secret)
	f.expect(controlplanev1.LocationUnavailableReason, "Secret backups does not exist")
}

func TestBackedUp_FollowsControlPlaneState(t *testing.T) {
	t.Parallel()
	f := newBackupFixture(t, daily)
	env.Change(t, f.cluster, func() { f.cluster.Spec.Paused = new(true) })
	f.expect(controlplanev1.SnapshotVerifiedReason, "")
	assert.NotZero(t, f.reconcile().RequeueAfter)
	f.step(3 * time.Hour)
	f.expect(controlplanev1.WaitingReason, "paused")
	f.step(24 * time.Hour)
	f.expect(controlplanev1.ScheduleMissedReason, "paused")
	assert.Empty(t, f.jobs())
	env.Change(t, f.cluster, func() { f.cluster.Spec.Paused = nil })
	f.runEtcd(0)
	f.runJobs()
	f.expect(controlplanev1.ScheduleMissedReason, "no etcd member is ready")

	f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Replicas = new(int32(0)) })
	f.expect(controlplanev1.SnapshotVerifiedReason, "suspended")
	f.stored = nil
	f.step(time.Hour)
	f.runJobs()
	f.expect(controlplanev1.SnapshotMissingReason, "")
	f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Replicas = new(int32(1)) })
	f.runEtcd(1)
	f.runJobs()
	f.expect(controlplanev1.SnapshotVerifiedReason, "")
	f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Backup.Schedule = "every day" })
	f.expect(controlplanev1.InvalidConfigurationReason, "spec.backup.schedule")
}

func TestBackup_ReportsStuckJob(t *testing.T) {
	t.Parallel()
	f := newBackupFixture(t, daily)
	env.Create(t, newBackup(f.namespace, "second"))
	f.expect(controlplanev1.SnapshotVerifiedReason, "")
	job := &f.jobs()[0]
	f.warn(job.Name, job.UID, "failed quota: tenant", 1)
	f.expect(controlplanev1.NoSnapshotReason, "failed quota: tenant")
	env.Change(t, job, func() { job.Spec.Suspend = new(true) })
	f.expect(controlplanev1.NoSnapshotReason, "is suspended")

	pod := verifiedPod(job, "tiger/2.db")
	pod.Status.Phase, pod.Status.InitContainerStatuses = corev1.PodPending, pod.Status.InitContainerStatuses[:1]
	pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReadyToStartContainers, Status: corev1.ConditionFalse}}
	f.startPod(pod)
	f.reconcileBackups()
	require.Empty(t, f.jobs(), "an interrupted Job must be replaced immediately")
	f.reconcileBackups()

	pod = verifiedPod(&f.jobs()[0], "tiger/2.db")
	pod.Status.InitContainerStatuses[2].State.Terminated = &corev1.ContainerStateTerminated{ExitCode: 1, Message: "2 keys"}
	pod.Status.InitContainerStatuses[1] = corev1.ContainerStatus{
		Name: desired.ContainerK0s, State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 137}},
	}
	f.startPod(pod)
	f.expect(controlplanev1.NoSnapshotReason, "2 keys")
	f.step(steps.BackupTimeout)
	f.runJobs()
	f.expect(controlplanev1.SnapshotNotVerifiedReason, "tiger/2.db was taken but could not be verified")
	assert.Equal(t, []string{f.controlPlane.Status.Backup.LastVerified.Name}, f.stored)
	f.condition(controlplanev1.AvailableCondition, metav1.ConditionTrue)
}

func TestBackup_RetriesDeletionOfAbortedJob(t *testing.T) {
	t.Parallel()
	for name, abort := range map[string]func(*backupFixture){
		"TimedOut": func(f *backupFixture) { f.step(steps.BackupTimeout) },
		"RetentionRaised": func(f *backupFixture) {
			f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Backup.Keep = 30 })
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newBackupFixture(t, daily)
			env.Create(t, newBackup(f.namespace, "second"))
			f.reconcileBackups()
			abort(f)
			failing := newReconciler(interceptor.NewClient(env.Client, interceptor.Funcs{
				Delete: func(context.Context, client.WithWatch, client.Object, ...client.DeleteOption) error {
					return errors.New("injected")
				},
			}), f.clock, f.workload)
			for range 2 {
				_, err := failing.Backups(emptyQueue(t)).
					Reconcile(t.Context(), ctrl.Request{NamespacedName: client.ObjectKeyFromObject(f.cluster)})
				require.ErrorContains(t, err, "injected")
				require.Len(t, f.jobs(), 1, "no Job may start alongside the aborted one")
			}
			f.reconcileBackups()
			assert.Empty(t, f.jobs())
			f.reconcileBackups()
			assert.Len(t, f.jobs(), 1)
		})
	}
}

func TestRestore_RecordsSurviveDeletedSecrets(t *testing.T) {
	t.Parallel()
	f := newBackupFixture(t, inBucket)
	f.requestRestore("old", "tiger/1.db")
	require.Equal(t, controlplanev1.SkippedReason, f.restoreReason("old"))
	f.deleteRestore("old")
	f.loseCatalog()
	identity := f.secret("identity")
	f.discard(identity)
	failing := newReconciler(interceptor.NewClient(env.Client, interceptor.Funcs{
		Apply: func(context.Context, client.WithWatch, runtime.ApplyConfiguration, ...client.ApplyOption) error {
			return errors.New("injected")
		},
	}), f.clock, f.workload)
	_, err := failing.Reconcile(t.Context(), ctrl.Request{NamespacedName: client.ObjectKeyFromObject(f.controlPlane)})
	require.ErrorContains(t, err, "injected")
	require.ErrorContains(t, env.Client.Get(t.Context(), client.ObjectKeyFromObject(identity), identity), "not found",
		"the replacement must be interrupted while no identity Secret exists")
	f.reconcile()
	f.reconcile()
	f.change(func(c *controlplanev1.K0smotronControlPlane) { delete(c.Annotations, catalog.ResultAnnotation) })

	f.runEtcd(0)
	f.requestRestore("old", "tiger/1.db")
	assert.Equal(t, controlplanev1.SkippedReason, f.restoreReason("old"))
	f.requestRestore("new", "tiger/1.db")
	assert.Equal(t, controlplanev1.RestoringReason, f.restoreReason("new"))
	f.step(time.Second) // Job names depend on the time.
	f.loseCatalog()
	f.discard(f.secret("identity"))
	for range 2 {
		assert.Equal(t, controlplanev1.RestoringReason, f.restoreReason("new"), "a running restore must continue")
	}
}

func TestBackup_DeletesJobOfLostCatalog(t *testing.T) {
	t.Parallel()
	f := newBackupFixture(t, daily)
	env.Create(t, newBackup(f.namespace, "second"))
	f.reconcileBackups()
	env.Create(t, verifiedPod(&f.jobs()[0], ""))
	f.loseCatalog()
	f.reconcileBackups()
	assert.Empty(t, f.jobs())
}

func TestBackup_LeavesNewerRecordsUnchanged(t *testing.T) {
	t.Parallel()
	const newer = `{"v":2}`
	f := newBackupFixture(t, daily)
	request, restore := newBackup(f.namespace, "newer"), newRestore(f.namespace, "newer", "tiger/1.db")
	for _, object := range []client.Object{request, restore} {
		object.SetAnnotations(map[string]string{catalog.ResultAnnotation: newer})
		env.Create(t, object)
	}
	assert.Equal(t, record.UnreadableReason, f.restoreReason("newer"))
	assert.Equal(t, record.UnreadableReason, f.reasons()["newer"])
	assert.Equal(t, newer, get(f.fixture, "newer", request).Annotations[catalog.ResultAnnotation])
	assert.NotContains(t, f.secret("identity").Annotations, catalog.ResultAnnotation)

	secret := f.secret("backup-catalog")
	env.Change(t, secret, func() { secret.Data[catalog.Format().Key] = []byte(newer) })
	f.expect(record.UnreadableReason, "upgrade the provider")
	assert.Equal(t, secret.ResourceVersion, f.secret("backup-catalog").ResourceVersion)
	assert.Empty(t, f.jobs())

	for _, key := range []string{stored.MovedData.Key, catalog.ResultAnnotation} {
		f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Annotations[key] = newer })
		_, err := f.reconciler.Reconcile(
			t.Context(),
			ctrl.Request{NamespacedName: client.ObjectKeyFromObject(f.controlPlane)},
		)
		require.ErrorIs(t, err, record.ErrNewer)
		require.ErrorContains(t, err, key)
	}
}

func TestBackup_DoesNothingInCopiedNamespace(t *testing.T) {
	t.Parallel()
	original, f := newBackupFixture(t, daily), &backupFixture{fixture: newFixture(t, daily)}
	for _, suffix := range []string{"identity", "backup-catalog"} {
		secret := original.secret(suffix)
		secret.ObjectMeta = metav1.ObjectMeta{Namespace: f.namespace, Name: secret.Name, Labels: secret.Labels}
		env.Create(t, secret)
	}
	f.createLocation()
	before := f.versions()
	f.reconcileBackups()
	assert.Empty(t, f.jobs())
	assert.Equal(t, before, f.versions())
}
