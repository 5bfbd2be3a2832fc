# SPDX-License-Identifier: Apache-2.0
# kine needs no learner limit. Long names and label values are truncated.
cluster:
  metadata: {name: a-name-that-has-exactly-sixty-three-characters-which-is-a-limit}
  spec: {controlPlaneEndpoint: {host: tiger.example.org, port: 6443}}
controlPlane:
  metadata: {name: a-name-that-has-more-than-sixty-three-characters-which-is-no-limit-here}
  spec:
    replicas: 2
    version: v1.36.3+k0s
    machineTemplate:
      spec: {infrastructureRef: {apiGroup: infrastructure.cluster.x-k8s.io, kind: TestMachineTemplate, name: tiger}}
    k0sConfigSpec:
      k0s: {spec: {storage: {type: kine, kine: {dataSource: "postgres://u:p@db/k"}}}}
template:
  apiVersion: infrastructure.cluster.x-k8s.io/v1beta2
  kind: TestMachineTemplate
  metadata: {name: tiger, namespace: zoo}
  spec: {template: {spec: {}}}
random: abcde
role: First
