// SPDX-License-Identifier: Apache-2.0

package v1beta2_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// templateMetadata lists template metadata and the expected error. An empty message means that the metadata is valid.
var templateMetadata = map[string]struct{ metadata, message string }{
	"Labels":   {metadata: `labels: {team: zoo, example.org/Team_1: "", cluster.x-k8s.io/pool: a, k0smotron.io/a: b}`},
	"NoLabels": {metadata: `labels: {}`},
	"Empty":    {metadata: `{}`},
	"LongestLabel": {
		metadata: `labels: {` + longDomain + `/` + strings.Repeat("a", 63) + `: ` + strings.Repeat("b", 63) + `}`,
	},
	"Annotations": {
		metadata: `annotations: {example.org/a: "anything\nat all", Example.org/A: b, cluster.x-k8s.io/c: d}`,
	},
	"LongestAnnotations": {
		metadata: `annotations: {` + longAnnotations + `}`,
	},
	"Both": {metadata: `{labels: {a: b}, annotations: {c: d}}`},

	"OtherField":         {`generateName: a`, `unknown field "spec.template.metadata.generateName"`},
	"Name":               {`name: a`, "remove name, namespace and finalizers"},
	"Namespace":          {`{labels: {a: b}, namespace: a}`, "remove name, namespace and finalizers"},
	"Finalizers":         {`finalizers: []`, "remove name, namespace and finalizers"},
	"LabelKeySpace":      {`labels: {"a b": c}`, "label keys must be qualified names"},
	"LabelKeyEmpty":      {`labels: {"": c}`, "label keys must be qualified names"},
	"LabelKeyLong":       {`labels: {` + strings.Repeat("a", 64) + `: c}`, "label keys must be qualified names"},
	"LabelTwoSlashes":    {`labels: {a/b/c: d}`, "label keys must be qualified names"},
	"LabelNameMissing":   {`labels: {a/: d}`, "label keys must be qualified names"},
	"LabelDomainMissing": {`labels: {/a: d}`, "label keys must be qualified names"},
	"LabelDomainDots":    {`labels: {a..b/c: d}`, "label keys must be qualified names"},
	"LabelDomainDash":    {`labels: {a-.b/c: d}`, "label keys must be qualified names"},
	"LabelDomainLong":    {`labels: {` + longDomain + `a/c: d}`, "label keys must be qualified names"},
	"LabelDomainUpper":   {`labels: {Example.org/c: d}`, "label keys must be qualified names"},
	"LabelValueSpace":    {`labels: {a: "b c"}`, "labels.a in body should match"},
	"LabelValueDash":     {`labels: {a: b-}`, "labels.a in body should match"},
	"LabelValueLong":     {`labels: {a: ` + strings.Repeat("b", 64) + `}`, "labels.a: Too long"},
	"AnnotationKeySpace": {`annotations: {"a b": c}`, "annotation keys must be qualified names"},
	"AnnotationDots":     {`annotations: {a..b/c: d}`, "annotation keys must be qualified names"},
	"AnnotationLong":     {`annotations: {` + longDomain + `a/c: d}`, "annotation keys must be qualified names"},
	"AnnotationsTooLong": {
		`annotations: {` + longAnnotations + `, e: ""}`,
		"annotations must not exceed 256 KiB in total",
	},
	"AnnotationsMultibyte": {
		`annotations: {` + strings.Replace(longAnnotations, "b: b", "b: €", 1) + `}`,
		"annotations must not exceed 256 KiB in total",
	},
}

// Labels and annotations are rejected on a template exactly if the API server would reject them on a config.
func TestTemplateMetadata_MatchesAPIServerValidation(t *testing.T) {
	t.Parallel()
	namespace := env.Namespace(t)
	for name, test := range templateMetadata {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			metadata := parse(t, test.metadata)
			tmpl := template(t, namespace, name, "{}")
			require.NoError(t, unstructured.SetNestedMap(tmpl.Object, metadata, "spec", "template", "metadata"))
			err := env.Client.Create(t.Context(), tmpl, strict)
			if test.message == "" {
				require.NoError(t, err)
				require.NoError(t, env.Client.Create(t.Context(), withMetadata(t, namespace, name, metadata), strict))
				return
			}
			require.Error(t, err)
			require.True(t, apierrors.IsInvalid(err) || apierrors.IsBadRequest(err), "%v", err)
			assert.Contains(t, err.Error(), test.message)
			if strings.HasPrefix(name, "Label") || strings.HasPrefix(name, "Annotation") {
				err = env.Client.Create(t.Context(), withMetadata(t, namespace, name, metadata), strict)
				assert.True(t, apierrors.IsInvalid(err), "the metadata must also be invalid on a config: %v", err)
			}
		})
	}
}

// withMetadata returns a config with the labels and annotations of a template.
func withMetadata(t *testing.T, namespace, name string, metadata map[string]any) *unstructured.Unstructured {
	t.Helper()
	result := config(t, namespace, name, "{}")
	labels, _, err := unstructured.NestedStringMap(metadata, "labels")
	require.NoError(t, err)
	result.SetLabels(labels)
	annotations, _, err := unstructured.NestedStringMap(metadata, "annotations")
	require.NoError(t, err)
	result.SetAnnotations(annotations)
	return result
}

func TestTemplateMetadata_IsValidatedOnUpdate(t *testing.T) {
	t.Parallel()
	tmpl := template(t, env.Namespace(t), "changed", "{}")
	require.NoError(t, unstructured.SetNestedField(tmpl.Object, "b", "spec", "template", "metadata", "labels", "a"))
	require.NoError(t, env.Client.Create(t.Context(), tmpl, strict))
	require.NoError(t, unstructured.SetNestedField(tmpl.Object, "b c", "spec", "template", "metadata", "labels", "a"))
	assert.True(t, apierrors.IsInvalid(env.Client.Update(t.Context(), tmpl, strict)))
	unstructured.RemoveNestedField(tmpl.Object, "spec", "template", "metadata")
	require.NoError(t, env.Client.Update(t.Context(), tmpl, strict))
}
