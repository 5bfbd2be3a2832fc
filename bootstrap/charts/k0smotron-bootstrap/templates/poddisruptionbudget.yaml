# SPDX-License-Identifier: Apache-2.0
# Generated from config/default by `make chart`. Do not edit.
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  labels:
    cluster.x-k8s.io/provider: bootstrap-k0smotron
  name: k0smotron-bootstrap-controller-manager
  namespace: {{ .Values.namespace | quote }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      control-plane: controller-manager
  unhealthyPodEvictionPolicy: AlwaysAllow
