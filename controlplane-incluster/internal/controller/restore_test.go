// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"crypto/rand"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func fromSnapshot(c *controlplanev1.K0smotronControlPlane) {
	c.Spec.RestoreFrom = controlplanev1.RestoreFromSpec{SnapshotLocation: inVolume, Snapshot: "lion/1.db"}
}

// recordOf returns the identity that is stored in a snapshot of another cluster.
func recordOf(t *testing.T, cluster string) *snapshots.Record {
	t.Helper()
	record := &snapshots.Record{Storage: storage, Prefix: "/" + cluster, Pairs: map[pki.Purpose]pki.Pair{}}
	issuer := pki.Issuer{Clock: testenv.Clock(), Random: rand.Reader}
	for _, purpose := range pki.Purposes() {
		if purpose != pki.EtcdCA {
			pair, err := issuer.Pair(purpose)
			require.NoError(t, err)
			record.Pairs[purpose] = pair
		}
	}
	return record
}

// completeRestoreJob requires exactly one Job and marks it as succeeded.
func (f *fixture) completeRestoreJob() {
	f.t.Helper()
	jobs := &batchv1.JobList{}
	require.NoError(f.t, env.Client.List(f.t.Context(), jobs, inNamespace(f)))
	require.Len(f.t, jobs.Items, 1)
	job := &jobs.Items[0]
	require.NotEmpty(f.t, job.Spec.Template.Spec.InitContainers[0].Args)
	job.Status.Succeeded = 1
	require.NoError(f.t, env.Client.Status().Update(f.t.Context(), job))
}

// etcdPod creates the pod of the first member if necessary, and sets its readiness.
func (f *fixture) etcdPod(ready corev1.ConditionStatus) *corev1.Pod {
	f.t.Helper()
	set := f.etcdSet()
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{
		Namespace: f.namespace, Name: f.names().EtcdMember(0), Labels: set.Spec.Template.Labels,
	}}
	pod.Spec = *set.Spec.Template.Spec.DeepCopy()
	pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{Name: "data", VolumeSource: corev1.VolumeSource{
		PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: f.names().EtcdClaim(0)},
	}})
	f.ensure(pod)
	env.ChangeStatus(f.t, pod, func() {
		pod.Status.Conditions = []corev1.PodCondition{{
			Type: corev1.PodReady, Status: ready, LastTransitionTime: metav1.NewTime(f.clock.Now()),
		}}
	})
	return pod
}

func TestRestore_NewClusterGetsDataAndCAs(t *testing.T) {
	t.Parallel()
	f := newFixture(t, fromSnapshot)
	members := &fakeMembers{workload: f.workload, record: recordOf(t, "lion")}
	f.reconciler.Members = members
	f.reconcile()
	f.assignAddress()
	f.reconcile()
	assert.Zero(t, *f.etcdSet().Spec.Replicas)
	condition := f.condition(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionFalse)
	assert.Contains(t, condition.Message, "Restoring snapshot lion/1.db")
	condition = f.condition(controlplanev1.CertificatesAvailableCondition, metav1.ConditionFalse)
	assert.Contains(t, condition.Message, "from the existing etcd data")

	f.completeRestoreJob()
	f.reconcile()
	f.reconcile()
	assert.EqualValues(t, 1, *f.etcdSet().Spec.Replicas)
	assert.Empty(
		t,
		get(f, f.names().EtcdClaim(0), &corev1.PersistentVolumeClaim{}).OwnerReferences,
		"the volume must not be garbage collected",
	)
	f.runEtcd(1)
	f.etcdPod(corev1.ConditionTrue)
	known := members.record
	members.record, members.recordErr = nil, errors.New("etcd is unreachable")
	f.reconcile() // The error must not fail the reconcile.
	members.record, members.recordErr = known, nil
	f.reconcile()
	for purpose, pair := range members.record.Pairs {
		assert.Equal(t, pair.Cert, f.secret(string(purpose)).Data[pki.CertKey])
	}
	assert.Contains(t, string(f.revision().Data["k0s.yaml"]), "etcdPrefix: /lion")

	f.runK0s(1)
	f.workload.up()
	f.workload.result.Storage = "another"
	f.reconcile()
	assert.Contains(
		t,
		f.condition(controlplanev1.InitializedCondition, metav1.ConditionFalse).Message,
		"does not serve the data",
	)
	f.workload.up()
	for range 3 {
		f.reconcile()
	}
	f.condition(controlplanev1.AvailableCondition, metav1.ConditionTrue)
	members.record = nil // The record is not needed after initialization.
	revision := f.revision().Name
	f.reconcile()
	assert.Equal(t, revision, f.revision().Name)
}

func TestRestore_CanceledForNewClusterStartsEmpty(t *testing.T) {
	t.Parallel()
	f := newFixture(t, fromSnapshot)
	f.reconcile()
	assert.Empty(t, f.etcdSets())
	f.reconcile()
	assert.Zero(t, *f.etcdSet().Spec.Replicas)
	f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.RestoreFrom = controlplanev1.RestoreFromSpec{} })
	f.reconcile()
	claim := get(f, f.names().EtcdClaim(0), &corev1.PersistentVolumeClaim{})
	assert.NotNil(t, claim.DeletionTimestamp)
	claim.Finalizers = nil // envtest never removes the pvc-protection finalizer.
	require.NoError(t, env.Client.Update(t.Context(), claim))
	f.reconcile()
	assert.EqualValues(t, 1, *f.etcdSet().Spec.Replicas)
}

func TestRestore_StopsOldMemberAndUsesNewVolume(t *testing.T) {
	t.Parallel()
	f := newFixture(t, func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Backup.ClaimName = "snapshots" }).available()
	f.ensure(newClaim(f.names(), f.names().EtcdClaim(0)))
	pod := f.etcdPod(corev1.ConditionTrue)
	assert.EqualValues(t, 1, *f.etcdSet().Spec.Replicas)

	f.runEtcd(0)
	env.ChangeStatus(t, pod, func() {
		pod.Status.Conditions = []corev1.PodCondition{{
			Type: corev1.PodReady, Status: corev1.ConditionFalse, LastTransitionTime: metav1.NewTime(f.clock.Now()),
		}}
	})
	f.requestRestore("outage", "tiger/1.db")
	f.reconcile()
	assert.Len(t, f.etcdSets(), 1, "etcd may only be restarting")
	f.step(time.Minute)
	for range 4 {
		f.reconcile()
	}
	assert.Zero(t, *f.etcdSet().Spec.Replicas, "the old member must stop first")
	jobs := &batchv1.JobList{}
	require.NoError(t, env.Client.List(t.Context(), jobs, inNamespace(f)))
	require.Empty(t, jobs.Items)
	require.NoError(t, env.Client.Delete(t.Context(), pod, client.GracePeriodSeconds(0)))
	f.reconcile()
	f.completeRestoreJob()
	for range 3 {
		f.reconcile()
	}
	sets := f.etcdSets()
	require.Len(t, sets, 2)
	assert.Zero(t, *sets[0].Spec.Replicas)
	assert.EqualValues(t, 1, *sets[1].Spec.Replicas)
	assert.False(t, desired.ForcesNewCluster(&corev1.Pod{Spec: sets[1].Spec.Template.Spec}),
		"a restored snapshot has only one member, so forcing it would cause a needless restart")
	assert.Equal(t, controlplanev1.RestoredReason, f.restoreReason("outage"))
	assert.Equal(t, storage, string(f.secret("identity").Data["storage"]), "the identity must not change")
	assert.NotNil(t, get(f, f.names().EtcdClaim(0), &corev1.PersistentVolumeClaim{}), "the old volume must be retained")
}

func TestRestore_CancelDeletesJob(t *testing.T) {
	t.Parallel()
	f := newFixture(t, func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Backup.ClaimName = "snapshots" }).available()
	f.ensure(newClaim(f.names(), f.names().EtcdClaim(0)))
	lost := f.etcdPod(corev1.ConditionFalse)
	f.runEtcd(0)
	f.step(2 * time.Minute)
	f.requestRestore("outage", "tiger/1.db")
	for range 4 {
		f.reconcile()
	}
	require.NoError(t, env.Client.Delete(t.Context(), lost, client.GracePeriodSeconds(0)))
	f.reconcile()
	require.Len(t, f.jobs(), 1)
	job := f.jobs()[0]
	pending := &corev1.Pod{ObjectMeta: job.Spec.Template.ObjectMeta, Spec: job.Spec.Template.Spec}
	pending.Namespace, pending.Name, pending.Labels[batchv1.JobNameLabel] = f.namespace, "pending", job.Name
	f.ensure(pending)

	f.deleteRestore("outage")
	f.reconcile()
	assert.Empty(t, f.jobs())
}

// requestRestore creates a K0smotronRestore whose creation time appears to be on the fixture's clock.
func (f *fixture) requestRestore(name, snapshot string) {
	f.t.Helper()
	env.Create(f.t, newRestore(f.namespace, name, snapshot))
	created := metav1.NewTime(f.clock.Now())
	f.reconciler.Client = interceptor.NewClient(testenv.LikeCache(env.Client), interceptor.Funcs{List: func(
		ctx context.Context, c client.WithWatch, list client.ObjectList, options ...client.ListOption,
	) error {
		err := c.List(ctx, list, options...)
		if restores, ok := list.(*controlplanev1.K0smotronRestoreList); ok {
			for i := range restores.Items {
				restores.Items[i].CreationTimestamp = created
			}
		}
		return err
	}})
	f.reconcileBackups()
}

func newRestore(namespace, name, snapshot string) *controlplanev1.K0smotronRestore {
	return &controlplanev1.K0smotronRestore{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name, CreationTimestamp: metav1.NewTime(testenv.Now)},
		Spec:       controlplanev1.K0smotronRestoreSpec{ClusterName: testenv.ClusterName, Snapshot: snapshot},
	}
}

func (f *fixture) deleteRestore(name string) {
	f.t.Helper()
	require.NoError(f.t, env.Client.Delete(f.t.Context(), newRestore(f.namespace, name, "")))
}

func (f *fixture) restoreReason(name string) string {
	f.t.Helper()
	f.reconcile()
	f.reconcileBackups()
	return conditions.Get(get(f, name, &controlplanev1.K0smotronRestore{}), controlplanev1.RestoredCondition).Reason
}

func TestRestore_NeverAppliesToLaterOutage(t *testing.T) {
	t.Parallel()
	f := newFixture(t, inBucket).available()
	f.ensure(newClaim(f.names(), f.names().EtcdClaim(0)))
	request := func(name, reason string) {
		t.Helper()
		f.requestRestore(name, "tiger/1.db")
		require.Equal(t, reason, f.restoreReason(name), name)
	}
	request("healthy", controlplanev1.SkippedReason)
	f.runEtcd(0)
	request("canceled", controlplanev1.RestoringReason)
	f.deleteRestore("canceled")
	request("canceled", controlplanev1.SkippedReason)
	request("replaced", controlplanev1.RestoringReason)
	request("recovered", controlplanev1.RestoringReason)
	f.runEtcd(1)
	f.reconcile()
	f.runEtcd(0)
	request("delayed", controlplanev1.RestoringReason)
	f.requestRestore("unobserved", "tiger/1.db")

	f.step(time.Hour)
	for _, loseRecords := range []bool{false, true} {
		if loseRecords {
			for _, object := range []client.Object{f.secret("identity"), f.controlPlane} {
				env.Change(t, object, func() { delete(object.GetAnnotations(), catalog.ResultAnnotation) })
			}
		}
		for _, name := range []string{"unobserved", "delayed", "healthy", "canceled", "replaced", "recovered"} {
			assert.Equal(t, controlplanev1.SkippedReason, f.restoreReason(name), name)
			f.deleteRestore(name)
			request(name, controlplanev1.SkippedReason)
		}
	}
	assert.Len(t, f.etcdSets(), 1)
	assert.EqualValues(t, 1, *f.etcdSet().Spec.Replicas)
}

func TestRestore_GeneratesNewCAs(t *testing.T) {
	t.Parallel()
	f := newFixture(t, fromSnapshot, func(c *controlplanev1.K0smotronControlPlane) {
		c.Spec.RestoreFrom.Certificates, c.Spec.ServiceAccount = controlplanev1.RestoreCertificatesGenerate, "k0s"
	})
	record := recordOf(t, "lion")
	f.reconciler.Members = &fakeMembers{workload: f.workload, record: record}
	f.requestRestore("from-git", "tiger/old.db")
	f.reconcile() // Creates the identity Secret, which records the result.
	assert.Equal(t, controlplanev1.SkippedReason, f.restoreReason("from-git"))
	f.assignAddress()
	f.reconcile()
	pod := f.jobs()[0].Spec.Template.Spec
	assert.Equal(t, "default", pod.ServiceAccountName)
	assert.Equal(t, snapshots.CommandCheckLatest, pod.InitContainers[0].Name)
	f.completeRestoreJob()
	f.reconcile()
	f.runEtcd(1)
	f.available()
	for purpose, pair := range record.Pairs {
		assert.NotEqual(t, pair.Cert, f.secret(string(purpose)).Data[pki.CertKey])
	}
	assert.Contains(t, string(f.revision().Data["k0s.yaml"]), "etcdPrefix: /lion")
}
