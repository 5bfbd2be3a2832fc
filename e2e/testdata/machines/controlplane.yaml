# SPDX-License-Identifier: Apache-2.0
# The lab substitutes the variables with the architecture and checksum of the k0s binary that it serves.
apiVersion: controlplane.cluster.x-k8s.io/v1beta2
kind: K0sControlPlane
metadata:
  name: demo
  namespace: default
spec:
  replicas: 1
  version: v1.36.3+k0s.2
  updateStrategy: Recreate
  machineTemplate:
    spec:
      infrastructureRef:
        apiGroup: infrastructure.cluster.x-k8s.io
        kind: LabMachineTemplate
        name: demo-controllers
  k0sConfigSpec:
    downloadURL: http://10.211.0.1:8480/k0s-{version}-{arch}
    downloadOptions:
      checksums:
      - arch: ${ARCH}
        sha256: "${K0S_SHA256}"
    args:
    # The metrics-server image is not preloaded.
    - --disable-components=metrics-server
    # The host's open file limit may be lower than k0s requires.
    - --ignore-pre-flight-checks
    k0s:
      apiVersion: k0s.k0sproject.io/v1beta1
      kind: ClusterConfig
      spec:
        network:
          # The kube-router image is not preloaded. Lab machines provide a bridge network instead.
          provider: custom
        telemetry:
          enabled: false
        workerProfiles:
        - name: default
          values:
            # The lab supports cgroup v1 hosts, and its machines share the host's disk.
            failCgroupV1: false
            localStorageCapacityIsolation: false
            evictionHard: {memory.available: 100Mi}
            imageGCHighThresholdPercent: 100
---
apiVersion: infrastructure.cluster.x-k8s.io/v1beta2
kind: LabMachineTemplate
metadata:
  name: demo-controllers
  namespace: default
spec:
  template:
    spec: {}
