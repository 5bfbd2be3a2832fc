# SPDX-License-Identifier: Apache-2.0
#
# References to other objects include the name prefix, because kustomize does not rewrite cert-manager fields.
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: selfsigned-issuer
  namespace: system
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: serving-cert
  namespace: system
spec:
  dnsNames:
  - k0smotron-controlplane-incluster-webhook-service.k0smotron-controlplane-incluster.svc
  - k0smotron-controlplane-incluster-webhook-service.k0smotron-controlplane-incluster.svc.cluster.local
  issuerRef:
    kind: Issuer
    name: k0smotron-controlplane-incluster-selfsigned-issuer
  secretName: k0smotron-controlplane-incluster-webhook-service-cert
---
# Prometheus presents this certificate to the pods of control planes that enable spec.monitoring.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: metrics-client
  namespace: system
spec:
  commonName: k0smotron-metrics-client
  usages:
  - digital signature
  - client auth
  privateKey:
    algorithm: ECDSA
    # The pods recognize the public key, so renewals do not interrupt scraping.
    rotationPolicy: Never
  issuerRef:
    kind: Issuer
    name: k0smotron-controlplane-incluster-selfsigned-issuer
  secretName: k0smotron-controlplane-incluster-metrics-client
