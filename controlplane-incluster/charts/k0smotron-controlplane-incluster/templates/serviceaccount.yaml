# SPDX-License-Identifier: Apache-2.0
# Generated from config/default by `make chart`. Do not edit.
---
apiVersion: v1
kind: ServiceAccount
metadata:
  labels:
    cluster.x-k8s.io/provider: control-plane-k0smotron
  name: k0smotron-controlplane-incluster-manager
  namespace: {{ .Values.namespace | quote }}
