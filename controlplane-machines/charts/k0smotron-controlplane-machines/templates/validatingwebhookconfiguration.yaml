# SPDX-License-Identifier: Apache-2.0
# Generated from config/default by `make chart`. Do not edit.
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  annotations:
    cert-manager.io/inject-ca-from: {{ .Values.namespace }}/k0smotron-controlplane-machines-serving-cert
  labels:
    cluster.x-k8s.io/provider: control-plane-k0smotron-machines
  name: k0smotron-controlplane-machines-validating-webhook-configuration
webhooks:
- admissionReviewVersions:
  - v1
  clientConfig:
    service:
      name: k0smotron-controlplane-machines-webhook-service
      namespace: {{ .Values.namespace | quote }}
      path: /validate-controlplane-cluster-x-k8s-io-v1beta2-k0scontrolplane-scale
  failurePolicy: Fail
  matchConditions:
  - expression: '!has(object.spec.replicas) || object.spec.replicas % 2 == 0'
    name: replicas-are-even
  name: scale.k0scontrolplane.controlplane.cluster.x-k8s.io
  rules:
  - apiGroups:
    - controlplane.cluster.x-k8s.io
    apiVersions:
    - v1beta2
    operations:
    - UPDATE
    resources:
    - k0scontrolplanes/scale
  sideEffects: None
- admissionReviewVersions:
  - v1
  clientConfig:
    service:
      name: k0smotron-controlplane-machines-webhook-service
      namespace: {{ .Values.namespace | quote }}
      path: /validate-controlplane-cluster-x-k8s-io-v1beta2-k0scontrolplane
  failurePolicy: Fail
  matchConditions:
  - expression: request.operation != 'UPDATE' || object.spec != oldObject.spec
    name: spec-is-new-or-deleted
  name: validate.k0scontrolplane.controlplane.cluster.x-k8s.io
  rules:
  - apiGroups:
    - controlplane.cluster.x-k8s.io
    apiVersions:
    - v1beta2
    operations:
    - CREATE
    - UPDATE
    - DELETE
    resources:
    - k0scontrolplanes
  sideEffects: None
- admissionReviewVersions:
  - v1
  clientConfig:
    service:
      name: k0smotron-controlplane-machines-webhook-service
      namespace: {{ .Values.namespace | quote }}
      path: /validate-controlplane-cluster-x-k8s-io-v1beta2-k0scontrolplanetemplate
  failurePolicy: Fail
  matchConditions:
  - expression: request.operation == 'CREATE' || object.spec != oldObject.spec
    name: spec-is-new
  name: validate.k0scontrolplanetemplate.controlplane.cluster.x-k8s.io
  rules:
  - apiGroups:
    - controlplane.cluster.x-k8s.io
    apiVersions:
    - v1beta2
    operations:
    - CREATE
    - UPDATE
    resources:
    - k0scontrolplanetemplates
  sideEffects: None
- admissionReviewVersions:
  - v1
  clientConfig:
    service:
      name: k0smotron-controlplane-machines-webhook-service
      namespace: {{ .Values.namespace | quote }}
      path: /validate-controlplane-cluster-x-k8s-io-v1beta2-k0srestore
  failurePolicy: Ignore
  name: validate.k0srestore.controlplane.cluster.x-k8s.io
  rules:
  - apiGroups:
    - controlplane.cluster.x-k8s.io
    apiVersions:
    - v1beta2
    operations:
    - CREATE
    resources:
    - k0srestores
  sideEffects: None
