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
	"github.com/k0smotron/k0smotron/bootstrap/internal/controller"
	"github.com/k0smotron/k0smotron/shared/contract"
)

func TestTheMachineSaysWhatItReports(t *testing.T) {
	t.Parallel()
	for kind, set := range map[controller.Kind]func(*world){
		controller.Worker: func(w *world) { w.ready() }, controller.Controller: func(w *world) { w.joining() },
	} {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			w := newWorld(t, kind)
			set(w)
			w.settle()
			w.saysWhatItReports()
		})
	}
}

func (w *world) saysWhatItReports() {
	t := w.t
	t.Helper()
	for _, problem := range []string{"download: no such host", "pre-k0s-001: sed: no such file"} {
		w.reportFailure(w.joinToken().Token.ID, problem)
		assert.Contains(t, w.condition(joinableCondition), "False BootstrapFailed: the machine reports: ")
		assert.Contains(t, w.condition(bootstrapv1.ReadyCondition), "the machine reports: ")
	}
	assert.NotNil(t, w.secret(name), "the Machine's bootstrap data must be retained")

	w.changeMachine(name, hasNode)
	w.settle()
	assert.True(t, w.isReady(), "earlier reports must be ignored after the join")
}

func TestANodeSaysWhatFails(t *testing.T) {
	t.Parallel()
	for kind, set := range map[controller.Kind]func(*world){
		controller.Worker: func(w *world) { w.ready() },
		controller.Controller: func(w *world) {
			w.joining(func(config *bootstrapv1.K0sControllerConfig) {
				config.Spec.Args = []bootstrapv1.ControllerArg{"--enable-worker"}
			})
		},
	} {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			w := newWorld(t, kind)
			set(w)
			w.settle()
			node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{
				Name: "node-1", Labels: map[string]string{contract.MachineNameLabel: name},
				Annotations: map[string]string{bootstrapdata.ErrorAnnotation: "post-k0s-001: broken"},
			}}
			require.NoError(t, w.workload.Create(t.Context(), node))
			w.changeMachine(name, hasNode)
			const want = "False BootstrapFailed: the machine reports: post-k0s-001: broken"
			assert.Zero(t, w.settle(), "the Node watch makes polling unnecessary")
			assert.Equal(t, want, w.condition(joinableCondition))
			assert.Equal(t, want, w.condition(bootstrapv1.ReadyCondition))
			assert.Empty(t, w.tokens(), "the token must be revoked despite the failure")

			connected := w.clusters.connected
			w.clusters.connected = nil
			w.settle()
			assert.Equal(t, want, w.condition(joinableCondition), "a lost connection must not clear the failure")

			w.clusters.connected, node.Annotations = connected, nil
			require.NoError(t, w.workload.Update(t.Context(), node))
			assert.Zero(t, w.settle())
			assert.True(t, w.isReady())
		})
	}
}

func TestANodeWithAnotherProviderID(t *testing.T) {
	t.Parallel()
	for providerID, want := range map[string]string{
		"openstack:///1234":  "False ProviderIDMismatch: Node otter has providerID openstack:///1234, but the Machine has openstack://r/1234",
		"openstack://r/1234": "True Joinable",
		"":                   "True Joinable",
	} {
		w := newWorkers(t)
		w.ready()
		w.settle()
		machine := w.machine(name)
		machine.Spec.ProviderID = "openstack://r/1234"
		require.NoError(t, env.Client.Update(t.Context(), machine))
		require.NoError(t, w.workload.Create(t.Context(), &corev1.Node{
			ObjectMeta: metav1.ObjectMeta{Name: "otter", Labels: map[string]string{contract.MachineNameLabel: name}},
			Spec:       corev1.NodeSpec{ProviderID: providerID},
		}))
		w.settle()
		assert.Contains(t, w.condition(joinableCondition), want)
	}
}

// A controller joins etcd before Cluster API finds its Node, so the check must continue after the join.
func TestAControllerWithAnotherProviderID(t *testing.T) {
	t.Parallel()
	for argument, want := range map[bootstrapv1.ControllerArg]string{
		"--enable-worker":  "False ProviderIDMismatch: Node otter has providerID openstack:///1234",
		"--enable-metrics": "True CreatesCluster", // A controller without a worker has no Node.
	} {
		w := newControllers(t)
		w.first(func(config *bootstrapv1.K0sControllerConfig) {
			config.Spec.Args = []bootstrapv1.ControllerArg{argument}
		})
		w.settle()
		w.initialize()
		machine := w.machine(name)
		machine.Spec.ProviderID = "openstack://r/1234"
		require.NoError(t, env.Client.Update(t.Context(), machine))
		w.changeMachine(name, healthy)
		require.NoError(t, w.workload.Create(t.Context(), &corev1.Node{
			ObjectMeta: metav1.ObjectMeta{Name: "otter", Labels: map[string]string{contract.MachineNameLabel: name}},
			Spec:       corev1.NodeSpec{ProviderID: "openstack:///1234"},
		}))
		w.settle()
		assert.Contains(t, w.condition(joinableCondition), want)

		w.changeMachine(name, hasNode)
		assert.Zero(t, w.settle(), "polling must stop after the join")
		assert.True(t, w.isReady())
	}
}

func TestAWorkerOfAnotherMinor(t *testing.T) {
	t.Parallel()
	for testName, test := range map[string]struct {
		settings []string
		profile  string
		want     string
	}{
		"DefaultProfile":                 {[]string{"worker-config-default-1.36"}, "", "True Joinable"},
		"OtherProfile":         {[]string{"worker-config-default-1.36", "worker-config-gpu-1.36"}, "gpu", "True Joinable"},
		"UpgradedControlPlane": {[]string{"worker-config-default-1.36", "worker-config-default-1.37"}, "", "True Joinable"},
		"NoWorkerConfigMaps":             {nil, "", "True Joinable"},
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
			w := newWorkers(t)
			for _, settings := range test.settings {
				require.NoError(t, w.workload.Create(t.Context(), &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{
					Namespace: metav1.NamespaceSystem, Name: settings, Labels: map[string]string{
						"app.kubernetes.io/component": "worker-config", "app.kubernetes.io/managed-by": "k0s",
					},
				}}))
			}
			w.ready(func(config *bootstrapv1.K0sWorkerConfig) { config.Spec.WorkerProfile = test.profile })
			w.settle()
			assert.Contains(t, w.condition(joinableCondition), test.want)
			assert.Equal(t, strings.HasPrefix(test.want, "True"), w.secret(name) != nil)
		})
	}
}

func TestCloudsTakeNoMoreThanTheyDo(t *testing.T) {
	t.Parallel()
	for kind, want := range map[string]string{
		"HCloudMachine":    " KiB and exceeds the Hetzner Cloud limit of 32 KiB; reduce spec.files",
		"OpenStackMachine": " KiB and exceeds the OpenStack limit of 47 KiB",
		"AWSMachine":       "True Available",
	} {
		w := newWorkers(t)
		w.ready(func(config *bootstrapv1.K0sWorkerConfig) {
			config.Spec.Files = []bootstrapv1.File{{Path: "/a", Content: new(incompressible(50 << 10))}}
		})
		machine := w.machine(name)
		machine.Spec.InfrastructureRef = clusterv1.ContractVersionedObjectReference{
			APIGroup: "infrastructure.cluster.x-k8s.io", Kind: kind, Name: name,
		}
		require.NoError(t, env.Client.Update(t.Context(), machine))
		w.settle()
		assert.Contains(t, w.condition(dataCondition), want)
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
