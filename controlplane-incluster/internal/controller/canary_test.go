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

// canary returns the etcd canary Deployment, or nil.
func (f *fixture) canary() *appsv1.Deployment {
	f.t.Helper()
	canary := &appsv1.Deployment{}
	err := env.Client.Get(f.t.Context(), client.ObjectKey{Namespace: f.namespace, Name: f.names().EtcdCanary()}, canary)
	if apierrors.IsNotFound(err) {
		return nil
	}
	require.NoError(f.t, err)
	return canary
}

// passCanary reconciles and, if that creates a canary, marks the canary as ready and reconciles until it is deleted.
func (f *fixture) passCanary() {
	f.t.Helper()
	f.reconcile()
	canary := f.canary()
	if canary == nil {
		return
	}
	env.ChangeStatus(f.t, canary, func() {
		canary.Status = appsv1.DeploymentStatus{
			ObservedGeneration: canary.Generation, Replicas: 1, UpdatedReplicas: 1, ReadyReplicas: 1, AvailableReplicas: 1,
		}
	})
	f.reconcile()
	f.reconcile()
	require.Nil(f.t, f.canary())
}

func TestEtcd_TestsChangeInCanary(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	before := f.etcdSet()
	f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Storage.Etcd.Image = "example.org/etcd:typo" })
	f.reconcile()
	assert.Equal(t, before.Generation, f.etcdSet().Generation)
	canary := f.canary().Spec.Template
	assert.Equal(t, "example.org/etcd:typo", canary.Spec.Containers[0].Image)

	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: "canary", Labels: canary.Labels}}
	pod.Spec = canary.Spec
	require.NoError(t, env.Client.Create(t.Context(), pod))
	pod.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "etcd", State: containerWaiting("ImagePullBackOff")}}
	require.NoError(t, env.Client.Status().Update(t.Context(), pod))
	f.reconcile()
	condition := f.condition(controlplanev1.RollingOutCondition, metav1.ConditionTrue)
	assert.Contains(t, condition.Message, "pod canary container etcd is waiting: ImagePullBackOff")
	f.condition(controlplanev1.AvailableCondition, metav1.ConditionTrue)

	f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Storage.Etcd.Image = "" })
	f.reconcile()
	assert.Nil(t, f.canary())
	assert.Equal(t, before.Generation, f.etcdSet().Generation)
	f.reconcile()
	f.condition(controlplanev1.RollingOutCondition, metav1.ConditionFalse)

	// A template is applied once its canary is ready.
	f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Storage.Etcd.Image = "example.org/etcd:v3.6.14" })
	f.passCanary()
	assert.Equal(t, "example.org/etcd:v3.6.14", f.etcdSet().Spec.Template.Spec.Containers[0].Image)
}

func TestReconcile_RecreatesDeploymentDespiteInvalidSpec(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	before := f.revision()
	f.change(k0sConfig(`{"spec":{"api":{"externalAddress":"elsewhere.example.org"}}}`))
	require.NoError(t, env.Client.Delete(t.Context(), f.deployment()))
	f.reconcile()
	assert.Equal(t, before.Name, f.revision().Name)
	f.condition(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionFalse)
}
