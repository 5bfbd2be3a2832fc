// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
)

func patchYAML(kind, content string) string {
	return fmt.Sprintf("patches: [{target: {kind: %s}, patch: {content: %q}}]", kind, content)
}

// This suite has no webhook, like a control plane that was created while unsafe patches were allowed.
func TestPatches_ControllerEnforcesRestrictions(t *testing.T) {
	t.Parallel()
	f := newFixture(
		t,
		specYAML(t, patchYAML("Deployment", "spec: {template: {spec: {nodeSelector: {a: b}}}}")),
	).available()
	env.Create(t, &corev1.Secret{Type: corev1.SecretTypeServiceAccountToken, ObjectMeta: metav1.ObjectMeta{
		Namespace: f.namespace, Name: "token", Annotations: map[string]string{corev1.ServiceAccountNameKey: "admin"},
	}})
	children := func() []any {
		return []any{
			f.deployment().Spec,
			f.etcdSet().Spec,
			get(f, f.names().Service(), &corev1.Service{}).Spec,
			len(f.versions()),
		}
	}
	spec, before := f.controlPlane.Spec.DeepCopy(), children()
	for _, unsafe := range []string{
		patchYAML("Service", "spec: {externalIPs: [192.0.2.1]}"),
		patchYAML("Deployment", "spec: {template: {spec: {containers: [{name: etcd, envFrom: [secretRef: {name: token}]}]}}}"),
		"mounts: [{path: /etc/a, secret: {secretName: token}}]",
		"mounts: [{path: /etc/a, secret: {secretName: token}, updatePolicy: InPlace}]",
		"manifests: [{name: a, secret: {secretName: token}}]",
		patchYAML("Deployment", "spec: {template: {spec: {hostPID: true}}}"),
	} {
		f.change(func(c *controlplanev1.K0smotronControlPlane) {
			c.Spec = *spec.DeepCopy()
			specYAML(t, unsafe)(c)
		})
		assert.Contains(t, f.configurationProblem(), "--allow-unsafe-patches", unsafe)
		assert.Equal(t, before, children(), unsafe)
	}
	f.reconciler.Provider.AllowUnsafePatches = true
	f.reconcile()
	assert.True(t, f.k0sPodSpec().HostPID)
}

func TestPatches_ForgedRevisionGainsNoPrivileges(t *testing.T) {
	t.Parallel()
	f := newFixture(t, kine)
	f.dataSource(f.databaseURL())
	f.bringUpWithoutEtcd()
	revision := f.revision()
	env.Change(t, revision, func() { addHostPID(revision) })
	f.reconcile()
	assert.False(t, f.k0sPodSpec().HostPID)
}

func addHostPID(revision *corev1.Secret) {
	const key = "revision.json"
	revision.Data[key] = bytes.Replace(revision.Data[key], []byte(`"spec":{`), []byte(`"spec":{"hostPID":true,`), 1)
}

func TestPatches_SetRolloutStrategy(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	before := f.deployment().Spec
	apply := func(spec string) *appsv1.Deployment {
		f.change(specYAML(t, spec))
		f.reconcile()
		return f.deployment()
	}
	patched := apply(patchYAML("Deployment",
		"{metadata: {labels: {team: a}}, spec: {strategy: {rollingUpdate: {maxSurge: 0, maxUnavailable: 1}}}}"))
	assert.Zero(t, patched.Spec.Strategy.RollingUpdate.MaxSurge.IntValue())
	assert.Equal(t, "a", patched.Labels["team"])
	assert.Equal(t, "a", f.etcdSet().Labels["team"])
	patched = apply(patchYAML("Deployment", "spec: {strategy: {type: Recreate}}"))
	assert.Equal(t, appsv1.RecreateDeploymentStrategyType, patched.Spec.Strategy.Type)
	assert.NotContains(t, patched.Labels, "team")
	require.Equal(t, before, apply("patches: null").Spec)

	patched = apply(`{replicas: 2, affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
  {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {cluster.x-k8s.io/cluster-name: tiger}}}]}}}`)
	assert.Equal(t, 1, patched.Spec.Strategy.RollingUpdate.MaxUnavailable.IntValue())
}

func TestKubeconfig_FollowsMetadata(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	for _, entries := range []map[string]string{{"a": "first"}, {"a": "second"}, nil} {
		f.change(func(c *controlplanev1.K0smotronControlPlane) {
			c.Spec.KubeconfigSecretMetadata.Labels, c.Spec.KubeconfigSecretMetadata.Annotations = entries, entries
		})
		f.reconcile()
		assert.Equal(t, entries["a"], f.secret("kubeconfig").Labels["a"])
		assert.Equal(t, entries["a"], f.secret("kubeconfig").Annotations["a"])
	}
}
