// SPDX-License-Identifier: Apache-2.0

package dist

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"
)

// KeepAnnotation prevents Helm from deleting the CRDs, and with them every cluster, when a chart is uninstalled. It is the
// only difference between a chart and the kustomize output.
const KeepAnnotation = "helm.sh/resource-policy"

// Chart is an in-memory Helm chart.
type Chart struct {
	// Name is the chart's name.
	Name string
	// Files maps slash-separated paths to their contents.
	Files map[string][]byte
}

// NewChart generates a provider's chart from its manifests.
func NewChart(p Provider, manifests Manifests) (Chart, error) {
	values, err := newValues(p, manifests)
	if err != nil {
		return Chart{}, err
	}
	chart := Chart{Name: p.Product, Files: map[string][]byte{".helmignore": []byte(generated + "*.orig\n")}}
	if err = chart.addYAML("Chart.yaml", chartMetadata(p, manifests.Version)); err != nil {
		return Chart{}, err
	}
	if err = chart.addYAML("values.yaml", values); err != nil {
		return Chart{}, err
	}
	schema, err := valuesSchema(values)
	if err != nil {
		return Chart{}, err
	}
	chart.Files["values.schema.json"] = schema
	if err := errors.Join(chart.addMonitoring(p), chart.addInPlace(p, manifests)); err != nil {
		return Chart{}, err
	}
	if err := chart.addTemplates(p, manifests); err != nil {
		return Chart{}, err
	}
	chart.addShards(p)
	return chart, nil
}

const generated = "# SPDX-License-Identifier: Apache-2.0\n# Generated from config/default by `make chart`. Do not edit.\n"

func (c Chart) addYAML(name string, value any) error {
	text, err := yaml.Marshal(value)
	if err != nil {
		return fmt.Errorf("writing %s of chart %s: %w", name, c.Name, err)
	}
	c.Files[name] = append([]byte(generated), text...)
	return nil
}

// addOptional adds a template that is rendered only if <value>.enabled is true.
func (c Chart) addOptional(value, text string) {
	c.Files["templates/"+strings.ToLower(value)+".yaml"] = fmt.Appendf(nil,
		"%s{{- if .Values.%s.enabled }}\n%s{{- end }}\n", generated, value, text)
}

func chartMetadata(p Provider, version string) map[string]any {
	return map[string]any{
		"apiVersion":  "v2",
		"name":        p.Product,
		"description": p.Summary,
		"type":        "application",
		"version":     ChartVersion(version),
		"appVersion":  version,
		"home":        "https://github.com/k0smotron/k0smotron",
		// Helm copies the first source to the annotation that links a ghcr.io package to its repository.
		"sources": []string{"https://github.com/k0smotron/k0smotron"},
	}
}

// ChartVersion returns the version in Helm's format, without the leading v.
func ChartVersion(version string) string { return strings.TrimPrefix(version, "v") }

// addTemplates adds one template per kind, and one per CRD.
func (c Chart) addTemplates(p Provider, manifests Manifests) error {
	byFile := map[string][]*unstructured.Unstructured{}
	for _, object := range manifests.Objects {
		name := templateName(object)
		byFile[name] = append(byFile[name], object)
	}
	for _, name := range slices.Sorted(maps.Keys(byFile)) {
		var text strings.Builder
		text.WriteString(generated)
		for _, object := range byFile[name] {
			template, err := newTemplate(p, manifests.Version, object)
			if err != nil {
				return fmt.Errorf("writing template of %s %s: %w", object.GetKind(), object.GetName(), err)
			}
			text.WriteString(template)
		}
		c.Files["templates/"+name] = []byte(text.String())
	}
	return nil
}

func templateName(object *unstructured.Unstructured) string {
	if object.GetKind() == "CustomResourceDefinition" {
		return "crds/" + object.GetName() + ".yaml"
	}
	return strings.ToLower(object.GetKind()) + ".yaml"
}
