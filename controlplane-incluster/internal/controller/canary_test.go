// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
)

// canary is the Deployment that tries a changed etcd; nil when there is none.
func (w *world) canary() *appsv1.Deployment {
	w.t.Helper()
	canary := &appsv1.Deployment{}
	err := env.Client.Get(w.t.Context(), client.ObjectKey{Namespace: w.namespace, Name: w.names().EtcdCanary()}, canary)
	if apierrors.IsNotFound(err) {
		return nil
	}
	require.NoError(w.t, err)
	return canary
}

// proveEtcd reconciles, and lets a changed etcd become ready beside the one that works, if there is one.
func (w *world) proveEtcd() {
	w.t.Helper()
	w.reconcile()
	canary := w.canary()
	if canary == nil {
		return
	}
	env.ChangeStatus(w.t, canary, func() {
		canary.Status = appsv1.DeploymentStatus{
			ObservedGeneration: canary.Generation, Replicas: 1, UpdatedReplicas: 1, ReadyReplicas: 1, AvailableReplicas: 1,
		}
	})
	w.reconcile()
	w.reconcile()
	require.Nil(w.t, w.canary())
}

// TestChangedEtcdIsTried before it replaces the one that works: what does not start takes nothing away, the condition says
// why, and taking it back ends it.
func TestChangedEtcdIsTried(t *testing.T) {
	t.Parallel()
	w := newWorld(t).available()
	before := w.etcdSet()
	w.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Storage.Etcd.Image = "example.org/etcd:typo" })
	w.reconcile()
	assert.Equal(t, before.Generation, w.etcdSet().Generation)
	canary := w.canary().Spec.Template
	assert.Equal(t, "example.org/etcd:typo", canary.Spec.Containers[0].Image)

	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: "canary", Labels: canary.Labels}}
	pod.Spec = canary.Spec
	require.NoError(t, env.Client.Create(t.Context(), pod))
	pod.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "etcd", State: waits("ImagePullBackOff")}}
	require.NoError(t, env.Client.Status().Update(t.Context(), pod))
	w.reconcile()
	told := w.is(controlplanev1.RollingOutCondition, metav1.ConditionTrue)
	assert.Contains(t, told.Message, "pod canary container etcd is waiting: ImagePullBackOff")
	w.is(controlplanev1.AvailableCondition, metav1.ConditionTrue)

	w.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Storage.Etcd.Image = "" })
	w.reconcile()
	assert.Nil(t, w.canary())
	assert.Equal(t, before.Generation, w.etcdSet().Generation)
	w.reconcile()
	w.is(controlplanev1.RollingOutCondition, metav1.ConditionFalse)

	// One that starts replaces it.
	w.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Storage.Etcd.Image = "example.org/etcd:v3.6.14" })
	w.proveEtcd()
	assert.Equal(t, "example.org/etcd:v3.6.14", w.etcdSet().Spec.Template.Spec.Containers[0].Image)
}

// TestDeletedDeploymentComesBack with what ran, also while the spec asks for something that cannot be.
func TestDeletedDeploymentComesBack(t *testing.T) {
	t.Parallel()
	w := newWorld(t).available()
	before := w.revision()
	w.change(k0sConfig(`{"spec":{"api":{"externalAddress":"elsewhere.example.org"}}}`))
	require.NoError(t, env.Client.Delete(t.Context(), w.deployment()))
	w.reconcile()
	assert.Equal(t, before.Name, w.revision().Name)
	w.is(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionFalse)
}

// TestAddressIsTakenMeanwhile: a Service that was deleted gets no address, and the condition says how to get the old one.
func TestAddressIsTakenMeanwhile(t *testing.T) {
	t.Parallel()
	w := newWorld(t).available()
	require.NoError(t, env.Client.Delete(t.Context(), get(w, w.names().Service(), &corev1.Service{})))
	w.hosted.says(0, "the request to the API server timed out")
	w.reconcile()
	w.reconcile()
	told := w.is(controlplanev1.EndpointReadyCondition, metav1.ConditionFalse)
	assert.Contains(t, told.Message, "make "+address+" free")
}
