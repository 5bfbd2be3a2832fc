# SPDX-License-Identifier: Apache-2.0
# Generated from config/default by `make chart`. Do not edit.
{{- if .Values.prometheusRule.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: k0smotron-bootstrap
  namespace: {{ .Values.namespace | quote }}
  labels: {{- toYaml .Values.prometheusRule.labels | nindent 4 }}
spec:
  groups:
  - name: k0smotron-bootstrap
    rules:
    - alert: K0smotronManagerDown
      annotations:
        runbook_url: https://k0smotron.github.io/k0smotron/monitoring/runbooks/#k0smotronmanagerdown
        summary: A manager of {{ "{{" }} $labels.job }} has no leader that reports metrics,
          so its other alerts cannot fire.
      expr: absent(k0smotron_manager_leader_info{job="k0smotron-bootstrap"})
      for: 5m
      labels:
        severity: critical
    - alert: K0smotronMachinesNotJoining
      annotations:
        runbook_url: https://k0smotron.github.io/k0smotron/monitoring/runbooks/#k0smotronmachinesnotjoining
        summary: Cluster {{ "{{" }} $labels.namespace }}/{{ "{{" }} $labels.cluster_name }} has Machines
          that cannot join.
      expr: |-
        max by (namespace, cluster_name) (
          k0smotron_bootstrap_machines{job="k0smotron-bootstrap", state=~"Failed|TimedOut"} > 0
          or time() - k0smotron_bootstrap_oldest_waiting_machine_timestamp_seconds{job="k0smotron-bootstrap"} > 30 * 60
        )
        unless on (namespace, cluster_name) k0smotron_controlplane_state{state!~"Active|Provisioning"}
      for: 10m
      keep_firing_for: 2m
      labels:
        severity: warning
{{- end }}
