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

// recordOf is what the snapshot of another cluster holds besides its data.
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

// restoreJob waits for the Job that fills a volume, and lets it end.
func (w *world) restoreJob() {
	w.t.Helper()
	jobs := &batchv1.JobList{}
	require.NoError(w.t, env.Client.List(w.t.Context(), jobs, inNamespace(w)))
	require.Len(w.t, jobs.Items, 1)
	job := &jobs.Items[0]
	require.NotEmpty(w.t, job.Spec.Template.Spec.InitContainers[0].Args)
	job.Status.Succeeded = 1
	require.NoError(w.t, env.Client.Status().Update(w.t.Context(), job))
}

// etcdPod is the pod of the only member.
func (w *world) etcdPod(ready corev1.ConditionStatus) *corev1.Pod {
	w.t.Helper()
	set := w.etcdSet()
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{
		Namespace: w.namespace, Name: w.names().EtcdMember(0), Labels: set.Spec.Template.Labels,
	}}
	pod.Spec = *set.Spec.Template.Spec.DeepCopy()
	pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{Name: "data"})
	w.make(pod)
	env.ChangeStatus(w.t, pod, func() {
		pod.Status.Conditions = []corev1.PodCondition{{
			Type: corev1.PodReady, Status: ready, LastTransitionTime: metav1.NewTime(w.clock.Now()),
		}}
	})
	return pod
}

// TestBeginsFromASnapshot: a new cluster has the data and the CAs of the one that the snapshot was taken of, and starts nothing
// before it has both.
func TestBeginsFromASnapshot(t *testing.T) {
	t.Parallel()
	w := newWorld(t, fromSnapshot)
	members := &fakeMembers{hosted: w.hosted, record: recordOf(t, "lion")}
	w.reconciler.Members = members
	w.reconcile()
	w.giveAddress()
	w.reconcile()
	assert.Zero(t, *w.etcdSet().Spec.Replicas)
	told := w.is(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionFalse)
	assert.Contains(t, told.Message, "snapshot lion/1.db is being restored")
	told = w.is(controlplanev1.CertificatesAvailableCondition, metav1.ConditionFalse)
	assert.Contains(t, told.Message, "it comes with the data")

	w.restoreJob()
	w.reconcile()
	w.reconcile()
	assert.EqualValues(t, 1, *w.etcdSet().Spec.Replicas)
	assert.Empty(t, get(w, w.names().EtcdClaim(0), &corev1.PersistentVolumeClaim{}).OwnerReferences, "volumes can be kept")
	w.runEtcd(1)
	w.etcdPod(corev1.ConditionTrue)
	known := members.record
	members.record, members.recordFails = nil, errors.New("etcd is cut off")
	w.reconcile() // What runs is looked after nevertheless.
	members.record, members.recordFails = known, nil
	w.reconcile()
	for purpose, pair := range members.record.Pairs {
		assert.Equal(t, pair.Cert, w.secret(string(purpose)).Data[pki.CertKey])
	}
	assert.Contains(t, string(w.revision().Data["k0s.yaml"]), "etcdPrefix: /lion")

	w.runK0s(1)
	w.hosted.up()
	w.hosted.answer.Storage = "another"
	w.reconcile()
	assert.Contains(t, w.is(controlplanev1.InitializedCondition, metav1.ConditionFalse).Message, "does not serve the data")
	w.hosted.up()
	for range 3 {
		w.reconcile()
	}
	w.is(controlplanev1.AvailableCondition, metav1.ConditionTrue)
	members.record = nil // From now on nobody asks for it.
	revision := w.revision().Name
	w.reconcile()
	assert.Equal(t, revision, w.revision().Name)
}

// TestKeptVolumesAreNewer: volumes that an older control plane has left are taken up as they are.
func TestKeptVolumesAreNewer(t *testing.T) {
	t.Parallel()
	w := newWorld(t, fromSnapshot)
	w.make(newClaim(w.names(), w.names().EtcdClaim(0)))
	w.reconcile()
	assert.EqualValues(t, 1, *w.etcdSet().Spec.Replicas)
	jobs := &batchv1.JobList{}
	require.NoError(t, env.Client.List(t.Context(), jobs, inNamespace(w)))
	assert.Empty(t, jobs.Items)
}

// TestTheWishForASnapshotIsTakenBack: a volume that was made for it goes, and the cluster begins without.
func TestTheWishForASnapshotIsTakenBack(t *testing.T) {
	t.Parallel()
	w := newWorld(t, fromSnapshot)
	w.reconcile()
	assert.Empty(t, w.etcdSets())
	w.reconcile()
	assert.Zero(t, *w.etcdSet().Spec.Replicas)
	w.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.RestoreFrom = controlplanev1.RestoreSpec{} })
	w.reconcile()
	claim := get(w, w.names().EtcdClaim(0), &corev1.PersistentVolumeClaim{})
	assert.NotNil(t, claim.DeletionTimestamp)
	claim.Finalizers = nil // Here nobody ends the protection of what is mounted.
	require.NoError(t, env.Client.Update(t.Context(), claim))
	w.reconcile()
	assert.EqualValues(t, 1, *w.etcdSet().Spec.Replicas)
}

// TestAVolumeThatGoesIsNoData: it may still be there when the Cluster is made again.
func TestAVolumeThatGoesIsNoData(t *testing.T) {
	t.Parallel()
	w := newWorld(t, fromSnapshot)
	old := newClaim(w.names(), w.names().EtcdClaim(0))
	old.Finalizers = []string{"kubernetes.io/pvc-protection"}
	w.make(old)
	require.NoError(t, env.Client.Delete(t.Context(), old))
	for range 3 {
		w.reconcile()
	}
	w.restoreJob()
	for range 3 {
		w.reconcile()
	}
	sets := w.etcdSets()
	require.Len(t, sets, 1)
	assert.Equal(t, w.names().EtcdStatefulSet(1), sets[0].Name)
	assert.EqualValues(t, 1, *sets[0].Spec.Replicas)
}

// TestACancelledRestoreIsUndone: the member was stopped for it, and goes on.
func TestACancelledRestoreIsUndone(t *testing.T) {
	t.Parallel()
	w := newWorld(t, func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Backup.ClaimName = "snapshots" }).available()
	w.make(newClaim(w.names(), w.names().EtcdClaim(0)))
	w.runEtcd(0)
	pod := w.etcdPod(corev1.ConditionFalse)
	w.step(time.Hour)
	w.change(func(c *controlplanev1.K0smotronControlPlane) {
		c.Annotations[contract.RestoreAnnotation] = "tiger/wrong.db"
	})
	for range 5 {
		w.reconcile()
	}
	require.NoError(t, env.Client.Delete(t.Context(), pod, client.GracePeriodSeconds(0)))
	assert.Zero(t, *w.etcdSet().Spec.Replicas)
	w.change(func(c *controlplanev1.K0smotronControlPlane) { delete(c.Annotations, contract.RestoreAnnotation) })
	w.reconcile()
	claim := get(w, w.names().EtcdClaim(1), &corev1.PersistentVolumeClaim{})
	claim.Finalizers = nil // Here nobody ends the protection of what is mounted.
	require.NoError(t, env.Client.Update(t.Context(), claim))
	for range 3 {
		w.reconcile()
	}
	assert.EqualValues(t, 1, *w.etcdSet().Spec.Replicas)
	assert.Len(t, w.etcdSets(), 1)
}

// TestRestoreOfLostData: the etcd of a cluster that is up has lost its data, and a person names a snapshot. Another member gets it,
// after the others were stopped, and etcd goes on from that.
func TestRestoreOfLostData(t *testing.T) {
	t.Parallel()
	w := newWorld(t, func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Backup.ClaimName = "snapshots" }).available()
	w.make(newClaim(w.names(), w.names().EtcdClaim(0)))
	pod := w.etcdPod(corev1.ConditionTrue)
	wish := func() {
		w.change(func(c *controlplanev1.K0smotronControlPlane) {
			c.Annotations[contract.RestoreAnnotation] = "tiger/1.db"
		})
		w.reconcile()
	}
	wish()
	assert.NotContains(t, w.controlPlane.Annotations, contract.RestoreAnnotation, "etcd works")
	assert.EqualValues(t, 1, *w.etcdSet().Spec.Replicas)

	w.runEtcd(0)
	env.ChangeStatus(t, pod, func() {
		pod.Status.Conditions = []corev1.PodCondition{{
			Type: corev1.PodReady, Status: corev1.ConditionFalse, LastTransitionTime: metav1.NewTime(w.clock.Now()),
		}}
	})
	wish()
	assert.Len(t, w.etcdSets(), 1, "it may only be starting again")
	w.step(time.Minute)
	for range 4 {
		w.reconcile()
	}
	assert.Zero(t, *w.etcdSet().Spec.Replicas, "it ends first")
	jobs := &batchv1.JobList{}
	require.NoError(t, env.Client.List(t.Context(), jobs, inNamespace(w)))
	require.Empty(t, jobs.Items)
	require.NoError(t, env.Client.Delete(t.Context(), pod, client.GracePeriodSeconds(0)))
	w.reconcile()
	w.restoreJob()
	for range 3 {
		w.reconcile()
	}
	sets := w.etcdSets()
	require.Len(t, sets, 2)
	assert.Zero(t, *sets[0].Spec.Replicas)
	assert.EqualValues(t, 1, *sets[1].Spec.Replicas)
	assert.False(t, desired.ForcesNewCluster(&corev1.Pod{Spec: sets[1].Spec.Template.Spec}),
		"its data know no others, and it would have to start once more as usual")
	assert.NotContains(t, w.controlPlane.Annotations, contract.RestoreAnnotation)
	assert.Equal(t, storage, string(w.secret("identity").Data["storage"]), "other data are not served")
	assert.NotNil(t, get(w, w.names().EtcdClaim(0), &corev1.PersistentVolumeClaim{}), "what it had stays")
}

// TestARestoreIsTakenBack: nothing of it stays. A pod that begins now would wait for the volume for ever, and the volume for its end.
func TestARestoreIsTakenBack(t *testing.T) {
	t.Parallel()
	w := newWorld(t, func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Backup.ClaimName = "snapshots" }).available()
	w.make(newClaim(w.names(), w.names().EtcdClaim(0)))
	lost := w.etcdPod(corev1.ConditionFalse)
	w.runEtcd(0)
	w.step(2 * time.Minute)
	w.change(func(c *controlplanev1.K0smotronControlPlane) {
		c.Annotations[contract.RestoreAnnotation] = "tiger/1.db"
	})
	for range 4 {
		w.reconcile()
	}
	require.NoError(t, env.Client.Delete(t.Context(), lost, client.GracePeriodSeconds(0)))
	w.reconcile()
	require.Len(t, w.jobs(), 1)
	job := w.jobs()[0]
	waits := &corev1.Pod{ObjectMeta: job.Spec.Template.ObjectMeta, Spec: job.Spec.Template.Spec}
	waits.Namespace, waits.Name, waits.Labels[batchv1.JobNameLabel] = w.namespace, "waits", job.Name
	w.make(waits)

	w.change(func(c *controlplanev1.K0smotronControlPlane) { delete(c.Annotations, contract.RestoreAnnotation) })
	w.reconcile()
	assert.Empty(t, w.jobs())
}
