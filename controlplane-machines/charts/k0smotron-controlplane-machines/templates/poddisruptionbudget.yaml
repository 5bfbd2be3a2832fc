# SPDX-License-Identifier: Apache-2.0
# Generated from config/default by `make chart`. Do not edit.
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  labels:
    cluster.x-k8s.io/provider: control-plane-k0smotron-machines
  name: k0smotron-controlplane-machines-controller-manager
  namespace: {{ .Values.namespace | quote }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      control-plane: controller-manager
  unhealthyPodEvictionPolicy: AlwaysAllow
