# SPDX-License-Identifier: Apache-2.0
# Generated from config/default by `make chart`. Do not edit.
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  labels:
    cluster.x-k8s.io/provider: control-plane-k0smotron
  name: k0smotron-controlplane-incluster-serving-cert
  namespace: {{ .Values.namespace | quote }}
spec:
  dnsNames:
  - k0smotron-controlplane-incluster-webhook-service.{{ .Values.namespace }}.svc
  - k0smotron-controlplane-incluster-webhook-service.{{ .Values.namespace }}.svc.cluster.local
  issuerRef:
    kind: Issuer
    name: k0smotron-controlplane-incluster-selfsigned-issuer
  secretName: k0smotron-controlplane-incluster-webhook-service-cert
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  labels:
    cluster.x-k8s.io/provider: control-plane-k0smotron
  name: k0smotron-controlplane-incluster-metrics-client
  namespace: {{ .Values.namespace | quote }}
spec:
  commonName: k0smotron-metrics-client
  issuerRef:
    kind: Issuer
    name: k0smotron-controlplane-incluster-selfsigned-issuer
  privateKey:
    algorithm: ECDSA
    rotationPolicy: Never
  secretName: k0smotron-controlplane-incluster-metrics-client
  usages:
  - digital signature
  - client auth
