apiVersion: v1
kind: ConfigMap
metadata: {namespace: kube-system, name: control-plane-endpoint}
data: {apiServerHost: "api.example.org", apiServerPort: "443"}
# SPDX-License-Identifier: Apache-2.0
---
# The address is the same on every node, so the Service does not depend on the readiness of a node or a pod. k0s requires
# this object for its worker profiles.
apiVersion: v1
kind: Endpoints
metadata:
  namespace: default
  name: kubernetes
  labels: {endpointslice.kubernetes.io/skip-mirror: "true"}
subsets:
- addresses: [{ip: "198.19.255.254"}]
  ports: [{name: https, port: 7443, protocol: TCP}]
---
# This name replaces the slice in a snapshot of a cluster that had no gateway.
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  namespace: default
  name: kubernetes
  labels: {kubernetes.io/service-name: kubernetes}
addressType: IPv4
endpoints: [{addresses: ["198.19.255.254"], conditions: {ready: true}}]
ports: [{name: https, port: 7443, protocol: TCP}]
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  namespace: kube-system
  name: k0smotron-node-proxy
  labels: {k8s-app: k0smotron-node-proxy}
spec:
  selector:
    matchLabels: {k8s-app: k0smotron-node-proxy}
  # The old proxy keeps serving if the new one cannot start.
  minReadySeconds: 5
  updateStrategy:
    rollingUpdate: {maxSurge: 25%, maxUnavailable: 0}
  template:
    metadata:
      labels: {k8s-app: k0smotron-node-proxy}
    spec:
      # The CNI, CoreDNS and cloud controller managers need the proxy, so it must not depend on them.
      hostNetwork: true
      dnsPolicy: Default
      tolerations: [{operator: Exists}]
      nodeSelector: {kubernetes.io/os: linux}
      priorityClassName: system-node-critical
      automountServiceAccountToken: false
      enableServiceLinks: false
      containers:
      - name: proxy
        image: "registry.example.org/manager:v0.1.0"
        imagePullPolicy: IfNotPresent
        command: [/sidecar, node-proxy]
        args: [--listen, "198.19.255.254:7443", --gateway, "konnectivity.example.org:443", --ca, "Y2EgY2VydGlmaWNhdGU="]
        env: [{name: GOMEMLIMIT, value: 224MiB}]
        resources:
          requests: {cpu: 10m, memory: 32Mi}
          limits: {memory: 256Mi}
        terminationMessagePolicy: FallbackToLogsOnError
        securityContext:
          runAsUser: 0
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL], add: [NET_ADMIN, NET_BIND_SERVICE]}
          seccompProfile: {type: RuntimeDefault}
