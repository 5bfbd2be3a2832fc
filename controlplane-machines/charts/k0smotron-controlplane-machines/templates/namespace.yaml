# SPDX-License-Identifier: Apache-2.0
# Generated from config/default by `make chart`. Do not edit.
{{- if ne .Values.namespace .Release.Namespace }}
---
apiVersion: v1
kind: Namespace
metadata:
  labels:
    cluster.x-k8s.io/provider: control-plane-k0smotron-machines
    pod-security.kubernetes.io/enforce: restricted
  name: {{ .Values.namespace | quote }}
{{- end }}
