# SPDX-License-Identifier: Apache-2.0
apiVersion: controlplane.cluster.x-k8s.io/v1beta2
kind: K0smotronControlPlane
metadata: {name: otter, namespace: default}
spec:
  version: v1.36.3+k0s
  monitoring: {enabled: true, prometheusImage: "quay.io/k0sproject/prometheus:v2.44.0", proxyImage: "nginx:1.19.10"}
