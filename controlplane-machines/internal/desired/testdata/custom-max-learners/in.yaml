# SPDX-License-Identifier: Apache-2.0
# The user's learner limit overrides the default.
cluster:
  metadata: {name: tiger}
  spec: {controlPlaneEndpoint: {host: 192.0.2.10, port: 6443}}
controlPlane:
  metadata: {name: tiger}
  spec:
    version: v1.36.3+k0s.2
    k0sConfigSpec: {k0s: {spec: {storage: {etcd: {extraArgs: {max-learners: "3"}}}}}}
    machineTemplate:
      spec: {infrastructureRef: {apiGroup: infrastructure.cluster.x-k8s.io, kind: TestMachineTemplate, name: tiger}}
template:
  apiVersion: infrastructure.cluster.x-k8s.io/v1beta2
  kind: TestMachineTemplate
  metadata: {name: tiger, namespace: zoo}
  spec: {template: {spec: {}}}
random: fghij
role: Joining
