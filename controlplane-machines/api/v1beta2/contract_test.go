// SPDX-License-Identifier: Apache-2.0

package v1beta2_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/testenv/crds"
)

const (
	controlPlanes = "k0scontrolplanes"
	templates     = "k0scontrolplanetemplates"
)

func definition(t *testing.T, plural string) *apiextensionsv1.CustomResourceDefinition {
	t.Helper()
	return crds.Read(t, "../../config/crd/bases")[plural]
}

func TestCRDs_SatisfyContract(t *testing.T) {
	t.Parallel()
	controlPlane := definition(t, controlPlanes)
	crds.Check(t, controlPlane)
	crds.Check(t, definition(t, templates))
	crds.CheckControlPlane(t, controlPlane)
	crds.CheckFields(t, controlPlane, map[string]string{
		"spec.rollout.after":                                                "string",
		"spec.machineTemplate.metadata.labels":                              "object",
		"spec.machineTemplate.metadata.annotations":                         "object",
		"spec.machineTemplate.spec.infrastructureRef.apiGroup":              "string",
		"spec.machineTemplate.spec.infrastructureRef.kind":                  "string",
		"spec.machineTemplate.spec.infrastructureRef.name":                  "string",
		"spec.machineTemplate.spec.readinessGates[].conditionType":          "string",
		"spec.machineTemplate.spec.readinessGates[].polarity":               "string",
		"spec.machineTemplate.spec.deletion.nodeDrainTimeoutSeconds":        "integer",
		"spec.machineTemplate.spec.deletion.nodeVolumeDetachTimeoutSeconds": "integer",
		"spec.machineTemplate.spec.deletion.nodeDeletionTimeoutSeconds":     "integer",
		"spec.machineTemplate.spec.taints[].key":                            "string",
		"spec.machineTemplate.spec.taints[].value":                          "string",
		"spec.machineTemplate.spec.taints[].effect":                         "string",
		"spec.machineTemplate.spec.taints[].propagation":                    "string",
	})
	assert.NotContains(t, crds.Fields(controlPlane), "status.externalManagedControlPlane",
		"this control plane has Machines")
	assert.Equal(t, []string{"k0scp"}, controlPlane.Spec.Names.ShortNames)
}

func TestTemplateHasNoTopologyFields(t *testing.T) {
	t.Parallel()
	fields := crds.Fields(definition(t, templates))
	template := fields["spec.template"]
	assert.Contains(t, template.Properties, "metadata")
	assert.NotContains(t, template.Properties["spec"].Properties, "replicas")
	assert.NotContains(t, template.Properties["spec"].Properties, "restoreFrom")
	machines := fields["spec.template.spec.machineTemplate"]
	assert.NotContains(t, machines.Properties, "infrastructureRef")
	assert.NotContains(t, machines.Properties["spec"].Properties, "infrastructureRef")

	full := crds.Fields(definition(t, controlPlanes))["spec"]
	for name := range template.Properties["spec"].Properties {
		assert.Contains(t, full.Properties, name, "every template field exists in the control plane")
	}
	fullMachines := full.Properties["machineTemplate"].Properties["spec"]
	for name := range machines.Properties["spec"].Properties {
		assert.Contains(t, fullMachines.Properties, name)
	}
}

// TestCRDs_HaveOnlyRequiredDefaults guards against new schema defaults, which cannot be distinguished from user input
// later. The scale subresource needs replicas, and updateStrategy must be persisted. A default in a template would be
// copied into every control plane.
func TestCRDs_HaveOnlyRequiredDefaults(t *testing.T) {
	t.Parallel()
	assert.Equal(t, map[string]string{"spec.replicas": "1", "spec.updateStrategy": `"Recreate"`},
		crds.Defaults(definition(t, controlPlanes)))
	assert.Empty(t, crds.Defaults(definition(t, templates)))
}

// TestTypes_OmitEmptyFields ensures that server-side apply does not claim unset fields.
func TestTypes_OmitEmptyFields(t *testing.T) {
	t.Parallel()
	object := &controlplanev1.K0sControlPlane{}
	object.Spec.Version = "v1.36.3+k0s.2"
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(object)
	require.NoError(t, err)
	assert.Equal(t, map[string]any{"version": "v1.36.3+k0s.2"}, fields["spec"])
	assert.NotContains(t, fields, "status")

	template := &controlplanev1.K0sControlPlaneTemplate{}
	fields, err = runtime.DefaultUnstructuredConverter.ToUnstructured(template)
	require.NoError(t, err)
	assert.NotContains(t, fields, "spec")
}

func TestStatus_SerializesZeroCounts(t *testing.T) {
	t.Parallel()
	object := &controlplanev1.K0sControlPlane{}
	object.Status.Replicas, object.Status.ReadyReplicas = new(int32(0)), new(int32(0))
	object.Status.AvailableReplicas, object.Status.UpToDateReplicas = new(int32(0)), new(int32(0))
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(object)
	require.NoError(t, err)
	for _, counter := range []string{"replicas", "readyReplicas", "availableReplicas", "upToDateReplicas"} {
		count, found, err := unstructured.NestedInt64(fields, "status", counter)
		require.NoError(t, err)
		assert.True(t, found, counter)
		assert.Zero(t, count)
	}
}

func TestAccessors(t *testing.T) {
	t.Parallel()
	object := &controlplanev1.K0sControlPlane{}
	assert.False(t, object.Initialized())
	object.Status.Initialization.ControlPlaneInitialized = new(false)
	assert.False(t, object.Initialized())
	object.Status.Initialization.ControlPlaneInitialized = new(true)
	assert.True(t, object.Initialized())
	assert.Equal(t, int32(1), object.DesiredReplicas())
	object.Spec.Replicas = new(int32(3))
	assert.Equal(t, int32(3), object.DesiredReplicas())
	object.SetConditions([]metav1.Condition{{Type: clusterv1.AvailableCondition}})
	assert.Len(t, object.GetConditions(), 1)
	object.SetObservedGeneration(7)
	assert.Equal(t, int64(7), object.Status.ObservedGeneration)
}

func TestConditions_MatchKubeadmControlPlane(t *testing.T) {
	t.Parallel()
	for want, got := range map[string]string{
		"Available": controlplanev1.AvailableCondition, "Initialized": controlplanev1.InitializedCondition,
		"CertificatesAvailable":         controlplanev1.CertificatesAvailableCondition,
		"EtcdClusterHealthy":            controlplanev1.EtcdClusterHealthyCondition,
		"ControlPlaneComponentsHealthy": controlplanev1.ControlPlaneComponentsHealthyCondition,
		"MachinesReady":                 controlplanev1.MachinesReadyCondition,
		"MachinesUpToDate":              controlplanev1.MachinesUpToDateCondition,
		"RollingOut":                    controlplanev1.RollingOutCondition,
		"ScalingUp":                     controlplanev1.ScalingUpCondition,
		"ScalingDown":                   controlplanev1.ScalingDownCondition,
		"Deleting":                      controlplanev1.DeletingCondition,
		"Paused":                        controlplanev1.PausedCondition,
	} {
		assert.Equal(t, want, got)
	}
}
