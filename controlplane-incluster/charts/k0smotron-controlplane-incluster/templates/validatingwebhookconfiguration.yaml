# SPDX-License-Identifier: Apache-2.0
# Generated from config/default by `make chart`. Do not edit.
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  annotations:
    cert-manager.io/inject-ca-from: {{ .Values.namespace }}/k0smotron-controlplane-incluster-serving-cert
  labels:
    cluster.x-k8s.io/provider: control-plane-k0smotron
  name: k0smotron-controlplane-incluster-validating-webhook-configuration
webhooks:
- admissionReviewVersions:
  - v1
  clientConfig:
    service:
      name: k0smotron-controlplane-incluster-webhook-service
      namespace: {{ .Values.namespace | quote }}
      path: /validate-controlplane-cluster-x-k8s-io-v1beta2-k0smotroncontrolplane
  failurePolicy: Fail
  matchConditions:
  - expression: request.operation == 'CREATE' || object.spec != oldObject.spec ||
      ['k0smotron.io/move'].exists(key, object.metadata.?annotations[?key].hasValue()
      && object.metadata.?annotations[?key] != oldObject.metadata.?annotations[?key])
    name: spec-or-request-changed
  name: validate.k0smotroncontrolplane.controlplane.cluster.x-k8s.io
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
- admissionReviewVersions:
  - v1
  clientConfig:
    service:
      name: k0smotron-controlplane-incluster-webhook-service
      namespace: {{ .Values.namespace | quote }}
      path: /validate-controlplane-cluster-x-k8s-io-v1beta2-k0smotroncontrolplanetemplate
  failurePolicy: Ignore
  matchConditions:
  - expression: request.operation == 'CREATE' || object.spec != oldObject.spec
    name: spec-changed
  name: validate.k0smotroncontrolplanetemplate.controlplane.cluster.x-k8s.io
  rules:
  - apiGroups:
    - controlplane.cluster.x-k8s.io
    apiVersions:
    - v1beta2
    operations:
    - CREATE
    - UPDATE
    resources:
    - k0smotroncontrolplanetemplates
  sideEffects: None
- admissionReviewVersions:
  - v1
  clientConfig:
    service:
      name: k0smotron-controlplane-incluster-webhook-service
      namespace: {{ .Values.namespace | quote }}
      path: /validate-controlplane-cluster-x-k8s-io-v1beta2-k0smotronrestore
  failurePolicy: Ignore
  name: validate.k0smotronrestore.controlplane.cluster.x-k8s.io
  rules:
  - apiGroups:
    - controlplane.cluster.x-k8s.io
    apiVersions:
    - v1beta2
    operations:
    - CREATE
    resources:
    - k0smotronrestores
  sideEffects: None
