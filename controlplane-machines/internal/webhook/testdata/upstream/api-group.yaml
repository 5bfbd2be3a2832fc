# SPDX-License-Identifier: Apache-2.0
apiVersion: controlplane.cluster.x-k8s.io/v1beta2
kind: K0sControlPlane
metadata: {name: otter, namespace: default}
spec:
  version: v1.36.3+k0s
  machineTemplate:
    infrastructureRef: {apiGroup: infrastructure.cluster.x-k8s.io, kind: DockerMachineTemplate, name: otter}
