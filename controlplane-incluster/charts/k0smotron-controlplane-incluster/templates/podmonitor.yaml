# SPDX-License-Identifier: Apache-2.0
# Generated from config/default by `make chart`. Do not edit.
{{- if .Values.podMonitor.enabled }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: k0smotron-controlplane-incluster-metrics-reader
  namespace: {{ .Values.namespace | quote }}
automountServiceAccountToken: false
---
apiVersion: v1
kind: Secret
metadata:
  name: k0smotron-controlplane-incluster-metrics-reader
  namespace: {{ .Values.namespace | quote }}
  annotations:
    kubernetes.io/service-account.name: k0smotron-controlplane-incluster-metrics-reader
type: kubernetes.io/service-account-token
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: k0smotron-controlplane-incluster-metrics-reader
rules:
- nonResourceURLs: [/metrics]
  verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: k0smotron-controlplane-incluster-metrics-reader
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: k0smotron-controlplane-incluster-metrics-reader
subjects:
- kind: ServiceAccount
  name: k0smotron-controlplane-incluster-metrics-reader
  namespace: {{ .Values.namespace | quote }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: k0smotron-controlplane-incluster
  namespace: {{ .Values.namespace | quote }}
  labels: {{- toYaml .Values.podMonitor.labels | nindent 4 }}
spec:
  podMetricsEndpoints:
  - authorization:
      credentials:
        key: token
        name: k0smotron-controlplane-incluster-metrics-reader
    honorLabels: true
    port: metrics
    relabelings:
    - action: keep
      regex: k0smotron-controlplane-incluster-controller-manager-.+
      sourceLabels:
      - __meta_kubernetes_pod_name
    - action: replace
      replacement: k0smotron-controlplane-incluster
      targetLabel: job
    scheme: https
    tlsConfig:
      insecureSkipVerify: true
  selector:
    matchLabels:
      control-plane: controller-manager
{{- end }}
