# SPDX-License-Identifier: Apache-2.0
apiVersion: controlplane.cluster.x-k8s.io/v1beta2
kind: K0sControlPlaneTemplate
metadata: {name: otter, namespace: default}
spec:
  template: {spec: {version: v1.36.3+k0s.0}}
