# SPDX-License-Identifier: Apache-2.0
# The lab substitutes the variables with the architecture and checksum of the k0s binary that it serves.
apiVersion: cluster.x-k8s.io/v1beta2
kind: MachineDeployment
metadata:
  name: demo-workers
  namespace: default
spec:
  clusterName: demo
  replicas: 1
  template:
    spec:
      clusterName: demo
      version: v1.36.3+k0s
      bootstrap:
        configRef:
          apiGroup: bootstrap.cluster.x-k8s.io
          kind: K0sWorkerConfigTemplate
          name: demo-workers
      infrastructureRef:
        apiGroup: infrastructure.cluster.x-k8s.io
        kind: LabMachineTemplate
        name: demo-workers
---
apiVersion: bootstrap.cluster.x-k8s.io/v1beta2
kind: K0sWorkerConfigTemplate
metadata:
  name: demo-workers
  namespace: default
spec:
  template:
    spec:
      version: v1.36.3+k0s.2
      downloadURL: http://10.211.0.1:8480/k0s-{version}-{arch}
      downloadOptions:
        checksums:
        - arch: ${ARCH}
          sha256: "${K0S_SHA256}"
      args:
      # The host may use cgroup v1 or have a lower open file limit than k0s requires.
      - --ignore-pre-flight-checks
---
apiVersion: infrastructure.cluster.x-k8s.io/v1beta2
kind: LabMachineTemplate
metadata:
  name: demo-workers
  namespace: default
spec:
  template:
    spec: {}
