# SPDX-License-Identifier: Apache-2.0
# Generated from config/default by `make chart`. Do not edit.
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  annotations:
    cert-manager.io/inject-ca-from: {{ .Values.namespace }}/k0smotron-controlplane-machines-serving-cert
  labels:
    cluster.x-k8s.io/provider: control-plane-k0smotron-machines
  name: k0smotron-controlplane-machines-mutating-webhook-configuration
webhooks:
- admissionReviewVersions:
  - v1
  clientConfig:
    service:
      name: k0smotron-controlplane-machines-webhook-service
      namespace: {{ .Values.namespace | quote }}
      path: /mutate-controlplane-cluster-x-k8s-io-v1beta2-k0scontrolplane
  failurePolicy: Fail
  matchConditions:
  - expression: request.operation == 'CREATE' || !has(object.spec) || object.spec
      != oldObject.spec || object.metadata.?annotations[?'k0smotron.io/konnectivity-default']
      != oldObject.metadata.?annotations[?'k0smotron.io/konnectivity-default']
    name: spec-or-default-is-new
  name: default.k0scontrolplane.controlplane.cluster.x-k8s.io
  rules:
  - apiGroups:
    - controlplane.cluster.x-k8s.io
    apiVersions:
    - v1beta2
    operations:
    - CREATE
    - UPDATE
    resources:
    - k0scontrolplanes
  sideEffects: None
