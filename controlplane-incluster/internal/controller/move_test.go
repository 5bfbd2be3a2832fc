// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/stored"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/identity"
	"github.com/k0smotron/k0smotron/shared/pki"
)

func inBucket(c *controlplanev1.K0smotronControlPlane) {
	c.Spec.Backup.Bucket = controlplanev1.BucketSpec{URL: "s3://backups", SecretName: "backups"}
}

func (f *fixture) moveBlocked() bool {
	_, blocked := f.controlPlane.Annotations[contract.BlockMoveAnnotation]
	return blocked
}

func (f *fixture) jobs() []batchv1.Job {
	f.t.Helper()
	jobs := &batchv1.JobList{}
	require.NoError(f.t, env.Client.List(f.t.Context(), jobs, inNamespace(f)))
	return jobs.Items
}

// etcdClaim returns the claim of the first etcd member.
func (f *fixture) etcdClaim() *corev1.PersistentVolumeClaim {
	f.t.Helper()
	return get(f, f.names().EtcdClaim(0), &corev1.PersistentVolumeClaim{})
}

// moveToTarget simulates clusterctl move by recreating the control plane in another namespace.
func (f *fixture) moveToTarget() *fixture {
	f.t.Helper()
	target := newFixture(f.t, inBucket, func(c *controlplanev1.K0smotronControlPlane) {
		c.Annotations = map[string]string{}
		for _, name := range []string{
			identity.Annotation, controlplanev1.MoveAnnotation, stored.MovedData.Key,
		} {
			c.Annotations[name] = f.controlPlane.Annotations[name]
		}
		// A real move keeps the namespace, so adjust the identity.
		hash := func(namespace string) string {
			return contract.ClusterHash(client.ObjectKey{Namespace: namespace, Name: f.cluster.Name})
		}
		c.Annotations[identity.Annotation] = strings.Replace(
			c.Annotations[identity.Annotation], hash(f.namespace), hash(c.Namespace), 1)
		c.Spec.ControlPlaneEndpoint = f.controlPlane.Spec.ControlPlaneEndpoint
	})
	for _, purpose := range pki.Purposes() {
		secret := f.secret(string(purpose))
		env.Create(f.t, &corev1.Secret{
			ObjectMeta: metav1.ObjectMeta{Namespace: target.namespace, Name: secret.Name, Labels: secret.Labels},
			Data:       secret.Data,
		})
	}
	target.ensureEmptyBucketSecret()
	return target
}

func TestMove_WithoutSnapshotStartsNoEmptyCluster(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available().moveToTarget()
	f.change(func(c *controlplanev1.K0smotronControlPlane) {
		delete(c.Annotations, controlplanev1.MoveAnnotation)
		delete(c.Annotations, stored.MovedData.Key)
	})
	f.reconcile()
	assert.Equal(t, storage, string(f.secret("identity").Data["storage"]))
	f.condition(controlplanev1.AvailableCondition, metav1.ConditionFalse)
}

func TestMove_TransfersFinalSnapshot(t *testing.T) {
	t.Parallel()
	f := newFixture(t, inBucket).available()
	f.ensureEmptyBucketSecret()
	f.ensure(newClaim(f.names(), f.names().EtcdClaim(0)))
	f.etcdPod(corev1.ConditionTrue)
	f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Annotations[controlplanev1.MoveAnnotation] = "" })
	f.reconcile()
	assert.Zero(t, *f.deployment().Spec.Replicas)
	assert.Empty(t, f.jobs(), "the snapshot must wait for the API server to stop")
	f.runDeployment(0)
	f.reconcile()
	assert.EqualValues(t, 1, *f.etcdSet().Spec.Replicas)
	require.Len(t, f.jobs(), 1)
	assert.True(t, f.moveBlocked())
	assert.Contains(
		t,
		f.condition(controlplanev1.AvailableCondition, metav1.ConditionFalse).Message,
		"waiting for the final snapshot",
	)

	assert.EqualValues(t, 300, *f.jobs()[0].Spec.TTLSecondsAfterFinished, "a failed Job must be retried soon")
	last := "tiger/last.db"
	pod := verifiedPod(&f.jobs()[0], last)
	status := pod.Status
	env.Create(t, pod)
	env.ChangeStatus(t, pod, func() { pod.Status = status })
	for range 3 {
		f.reconcile()
	}
	assert.Equal(
		t,
		stored.MovedDataRecord{Snapshot: last, Source: f.controlPlane.UID},
		stored.MovedData.Get(f.controlPlane),
	)
	assert.False(t, f.moveBlocked())
	assert.Zero(t, *f.etcdSet().Spec.Replicas)
	assert.NotContains(t, f.etcdClaim().Finalizers, contract.DataFinalizer, "the source volume must be released")

	target := f.moveToTarget()
	for range 3 {
		target.reconcile()
	}
	assert.True(t, target.moveBlocked())
	require.Len(t, target.jobs(), 1)
	target.completeRestoreJob()
	for range 4 {
		target.reconcile()
	}
	assert.EqualValues(t, 1, *target.etcdSet().Spec.Replicas)
	assert.NotContains(t, target.controlPlane.Annotations, controlplanev1.MoveAnnotation)
	assert.NotContains(t, target.controlPlane.Annotations, stored.MovedData.Key)
	assert.EqualValues(t, 1, *target.deployment().Spec.Replicas)

	// Canceling the move restarts the control plane at the source.
	stopped := f.deployment()
	f.change(func(c *controlplanev1.K0smotronControlPlane) { delete(c.Annotations, controlplanev1.MoveAnnotation) })
	f.reconcile()
	assert.NotContains(t, f.controlPlane.Annotations, stored.MovedData.Key, "the snapshot must not be reused")
	assert.True(t, f.moveBlocked())
	assert.Contains(t, f.etcdClaim().Finalizers, contract.DataFinalizer)
	assert.NotContains(t, f.etcdClaim().Annotations, controlplanev1.MovedAwayAnnotation)
	f.runDeployment(1)
	f.reconcile()
	assert.EqualValues(t, 1, *f.etcdSet().Spec.Replicas)

	// A second move takes a new snapshot, even if the cache still contains the Deployment from the first move.
	f.reconciler.Client = interceptor.NewClient(env.Client, interceptor.Funcs{Get: func(
		ctx context.Context, c client.WithWatch, key client.ObjectKey, object client.Object, options ...client.GetOption,
	) error {
		if deployment, ok := object.(*appsv1.Deployment); ok && key.Name == stopped.Name {
			stopped.DeepCopyInto(deployment)
			return nil
		}
		return c.Get(ctx, key, object, options...)
	}})
	f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Annotations[controlplanev1.MoveAnnotation] = "" })
	f.reconcile()
	f.runDeployment(0)
	f.reconcile()
	assert.True(t, f.moveBlocked())
	assert.NotContains(t, f.controlPlane.Annotations, stored.MovedData.Key)
	assert.Len(t, f.jobs(), 2)
}

// A recreated Deployment repeats the generations of the deleted one.
func TestMove_TakesNewSnapshotForRecreatedDeployment(t *testing.T) {
	t.Parallel()
	f := newFixture(t, inBucket).available()
	f.ensureEmptyBucketSecret()
	f.ensure(newClaim(f.names(), f.names().EtcdClaim(0)))
	f.etcdPod(corev1.ConditionTrue)
	recreateDeployment := func() {
		deployment := f.deployment()
		require.NoError(t, env.Client.Delete(t.Context(), deployment))
		deployment.UID, deployment.ResourceVersion, deployment.Generation = "", "", 0
		env.Create(t, deployment)
	}
	for previousMoves := range 2 {
		recreateDeployment()
		f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Annotations[controlplanev1.MoveAnnotation] = "" })
		f.reconcile()
		f.runDeployment(0)
		f.reconcile()
		assert.Len(t, f.jobs(), previousMoves+1)
		f.change(func(c *controlplanev1.K0smotronControlPlane) { delete(c.Annotations, controlplanev1.MoveAnnotation) })
		f.reconcile()
		f.runDeployment(1)
		f.reconcile()
	}
}

// ensureEmptyBucketSecret lets the Jobs of restores and moves start. Without a key, no Job checks the backup location.
func (f *fixture) ensureEmptyBucketSecret() {
	f.ensure(&corev1.Secret{ObjectMeta: bucketSecret(f.namespace).ObjectMeta})
}
