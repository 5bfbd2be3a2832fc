// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/stored"
	"github.com/k0smotron/k0smotron/shared/clusterconfig"
)

func k0sConfig(document string) func(*controlplanev1.K0smotronControlPlane) {
	return func(c *controlplanev1.K0smotronControlPlane) { c.Spec.K0sConfig.Raw = []byte(document) }
}

func TestClusterConfig_AppliedWithoutRestart(t *testing.T) {
	t.Parallel()
	f := newFixture(t, k0sConfig(`{"spec":{"telemetry":{"enabled":false}}}`))
	f.clock.SetTime(time.Now()) // Conditions use the real clock.
	f.available()
	require.Len(t, f.workload.applied, 1)
	set := f.deployment()

	f.workload.configStatus = clusterconfig.Status{}
	f.change(k0sConfig(`{"spec":{"scheduler":{"extraArgs":{"v":"2"}}}}`))
	assert.Equal(t, 2*time.Second, f.reconcile().RequeueAfter)
	f.condition(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionUnknown)
	require.Len(t, f.workload.applied, 2)
	spec, _, err := unstructured.NestedMap(f.workload.applied[1].Object, "spec")
	require.NoError(t, err)
	assert.Contains(t, spec, "scheduler")
	assert.NotContains(t, spec, "telemetry", "a removed field must no longer be applied")
	assert.Empty(t, cmp.Diff(set.Spec, f.deployment().Spec))
	f.condition(controlplanev1.AvailableCondition, metav1.ConditionTrue)

	f.workload.configStatus = clusterconfig.Status{
		Outcome: clusterconfig.OutcomeRejected,
		Message: "spec: scheduler: nonsense",
	}
	f.reconcile()
	rejected := f.condition(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionFalse)
	assert.Contains(t, rejected.Message, "spec: scheduler: nonsense")
	assert.Contains(t, rejected.Message, "spec.k0sConfig")

	f.workload.configStatus = clusterconfig.Status{Outcome: clusterconfig.OutcomeReconciled}
	f.reconcile()
	f.condition(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionTrue)
	assert.Len(t, f.workload.applied, 2)

	// The result survives the expiry of the k0s Event and the loss of the status in a move.
	f.workload.configStatus = clusterconfig.Status{}
	f.reconcile()
	f.controlPlane.Status.Conditions = nil
	require.NoError(t, env.Client.Status().Update(t.Context(), f.controlPlane))
	f.reconcile()
	f.condition(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionTrue)
	assert.Len(t, f.workload.applied, 2)
}

func TestClusterConfig_ReappliedAfterDrift(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	versions := f.versions()
	f.workload.result.ConfigHash = ""
	f.reconcile()
	assert.Equal(t, versions, f.versions())

	f.workload.result.ConfigHash, f.workload.configStatus = "changed by the user", clusterconfig.Status{}
	f.reconcile()
	require.Len(t, f.workload.applied, 2)
	assert.Empty(t, cmp.Diff(f.workload.applied[0], f.workload.applied[1]))
	f.condition(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionUnknown)
	f.workload.configStatus = clusterconfig.Status{Outcome: clusterconfig.OutcomeReconciled}
	f.reconcile()
	f.condition(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionTrue)
	f.reconcile()
	assert.Len(t, f.workload.applied, 2, "the change must not be repeated")
}

func TestRollout_RevertingSpecRestoresDeployment(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	before := f.deployment().Spec
	settings := f.controlPlane.Spec.ControlPlaneSettings
	f.source(desired.KindSecret, "nowhere", "key", "value")
	f.change(func(c *controlplanev1.K0smotronControlPlane) {
		c.Spec.PodSettings = controlplanev1.PodSettings{
			NodeSelector: map[string]string{"a": "b"}, ServiceAccount: "nowhere", PriorityClassName: "nowhere",
			Tolerations:      []corev1.Toleration{{Key: "a", Operator: corev1.TolerationOpExists}},
			ImagePullSecrets: []corev1.LocalObjectReference{{Name: "nowhere"}},
			Affinity:         &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{}},
			TopologySpreadConstraints: []corev1.TopologySpreadConstraint{
				{MaxSkew: 1, TopologyKey: "a", WhenUnsatisfiable: corev1.DoNotSchedule},
			},
		}
		c.Spec.PodMetadata.Labels = map[string]string{"a": "b"}
		c.Spec.Resources.Limits = corev1.ResourceList{corev1.ResourceMemory: quantity("1Gi")}
		c.Spec.Mounts = []controlplanev1.Mount{{
			Path: "/etc/nowhere", Secret: &corev1.SecretVolumeSource{SecretName: "nowhere"},
		}}
		c.Spec.ControlPlaneFlags = []string{"--debug"}
	})
	f.reconcile()
	require.NotEmpty(t, cmp.Diff(before, f.deployment().Spec))
	f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.ControlPlaneSettings = settings })
	f.reconcile()
	assert.Empty(t, cmp.Diff(before, f.deployment().Spec))
}

// The webhook does not see changes to the Cluster, so the controller must reject them.
func TestReconcile_RejectsClusterNetworkChange(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	before := f.revision()
	env.Get(t, f.cluster)
	f.cluster.Spec.ClusterNetwork.Pods = clusterv1.NetworkRanges{CIDRBlocks: []string{"10.1.0.0/16"}}
	require.NoError(t, env.Client.Update(t.Context(), f.cluster))
	f.reconcile()
	condition := f.condition(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionFalse)
	assert.Contains(t, condition.Message, "podCIDR")
	assert.Contains(t, condition.Message, "10.1.0.0/16")
	assert.Equal(t, before.Name, f.revision().Name)
}

func TestProviderUpgrade_DeferredUntilSpecChanges(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	before, etcd := f.deployment(), f.etcdSet()

	f.reconciler.Provider = desired.Provider{
		Image: "registry.example.org/manager:v0.2.0", Env: []corev1.EnvVar{{Name: "NEW", Value: "1"}},
	}
	f.reconcile()
	assert.Equal(t, before.ResourceVersion, f.deployment().ResourceVersion, "the Deployment must not be written")
	assert.Equal(t, etcd.ResourceVersion, f.etcdSet().ResourceVersion)
	condition := f.condition(controlplanev1.RollingOutCondition, metav1.ConditionFalse)
	assert.Contains(t, condition.Message, "updated pod template for etcd and k0s")
	f.condition(controlplanev1.AvailableCondition, metav1.ConditionTrue)
	versions := f.versions()
	f.reconcile()
	assert.Equal(t, versions, f.versions(), "a second reconcile must not write")

	f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.ControlPlaneFlags = []string{"--debug"} })
	f.reconcile()
	pod := f.deployment().Spec.Template.Spec
	assert.Contains(t, pod.Containers[0].Env, corev1.EnvVar{Name: "NEW", Value: "1"})
	assert.Equal(t, "registry.example.org/manager:v0.2.0", pod.InitContainers[0].Image)
	assert.Equal(t, etcd.Generation, f.etcdSet().Generation, "a k0s change must not restart etcd")
}

// The running revision simulates an earlier provider version that used a different port.
func TestProviderUpgrade_KeepsConfigAndPodConsistent(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	running, err := desired.ReadRevision(f.revision())
	require.NoError(t, err)
	other := desired.Revision{Files: running.Files, Template: running.Template, Issued: running.Issued}
	other.Files["k0s.yaml"] = bytes.ReplaceAll(other.Files["k0s.yaml"], []byte("port: 6443"), []byte("port: 7443"))
	other.Template.Spec.Containers[0].Ports[0].ContainerPort = 7443
	secret, err := other.Secret(f.names())
	require.NoError(t, err)
	require.NoError(t, env.Client.Create(t.Context(), secret))
	deployment, err := desired.Deployment(f.names(), 1, secret)
	require.NoError(t, err)
	stored.Rollout.Set(deployment, stored.Rollout.Get(f.deployment()))
	require.NoError(t, f.reconciler.Applier.Apply(t.Context(), f.controlPlane, deployment))
	consistentPort := func() string {
		t.Helper()
		port := fmt.Sprintf("port: %d\n", f.deployment().Spec.Template.Spec.Containers[0].Ports[0].ContainerPort)
		assert.Contains(t, string(f.revision().Data["k0s.yaml"]), port)
		return port
	}
	f.reconcile()
	assert.Equal(t, "port: 7443\n", consistentPort(), "a provider upgrade must keep the running revision")
	f.change(func(c *controlplanev1.K0smotronControlPlane) {
		c.Spec.Resources.Requests = corev1.ResourceList{corev1.ResourceCPU: quantity("1")}
	})
	f.reconcile()
	assert.Equal(t, "port: 6443\n", consistentPort())
}
