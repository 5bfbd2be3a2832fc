# SPDX-License-Identifier: Apache-2.0
#
# References to other objects include the name prefix, because kustomize does not update them.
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
  - k0smotron-controlplane-machines-webhook-service.k0smotron-controlplane-machines.svc
  - k0smotron-controlplane-machines-webhook-service.k0smotron-controlplane-machines.svc.cluster.local
  issuerRef:
    kind: Issuer
    name: k0smotron-controlplane-machines-selfsigned-issuer
  secretName: k0smotron-controlplane-machines-webhook-service-cert
