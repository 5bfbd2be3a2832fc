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
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: k0smotron-components
  namespace: {{ .Values.namespace | quote }}
  labels: {{- toYaml .Values.podMonitor.labels | nindent 4 }}
spec:
  bodySizeLimit: 100MB
  namespaceSelector:
    any: true
  podMetricsEndpoints:
  - followRedirects: false
    honorTimestamps: false
    metricRelabelings:
    - action: drop
      regex: k0smotron_.*|ALERTS.*
      sourceLabels:
      - __name__
    port: metrics-api
    relabelings:
    - action: replace
      sourceLabels:
      - __meta_kubernetes_pod_label_cluster_x_k8s_io_cluster_name
      targetLabel: cluster_name
    - action: replace
      replacement: kube-apiserver
      targetLabel: component
    - action: replace
      replacement: k0smotron-components
      targetLabel: job
    scheme: https
    tlsConfig:
      cert:
        secret:
          key: tls.crt
          name: k0smotron-controlplane-incluster-metrics-client
      insecureSkipVerify: true
      keySecret:
        key: tls.key
        name: k0smotron-controlplane-incluster-metrics-client
  - followRedirects: false
    honorTimestamps: false
    metricRelabelings:
    - action: drop
      regex: k0smotron_.*|ALERTS.*
      sourceLabels:
      - __name__
    port: metrics-cm
    relabelings:
    - action: replace
      sourceLabels:
      - __meta_kubernetes_pod_label_cluster_x_k8s_io_cluster_name
      targetLabel: cluster_name
    - action: replace
      replacement: kube-controller-manager
      targetLabel: component
    - action: replace
      replacement: k0smotron-components
      targetLabel: job
    scheme: https
    tlsConfig:
      cert:
        secret:
          key: tls.crt
          name: k0smotron-controlplane-incluster-metrics-client
      insecureSkipVerify: true
      keySecret:
        key: tls.key
        name: k0smotron-controlplane-incluster-metrics-client
  - followRedirects: false
    honorTimestamps: false
    metricRelabelings:
    - action: drop
      regex: k0smotron_.*|ALERTS.*
      sourceLabels:
      - __name__
    port: metrics-sched
    relabelings:
    - action: replace
      sourceLabels:
      - __meta_kubernetes_pod_label_cluster_x_k8s_io_cluster_name
      targetLabel: cluster_name
    - action: replace
      replacement: kube-scheduler
      targetLabel: component
    - action: replace
      replacement: k0smotron-components
      targetLabel: job
    scheme: https
    tlsConfig:
      cert:
        secret:
          key: tls.crt
          name: k0smotron-controlplane-incluster-metrics-client
      insecureSkipVerify: true
      keySecret:
        key: tls.key
        name: k0smotron-controlplane-incluster-metrics-client
  - followRedirects: false
    honorTimestamps: false
    metricRelabelings:
    - action: drop
      regex: k0smotron_.*|ALERTS.*
      sourceLabels:
      - __name__
    port: metrics-konn
    relabelings:
    - action: replace
      sourceLabels:
      - __meta_kubernetes_pod_label_cluster_x_k8s_io_cluster_name
      targetLabel: cluster_name
    - action: replace
      replacement: konnectivity
      targetLabel: component
    - action: replace
      replacement: k0smotron-components
      targetLabel: job
    scheme: https
    tlsConfig:
      cert:
        secret:
          key: tls.crt
          name: k0smotron-controlplane-incluster-metrics-client
      insecureSkipVerify: true
      keySecret:
        key: tls.key
        name: k0smotron-controlplane-incluster-metrics-client
  - followRedirects: false
    honorTimestamps: false
    metricRelabelings:
    - action: drop
      regex: k0smotron_.*|ALERTS.*
      sourceLabels:
      - __name__
    port: metrics-kine
    relabelings:
    - action: replace
      sourceLabels:
      - __meta_kubernetes_pod_label_cluster_x_k8s_io_cluster_name
      targetLabel: cluster_name
    - action: replace
      replacement: kine
      targetLabel: component
    - action: replace
      replacement: k0smotron-components
      targetLabel: job
    scheme: https
    tlsConfig:
      cert:
        secret:
          key: tls.crt
          name: k0smotron-controlplane-incluster-metrics-client
      insecureSkipVerify: true
      keySecret:
        key: tls.key
        name: k0smotron-controlplane-incluster-metrics-client
  - followRedirects: false
    honorTimestamps: false
    metricRelabelings:
    - action: drop
      regex: k0smotron_.*|ALERTS.*
      sourceLabels:
      - __name__
    port: metrics-etcd
    relabelings:
    - action: replace
      sourceLabels:
      - __meta_kubernetes_pod_label_cluster_x_k8s_io_cluster_name
      targetLabel: cluster_name
    - action: replace
      replacement: etcd
      targetLabel: component
    - action: replace
      replacement: k0smotron-components
      targetLabel: job
    scheme: https
    tlsConfig:
      cert:
        secret:
          key: tls.crt
          name: k0smotron-controlplane-incluster-metrics-client
      insecureSkipVerify: true
      keySecret:
        key: tls.key
        name: k0smotron-controlplane-incluster-metrics-client
  sampleLimit: 200000
  selector:
    matchExpressions:
    - key: k0smotron.io/role
      operator: In
      values:
      - controlplane
      - etcd
{{- end }}
