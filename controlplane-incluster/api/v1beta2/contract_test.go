// SPDX-License-Identifier: Apache-2.0

package v1beta2_test

import (
	"maps"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/testenv/crds"
)

func definition(t *testing.T, plural string) *apiextensionsv1.CustomResourceDefinition {
	t.Helper()
	return crds.Read(t, "../../config/crd/bases")[plural]
}

// TestContract: where Cluster API reads and writes, there are the fields it expects, of the types it expects.
func TestContract(t *testing.T) {
	t.Parallel()
	controlPlane := definition(t, "k0smotroncontrolplanes")
	crds.Check(t, controlPlane)
	crds.Check(t, definition(t, "k0smotroncontrolplanetemplates"))
	crds.CheckControlPlane(t, controlPlane)
	crds.CheckFields(t, controlPlane, map[string]string{
		"spec.controlPlaneEndpoint.host":     "string",
		"spec.controlPlaneEndpoint.port":     "integer",
		"status.externalManagedControlPlane": "boolean",
	})
	assert.Equal(t, []string{"k0smcp"}, controlPlane.Spec.Names.ShortNames)
}

// TestTemplateHasNoTopologyFields: version and replicas of what is made from a template come from the topology.
func TestTemplateHasNoTopologyFields(t *testing.T) {
	t.Parallel()
	template := crds.Fields(definition(t, "k0smotroncontrolplanetemplates"))["spec.template"]
	assert.Contains(t, template.Properties, "metadata")
	for _, field := range []string{"replicas", "controlPlaneEndpoint"} {
		assert.NotContains(t, template.Properties["spec"].Properties, field)
	}
	whole := crds.Fields(definition(t, "k0smotroncontrolplanes"))["spec"]
	for name := range template.Properties["spec"].Properties {
		assert.Contains(t, whole.Properties, name, "what a template has, a control plane has")
	}
}

// TestDefaults: a default in the schema would be the user's word for ever after, and a template's would be written into
// what is made from it. Replicas alone have one, because the scale subresource reads the field itself.
func TestDefaults(t *testing.T) {
	t.Parallel()
	for plural, want := range map[string]map[string]string{
		"k0smotroncontrolplanes": {"spec.replicas": "1"}, "k0smotroncontrolplanetemplates": {},
	} {
		found := crds.Defaults(definition(t, plural))
		maps.DeleteFunc(found, func(_, value string) bool { return value == `""` }) // The names in core's references.
		assert.Equal(t, want, found)
	}
}

// TestEmptyFieldsAreLeftOut: server-side apply must not claim what nobody set.
func TestEmptyFieldsAreLeftOut(t *testing.T) {
	t.Parallel()
	object := &controlplanev1.K0smotronControlPlane{}
	object.Spec.Version = "v1.36.3+k0s.2"
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(object)
	require.NoError(t, err)
	spec, _, err := unstructured.NestedMap(fields, "spec")
	require.NoError(t, err)
	assert.Equal(t, map[string]any{"version": "v1.36.3+k0s.2"}, spec)
	assert.NotContains(t, fields, "status")
}

func TestZeroIsTold(t *testing.T) {
	t.Parallel()
	object := &controlplanev1.K0smotronControlPlane{}
	object.Status.ReadyReplicas = new(int32(0))
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(object)
	require.NoError(t, err)
	ready, found, err := unstructured.NestedInt64(fields, "status", "readyReplicas")
	require.NoError(t, err)
	assert.True(t, found)
	assert.Zero(t, ready)
}

func TestAccessors(t *testing.T) {
	t.Parallel()
	object := &controlplanev1.K0smotronControlPlane{}
	assert.False(t, object.Initialized())
	object.Status.Initialization.ControlPlaneInitialized = new(false)
	assert.False(t, object.Initialized())
	object.Status.Initialization.ControlPlaneInitialized = new(true)
	assert.True(t, object.Initialized())
	object.SetConditions([]metav1.Condition{{Type: clusterv1.AvailableCondition}})
	assert.Len(t, object.GetConditions(), 1)
	object.SetObservedGeneration(7)
	assert.Equal(t, int64(7), object.Status.ObservedGeneration)
}

// TestConditionNames: those that Cluster API mirrors are named as it expects.
func TestConditionNames(t *testing.T) {
	t.Parallel()
	assert.Equal(t, "Available", controlplanev1.AvailableCondition)
	assert.Equal(t, "RollingOut", controlplanev1.RollingOutCondition)
	assert.Equal(t, "ScalingUp", controlplanev1.ScalingUpCondition)
	assert.Equal(t, "ScalingDown", controlplanev1.ScalingDownCondition)
	assert.Equal(t, "Paused", controlplanev1.PausedCondition)
	assert.Equal(t, "Deleting", controlplanev1.DeletingCondition)
}
