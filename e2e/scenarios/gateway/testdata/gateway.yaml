# SPDX-License-Identifier: Apache-2.0
apiVersion: networking.k8s.io/v1
kind: IngressClass
metadata: {name: nginx}
spec: {controller: k8s.io/ingress-nginx}
---
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: {name: traefik}
spec: {controllerName: traefik.io/gateway-controller}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: example, name: shared}
spec:
  gatewayClassName: traefik
  listeners:
  - name: control-planes
    port: 8443
    protocol: TLS
    tls: {mode: Passthrough}
    allowedRoutes:
      namespaces: {from: All}
