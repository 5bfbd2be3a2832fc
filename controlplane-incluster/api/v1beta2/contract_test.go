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

// TestContract checks the paths and types of the fields that Cluster API reads and writes.
func TestContract(t *testing.T) {
	t.Parallel()
	controlPlane := definition(t, "k0smotroncontrolplanes")
	crds.Check(t, controlPlane)
	crds.Check(t, definition(t, "k0smotroncontrolplanetemplates"))
	crds.Check(t, definition(t, "k0smotronbackups"))
	crds.Check(t, definition(t, "k0smotronrestores"))
	crds.CheckControlPlane(t, controlPlane)
	crds.CheckFields(t, controlPlane, map[string]string{
		"spec.controlPlaneEndpoint.host":     "string",
		"spec.controlPlaneEndpoint.port":     "integer",
		"status.externalManagedControlPlane": "boolean",
	})
	assert.Equal(t, []string{"k0smcp"}, controlPlane.Spec.Names.ShortNames)
}

func TestTemplateHasNoTopologyFields(t *testing.T) {
	t.Parallel()
	template := crds.Fields(definition(t, "k0smotroncontrolplanetemplates"))["spec.template"]
	assert.Contains(t, template.Properties, "metadata")
	for _, field := range []string{"replicas", "controlPlaneEndpoint"} {
		assert.NotContains(t, template.Properties["spec"].Properties, field)
	}
	controlPlane := crds.Fields(definition(t, "k0smotroncontrolplanes"))["spec"]
	for name := range template.Properties["spec"].Properties {
		assert.Contains(t, controlPlane.Properties, name, "every template field must exist on the control plane")
	}
}

// A schema default is stored as if the user had set it, and a template's defaults are copied to its control planes. Only
// replicas has one, because the scale subresource reads the stored field.
func TestDefaults(t *testing.T) {
	t.Parallel()
	for plural, want := range map[string]map[string]string{
		"k0smotroncontrolplanes": {"spec.replicas": "1"}, "k0smotroncontrolplanetemplates": {},
	} {
		found := crds.Defaults(definition(t, plural))
		maps.DeleteFunc(found, func(_, value string) bool { return value == `""` }) // From corev1.LocalObjectReference.
		assert.Equal(t, want, found)
	}
}

// Server-side apply would take ownership of any empty field that is serialized.
func TestMarshal_OmitsEmptyFields(t *testing.T) {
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

func TestMarshal_KeepsZeroReplicaCounts(t *testing.T) {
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

// Cluster API looks up these conditions by name.
func TestConditionNames(t *testing.T) {
	t.Parallel()
	assert.Equal(t, "Available", controlplanev1.AvailableCondition)
	assert.Equal(t, "RollingOut", controlplanev1.RollingOutCondition)
	assert.Equal(t, "ScalingUp", controlplanev1.ScalingUpCondition)
	assert.Equal(t, "ScalingDown", controlplanev1.ScalingDownCondition)
	assert.Equal(t, "Paused", controlplanev1.PausedCondition)
	assert.Equal(t, "Deleting", controlplanev1.DeletingCondition)
}
