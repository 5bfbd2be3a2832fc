// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
)

// childCount is the number of Secrets, Services, workloads and NetworkPolicies of a default control plane.
const childCount = 9 + 4 + 2 + 3

func (f *fixture) children() []client.Object {
	f.t.Helper()
	var children []client.Object
	for _, list := range []client.ObjectList{
		&corev1.SecretList{}, &corev1.ServiceList{}, &appsv1.DeploymentList{}, &appsv1.StatefulSetList{},
		&networkingv1.NetworkPolicyList{},
		&policyv1.PodDisruptionBudgetList{},
	} {
		require.NoError(f.t, env.Client.List(f.t.Context(), list, inNamespace(f)))
		require.NoError(f.t, meta.EachListItem(list, func(item runtime.Object) error {
			children = append(children, item.(client.Object))
			return nil
		}))
	}
	return children
}

func TestChildren_AreOwnedAndLabeled(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	children := f.children()
	assert.Len(t, children, childCount)
	for _, child := range children {
		assert.True(t, metav1.IsControlledBy(child, f.controlPlane), "%T %s", child, child.GetName())
		assert.Equal(t, f.cluster.Name, child.GetLabels()[clusterv1.ClusterNameLabel], "%T %s", child, child.GetName())
	}
}

func TestChildren_IgnoreControlPlaneMetadata(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	before := f.versions()
	f.change(func(c *controlplanev1.K0smotronControlPlane) {
		c.Labels["team"] = "cats"
		c.Annotations = map[string]string{"example.org/note": "purr"}
	})
	f.reconcile()
	after := f.versions()
	delete(before, "K0smotronControlPlaneList/tiger")
	delete(after, "K0smotronControlPlaneList/tiger")
	assert.Equal(t, before, after)
}

func TestReconcile_OnlyWritesEndpointToSpec(t *testing.T) {
	t.Parallel()
	f := newFixture(t, func(c *controlplanev1.K0smotronControlPlane) {
		c.Spec.K0sConfig.Raw = []byte(`{"spec":{"telemetry":{"enabled":false}}}`)
	})
	before := f.controlPlane.Spec.DeepCopy()
	f.available()
	before.ControlPlaneEndpoint = f.controlPlane.Spec.ControlPlaneEndpoint
	assert.Empty(t, cmp.Diff(*before, f.controlPlane.Spec))
}
