// SPDX-License-Identifier: Apache-2.0

package dist

import (
	"fmt"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/k0smotron/k0smotron/e2e/monitoring"
)

// Chart values that add objects for the Prometheus Operator.
const podMonitorValue, prometheusRuleValue = "podMonitor", "prometheusRule"

// componentPodMonitorValue is separate from podMonitorValue because tenants control the pods that it scrapes.
const componentPodMonitorValue = "componentPodMonitor"

// metricsReader is the identity with which Prometheus scrapes a manager. A PodMonitor can only read a token from a Secret.
const metricsReader = `---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: NAME
  namespace: {{ .Values.namespace | quote }}
automountServiceAccountToken: false
---
apiVersion: v1
kind: Secret
metadata:
  name: NAME
  namespace: {{ .Values.namespace | quote }}
  annotations:
    kubernetes.io/service-account.name: NAME
type: kubernetes.io/service-account-token
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: NAME
rules:
- nonResourceURLs: [/metrics]
  verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: NAME
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: NAME
subjects:
- kind: ServiceAccount
  name: NAME
  namespace: {{ .Values.namespace | quote }}
`

const operatorObjectHeader = `---
apiVersion: monitoring.coreos.com/v1
kind: %s
metadata:
  name: %s
  namespace: {{ .Values.namespace | quote }}
  labels: {{- toYaml .Values.%s.labels | nindent 4 }}
`

// addMonitoring adds the templates for the Prometheus Operator, which are disabled by default.
func (c Chart) addMonitoring(p Provider) error {
	type operatorObject struct {
		value, kind, name string
		spec              any
	}
	reader := p.Product + "-metrics-reader"
	objects := []operatorObject{
		{prometheusRuleValue, "PrometheusRule", p.Product, monitoring.Rules(p.Product)},
		{podMonitorValue, "PodMonitor", p.Product, monitoring.ManagerMonitor(p.Product, reader)},
	}
	if p.Product == monitoring.Hosted {
		objects = append(objects,
			operatorObject{componentPodMonitorValue, "PodMonitor", monitoring.Components, monitoring.ComponentMonitor()})
	}
	byValue := map[string]string{podMonitorValue: strings.ReplaceAll(metricsReader, "NAME", reader)}
	for _, o := range objects {
		spec, err := yaml.Marshal(map[string]any{"spec": o.spec})
		if err != nil {
			return fmt.Errorf("writing template of %s %s: %w", o.kind, o.name, err)
		}
		byValue[o.value] += fmt.Sprintf(operatorObjectHeader, o.kind, o.name, o.value) + toActions(string(spec))
	}
	for value, text := range byValue {
		c.addOptional(value, text)
	}
	return nil
}

func monitoringDefaults() map[string]any {
	return map[string]any{"enabled": false, "labels": map[string]any{}}
}

func monitoringSchema(description string) map[string]any {
	return described(description+" Requires the Prometheus Operator.", object(map[string]any{
		"enabled": ofType("boolean"),
		"labels": described("Labels by which Prometheus selects the objects.",
			map[string]any{"type": "object", "additionalProperties": ofType("string")}),
	}))
}
