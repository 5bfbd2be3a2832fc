# SPDX-License-Identifier: Apache-2.0
# Generated from e2e/monitoring by `make generate`. Do not edit.
rule_files:
- alerts-*.yaml
scrape_configs:
- authorization:
    credentials_file: /var/run/secrets/kubernetes.io/serviceaccount/token
  honor_labels: true
  job_name: k0smotron-bootstrap
  kubernetes_sd_configs:
  - namespaces:
      names:
      - k0smotron-bootstrap
    role: pod
  relabel_configs:
  - action: drop
    regex: Failed|Succeeded
    source_labels:
    - __meta_kubernetes_pod_phase
  - action: keep
    regex: metrics
    source_labels:
    - __meta_kubernetes_pod_container_port_name
  - action: replace
    source_labels:
    - __meta_kubernetes_namespace
    target_label: namespace
  - action: replace
    source_labels:
    - __meta_kubernetes_pod_name
    target_label: pod
  - action: keep
    regex: k0smotron-bootstrap-controller-manager-.+
    source_labels:
    - __meta_kubernetes_pod_name
  scheme: https
  tls_config:
    insecure_skip_verify: true
- authorization:
    credentials_file: /var/run/secrets/kubernetes.io/serviceaccount/token
  honor_labels: true
  job_name: k0smotron-controlplane-incluster
  kubernetes_sd_configs:
  - namespaces:
      names:
      - k0smotron-controlplane-incluster
    role: pod
  relabel_configs:
  - action: drop
    regex: Failed|Succeeded
    source_labels:
    - __meta_kubernetes_pod_phase
  - action: keep
    regex: metrics
    source_labels:
    - __meta_kubernetes_pod_container_port_name
  - action: replace
    source_labels:
    - __meta_kubernetes_namespace
    target_label: namespace
  - action: replace
    source_labels:
    - __meta_kubernetes_pod_name
    target_label: pod
  - action: keep
    regex: k0smotron-controlplane-incluster-controller-manager-.+
    source_labels:
    - __meta_kubernetes_pod_name
  scheme: https
  tls_config:
    insecure_skip_verify: true
- authorization:
    credentials_file: /var/run/secrets/kubernetes.io/serviceaccount/token
  honor_labels: true
  job_name: k0smotron-controlplane-machines
  kubernetes_sd_configs:
  - namespaces:
      names:
      - k0smotron-controlplane-machines
    role: pod
  relabel_configs:
  - action: drop
    regex: Failed|Succeeded
    source_labels:
    - __meta_kubernetes_pod_phase
  - action: keep
    regex: metrics
    source_labels:
    - __meta_kubernetes_pod_container_port_name
  - action: replace
    source_labels:
    - __meta_kubernetes_namespace
    target_label: namespace
  - action: replace
    source_labels:
    - __meta_kubernetes_pod_name
    target_label: pod
  - action: keep
    regex: k0smotron-controlplane-machines-controller-manager-.+
    source_labels:
    - __meta_kubernetes_pod_name
  scheme: https
  tls_config:
    insecure_skip_verify: true
- body_size_limit: 100MB
  follow_redirects: false
  honor_timestamps: false
  job_name: k0smotron-components
  kubernetes_sd_configs:
  - role: pod
    selectors:
    - label: k0smotron.io/role in (controlplane, etcd)
      role: pod
  metric_relabel_configs:
  - action: drop
    regex: k0smotron_.*|ALERTS.*
    source_labels:
    - __name__
  relabel_configs:
  - action: drop
    regex: Failed|Succeeded
    source_labels:
    - __meta_kubernetes_pod_phase
  - action: keep
    regex: metrics-.+
    source_labels:
    - __meta_kubernetes_pod_container_port_name
  - action: replace
    source_labels:
    - __meta_kubernetes_namespace
    target_label: namespace
  - action: replace
    source_labels:
    - __meta_kubernetes_pod_name
    target_label: pod
  - action: replace
    source_labels:
    - __meta_kubernetes_pod_label_cluster_x_k8s_io_cluster_name
    target_label: cluster_name
  - action: replace
    regex: metrics-api
    replacement: kube-apiserver
    source_labels:
    - __meta_kubernetes_pod_container_port_name
    target_label: component
  - action: replace
    regex: metrics-cm
    replacement: kube-controller-manager
    source_labels:
    - __meta_kubernetes_pod_container_port_name
    target_label: component
  - action: replace
    regex: metrics-sched
    replacement: kube-scheduler
    source_labels:
    - __meta_kubernetes_pod_container_port_name
    target_label: component
  - action: replace
    regex: metrics-konn
    replacement: konnectivity
    source_labels:
    - __meta_kubernetes_pod_container_port_name
    target_label: component
  - action: replace
    regex: metrics-kine
    replacement: kine
    source_labels:
    - __meta_kubernetes_pod_container_port_name
    target_label: component
  - action: replace
    regex: metrics-etcd
    replacement: etcd
    source_labels:
    - __meta_kubernetes_pod_container_port_name
    target_label: component
  - action: keep
    regex: .+
    source_labels:
    - component
  sample_limit: 200000
  scheme: https
  tls_config:
    cert_file: /etc/prometheus/k0smotron/tls.crt
    insecure_skip_verify: true
    key_file: /etc/prometheus/k0smotron/tls.key
