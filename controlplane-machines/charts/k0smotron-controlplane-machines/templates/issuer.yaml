# SPDX-License-Identifier: Apache-2.0
# Generated from config/default by `make chart`. Do not edit.
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  labels:
    cluster.x-k8s.io/provider: control-plane-k0smotron-machines
  name: k0smotron-controlplane-machines-selfsigned-issuer
  namespace: {{ .Values.namespace | quote }}
spec:
  selfSigned: {}
