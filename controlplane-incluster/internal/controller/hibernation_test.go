// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// runDeployment runs one ready k0s pod, or deletes it if replicas is 0.
func (f *fixture) runDeployment(replicas int32) {
	f.t.Helper()
	if replicas > 0 {
		f.runK0s(1)
		return
	}
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: f.podName()}}
	require.NoError(f.t, client.IgnoreNotFound(env.Client.Delete(f.t.Context(), pod, client.GracePeriodSeconds(0))))
}

func TestHibernation_StopsPodsAndWakesForMachineDeletion(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	before, revision := f.clusterIdentity(), f.revision().Name
	running := func() (int32, int32) { return *f.deployment().Spec.Replicas, *f.etcdSet().Spec.Replicas }
	assertReplicas := func(replicas int32) {
		t.Helper()
		f.runDeployment(replicas)
		f.reconcile()
		k0s, etcd := running()
		assert.Equal(t, []int32{replicas, replicas}, []int32{k0s, etcd})
	}
	f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Replicas = new(int32(0)) })
	f.reconcile()
	k0s, etcd := running()
	assert.Equal(t, []int32{0, 1}, []int32{k0s, etcd}, "etcd must stop after the API server")
	evicted := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{
		Namespace: f.namespace, Name: "evicted", Labels: f.deployment().Spec.Template.Labels,
	}}
	evicted.Spec = *f.deployment().Spec.Template.Spec.DeepCopy()
	env.Create(t, evicted)
	env.ChangeStatus(t, evicted, func() { evicted.Status.Phase = corev1.PodFailed }) // Evicted pods are not deleted.
	assertReplicas(0)
	condition := f.condition(controlplanev1.AvailableCondition, metav1.ConditionFalse)
	assert.Equal(t, controlplanev1.HibernatedReason, condition.Reason)

	machine := testenv.Machine(f.namespace, "worker")
	machine.Finalizers = []string{"example.org/drain"}
	env.Create(t, machine)
	f.reconcile()
	assertReplicas(0)
	require.NoError(t, env.Client.Delete(t.Context(), machine))
	f.reconcile()
	assertReplicas(1)
	env.Get(t, machine)
	machine.Finalizers = nil
	require.NoError(t, env.Client.Update(t.Context(), machine))
	f.reconcile()
	assertReplicas(0)

	f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Replicas = new(int32(1)) })
	f.settle()
	assertReplicas(1)
	f.condition(controlplanev1.AvailableCondition, metav1.ConditionTrue)
	assert.Equal(t, before, f.clusterIdentity())
	assert.Equal(t, revision, f.revision().Name)
}
