// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/testenv/double"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// stepUntil runs steps until a condition has the status, and returns its message.
func (f *fixture) stepUntil(conditionType string, status metav1.ConditionStatus) string {
	f.t.Helper()
	f.until(conditionType+" is "+string(status), func() bool { return f.condition(conditionType).Status == status })
	return f.condition(conditionType).Message
}

// setWorkloadStatus sets one status field of a k0s object.
func (f *fixture) setWorkloadStatus(object *unstructured.Unstructured, field string, value any) {
	f.t.Helper()
	require.NoError(f.t, f.workload.Get(f.t.Context(), client.ObjectKeyFromObject(object), object))
	require.NoError(f.t, unstructured.SetNestedField(object.Object, value, "status", field))
	require.NoError(f.t, f.workload.Status().Update(f.t.Context(), object))
}

// rollOutExisting marks the existing Machines as outdated.
func rollOutExisting(c *controlplanev1.K0sControlPlane) {
	c.Spec.K0sConfigSpec.PreK0sCommands = []string{"true"}
}

func TestReconcile_ReportsStoppedComponentsAndPausesRollout(t *testing.T) {
	t.Parallel()
	f := newFixture(t).settled()
	old := f.machines()[0]
	f.double.Pause(double.Leaders)
	assert.Contains(t, f.stepUntil(controlplanev1.AvailableCondition, metav1.ConditionFalse), "stopped running")

	f.reconciler = f.newReconciler(env.Client)
	for range 6 {
		f.step()
		f.requireCondition(controlplanev1.AvailableCondition, metav1.ConditionFalse)
	}
	f.change(rollOutExisting)
	for range 15 {
		f.step()
	}
	assert.Contains(t, f.condition(controlplanev1.RollingOutCondition).Message,
		"requires a new Machine, run: kubectl delete machine "+old.Name+" -n "+f.namespace)

	f.double.Resume(double.Leaders)
	f.until("the rollout ends", func() bool { return f.gone(&old) })
	f.requireCondition(controlplanev1.AvailableCondition, metav1.ConditionTrue)
}

func TestReconcile_DoesNotRestoreFinishedHook(t *testing.T) {
	t.Parallel()
	const hook = clusterv1.PreTerminateDeleteHookAnnotationPrefix + "/backup"
	f := newFixture(t, func(c *controlplanev1.K0sControlPlane) {
		c.Spec.MachineTemplate.ObjectMeta.Annotations = map[string]string{hook: ""}
	}).settled()
	old := &f.machines()[0]
	require.NoError(t, env.Client.Delete(t.Context(), old))
	f.step()
	require.Contains(t, get(f, old.Name, old).Annotations, hook)
	env.Change(t, old, func() { delete(old.Annotations, hook) })
	f.until("the Machine is replaced", func() bool { return f.gone(old) })
	assert.Contains(t, f.machines()[0].Annotations, hook)
}

func TestReconcile_ReportsOtherRunningVersion(t *testing.T) {
	t.Parallel()
	f := newFixture(t).settled()
	before := f.names()
	f.setWorkloadStatus(k0snode.ControlNodeObject(before[0]), "k0sVersion", "v1.36.2+k0s.0")
	assert.Contains(t, f.stepUntil(controlplanev1.MachinesUpToDateCondition, metav1.ConditionFalse),
		"runs k0s v1.36.2+k0s.0 instead of "+release)
	assert.Equal(t, before, f.settled().names())
}

func TestReconcile_RevertsClusterConfigDrift(t *testing.T) {
	t.Parallel()
	f := newFixture(t, k0s(`{"spec":{"telemetry":{"enabled":false}}}`)).settled()
	f.emitK0sEvent("SuccessfulReconcile", "")
	want := f.clusterConfig().Object["spec"]
	for _, drift := range []func(*unstructured.Unstructured) error{
		func(config *unstructured.Unstructured) error {
			config.Object["spec"] = map[string]any{"telemetry": map[string]any{"enabled": true}}
			return f.workload.Update(t.Context(), config)
		},
		func(config *unstructured.Unstructured) error { return f.workload.Delete(t.Context(), config) },
	} {
		f.stepUntil(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionTrue)
		require.NoError(t, drift(f.clusterConfig()))
		f.stepUntil(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionUnknown)
		assert.Equal(t, want, f.clusterConfig().Object["spec"])
	}
}

func TestReconcile_ReportsChangedAndMissingContent(t *testing.T) {
	t.Parallel()
	const upToDate = controlplanev1.MachinesUpToDateCondition
	f := newFixture(t, func(c *controlplanev1.K0sControlPlane) {
		c.Spec.K0sConfigSpec.Files = []bootstrapv1.File{{
			Path: "/etc/audit.yaml", ContentFrom: bootstrapv1.FileSource{
				ConfigMapRef: bootstrapv1.KeyReference{Name: "audit", Key: "policy"},
			},
		}}
	})
	f.reconciler = f.newReconciler(env.WithRole(t, testenv.Role(t, managerRole)).Client)
	source := &corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: "audit"}, Data: map[string]string{"policy": "first"},
	}
	env.Create(t, source)
	before := f.settled().names()
	f.requireCondition(upToDate, metav1.ConditionTrue)

	env.Change(t, source, func() { source.Data["policy"] = "second" })
	assert.Contains(t, f.stepUntil(upToDate, metav1.ConditionFalse), "content of key policy of ConfigMap audit")
	assert.Equal(t, before, f.settled().names())

	env.Change(t, source, func() { source.Data = nil })
	f.change(rollOutExisting)
	assert.Equal(t, before, f.settled().names())
	assert.Contains(t, f.condition(controlplanev1.RollingOutCondition).Message, "Cannot read key policy")

	env.Change(t, source, func() { source.Data = map[string]string{"policy": "second"} })
	f.stepUntil(upToDate, metav1.ConditionTrue)
	assert.NotEqual(t, before, f.names())
}

func TestReconcile_IgnoresForgedLeave(t *testing.T) {
	t.Parallel()
	f := newFixture(t, replicas(3)).settled()
	victim := &f.machines()[0]
	f.setWorkloadStatus(k0snode.EtcdMemberObject(victim.Name), "conditions",
		[]any{map[string]any{"type": "Joined", "status": "False"}})
	f.reconciler = f.newReconciler(env.Client)
	f.reconciler.JoinTimeout = stepInterval
	for range 16 {
		f.step()
	}
	assert.Nil(t, get(f, victim.Name, victim).DeletionTimestamp)
	assert.Equal(t, contract.MemberJoined, records.Machine.Get(victim).Membership)
}
