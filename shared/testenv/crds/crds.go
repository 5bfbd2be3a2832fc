// SPDX-License-Identifier: Apache-2.0

// Package crds provides test helpers that check CRDs against the requirements of the API server and Cluster API.
package crds

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/validation"
	"sigs.k8s.io/yaml"
)

// Read returns the CRDs in a directory, keyed by plural name.
func Read(t testing.TB, dir string) map[string]*apiextensionsv1.CustomResourceDefinition {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "*.yaml"))
	require.NoError(t, err)
	require.NotEmpty(t, files)
	definitions := map[string]*apiextensionsv1.CustomResourceDefinition{}
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		crd := &apiextensionsv1.CustomResourceDefinition{}
		require.NoError(t, yaml.UnmarshalStrict(text, crd))
		definitions[crd.Spec.Names.Plural] = crd
	}
	return definitions
}

// Check runs the API server's CRD validation, including CEL cost limits, and checks the conventions of Cluster API and
// clusterctl.
func Check(t testing.TB, crd *apiextensionsv1.CustomResourceDefinition) {
	t.Helper()
	internal := &apiextensions.CustomResourceDefinition{}
	require.NoError(t,
		apiextensionsv1.Convert_v1_CustomResourceDefinition_To_apiextensions_CustomResourceDefinition(crd, internal, nil))
	internal.Status.StoredVersions = []string{"v1beta2"}
	assert.Empty(t, validation.ValidateCustomResourceDefinition(t.Context(), internal))

	assert.Equal(t, crd.Spec.Names.Plural+"."+crd.Spec.Group, crd.Name)
	assert.Equal(t, "v1beta2", crd.Labels["cluster.x-k8s.io/v1beta2"])
	assert.Contains(t, crd.Labels, "clusterctl.cluster.x-k8s.io", "clusterctl move skips kinds without this label")
	assert.Contains(t, crd.Spec.Names.Categories, "cluster-api")
	assert.Equal(t, apiextensionsv1.NamespaceScoped, crd.Spec.Scope)
	require.Len(t, crd.Spec.Versions, 1)
	assert.Equal(t, "v1beta2", crd.Spec.Versions[0].Name)
	assert.NotEmpty(t, crd.Spec.Versions[0].AdditionalPrinterColumns)
}

// CheckControlPlane checks that a CRD has the fields and subresources of Cluster API's control plane contract.
func CheckControlPlane(t testing.TB, crd *apiextensionsv1.CustomResourceDefinition) {
	t.Helper()
	CheckFields(t, crd, map[string]string{
		"spec.version":  "string",
		"spec.replicas": "integer",
		"status.initialization.controlPlaneInitialized": "boolean",
		"status.selector":                        "string",
		"status.replicas":                        "integer",
		"status.readyReplicas":                   "integer",
		"status.availableReplicas":               "integer",
		"status.upToDateReplicas":                "integer",
		"status.version":                         "string",
		"status.versions[].version":              "string",
		"status.versions[].replicas":             "integer",
		"status.conditions[].type":               "string",
		"status.conditions[].observedGeneration": "integer",
		"status.observedGeneration":              "integer",
	})
	subresources := crd.Spec.Versions[0].Subresources
	require.NotNil(t, subresources.Scale)
	assert.Equal(t, apiextensionsv1.CustomResourceSubresourceScale{
		SpecReplicasPath:   ".spec.replicas",
		StatusReplicasPath: ".status.replicas",
		LabelSelectorPath:  new(".status.selector"),
	}, *subresources.Scale)
	assert.NotNil(t, subresources.Status)
}

// CheckFields checks that each field path has the given OpenAPI type.
func CheckFields(t testing.TB, crd *apiextensionsv1.CustomResourceDefinition, types map[string]string) {
	t.Helper()
	fields := Fields(crd)
	for path, want := range types {
		assert.Equal(t, want, fields[path].Type, path)
	}
}

// Fields returns the schema of every field, keyed by a path such as status.versions[].version. "{}" denotes the values
// of a map, and "" is the root.
func Fields(crd *apiextensionsv1.CustomResourceDefinition) map[string]apiextensionsv1.JSONSchemaProps {
	fields := map[string]apiextensionsv1.JSONSchemaProps{}
	collect("", *crd.Spec.Versions[0].Schema.OpenAPIV3Schema, fields)
	return fields
}

func collect(path string, schema apiextensionsv1.JSONSchemaProps, into map[string]apiextensionsv1.JSONSchemaProps) {
	into[path] = schema
	for name, property := range schema.Properties {
		collect(strings.TrimPrefix(path+"."+name, "."), property, into)
	}
	if schema.Items != nil && schema.Items.Schema != nil {
		collect(path+"[]", *schema.Items.Schema, into)
	}
	if schema.AdditionalProperties != nil && schema.AdditionalProperties.Schema != nil {
		collect(path+"{}", *schema.AdditionalProperties.Schema, into)
	}
}

// Defaults returns the schema's default values as JSON, keyed by field path.
func Defaults(crd *apiextensionsv1.CustomResourceDefinition) map[string]string {
	defaults := map[string]string{}
	for path, field := range Fields(crd) {
		if field.Default != nil {
			defaults[path] = string(field.Default.Raw)
		}
	}
	return defaults
}
