// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/rand"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/backup/steps"
	"github.com/k0smotron/k0smotron/shared/docs"
)

const allMutations = "mutations digests messages probes resources env annotations tolerations sidecars ttl claims"

func (f *fixture) read(path string) string {
	content, err := os.ReadFile(path)
	require.NoError(f.t, err)
	return string(content)
}

// enforce sets the namespace labels that enable the policies in testdata, and waits until they are in effect.
func (f *fixture) enforce(labels string) {
	for _, document := range strings.Split(f.read("testdata/policies/admission.yaml"), "---\n")[1:] {
		policy := &unstructured.Unstructured{}
		require.NoError(f.t, yaml.Unmarshal([]byte(document), policy))
		f.ensure(policy)
	}
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: f.namespace}}
	env.Change(f.t, namespace, func() {
		for label := range strings.FieldsSeq("freeze " + labels) {
			key, value, _ := strings.Cut(label, "=")
			namespace.Labels[key] = value
		}
	})
	// The policy freeze is created last, and always rejects PodTemplates.
	require.EventuallyWithT(f.t, func(t *assert.CollectT) {
		probe := &corev1.PodTemplate{ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: "probe"}}
		probe.Template.Labels, probe.Template.Spec = map[string]string{"probe": ""}, corev1.PodSpec{
			Containers: []corev1.Container{{Name: "probe", Image: "probe"}}, Volumes: []corev1.Volume{{Name: "probe"}},
		}
		require.ErrorContains(t, env.Client.Create(f.t.Context(), probe, client.DryRunAll), "frozen")
		if strings.Contains(labels, "mutations") {
			pod, err := f.admit(probe.Template)
			require.NoError(t, err)
			assert.Contains(t, pod.Labels, "mutated")
		}
	}, time.Minute, 200*time.Millisecond)
}

// admit returns the result of creating a pod, without storing it.
func (f *fixture) admit(template corev1.PodTemplateSpec) (*corev1.Pod, error) {
	pod := (&corev1.Pod{ObjectMeta: template.ObjectMeta, Spec: template.Spec}).DeepCopy()
	pod.Namespace, pod.Name = f.namespace, rand.String(8)
	return pod, env.Client.Create(f.t.Context(), pod, client.DryRunAll)
}

// followGuide applies the example in the guide, and creates a LimitRange that it satisfies.
func (f *fixture) followGuide() {
	_, example, _ := strings.Cut(f.read("../../testdata/docs/restricted-clusters.md"), "```yaml\n")
	example, _, _ = strings.Cut(example, "```")
	f.change(func(c *controlplanev1.K0smotronControlPlane) {
		require.NoError(f.t, yaml.UnmarshalStrict([]byte(example), c))
		c.Spec.Image, c.Spec.Storage.Etcd.Image = "mirror.example.org/k0s", "mirror.example.org/etcd:v3.6.14"
	})
	limits := &corev1.LimitRange{ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace}}
	require.NoError(f.t, yaml.Unmarshal([]byte(f.read("testdata/policies/limit_range.yaml")), limits))
	env.Create(f.t, limits)
}

func TestPolicies_AllowCreationUpgradeBackupAndRestore(t *testing.T) {
	t.Parallel()
	for name, labels := range map[string]string{
		"MutatedPods":      allMutations,
		"MutatedTemplates": allMutations + " templates",
		"Requirements":     "requirements pod-security.kubernetes.io/enforce=baseline",
	} {
		start := func(t *testing.T, override func(*controlplanev1.K0smotronControlPlane)) *fixture {
			t.Helper()
			t.Parallel()
			f := newFixture(t, override)
			if f.enforce(labels); strings.Contains(labels, "requirements") {
				f.followGuide()
			}
			return f
		}
		t.Run(name+"/Upgrade", func(t *testing.T) {
			f := start(t, func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Version = "v1.35.7" }).available()
			f.checkK0sVersions()
			f.checkEtcdVersions()
			f.checkIdleAfterRestart()
		})
		t.Run(name+"/Backup", func(t *testing.T) {
			f := &backupFixture{fixture: start(t, inBucket).available()}
			f.createLocation()
			env.Create(t, newBackup(f.namespace, "first"))
			f.runJobs()
			f.expect(controlplanev1.SnapshotVerifiedReason, "")
		})
		t.Run(name+"/Restore", func(t *testing.T) { start(t, fromSnapshot).checkRestore() })
	}
}

func (f *fixture) checkK0sVersions() {
	setVersion := func(version string) {
		f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Version = version })
		f.reconcile()
		f.reconcile()
	}
	setVersion("v1.36.3")
	assert.Equal(f.t, "v1.35.7", f.controlPlane.Status.Version)
	f.runK0s(1)
	f.reconcile()
	assert.Equal(f.t, "v1.36.3", f.controlPlane.Status.Version)
	for _, version := range []string{"v1.35.7", "v1.38.0"} {
		setVersion(version)
		assert.Contains(f.t, f.condition(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionFalse).Message,
			"must be v1.36")
	}
	setVersion("v1.36.3")
}

func (f *fixture) checkEtcdVersions() {
	setTag := func(tag string) {
		f.change(func(c *controlplanev1.K0smotronControlPlane) {
			c.Spec.Storage.Etcd.Image = "mirror.example.org/etcd:" + tag
		})
		f.reconcile()
	}
	setTag("v3.7.1")
	_, err := f.admit(f.canary().Spec.Template)
	require.NoError(f.t, err)
	f.reconcile()
	f.passCanary()
	f.runEtcd(1)
	setTag("v3.6.14")
	assert.Contains(f.t, f.condition(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionFalse).Message,
		"cannot read data written by v3.7.1")
	setTag("v3.7.1")
}

// checkIdleAfterRestart also checks that a mutation does not hide drift in the same field.
func (f *fixture) checkIdleAfterRestart() {
	for _, kind := range []string{"Deployment", "StatefulSet"} {
		f.reconciler = newReconciler(failing(kind), f.clock, f.workload)
		f.reconcile()
	}
	f.condition(controlplanev1.RollingOutCondition, metav1.ConditionFalse)
	before, drifted := f.deployment(), f.deployment()
	env.Change(f.t, drifted, func() {
		for i, container := range drifted.Spec.Template.Spec.Containers {
			if container.Name == desired.ContainerK0s {
				drifted.Spec.Template.Spec.Containers[i].Image = "mirror.example.org/drift"
			}
		}
	})
	f.reconcile()
	assert.Equal(f.t, before.Spec.Template, f.deployment().Spec.Template)
}

func (f *fixture) checkRestore() {
	(&backupFixture{fixture: f}).createLocation()
	f.reconcile()
	f.reconcile()
	require.Len(f.t, f.jobs(), 1)
	require.Zero(f.t, *f.etcdSet().Spec.Replicas)
	pod := verifiedPod(&f.jobs()[0], "")
	pod.Status = corev1.PodStatus{Phase: corev1.PodRunning, ContainerStatuses: []corev1.ContainerStatus{
		{Name: steps.ContainerInstall, State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{}}},
	}}
	(&backupFixture{fixture: f}).startPod(pod)
	f.reconcile()
	f.reconcile()
	assert.EqualValues(f.t, 1, *f.etcdSet().Spec.Replicas)
}

func TestPolicies_ReportsRejectedChildren(t *testing.T) {
	t.Parallel()
	for _, resource := range []string{"secrets", "services", "networkpolicies", "statefulsets", "persistentvolumeclaims", "jobs"} {
		t.Run(resource, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, fromSnapshot)
			f.enforce("freeze=" + resource)
			_, _ = f.tryReconcile() // The Job is created in the second reconcile.
			_, err := f.tryReconcile()
			require.Error(t, err)
			condition := f.condition(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionFalse)
			assert.Equal(t, controlplanev1.RejectedReason, condition.Reason)
			assert.Contains(t, condition.Message, "this resource is frozen")
			assert.Contains(t, f.condition(controlplanev1.AvailableCondition, metav1.ConditionFalse).Message, "frozen")
		})
	}
}

func TestPolicies_RejectedRolloutKeepsServing(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	f.enforce("freeze=deployments")
	f.step(time.Hour)
	f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Rollout.After = metav1.NewTime(f.clock.Now()) })
	retry := func() map[string]string {
		f.step(time.Minute)
		_, err := f.tryReconcile()
		require.ErrorContains(t, err, "frozen")
		return f.versions()
	}
	first, second := retry(), retry()
	assert.Len(t, second, len(first), "a retry must not create another revision")
	assert.Equal(t, second, retry(), "a write would trigger the next retry immediately")
	f.condition(controlplanev1.AvailableCondition, metav1.ConditionTrue)
	assert.Contains(t, f.condition(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionFalse).Message, "frozen")
}

func TestPolicies_RestrictedPodSecurityRejectsOnlyK0s(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.enforce("pod-security.kubernetes.io/enforce=restricted")
	f.reconcile()
	f.assignAddress()
	f.reconcile()
	f.runEtcd(1)
	deployment := f.deployment()
	_, err := f.admit(deployment.Spec.Template)
	require.Error(t, err)
	env.ChangeStatus(t, deployment, func() {
		deployment.Status.Conditions = []appsv1.DeploymentCondition{
			{Type: appsv1.DeploymentReplicaFailure, Status: corev1.ConditionTrue, Message: err.Error()},
		}
	})
	f.reconcile()
	message := f.condition(controlplanev1.AvailableCondition, metav1.ConditionFalse).Message
	assert.Contains(t, message, `violates PodSecurity "restricted:latest"`)
	assert.Contains(t, message, docs.PodSecurity)
}
