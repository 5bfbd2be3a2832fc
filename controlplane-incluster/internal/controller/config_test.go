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
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/clusterconfig"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func k0sConfig(document string) func(*controlplanev1.K0smotronControlPlane) {
	return func(c *controlplanev1.K0smotronControlPlane) { c.Spec.K0sConfig.Raw = []byte(document) }
}

// TestClusterWideChange: it is applied to the running cluster and restarts nothing.
func TestClusterWideChange(t *testing.T) {
	t.Parallel()
	w := newWorld(t, k0sConfig(`{"spec":{"telemetry":{"enabled":false}}}`))
	w.clock.SetTime(time.Now()) // conditions carry real times
	w.available()
	require.Len(t, w.hosted.applied, 1)
	set := w.deployment()

	w.hosted.opinion = clusterconfig.Status{}
	w.change(k0sConfig(`{"spec":{"scheduler":{"extraArgs":{"v":"2"}}}}`))
	assert.Equal(t, 2*time.Second, w.reconcile().RequeueAfter)
	w.is(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionUnknown)
	require.Len(t, w.hosted.applied, 2)
	spec, _, err := unstructured.NestedMap(w.hosted.applied[1].Object, "spec")
	require.NoError(t, err)
	assert.Contains(t, spec, "scheduler")
	assert.NotContains(t, spec, "telemetry", "what the user removed is no longer ours, so server-side apply removes it")
	assert.Empty(t, cmp.Diff(set.Spec, w.deployment().Spec))
	w.is(controlplanev1.AvailableCondition, metav1.ConditionTrue)

	w.hosted.opinion = clusterconfig.Status{Outcome: clusterconfig.OutcomeRejected, Message: "spec: scheduler: nonsense"}
	w.reconcile()
	refused := w.is(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionFalse)
	assert.Contains(t, refused.Message, "spec: scheduler: nonsense")
	assert.Contains(t, refused.Message, "spec.k0sConfig")

	w.hosted.opinion = clusterconfig.Status{Outcome: clusterconfig.OutcomeReconciled}
	w.reconcile()
	w.is(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionTrue)
	assert.Len(t, w.hosted.applied, 2)

	// The event is gone after an hour, the status after a move.
	w.hosted.opinion = clusterconfig.Status{}
	w.reconcile()
	w.controlPlane.Status.Conditions = nil
	require.NoError(t, env.Client.Status().Update(t.Context(), w.controlPlane))
	w.reconcile()
	w.is(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionTrue)
	assert.Len(t, w.hosted.applied, 2)
}

// TestClusterWideLoss: what somebody changes, deletes or restores in the cluster is applied again, and True is said of it only
// when k0s has taken it. Silence is no reason for that.
func TestClusterWideLoss(t *testing.T) {
	t.Parallel()
	w := newWorld(t).available()
	versions := w.versions()
	w.hosted.answer.Config = ""
	w.reconcile()
	assert.Equal(t, versions, w.versions())

	w.hosted.answer.Config, w.hosted.opinion = "of somebody else", clusterconfig.Status{}
	w.reconcile()
	require.Len(t, w.hosted.applied, 2)
	assert.Empty(t, cmp.Diff(w.hosted.applied[0], w.hosted.applied[1]))
	w.is(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionUnknown)
	w.hosted.opinion = clusterconfig.Status{Outcome: clusterconfig.OutcomeReconciled}
	w.reconcile()
	w.is(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionTrue)
	w.reconcile()
	assert.Len(t, w.hosted.applied, 2, "once")
}

// TestNullsAreNoChange: clients differ in whether they keep a null that a user writes to take a default away.
func TestNullsAreNoChange(t *testing.T) {
	t.Parallel()
	w := newWorld(t, k0sConfig(`{"spec":{"api":null,"network":{"provider":"custom","calico":null}}}`)).available()
	before := w.deployment()
	w.change(k0sConfig(`{"spec":{"network":{"provider":"custom"}}}`))
	w.reconcile()
	assert.Empty(t, cmp.Diff(before.Spec, w.deployment().Spec))
	assert.Len(t, w.hosted.applied, 1)
	w.is(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionTrue)
}

// TestNodeLocalChange: it restarts the pod.
func TestNodeLocalChange(t *testing.T) {
	t.Parallel()
	w := newWorld(t).available()
	revision := w.revision()
	w.change(k0sConfig(`{"spec":{"api":{"extraArgs":{"v":"2"}}}}`))
	w.reconcile()
	assert.NotEqual(t, revision.Name, w.revision().Name)
	w.is(controlplanev1.RollingOutCondition, metav1.ConditionTrue)
}

// TestTakenBack: whatever a user sets and takes back, the pods are as before.
func TestTakenBack(t *testing.T) {
	t.Parallel()
	w := newWorld(t).available()
	before := w.deployment().Spec
	settings := w.controlPlane.Spec.ControlPlaneSettings
	w.change(func(c *controlplanev1.K0smotronControlPlane) {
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
	w.reconcile()
	require.NotEmpty(t, cmp.Diff(before, w.deployment().Spec))
	w.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.ControlPlaneSettings = settings })
	w.reconcile()
	assert.Empty(t, cmp.Diff(before, w.deployment().Spec))
}

// TestNoVerdict: a k0s that says nothing is asked often at first, then not any more.
func TestNoVerdict(t *testing.T) {
	t.Parallel()
	w := newWorld(t).available()
	w.hosted.opinion = clusterconfig.Status{Applied: w.clock.Now()}
	w.change(k0sConfig(`{"spec":{"scheduler":{"extraArgs":{"v":"2"}}}}`))
	w.reconcile()
	assert.Equal(t, 2*time.Second, w.reconcile().RequeueAfter)
	w.is(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionUnknown)
	w.is(controlplanev1.AvailableCondition, metav1.ConditionTrue)

	w.step(time.Hour)
	assert.Zero(t, w.reconcile().RequeueAfter)
}

// TestContradiction: a value that contradicts the endpoint is told with path, value and fix, and what runs goes on.
func TestContradiction(t *testing.T) {
	t.Parallel()
	w := newWorld(t).available()
	before := w.deployment()
	w.change(k0sConfig(`{"spec":{"api":{"externalAddress":"elsewhere.example.org"}}}`))
	w.reconcile()
	condition := w.is(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionFalse)
	for _, word := range []string{"spec.api.externalAddress", "elsewhere.example.org", "remove it"} {
		assert.Contains(t, condition.Message, word)
	}
	assert.Equal(t, before.ResourceVersion, w.deployment().ResourceVersion)
	w.is(controlplanev1.AvailableCondition, metav1.ConditionTrue)
}

// TestContradictionBeforeItIsUp: then it is what keeps the control plane from being available.
func TestContradictionBeforeItIsUp(t *testing.T) {
	t.Parallel()
	w := newWorld(t, k0sConfig(`{"spec":{"storage":{"type":"kine"}}}`))
	w.reconcile()
	w.giveAddress()
	w.reconcile()
	assert.Contains(t, w.is(controlplanev1.AvailableCondition, metav1.ConditionFalse).Message, "spec.storage.type")
}

// TestRangesOfTheClusterAreFixed: the webhook cannot see Clusters, so the controller refuses.
func TestRangesOfTheClusterAreFixed(t *testing.T) {
	t.Parallel()
	w := newWorld(t).available()
	before := w.revision()
	env.Get(t, w.cluster)
	w.cluster.Spec.ClusterNetwork.Pods = clusterv1.NetworkRanges{CIDRBlocks: []string{"10.1.0.0/16"}}
	require.NoError(t, env.Client.Update(t.Context(), w.cluster))
	w.reconcile()
	condition := w.is(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionFalse)
	assert.Contains(t, condition.Message, "podCIDR")
	assert.Contains(t, condition.Message, "10.1.0.0/16")
	assert.Equal(t, before.Name, w.revision().Name)
}

// TestReleaseChangesNothing: a release that renders something else leaves everything that runs as it is, says so, and comes
// to its turn with the user's next change.
func TestReleaseChangesNothing(t *testing.T) {
	t.Parallel()
	w := newWorld(t).available()
	before, etcd := w.deployment(), w.etcdSet()

	w.reconciler.Provider = desired.Provider{
		Image: "registry.example.org/manager:v0.2.0", Env: []corev1.EnvVar{{Name: "NEW", Value: "1"}},
	}
	w.reconcile()
	assert.Equal(t, before.ResourceVersion, w.deployment().ResourceVersion, "nothing at all is written to it")
	assert.Equal(t, etcd.ResourceVersion, w.etcdSet().ResourceVersion)
	told := w.is(controlplanev1.RollingOutCondition, metav1.ConditionFalse)
	assert.Contains(t, told.Message, "etcd, k0s in another way")
	w.is(controlplanev1.AvailableCondition, metav1.ConditionTrue)
	versions := w.versions()
	w.reconcile()
	assert.Equal(t, versions, w.versions(), "and does not write again and again")

	w.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.ControlPlaneFlags = []string{"--debug"} })
	w.reconcile()
	pod := w.deployment().Spec.Template.Spec
	assert.Contains(t, pod.Containers[0].Env, corev1.EnvVar{Name: "NEW", Value: "1"})
	assert.Equal(t, "registry.example.org/manager:v0.2.0", pod.InitContainers[0].Image)
	assert.Equal(t, etcd.Generation, w.etcdSet().Generation, "etcd has settings of its own")
}

// TestConfigurationAndPodAreOfOneRelease: another release has rendered another port, in the configuration and in the pod. Whatever the
// user changes next, both agree.
func TestConfigurationAndPodAreOfOneRelease(t *testing.T) {
	t.Parallel()
	w := newWorld(t).available()
	running, err := desired.ReadRevision(w.revision())
	require.NoError(t, err)
	other := desired.Revision{Files: running.Files, Template: running.Template, Issued: running.Issued}
	other.Files["k0s.yaml"] = bytes.ReplaceAll(other.Files["k0s.yaml"], []byte("port: 6443"), []byte("port: 7443"))
	other.Template.Spec.Containers[0].Ports[0].ContainerPort = 7443
	secret, err := other.Secret(w.names())
	require.NoError(t, err)
	require.NoError(t, env.Client.Create(t.Context(), secret))
	deployment, err := desired.Deployment(w.names(), 1, secret)
	require.NoError(t, err)
	inputs := w.deployment().Annotations[contract.InputsHashAnnotation]
	deployment.Annotations = map[string]string{contract.InputsHashAnnotation: inputs}
	require.NoError(t, w.reconciler.Applier.Apply(t.Context(), w.controlPlane, deployment))
	agree := func() string {
		t.Helper()
		port := fmt.Sprintf("port: %d\n", w.deployment().Spec.Template.Spec.Containers[0].Ports[0].ContainerPort)
		assert.Contains(t, string(w.revision().Data["k0s.yaml"]), port)
		return port
	}
	w.reconcile()
	assert.Equal(t, "port: 7443\n", agree(), "a release changes nothing that runs")
	w.change(func(c *controlplanev1.K0smotronControlPlane) {
		c.Spec.Resources.Requests = corev1.ResourceList{corev1.ResourceCPU: quantity("1")}
	})
	w.reconcile()
	assert.Equal(t, "port: 6443\n", agree())
}

// TestRenewalBringsTheRelease: pods that are replaced anyway take the helpers of the release that runs, so that the image of an
// old one is not needed for ever.
func TestRenewalBringsTheRelease(t *testing.T) {
	t.Parallel()
	w := newWorld(t).available()
	w.reconciler.Provider.Image = "registry.example.org/manager:v0.2.0"
	helper := func() string { return w.deployment().Spec.Template.Spec.InitContainers[0].Image }
	w.reconcile()
	assert.Equal(t, "registry.example.org/manager:v0.1.0", helper())
	w.step(pki.LeafValidity * 2 / 3)
	w.reconcile()
	assert.Equal(t, "registry.example.org/manager:v0.2.0", helper())
}

// TestRolloutAfter: the user names a moment; what was rolled out before is rolled out anew, once.
func TestRolloutAfter(t *testing.T) {
	t.Parallel()
	w := newWorld(t).available()
	before := w.revision()
	w.change(func(c *controlplanev1.K0smotronControlPlane) {
		c.Spec.Rollout.After = metav1.NewTime(testenv.Now.Add(time.Hour))
	})
	w.reconcile()
	assert.Equal(t, before.Name, w.revision().Name)
	w.step(2 * time.Hour)
	w.reconcile()
	next := w.revision()
	assert.NotEqual(t, before.Name, next.Name)
	w.step(time.Hour)
	w.reconcile()
	assert.Equal(t, next.Name, w.revision().Name)
}

// TestWrongVersion: what has no image leaves the old pod serving, the condition says why, and taking it back ends it.
func TestWrongVersion(t *testing.T) {
	t.Parallel()
	w := newWorld(t).available()
	before := w.revision()
	w.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Version = "v1.37.0+k0s.0" })
	w.reconcile()
	w.runPod("next", corev1.ConditionFalse)
	pod := get(w, "next", &corev1.Pod{})
	pod.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "k0s", State: waits("ImagePullBackOff")}}
	require.NoError(t, env.Client.Status().Update(t.Context(), pod))
	w.reconcile()
	rolling := w.is(controlplanev1.RollingOutCondition, metav1.ConditionTrue)
	assert.Contains(t, rolling.Message, "pod next container k0s is waiting: ImagePullBackOff")
	w.is(controlplanev1.AvailableCondition, metav1.ConditionTrue)
	assert.Equal(t, "v1.36.3+k0s.2", w.controlPlane.Status.Version)
	assert.NotNil(t, get(w, before.Name, &corev1.Secret{}), "the old pod may have to start again")

	w.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Version = "v1.36.3+k0s.2" })
	w.reconcile()
	assert.Equal(t, before.Name, w.revision().Name, "exactly what ran before")
	require.NoError(t, env.Client.Delete(t.Context(), pod, client.GracePeriodSeconds(0)))
	w.reconcile()
	w.is(controlplanev1.RollingOutCondition, metav1.ConditionFalse)
}
