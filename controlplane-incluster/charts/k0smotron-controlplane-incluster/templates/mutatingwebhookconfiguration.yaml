# SPDX-License-Identifier: Apache-2.0
# Generated from config/default by `make chart`. Do not edit.
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  annotations:
    cert-manager.io/inject-ca-from: {{ .Values.namespace }}/k0smotron-controlplane-incluster-serving-cert
  labels:
    cluster.x-k8s.io/provider: control-plane-k0smotron
  name: k0smotron-controlplane-incluster-mutating-webhook-configuration
webhooks:
- admissionReviewVersions:
  - v1
  clientConfig:
    service:
      name: k0smotron-controlplane-incluster-webhook-service
      namespace: {{ .Values.namespace | quote }}
      path: /mutate-controlplane-cluster-x-k8s-io-v1beta2-k0smotroncontrolplane
  failurePolicy: Fail
  matchConditions:
  - expression: has(object.spec) && (!object.spec.?version.orValue('').startsWith('v')
      || request.operation == 'UPDATE' && has(oldObject.spec.controlPlaneEndpoint)
      && !has(object.spec.controlPlaneEndpoint))
    name: version-has-no-v-prefix-or-endpoint-removed
  name: default.k0smotroncontrolplane.controlplane.cluster.x-k8s.io
  rules:
  - apiGroups:
    - controlplane.cluster.x-k8s.io
    apiVersions:
    - v1beta2
    operations:
    - CREATE
    - UPDATE
    resources:
    - k0smotroncontrolplanes
  sideEffects: None
