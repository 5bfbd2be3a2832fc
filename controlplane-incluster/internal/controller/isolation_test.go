// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
)

func (f *fixture) isolate(mode controlplanev1.IsolationMode) []networkingv1.NetworkPolicy {
	f.t.Helper()
	f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Isolation.Mode = mode })
	f.reconcile()
	policies := &networkingv1.NetworkPolicyList{}
	require.NoError(f.t, env.Client.List(f.t.Context(), policies, inNamespace(f)))
	return policies.Items
}

func TestIsolation_MaintainsPoliciesWithoutRestart(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	revision, policies := f.revision().Name, f.isolate("")
	require.Len(t, policies, 3)

	opened := policies[0].DeepCopy()
	opened.Spec.Ingress = append(opened.Spec.Ingress, networkingv1.NetworkPolicyIngressRule{})
	require.NoError(t, env.Client.Update(t.Context(), opened))
	assert.Equal(t, policies[0].Spec, f.isolate("")[0].Spec, "drift must be reverted")

	env.Create(t, &networkingv1.NetworkPolicy{ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: "user"}})
	assert.Len(t, f.isolate(controlplanev1.IsolationNone), 1, "only the user's policy must remain")
	assert.Len(t, f.isolate(controlplanev1.IsolationIngress), 4)
	assert.Equal(t, revision, f.revision().Name)
}

func TestIsolation_StrictCanBeEnabledAndReverted(t *testing.T) {
	t.Parallel()
	f := newFixture(t, func(c *controlplanev1.K0smotronControlPlane) {
		c.Spec.K0sConfig.Raw = []byte(`{"spec":{"network":{"kubeProxy":{"disabled":true}}}}`)
	}).available()
	args := func() []string { return f.deployment().Spec.Template.Spec.Containers[0].Args }
	assert.NotContains(t, string(f.revision().Data["k0s.yaml"]), "kubeProxy")

	assert.NotEmpty(t, f.isolate(controlplanev1.IsolationStrict)[0].Spec.Egress)
	assert.NotContains(t, args(), "--enable-dynamic-config")
	assert.Contains(t, string(f.revision().Data["k0s.yaml"]), "kubeProxy")
	assert.Contains(t, string(f.revision().Data["egress.conf"]), "name: controlplane")
	f.condition(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionUnknown)
	before := f.versions()
	f.reconcile()
	assert.Equal(t, before, f.versions())

	assert.Empty(t, f.isolate("")[0].Spec.Egress)
	assert.Contains(t, args(), "--enable-dynamic-config")
	f.reconcile()
	assert.Contains(t, string(f.revision().Data["k0s.yaml"]), "kubeProxy", "k0s must not create a default ClusterConfig")
	assert.NotContains(t, string(f.revision().Data["egress.conf"]), "name: controlplane")
}

func TestIsolation_RejectedPolicyBlocksOnlyStrictStartup(t *testing.T) {
	t.Parallel()
	start := func(mode controlplanev1.IsolationMode) *fixture {
		f := newFixture(t, func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Isolation.Mode = mode })
		env.Create(t, &networkingv1.NetworkPolicy{
			ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: "tiger-isolation-k0s"},
		})
		_, _ = f.tryReconcile()
		f.assignAddress()
		_, _ = f.tryReconcile()
		return f
	}
	strict := start(controlplanev1.IsolationStrict)
	deployments := &appsv1.DeploymentList{}
	require.NoError(t, env.Client.List(t.Context(), deployments, inNamespace(strict)))
	assert.Empty(t, deployments.Items)
	assert.Contains(t, strict.condition(controlplanev1.AvailableCondition, metav1.ConditionFalse).Message,
		"tiger-isolation-k0s")

	f := start(controlplanev1.IsolationIngress)
	get(f, "tiger-controlplane", &appsv1.Deployment{})
	get(f, "tiger-isolation-etcd", &networkingv1.NetworkPolicy{}) // A later step of the same condition.
	assert.Contains(t, f.condition(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionFalse).Message,
		"tiger-isolation-k0s")
}
