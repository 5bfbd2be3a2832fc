// SPDX-License-Identifier: Apache-2.0

package dist

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/k0smotron/k0smotron/e2e/monitoring"
)

// A chart has the value unsafePatchesValue only if its manager has the flag.
const (
	unsafePatchesValue = "allowUnsafePatches"
	unsafePatchesFlag  = "--allow-unsafe-patches="
)

// podValue is a chart value that replaces the field of the same name in the manager's pod spec.
type podValue struct {
	// empty is the default if the manifests do not set the field.
	empty  any
	schema map[string]any
}

func podValues() map[string]podValue {
	secret := object(map[string]any{"name": ofType("string")})
	return map[string]podValue{
		"imagePullSecrets": {[]any{}, described("Secrets for pulling the manager image.", arrayOf(secret))},
		"nodeSelector":     {map[string]any{}, described("Node selector of the manager pods.", stringMap())},
		"affinity":         {map[string]any{}, described("Affinity of the manager pods.", ofType("object"))},
		"tolerations":      {[]any{}, described("Tolerations of the manager pods.", arrayOf(ofType("object")))},
		"topologySpreadConstraints": {[]any{}, described("Topology spread constraints of the manager pods.",
			arrayOf(ofType("object")))},
		"priorityClassName": {"", described("PriorityClass of the manager pods.", ofType("string"))},
	}
}

// podSpecOf returns the pod spec of the first Deployment, without copying it.
func podSpecOf(objects []*unstructured.Unstructured) map[string]any {
	for _, candidate := range objects {
		field, _, _ := unstructured.NestedFieldNoCopy(candidate.Object, "spec", "template", "spec")
		if spec, ok := field.(map[string]any); ok && candidate.GetKind() == "Deployment" {
			return spec
		}
	}
	return map[string]any{}
}

// newValues takes the defaults of the chart's values from the manifests.
func newValues(p Provider, manifests Manifests) (map[string]any, error) {
	manager, err := managerOf(manifests.Objects)
	if err != nil {
		return nil, err
	}
	resources, ok := manager["resources"].(map[string]any)
	if !ok {
		return nil, errors.New("reading resources: the manager's container has none")
	}
	values := map[string]any{
		"namespace": p.Product,
		"image":     map[string]any{"repository": p.ImageRepository(), "tag": manifests.Version},
		"replicas":  1,
		"resources": resources,
		"extraArgs": []any{},

		"podLabels":      map[string]any{},
		"podAnnotations": map[string]any{},

		podMonitorValue:     monitoringDefaults(),
		prometheusRuleValue: monitoringDefaults(),
	}
	if args, _ := manager["args"].([]any); slices.Contains(args, any(unsafePatchesFlag+"false")) {
		values[unsafePatchesValue] = false
	}
	if p.Product == monitoring.Hosted {
		values[shardsValue] = []any{}
		values[componentPodMonitorValue] = monitoringDefaults()
	}
	if manifests.InPlace != nil {
		values[inPlaceValue] = map[string]any{"enabled": false, "extraArgs": []any{}}
	}
	pod := podSpecOf(manifests.Objects)
	for name, value := range podValues() {
		values[name] = value.empty
		if field, found := pod[name]; found {
			values[name] = field
		}
	}
	return values, nil
}

// valuesSchema returns the chart's JSON schema. It rejects misspelled values, which Helm would otherwise ignore.
func valuesSchema(values map[string]any) ([]byte, error) {
	quantities := map[string]any{
		"type":                 "object",
		"additionalProperties": map[string]any{"type": []string{"string", "number"}},
	}
	properties := map[string]any{
		"namespace": described("Namespace of the provider. The chart creates it unless it is the release namespace.",
			map[string]any{"type": "string", "pattern": "^[a-z0-9]([-a-z0-9]*[a-z0-9])?$", "maxLength": 63}),
		"image": described("Image of the manager.", object(map[string]any{
			"repository": map[string]any{"type": "string", "minLength": 1},
			"tag":        map[string]any{"type": "string", "minLength": 1},
		})),
		"replicas": described("Number of manager replicas. Only the elected leader reconciles.",
			map[string]any{"type": "integer", "minimum": 0}),
		"resources": described("Resources of the manager.", map[string]any{
			"type":                 "object",
			"additionalProperties": false,
			"properties": map[string]any{
				"limits":   quantities,
				"requests": quantities,
				"claims":   map[string]any{"type": "array"},
			},
		}),
		"extraArgs": described("Additional manager flags. They override the default flags.", arrayOf(ofType("string"))),
		"global":    ofType("object"),

		"podLabels":      described("Additional labels of the manager pods and their Deployment.", stringMap()),
		"podAnnotations": described("Annotations of the manager pods.", stringMap()),

		podMonitorValue:     monitoringSchema("Scrapes the provider's metrics."),
		prometheusRuleValue: monitoringSchema("Installs the provider's alerts."),
	}
	for name, value := range podValues() {
		properties[name] = value.schema
	}
	if _, found := values[unsafePatchesValue]; found {
		properties[unsafePatchesValue] = described(
			"Allows host access, ServiceAccount tokens and externalIPs in control planes.", ofType("boolean"))
	}
	if _, found := values[componentPodMonitorValue]; found {
		properties[componentPodMonitorValue] = monitoringSchema("Scrapes the hosted control planes in all namespaces.")
	}
	if _, found := values[shardsValue]; found {
		properties[shardsValue] = shardsSchema()
	}
	if _, found := values[inPlaceValue]; found {
		properties[inPlaceValue] = inPlaceSchema()
	}
	schema := object(properties)
	schema["$schema"] = "http://json-schema.org/draft-07/schema#"
	text, err := json.MarshalIndent(schema, "", "  ")
	if err != nil {
		return nil, fmt.Errorf("writing schema of values: %w", err)
	}
	return append(text, '\n'), nil
}

func object(properties map[string]any) map[string]any {
	return map[string]any{"type": "object", "additionalProperties": false, "properties": properties}
}

func ofType(name string) map[string]any { return map[string]any{"type": name} }

func stringMap() map[string]any {
	return map[string]any{"type": "object", "additionalProperties": ofType("string")}
}

func arrayOf(items map[string]any) map[string]any {
	return map[string]any{"type": "array", "items": items}
}

func described(text string, schema map[string]any) map[string]any {
	schema["description"] = text
	return schema
}
