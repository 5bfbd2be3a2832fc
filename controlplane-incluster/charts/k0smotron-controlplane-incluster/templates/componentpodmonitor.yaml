# SPDX-License-Identifier: Apache-2.0
# Generated from config/default by `make chart`. Do not edit.
{{- if .Values.componentPodMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: k0smotron-components
  namespace: {{ .Values.namespace | quote }}
  labels: {{- toYaml .Values.componentPodMonitor.labels | nindent 4 }}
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
