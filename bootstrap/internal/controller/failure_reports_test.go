// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/bootstrapdata"
	"github.com/k0smotron/k0smotron/bootstrap/internal/state"
	"github.com/k0smotron/k0smotron/shared/contract"
)

func TestReconcile_ReportsFailureBeforeJoin(t *testing.T) {
	t.Parallel()
	for kind, setUp := range map[state.Kind]func(*fixture){
		state.Worker: func(f *fixture) { f.setUpWorker() }, state.Controller: func(f *fixture) { f.setUpJoining() },
	} {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, kind)
			setUp(f)
			f.settle()
			f.assertFailuresReported()
		})
	}
}

func (f *fixture) assertFailuresReported() {
	t := f.t
	t.Helper()
	for _, failure := range []string{"download: no such host", "pre-k0s-001: sed: no such file"} {
		f.reportFailure(f.joinToken().Token.ID, failure)
		assert.Contains(t, f.condition(joinableCondition), "False BootstrapFailed: the machine reports: ")
		assert.Contains(t, f.condition(bootstrapv1.ReadyCondition), "the machine reports: ")
	}
	assert.NotNil(t, f.secret(name), "the Machine's bootstrap data must be retained")

	f.changeMachine(name, hasNode)
	f.settle()
	assert.True(t, f.isReady(), "earlier reports must be ignored after the join")
}

func TestReconcile_ReportsFailureAfterJoin(t *testing.T) {
	t.Parallel()
	for kind, setUp := range map[state.Kind]func(*fixture){
		state.Worker: func(f *fixture) { f.setUpWorker() },
		state.Controller: func(f *fixture) {
			f.setUpJoining(func(config *bootstrapv1.K0sControllerConfig) {
				config.Spec.Args = []bootstrapv1.ControllerArg{"--enable-worker"}
			})
		},
	} {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, kind)
			setUp(f)
			f.settle()
			node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{
				Name: "node-1", Labels: map[string]string{contract.MachineNameLabel: name},
				Annotations: map[string]string{bootstrapdata.ErrorAnnotation: "post-k0s-001: broken"},
			}}
			require.NoError(t, f.workload.Create(t.Context(), node))
			f.changeMachine(name, hasNode)
			const want = "False BootstrapFailed: the machine reports: post-k0s-001: broken"
			assert.Zero(t, f.settle(), "the Node watch makes polling unnecessary")
			assert.Equal(t, want, f.condition(joinableCondition))
			assert.Equal(t, want, f.condition(bootstrapv1.ReadyCondition))
			assert.Empty(t, f.tokens(), "the token must be revoked despite the failure")

			connected := f.clusters.connected
			f.clusters.connected = nil
			f.settle()
			assert.Equal(t, want, f.condition(joinableCondition), "a lost connection must not clear the failure")

			f.clusters.connected, node.Annotations = connected, nil
			require.NoError(t, f.workload.Update(t.Context(), node))
			assert.Zero(t, f.settle())
			assert.True(t, f.isReady())
		})
	}
}

// A controller joins etcd before Cluster API finds its Node, so the check must continue after the join.
func TestController_ReportsProviderIDMismatch(t *testing.T) {
	t.Parallel()
	for argument, want := range map[bootstrapv1.ControllerArg]string{
		"--enable-worker":  "False ProviderIDMismatch: Node otter has providerID openstack:///1234",
		"--enable-metrics": "True CreatesCluster", // A controller without a worker has no Node.
	} {
		f := newControllerFixture(t)
		f.setUpFirst(func(config *bootstrapv1.K0sControllerConfig) {
			config.Spec.Args = []bootstrapv1.ControllerArg{argument}
		})
		f.settle()
		f.initialize()
		machine := f.machine(name)
		machine.Spec.ProviderID = "openstack://r/1234"
		require.NoError(t, f.management.Update(t.Context(), machine))
		f.changeMachine(name, healthy)
		require.NoError(t, f.workload.Create(t.Context(), &corev1.Node{
			ObjectMeta: metav1.ObjectMeta{Name: "otter", Labels: map[string]string{contract.MachineNameLabel: name}},
			Spec:       corev1.NodeSpec{ProviderID: "openstack:///1234"},
		}))
		f.settle()
		assert.Contains(t, f.condition(joinableCondition), want)

		f.changeMachine(name, hasNode)
		assert.Zero(t, f.settle(), "polling must stop after the join")
		assert.True(t, f.isReady())
	}
}

func TestWorker_WaitsForProfile(t *testing.T) {
	t.Parallel()
	f := newWorkerFixture(t)
	publish := func(configMap string) {
		require.NoError(t, f.workload.Create(t.Context(), &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{
			Namespace: metav1.NamespaceSystem, Name: configMap, Labels: map[string]string{
				"app.kubernetes.io/component": "worker-config", "app.kubernetes.io/managed-by": "k0s",
			},
		}}))
		f.settle()
	}
	f.setUpWorker()
	publish("worker-config-default-1.35")
	assert.Contains(t, f.condition(joinableCondition), "False WorkerProfileNotFound")
	assert.Nil(t, f.secret(name))
	publish("worker-config-default-1.36")
	assert.Equal(t, "True Joinable", f.condition(joinableCondition))
	assert.NotNil(t, f.secret(name))
}
