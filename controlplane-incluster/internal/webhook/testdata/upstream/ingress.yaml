# SPDX-License-Identifier: Apache-2.0
apiVersion: controlplane.cluster.x-k8s.io/v1beta2
kind: K0smotronControlPlane
metadata: {name: otter, namespace: default}
spec:
  version: v1.36.3+k0s
  service: {type: NodePort}
  ingress:
    deploy: true
    apiHost: kube-api.example.org
    konnectivityHost: konnectivity.example.org
    port: 32443
    className: haproxy
    annotations: {haproxy.org/ssl-passthrough: "true"}
