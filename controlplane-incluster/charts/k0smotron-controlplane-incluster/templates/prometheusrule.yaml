# SPDX-License-Identifier: Apache-2.0
# Generated from config/default by `make chart`. Do not edit.
{{- if .Values.prometheusRule.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: k0smotron-controlplane-incluster
  namespace: {{ .Values.namespace | quote }}
  labels: {{- toYaml .Values.prometheusRule.labels | nindent 4 }}
spec:
  groups:
  - name: k0smotron-controlplane-incluster
    rules:
    - alert: K0smotronManagerDown
      annotations:
        runbook_url: https://k0smotron.github.io/k0smotron/monitoring/runbooks/#k0smotronmanagerdown
        summary: A manager of {{ "{{" }} $labels.job }} has no leader that reports metrics,
          so its other alerts cannot fire.
      expr: absent(k0smotron_manager_leader_info{job="k0smotron-controlplane-incluster"})
        or count by (job) (k0smotron_manager_leader_info{job="k0smotron-controlplane-incluster"})
        < max by (job) (k0smotron_manager_shards{job="k0smotron-controlplane-incluster"})
      for: 5m
      labels:
        severity: critical
    - alert: K0smotronControlPlaneUnavailable
      annotations:
        runbook_url: https://k0smotron.github.io/k0smotron/monitoring/runbooks/#k0smotroncontrolplaneunavailable
        summary: Cluster {{ "{{" }} $labels.namespace }}/{{ "{{" }} $labels.cluster_name }} has no
          available control plane.
      expr: |-
        max by (namespace, cluster_name) (
          k0smotron_controlplane_condition{job="k0smotron-controlplane-incluster", type="Available", status!="True"}
          unless on (namespace, cluster_name) time() - k0smotron_controlplane_provisioning_start_timestamp_seconds{job="k0smotron-controlplane-incluster"} < 30 * 60
        )
        unless on (namespace, cluster_name) k0smotron_controlplane_state{state!~"Active|Provisioning"}
      for: 5m
      keep_firing_for: 2m
      labels:
        severity: critical
    - alert: K0smotronEtcdNoFaultTolerance
      annotations:
        runbook_url: https://k0smotron.github.io/k0smotron/monitoring/runbooks/#k0smotronetcdnofaulttolerance
        summary: Cluster {{ "{{" }} $labels.namespace }}/{{ "{{" }} $labels.cluster_name }} cannot
          tolerate the failure of another etcd member.
      expr: |-
        max by (namespace, cluster_name) (
          k0smotron_controlplane_etcd_healthy_members{job="k0smotron-controlplane-incluster"} - 1 <= k0smotron_controlplane_etcd_members{job="k0smotron-controlplane-incluster"} / 2
          and k0smotron_controlplane_etcd_members{job="k0smotron-controlplane-incluster"} > 1
          unless on (namespace, cluster_name) time() - k0smotron_controlplane_provisioning_start_timestamp_seconds{job="k0smotron-controlplane-incluster"} < 30 * 60
        )
        unless on (namespace, cluster_name) k0smotron_controlplane_state{state!~"Active|Provisioning"}
      for: 15m
      keep_firing_for: 2m
      labels:
        severity: warning
    - alert: K0smotronCertificateExpiring
      annotations:
        runbook_url: https://k0smotron.github.io/k0smotron/monitoring/runbooks/#k0smotroncertificateexpiring
        summary: Cluster {{ "{{" }} $labels.namespace }}/{{ "{{" }} $labels.cluster_name }} uses a
          certificate that expires within 30 days.
      expr: |-
        max by (namespace, cluster_name) (
          k0smotron_controlplane_certificates_expiry_timestamp_seconds{job="k0smotron-controlplane-incluster"} - time() < 30 * 86400
        )
        unless on (namespace, cluster_name) k0smotron_controlplane_state{state!~"Active|Provisioning"}
      for: 15m
      keep_firing_for: 2m
      labels:
        severity: warning
    - alert: K0smotronCertificateExpiring
      annotations:
        runbook_url: https://k0smotron.github.io/k0smotron/monitoring/runbooks/#k0smotroncertificateexpiring
        summary: Cluster {{ "{{" }} $labels.namespace }}/{{ "{{" }} $labels.cluster_name }} uses a
          certificate that expires within 7 days.
      expr: |-
        max by (namespace, cluster_name) (
          k0smotron_controlplane_certificates_expiry_timestamp_seconds{job="k0smotron-controlplane-incluster"} - time() < 7 * 86400
        )
        unless on (namespace, cluster_name) k0smotron_controlplane_state{state!~"Active|Provisioning"}
      for: 15m
      keep_firing_for: 2m
      labels:
        severity: critical
    - alert: K0smotronRolloutStuck
      annotations:
        runbook_url: https://k0smotron.github.io/k0smotron/monitoring/runbooks/#k0smotronrolloutstuck
        summary: Cluster {{ "{{" }} $labels.namespace }}/{{ "{{" }} $labels.cluster_name }} has been
          rolling out or scaling for more than 30 minutes.
      expr: |-
        max by (namespace, cluster_name) (
          time() - k0smotron_controlplane_rollout_start_timestamp_seconds{job="k0smotron-controlplane-incluster"} > 30 * 60
        )
        unless on (namespace, cluster_name) k0smotron_controlplane_state{state!~"Active|Provisioning"}
      for: 5m
      keep_firing_for: 2m
      labels:
        severity: warning
    - alert: K0smotronEtcdMajorityOnOneNode
      annotations:
        runbook_url: https://k0smotron.github.io/k0smotron/monitoring/runbooks/#k0smotronetcdmajorityononenode
        summary: Cluster {{ "{{" }} $labels.namespace }}/{{ "{{" }} $labels.cluster_name }} has a
          majority of its etcd members on one node.
      expr: |-
        max by (namespace, cluster_name) (
          k0smotron_controlplane_condition{job="k0smotron-controlplane-incluster", type="EtcdClusterHealthy", reason="MajorityOnOneNode"}
        )
        unless on (namespace, cluster_name) k0smotron_controlplane_state{state!~"Active|Provisioning"}
      for: 30m
      keep_firing_for: 2m
      labels:
        severity: warning
    - alert: K0smotronEtcdMajorityInOneZone
      annotations:
        runbook_url: https://k0smotron.github.io/k0smotron/monitoring/runbooks/#k0smotronetcdmajorityinonezone
        summary: Cluster {{ "{{" }} $labels.namespace }}/{{ "{{" }} $labels.cluster_name }} has a
          majority of its etcd members in one zone.
      expr: |-
        max by (namespace, cluster_name) (
          k0smotron_controlplane_condition{job="k0smotron-controlplane-incluster", type="EtcdClusterHealthy", reason="MajorityInOneZone"}
        )
        unless on (namespace, cluster_name) k0smotron_controlplane_state{state!~"Active|Provisioning"}
      for: 30m
      keep_firing_for: 2m
      labels:
        severity: warning
    - alert: K0smotronDatabaseNearlyFull
      annotations:
        runbook_url: https://k0smotron.github.io/k0smotron/monitoring/runbooks/#k0smotrondatabasenearlyfull
        summary: Cluster {{ "{{" }} $labels.namespace }}/{{ "{{" }} $labels.cluster_name }} uses more
          than 80% of its etcd database quota.
      expr: |-
        max by (namespace, cluster_name) (
          100 * k0smotron_controlplane_etcd_database_used_bytes{job="k0smotron-controlplane-incluster"}
          / k0smotron_controlplane_etcd_database_quota_bytes{job="k0smotron-controlplane-incluster"} > 80
        )
        unless on (namespace, cluster_name) k0smotron_controlplane_state{state!~"Active|Provisioning"}
      for: 5m
      keep_firing_for: 2m
      labels:
        severity: warning
    - alert: K0smotronDatabaseNearlyFull
      annotations:
        runbook_url: https://k0smotron.github.io/k0smotron/monitoring/runbooks/#k0smotrondatabasenearlyfull
        summary: Cluster {{ "{{" }} $labels.namespace }}/{{ "{{" }} $labels.cluster_name }} uses more
          than 95% of its etcd database quota.
      expr: |-
        max by (namespace, cluster_name) (
          100 * k0smotron_controlplane_etcd_database_used_bytes{job="k0smotron-controlplane-incluster"}
          / k0smotron_controlplane_etcd_database_quota_bytes{job="k0smotron-controlplane-incluster"} > 95
        )
        unless on (namespace, cluster_name) k0smotron_controlplane_state{state!~"Active|Provisioning"}
      for: 5m
      keep_firing_for: 2m
      labels:
        severity: critical
    - alert: K0smotronBackupFailing
      annotations:
        runbook_url: https://k0smotron.github.io/k0smotron/monitoring/runbooks/#k0smotronbackupfailing
        summary: Cluster {{ "{{" }} $labels.namespace }}/{{ "{{" }} $labels.cluster_name }} has an
          overdue, missing or unverified backup.
      expr: |-
        max by (namespace, cluster_name) (
          k0smotron_controlplane_condition{job="k0smotron-controlplane-incluster", type="BackedUp", status!="True"}
        )
        unless on (namespace, cluster_name) k0smotron_controlplane_state{state!~"Active|Provisioning"}
      for: 30m
      keep_firing_for: 2m
      labels:
        severity: warning
{{- end }}
