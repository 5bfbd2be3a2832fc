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
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/pki"
)

func inBucket(c *controlplanev1.K0smotronControlPlane) {
	c.Spec.Backup.Bucket = controlplanev1.BucketSpec{URL: "s3://backups", SecretName: "backups"}
}

func (w *world) isHeld() bool {
	_, held := w.controlPlane.Annotations[contract.BlockMoveAnnotation]
	return held
}

func (w *world) jobs() []batchv1.Job {
	w.t.Helper()
	jobs := &batchv1.JobList{}
	require.NoError(w.t, env.Client.List(w.t.Context(), jobs, inNamespace(w)))
	return jobs.Items
}

// etcdClaim is the volume of the first member of etcd.
func (w *world) etcdClaim() *corev1.PersistentVolumeClaim {
	w.t.Helper()
	return get(w, w.names().EtcdClaim(0), &corev1.PersistentVolumeClaim{})
}

// arrive is clusterctl: it makes a control plane anew in another management cluster.
func (w *world) arrive() *world {
	w.t.Helper()
	there := newWorld(w.t, inBucket, func(c *controlplanev1.K0smotronControlPlane) {
		c.Annotations = map[string]string{}
		for _, name := range []string{
			contract.IdentityAnnotation, contract.MoveAnnotation, contract.MovedDataAnnotation,
		} {
			c.Annotations[name] = w.controlPlane.Annotations[name]
		}
		// There it has the same namespace.
		mark := func(namespace string) string {
			return contract.ClusterHash(client.ObjectKey{Namespace: namespace, Name: w.cluster.Name})
		}
		c.Annotations[contract.IdentityAnnotation] = strings.Replace(
			c.Annotations[contract.IdentityAnnotation], mark(w.namespace), mark(c.Namespace), 1)
		c.Spec.ControlPlaneEndpoint = w.controlPlane.Spec.ControlPlaneEndpoint
	})
	for _, purpose := range pki.Purposes() {
		secret := w.secret(string(purpose))
		env.Create(w.t, &corev1.Secret{
			ObjectMeta: metav1.ObjectMeta{Namespace: there.namespace, Name: secret.Name, Labels: secret.Labels},
			Data:       secret.Data,
		})
	}
	return there
}

// TestArrivalWithoutData: objects that were restored, or moved by force, start no new cluster. The guard of etcd knows from
// the first pod on that there were data.
func TestArrivalWithoutData(t *testing.T) {
	t.Parallel()
	w := newWorld(t).available().arrive()
	w.change(func(c *controlplanev1.K0smotronControlPlane) {
		delete(c.Annotations, contract.MoveAnnotation)
		delete(c.Annotations, contract.MovedDataAnnotation)
	})
	w.reconcile()
	assert.Equal(t, storage, string(w.secret("identity").Data["storage"]))
	w.is(controlplanev1.AvailableCondition, metav1.ConditionFalse)
}

// TestMoveBack: where the cluster has been before, its volumes are still there. None of them serves.
func TestMoveBack(t *testing.T) {
	t.Parallel()
	elsewhere := newWorld(t, inBucket).available()
	elsewhere.controlPlane.Annotations[contract.MovedDataAnnotation] = "tiger-elsewhere/last.db"
	back := func(t *testing.T, finalizers ...string) *world {
		t.Helper()
		elsewhere.t = t
		w := elsewhere.arrive()
		left := newClaim(w.names(), w.names().EtcdClaim(0))
		left.Finalizers = finalizers
		w.make(left)
		for range 3 {
			w.reconcile()
		}
		return w
	}
	begins := func(w *world) {
		w.t.Helper()
		w.restoreJob()
		for range 4 {
			w.reconcile()
		}
		sets := w.etcdSets()
		require.Len(w.t, sets, 1)
		assert.Equal(w.t, w.names().EtcdStatefulSet(1), sets[0].Name)
		assert.EqualValues(w.t, 1, *sets[0].Spec.Replicas)
		assert.NotContains(w.t, w.controlPlane.Annotations, contract.MovedDataAnnotation)
	}
	t.Run("MovedAway", func(t *testing.T) { begins(back(t)) })
	t.Run("NeverMovedAway", func(t *testing.T) {
		w := back(t, contract.DataFinalizer)
		assert.Empty(t, w.etcdSets())
		told := w.is(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionFalse).Message
		assert.Contains(t, told, w.names().EtcdClaim(0))
		require.NoError(t, env.Client.Delete(t.Context(), w.etcdClaim()))
		for range 4 {
			w.reconcile()
		}
		begins(w)
	})
}

// TestMove: clusterctl may take the objects when the last data are in the bucket, and where they arrive etcd begins with those.
func TestMove(t *testing.T) {
	t.Parallel()
	w := newWorld(t, inBucket).available()
	w.make(newClaim(w.names(), w.names().EtcdClaim(0)))
	w.etcdPod(corev1.ConditionTrue)
	w.change(func(c *controlplanev1.K0smotronControlPlane) { c.Annotations[contract.MoveAnnotation] = "" })
	w.reconcile()
	assert.Zero(t, *w.deployment().Spec.Replicas)
	assert.Empty(t, w.jobs(), "the API server still writes")
	w.runDeployment(0)
	w.reconcile()
	assert.EqualValues(t, 1, *w.etcdSet().Spec.Replicas)
	require.Len(t, w.jobs(), 1)
	assert.True(t, w.isHeld())
	assert.Contains(
		t,
		w.is(controlplanev1.AvailableCondition, metav1.ConditionFalse).Message,
		"waiting for the last snapshot",
	)

	assert.EqualValues(t, 300, *w.jobs()[0].Spec.TTLSecondsAfterFinished, "one that fails is soon tried again")
	last := w.names().Snapshots(w.controlPlane.UID) + "/last.db"
	pod := provenPod(&w.jobs()[0], last)
	status := pod.Status
	env.Create(t, pod)
	env.ChangeStatus(t, pod, func() { pod.Status = status })
	for range 3 {
		w.reconcile()
	}
	assert.Equal(t, last, w.controlPlane.Annotations[contract.MovedDataAnnotation])
	assert.False(t, w.isHeld())
	assert.Zero(t, *w.etcdSet().Spec.Replicas)
	assert.NotContains(t, w.etcdClaim().Finalizers, contract.DataFinalizer, "what is left behind can be deleted")

	there := w.arrive()
	for range 3 {
		there.reconcile()
	}
	assert.True(t, there.isHeld())
	require.Len(t, there.jobs(), 1)
	there.restoreJob()
	for range 4 {
		there.reconcile()
	}
	assert.EqualValues(t, 1, *there.etcdSet().Spec.Replicas)
	assert.NotContains(t, there.controlPlane.Annotations, contract.MoveAnnotation)
	assert.NotContains(t, there.controlPlane.Annotations, contract.MovedDataAnnotation)
	assert.EqualValues(t, 1, *there.deployment().Spec.Replicas)

	// Whoever takes it back, before clusterctl has run, has it all again.
	stopped := w.deployment()
	w.change(func(c *controlplanev1.K0smotronControlPlane) { delete(c.Annotations, contract.MoveAnnotation) })
	w.reconcile()
	assert.NotContains(t, w.controlPlane.Annotations, contract.MovedDataAnnotation, "another move takes newer data")
	assert.True(t, w.isHeld())
	assert.Contains(t, w.etcdClaim().Finalizers, contract.DataFinalizer)
	w.runDeployment(1)
	w.reconcile()
	assert.EqualValues(t, 1, *w.etcdSet().Spec.Replicas)

	// Announced again, it goes with the data of then, also when a cache still shows the Deployment as it stood at first.
	w.reconciler.Client = interceptor.NewClient(env.Client, interceptor.Funcs{Get: func(
		ctx context.Context, c client.WithWatch, key client.ObjectKey, object client.Object, options ...client.GetOption,
	) error {
		if deployment, ok := object.(*appsv1.Deployment); ok && key.Name == stopped.Name {
			stopped.DeepCopyInto(deployment)
			return nil
		}
		return c.Get(ctx, key, object, options...)
	}})
	w.change(func(c *controlplanev1.K0smotronControlPlane) { c.Annotations[contract.MoveAnnotation] = "" })
	w.reconcile()
	w.runDeployment(0)
	w.reconcile()
	assert.True(t, w.isHeld())
	assert.NotContains(t, w.controlPlane.Annotations, contract.MovedDataAnnotation)
	assert.Len(t, w.jobs(), 2)
}

// TestMoveAfterTheDeploymentWasMadeAgain: its generations begin anew, and an old snapshot must not count for that.
func TestMoveAfterTheDeploymentWasMadeAgain(t *testing.T) {
	t.Parallel()
	w := newWorld(t, inBucket).available()
	w.make(newClaim(w.names(), w.names().EtcdClaim(0)))
	w.etcdPod(corev1.ConditionTrue)
	again := func() {
		deployment := w.deployment()
		require.NoError(t, env.Client.Delete(t.Context(), deployment))
		deployment.UID, deployment.ResourceVersion, deployment.Generation = "", "", 0
		env.Create(t, deployment)
	}
	for announced := range 2 {
		again()
		w.change(func(c *controlplanev1.K0smotronControlPlane) { c.Annotations[contract.MoveAnnotation] = "" })
		w.reconcile()
		w.runDeployment(0)
		w.reconcile()
		assert.Len(t, w.jobs(), announced+1)
		w.change(func(c *controlplanev1.K0smotronControlPlane) { delete(c.Annotations, contract.MoveAnnotation) })
		w.reconcile()
		w.runDeployment(1)
		w.reconcile()
	}
}

// TestArrivalThatFails: what the messages advise, where the snapshot cannot be restored, lets etcd begin.
func TestArrivalThatFails(t *testing.T) {
	t.Parallel()
	for name, advice := range map[string]func(*world){
		"ClaimDeleted": func(w *world) { require.NoError(w.t, env.Client.Delete(w.t.Context(), w.etcdClaim())) },
		"AnotherSnapshot": func(w *world) {
			w.change(func(c *controlplanev1.K0smotronControlPlane) {
				c.Annotations[contract.RestoreAnnotation] = "tiger-elsewhere/older.db"
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			elsewhere := newWorld(t, inBucket).available()
			elsewhere.controlPlane.Annotations[contract.MovedDataAnnotation] = "tiger-elsewhere/last.db"
			w := elsewhere.arrive()
			passes := func() {
				for range 4 {
					w.reconcile()
				}
			}
			passes()
			require.NoError(t, env.Client.Delete(t.Context(), &w.jobs()[0],
				client.PropagationPolicy(metav1.DeletePropagationBackground)))
			advice(w)
			passes()
			w.restoreJob()
			passes()
			sets := w.etcdSets()
			require.Len(t, sets, 1)
			assert.EqualValues(t, 1, *sets[0].Spec.Replicas)
			assert.NotContains(t, w.controlPlane.Annotations, contract.MovedDataAnnotation)
		})
	}
}
