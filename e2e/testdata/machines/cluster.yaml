# SPDX-License-Identifier: Apache-2.0
# A cluster whose control plane runs on Machines behind a load balancer.
apiVersion: cluster.x-k8s.io/v1beta2
kind: Cluster
metadata:
  name: demo
  namespace: default
spec:
  clusterNetwork:
    # Each lab machine uses a fixed subnet of this range for its pods.
    pods:
      cidrBlocks: [10.244.0.0/16]
    services:
      cidrBlocks: [10.96.0.0/12]
  controlPlaneRef:
    apiGroup: controlplane.cluster.x-k8s.io
    kind: K0sControlPlane
    name: demo
  infrastructureRef:
    apiGroup: infrastructure.cluster.x-k8s.io
    kind: LabCluster
    name: demo
---
apiVersion: infrastructure.cluster.x-k8s.io/v1beta2
kind: LabCluster
metadata:
  name: demo
  namespace: default
spec:
  # The load balancer's address becomes the control plane endpoint.
  loadBalancer:
    ports: [6443]
  failureDomains:
  - name: a
    controlPlane: true
  - name: b
    controlPlane: true
  - name: c
    controlPlane: true
