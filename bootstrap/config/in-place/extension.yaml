# SPDX-License-Identifier: Apache-2.0
#
# References to other objects include the name prefix, because kustomize does not update them.
apiVersion: v1
kind: Service
metadata:
  name: hooks
  namespace: system
spec:
  ports:
  - {port: 443, protocol: TCP, targetPort: hooks}
  selector:
    control-plane: in-place
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: issuer
  namespace: system
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: cert
  namespace: system
spec:
  dnsNames:
  - k0smotron-bootstrap-in-place-hooks.k0smotron-bootstrap.svc
  issuerRef:
    kind: Issuer
    name: k0smotron-bootstrap-in-place-issuer
  secretName: k0smotron-bootstrap-in-place-cert
---
apiVersion: runtime.cluster.x-k8s.io/v1beta2
kind: ExtensionConfig
metadata:
  name: workers
  annotations:
    runtime.cluster.x-k8s.io/inject-ca-from-secret: k0smotron-bootstrap/k0smotron-bootstrap-in-place-cert
spec:
  clientConfig:
    service:
      name: k0smotron-bootstrap-in-place-hooks
      namespace: k0smotron-bootstrap
      port: 443
  # Cluster API supports only one in-place update extension per namespace.
  namespaceSelector:
    matchExpressions:
    - key: k0smotron.io/in-place-extension
      operator: NotIn
      values: [disabled]
