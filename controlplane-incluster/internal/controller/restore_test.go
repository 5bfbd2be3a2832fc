// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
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

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/snapshots"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func fromSnapshot(c *controlplanev1.K0smotronControlPlane) {
	c.Spec.RestoreFrom = controlplanev1.RestoreSpec{SnapshotLocation: inVolume, Snapshot: "lion/1.db"}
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
	pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{Name: "data"})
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

func TestRestore_PrefersRetainedVolumes(t *testing.T) {
	t.Parallel()
	f := newFixture(t, fromSnapshot)
	f.ensure(newClaim(f.names(), f.names().EtcdClaim(0)))
	f.reconcile()
	assert.EqualValues(t, 1, *f.etcdSet().Spec.Replicas)
	jobs := &batchv1.JobList{}
	require.NoError(t, env.Client.List(t.Context(), jobs, inNamespace(f)))
	assert.Empty(t, jobs.Items)
}

func TestRestore_CanceledForNewClusterStartsEmpty(t *testing.T) {
	t.Parallel()
	f := newFixture(t, fromSnapshot)
	f.reconcile()
	assert.Empty(t, f.etcdSets())
	f.reconcile()
	assert.Zero(t, *f.etcdSet().Spec.Replicas)
	f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.RestoreFrom = controlplanev1.RestoreSpec{} })
	f.reconcile()
	claim := get(f, f.names().EtcdClaim(0), &corev1.PersistentVolumeClaim{})
	assert.NotNil(t, claim.DeletionTimestamp)
	claim.Finalizers = nil // envtest never removes the pvc-protection finalizer.
	require.NoError(t, env.Client.Update(t.Context(), claim))
	f.reconcile()
	assert.EqualValues(t, 1, *f.etcdSet().Spec.Replicas)
}

func TestRestore_IgnoresTerminatingVolume(t *testing.T) {
	t.Parallel()
	f := newFixture(t, fromSnapshot)
	old := newClaim(f.names(), f.names().EtcdClaim(0))
	old.Finalizers = []string{"kubernetes.io/pvc-protection"}
	f.ensure(old)
	require.NoError(t, env.Client.Delete(t.Context(), old))
	for range 3 {
		f.reconcile()
	}
	f.completeRestoreJob()
	for range 3 {
		f.reconcile()
	}
	sets := f.etcdSets()
	require.Len(t, sets, 1)
	assert.Equal(t, f.names().EtcdStatefulSet(1), sets[0].Name)
	assert.EqualValues(t, 1, *sets[0].Spec.Replicas)
}

func TestRestore_CancelRestartsStoppedMember(t *testing.T) {
	t.Parallel()
	f := newFixture(t, func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Backup.ClaimName = "snapshots" }).available()
	f.ensure(newClaim(f.names(), f.names().EtcdClaim(0)))
	f.runEtcd(0)
	pod := f.etcdPod(corev1.ConditionFalse)
	f.step(time.Hour)
	f.change(func(c *controlplanev1.K0smotronControlPlane) {
		c.Annotations[contract.RestoreAnnotation] = "tiger/wrong.db"
	})
	for range 5 {
		f.reconcile()
	}
	require.NoError(t, env.Client.Delete(t.Context(), pod, client.GracePeriodSeconds(0)))
	assert.Zero(t, *f.etcdSet().Spec.Replicas)
	f.change(func(c *controlplanev1.K0smotronControlPlane) { delete(c.Annotations, contract.RestoreAnnotation) })
	f.reconcile()
	claim := get(f, f.names().EtcdClaim(1), &corev1.PersistentVolumeClaim{})
	claim.Finalizers = nil // envtest never removes the pvc-protection finalizer.
	require.NoError(t, env.Client.Update(t.Context(), claim))
	for range 3 {
		f.reconcile()
	}
	assert.EqualValues(t, 1, *f.etcdSet().Spec.Replicas)
	assert.Len(t, f.etcdSets(), 1)
}

func TestRestore_StopsOldMemberAndUsesNewVolume(t *testing.T) {
	t.Parallel()
	f := newFixture(t, func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Backup.ClaimName = "snapshots" }).available()
	f.ensure(newClaim(f.names(), f.names().EtcdClaim(0)))
	pod := f.etcdPod(corev1.ConditionTrue)
	requestRestore := func() {
		f.change(func(c *controlplanev1.K0smotronControlPlane) {
			c.Annotations[contract.RestoreAnnotation] = "tiger/1.db"
		})
		f.reconcile()
	}
	requestRestore()
	assert.NotContains(t, f.controlPlane.Annotations, contract.RestoreAnnotation, "a healthy etcd must not be restored")
	assert.EqualValues(t, 1, *f.etcdSet().Spec.Replicas)

	f.runEtcd(0)
	env.ChangeStatus(t, pod, func() {
		pod.Status.Conditions = []corev1.PodCondition{{
			Type: corev1.PodReady, Status: corev1.ConditionFalse, LastTransitionTime: metav1.NewTime(f.clock.Now()),
		}}
	})
	requestRestore()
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
	assert.NotContains(t, f.controlPlane.Annotations, contract.RestoreAnnotation)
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
	f.change(func(c *controlplanev1.K0smotronControlPlane) {
		c.Annotations[contract.RestoreAnnotation] = "tiger/1.db"
	})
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

	f.change(func(c *controlplanev1.K0smotronControlPlane) { delete(c.Annotations, contract.RestoreAnnotation) })
	f.reconcile()
	assert.Empty(t, f.jobs())
}
