// SPDX-License-Identifier: Apache-2.0

package dist

import (
	"fmt"
	"regexp"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"
)

// These placeholders are inserted into an object before it is serialized, and then replaced with template actions.
const (
	namespaceMark = "k0smotronChartNamespace"
	imageMark     = "k0smotronChartImage"
	replicasMark  = "k0smotronChartReplicas"
	extraArgsMark = "k0smotronChartExtraArgs"
	// podLabelsMark is the key of a label, and podAnnotationsMark stands for all annotations.
	podLabelsMark      = "k0smotronChartPodLabels"
	podAnnotationsMark = "k0smotronChartPodAnnotations"
	// fieldMark stands for the chart value that has the same name as the field. An empty value omits the field.
	fieldMark = "k0smotronChartField"
)

// newTemplate converts an object into one YAML document of a Helm template.
func newTemplate(p Provider, version string, object *unstructured.Unstructured) (string, error) {
	marked := marker{namespace: p.Product, image: p.ImageRepository() + ":" + version}.mark(object)
	text, err := yaml.Marshal(marked.Object)
	if err != nil {
		return "", fmt.Errorf("writing YAML: %w", err)
	}
	document := "---\n" + toActions(string(text))
	if object.GetKind() == "Namespace" {
		// The release namespace already exists, for example through `helm install --create-namespace`.
		document = "{{- if ne .Values.namespace .Release.Namespace }}\n" + document + "{{- end }}\n"
	}
	return document, nil
}

// marker inserts placeholders into the fields that chart values control.
type marker struct{ namespace, image string }

func (m marker) mark(object *unstructured.Unstructured) *unstructured.Unstructured {
	marked := object.DeepCopy()
	switch marked.GetKind() {
	case "Namespace":
		marked.SetName(namespaceMark)
	case "CustomResourceDefinition":
		annotations := marked.GetAnnotations()
		if annotations == nil {
			annotations = map[string]string{}
		}
		annotations[KeepAnnotation] = "keep"
		marked.SetAnnotations(annotations)
	case "Deployment":
		markDeployment(marked)
	}
	marked.Object, _ = m.value("", marked.Object).(map[string]any)
	return marked
}

func markDeployment(deployment *unstructured.Unstructured) {
	if spec, ok := deployment.Object["spec"].(map[string]any); ok {
		spec["replicas"] = replicasMark
	}
	// newValues has already verified that the manager container exists.
	if manager, err := managerOf([]*unstructured.Unstructured{deployment}); err == nil {
		manager["resources"] = fieldMark
		args, _ := manager["args"].([]any)
		manager["args"] = append(args, extraArgsMark)
	}
	// These calls fail only if a parent field is not a map.
	_ = unstructured.SetNestedField(deployment.Object, "", "metadata", "labels", podLabelsMark)
	_ = unstructured.SetNestedField(deployment.Object, "", "spec", "template", "metadata", "labels", podLabelsMark)
	_ = unstructured.SetNestedField(deployment.Object, podAnnotationsMark, "spec", "template", "metadata", "annotations")
	pod := podSpecOf([]*unstructured.Unstructured{deployment})
	for name := range podValues() {
		pod[name] = fieldMark
	}
}

// value recursively inserts placeholders into the strings of the field named key.
func (m marker) value(key string, value any) any {
	switch v := value.(type) {
	case map[string]any:
		for k := range v {
			v[k] = m.value(k, v[k])
		}
	case []any:
		for i := range v {
			v[i] = m.value(key, v[i])
		}
	case string:
		return m.text(key, v)
	}
	return value
}

// text replaces references to the namespace and the image. Object names have the namespace as a prefix and must not change.
func (m marker) text(key, text string) string {
	if key == "namespace" && text == m.namespace {
		return namespaceMark
	}
	if key == "cert-manager.io/inject-ca-from" || key == "runtime.cluster.x-k8s.io/inject-ca-from-secret" {
		if name, found := strings.CutPrefix(text, m.namespace+"/"); found {
			return namespaceMark + "/" + name
		}
	}
	text = strings.ReplaceAll(text, "."+m.namespace+".svc", "."+namespaceMark+".svc")
	return strings.ReplaceAll(text, m.image, imageMark)
}

var (
	fieldLine          = regexp.MustCompile(`(?m)^( *)(\w+): ` + fieldMark + `$`)
	podLabelsLine      = regexp.MustCompile(`(?m)^( *)` + podLabelsMark + `: ""$`)
	podAnnotationsLine = regexp.MustCompile(`(?m)^( *)annotations: ` + podAnnotationsMark + `$`)
	extraArgsLine      = regexp.MustCompile(`(?m)^( *)- ` + extraArgsMark + `$`)
)

// toActions escapes literal template delimiters and replaces the placeholders with template actions.
func toActions(text string) string {
	text = strings.ReplaceAll(text, "{{", `{{ "{{" }}`)
	text = strings.ReplaceAll(text, "namespace: "+namespaceMark+"\n", "namespace: {{ .Values.namespace | quote }}\n")
	text = strings.ReplaceAll(text, "  name: "+namespaceMark+"\n", "  name: {{ .Values.namespace | quote }}\n")
	text = strings.ReplaceAll(text, namespaceMark, "{{ .Values.namespace }}")
	text = strings.ReplaceAll(text, imageMark, "{{ .Values.image.repository }}:{{ .Values.image.tag }}")
	text = strings.ReplaceAll(text, replicasMark, "{{ .Values.replicas }}")
	text = strings.ReplaceAll(text, unsafePatchesFlag+"false", unsafePatchesFlag+"{{ .Values."+unsafePatchesValue+" }}")
	text = extraArgsLine.ReplaceAllString(text, "${1}{{- range .Values.extraArgs }}\n${1}- {{ quote . }}\n${1}{{- end }}")
	text = podLabelsLine.ReplaceAllString(text,
		"${1}{{- range $$key, $$value := .Values.podLabels }}\n${1}{{ quote $$key }}: {{ quote $$value }}\n${1}{{- end }}")
	text = podAnnotationsLine.ReplaceAllString(text,
		"${1}{{- with .Values.podAnnotations }}\n${1}annotations: {{ toJson . }}\n${1}{{- end }}")
	return fieldLine.ReplaceAllStringFunc(text, func(line string) string {
		match := fieldLine.FindStringSubmatch(line)
		indent, name := match[1], match[2]
		return fmt.Sprintf("%[1]s{{- with .Values.%[2]s }}\n%[1]s%[2]s: {{- toYaml . | nindent %[3]d }}\n%[1]s{{- end }}",
			indent, name, len(indent)+2)
	})
}
