// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"crypto/sha256"
	"encoding/base64"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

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

func TestWorker_ReportsProviderIDMismatch(t *testing.T) {
	t.Parallel()
	for providerID, want := range map[string]string{
		"openstack:///1234":  "False ProviderIDMismatch: Node otter has providerID openstack:///1234, but the Machine has openstack://r/1234",
		"openstack://r/1234": "True Joinable",
		"":                   "True Joinable",
	} {
		f := newWorkerFixture(t)
		f.setUpWorker()
		f.settle()
		machine := f.machine(name)
		machine.Spec.ProviderID = "openstack://r/1234"
		require.NoError(t, env.Client.Update(t.Context(), machine))
		require.NoError(t, f.workload.Create(t.Context(), &corev1.Node{
			ObjectMeta: metav1.ObjectMeta{Name: "otter", Labels: map[string]string{contract.MachineNameLabel: name}},
			Spec:       corev1.NodeSpec{ProviderID: providerID},
		}))
		f.settle()
		assert.Contains(t, f.condition(joinableCondition), want)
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
		require.NoError(t, env.Client.Update(t.Context(), machine))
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

func TestWorker_RequiresProfileForMinorVersion(t *testing.T) {
	t.Parallel()
	for testName, test := range map[string]struct {
		configMaps []string
		profile    string
		want       string
	}{
		"DefaultProfile":       {[]string{"worker-config-default-1.36"}, "", "True Joinable"},
		"OtherProfile":         {[]string{"worker-config-default-1.36", "worker-config-gpu-1.36"}, "gpu", "True Joinable"},
		"UpgradedControlPlane": {[]string{"worker-config-default-1.36", "worker-config-default-1.37"}, "", "True Joinable"},
		"NoWorkerConfigMaps":   {nil, "", "True Joinable"},
		"OtherMinor": {
			[]string{"worker-config-default-1.35"},
			"",
			"False WorkerProfileNotFound: the control plane has no worker profile default for k0s v1.36 (available: worker-config-default-1.35)",
		},
		"NoProfile": {
			[]string{"worker-config-default-1.36"},
			"gpu",
			"False WorkerProfileNotFound: the control plane has no worker profile gpu for k0s v1.36",
		},
	} {
		t.Run(testName, func(t *testing.T) {
			t.Parallel()
			f := newWorkerFixture(t)
			for _, configMap := range test.configMaps {
				require.NoError(t, f.workload.Create(t.Context(), &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{
					Namespace: metav1.NamespaceSystem, Name: configMap, Labels: map[string]string{
						"app.kubernetes.io/component": "worker-config", "app.kubernetes.io/managed-by": "k0s",
					},
				}}))
			}
			f.setUpWorker(func(config *bootstrapv1.K0sWorkerConfig) { config.Spec.WorkerProfile = test.profile })
			f.settle()
			assert.Contains(t, f.condition(joinableCondition), test.want)
			assert.Equal(t, strings.HasPrefix(test.want, "True"), f.secret(name) != nil)
		})
	}
}

func TestWorker_EnforcesCloudSizeLimits(t *testing.T) {
	t.Parallel()
	for kind, want := range map[string]string{
		"HCloudMachine":    " KiB and exceeds the Hetzner Cloud limit of 32 KiB; reduce spec.files",
		"OpenStackMachine": " KiB and exceeds the OpenStack limit of 47 KiB",
		"AWSMachine":       "True Available",
	} {
		f := newWorkerFixture(t)
		f.setUpWorker(func(config *bootstrapv1.K0sWorkerConfig) {
			config.Spec.Files = []bootstrapv1.File{{Path: "/a", Content: new(incompressible(50 << 10))}}
		})
		machine := f.machine(name)
		machine.Spec.InfrastructureRef = clusterv1.ContractVersionedObjectReference{
			APIGroup: "infrastructure.cluster.x-k8s.io", Kind: kind, Name: name,
		}
		require.NoError(t, env.Client.Update(t.Context(), machine))
		f.settle()
		assert.Contains(t, f.condition(dataCondition), want)
	}
}

// incompressible returns size bytes of text that compresses poorly.
func incompressible(size int) string {
	var text strings.Builder
	for i := 0; text.Len() < size; i++ {
		sum := sha256.Sum256([]byte(strconv.Itoa(i)))
		text.WriteString(base64.StdEncoding.EncodeToString(sum[:]))
	}
	return text.String()[:size]
}
