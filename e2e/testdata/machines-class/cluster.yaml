# SPDX-License-Identifier: Apache-2.0
apiVersion: cluster.x-k8s.io/v1beta2
kind: Cluster
metadata: {name: demo, namespace: default}
spec:
  clusterNetwork:
    pods: {cidrBlocks: [10.244.0.0/16]}
    services: {cidrBlocks: [10.96.0.0/12]}
  topology:
    classRef: {name: demo}
    version: v1.36.3+k0s.2
    controlPlane: {replicas: 1}
