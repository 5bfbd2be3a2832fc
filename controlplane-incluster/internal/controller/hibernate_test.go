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

// runDeployment is the Deployment controller: there is a pod, or there is none.
func (w *world) runDeployment(replicas int32) {
	w.t.Helper()
	if replicas > 0 {
		w.runK0s(1)
		return
	}
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: w.podName()}}
	require.NoError(w.t, client.IgnoreNotFound(env.Client.Delete(w.t.Context(), pod, client.GracePeriodSeconds(0))))
}

// TestHibernate: nothing runs, everything is kept, and a Machine that is being deleted wakes the control plane for as long as that
// takes.
func TestHibernate(t *testing.T) {
	t.Parallel()
	w := newWorld(t).available()
	before, revision := w.identityOfCluster(), w.revision().Name
	running := func() (int32, int32) { return *w.deployment().Spec.Replicas, *w.etcdSet().Spec.Replicas }
	runs := func(replicas int32) {
		t.Helper()
		w.runDeployment(replicas)
		w.reconcile()
		k0s, etcd := running()
		assert.Equal(t, []int32{replicas, replicas}, []int32{k0s, etcd})
	}
	w.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Replicas = new(int32(0)) })
	w.reconcile()
	k0s, etcd := running()
	assert.Equal(t, []int32{0, 1}, []int32{k0s, etcd}, "an API server needs etcd to end")
	evicted := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{
		Namespace: w.namespace, Name: "evicted", Labels: w.deployment().Spec.Template.Labels,
	}}
	evicted.Spec = *w.deployment().Spec.Template.Spec.DeepCopy()
	env.Create(t, evicted)
	env.ChangeStatus(t, evicted, func() { evicted.Status.Phase = corev1.PodFailed }) // Nobody deletes it.
	runs(0)
	told := w.is(controlplanev1.AvailableCondition, metav1.ConditionFalse)
	assert.Equal(t, controlplanev1.HibernatedReason, told.Reason)

	machine := testenv.Machine(w.namespace, "worker")
	machine.Finalizers = []string{"example.org/drain"}
	env.Create(t, machine)
	w.reconcile()
	runs(0)
	require.NoError(t, env.Client.Delete(t.Context(), machine))
	w.reconcile()
	runs(1)
	env.Get(t, machine)
	machine.Finalizers = nil
	require.NoError(t, env.Client.Update(t.Context(), machine))
	w.reconcile()
	runs(0)

	w.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Replicas = new(int32(1)) })
	w.settle()
	runs(1)
	w.is(controlplanev1.AvailableCondition, metav1.ConditionTrue)
	assert.Equal(t, before, w.identityOfCluster())
	assert.Equal(t, revision, w.revision().Name)
}

// TestRelayComesOnce: k0s is rolled out for the relay when etcd first gets several members, and never for fewer.
func TestRelayComesOnce(t *testing.T) {
	t.Parallel()
	w := newWorld(t).available()
	health := func(replicas int32) []string {
		w.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Replicas = &replicas })
		w.reconcile()
		return w.deployment().Spec.Template.Spec.Containers[1].Args
	}
	assert.Contains(t, health(1), "--etcd=")
	relayed := health(3)
	assert.NotContains(t, relayed, "--etcd=")
	assert.Equal(t, relayed, health(0))
	assert.Equal(t, relayed, health(1))
}
