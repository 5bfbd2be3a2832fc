# SPDX-License-Identifier: Apache-2.0
apiVersion: cluster.x-k8s.io/v1beta2
kind: MachinePool
metadata:
  name: pool-day
  namespace: default
spec:
  clusterName: pool
  replicas: 2
  template:
    spec:
      clusterName: pool
      version: v1.36.3+k0s
      bootstrap:
        configRef:
          apiGroup: bootstrap.cluster.x-k8s.io
          kind: K0sWorkerConfig
          name: pool-day
      infrastructureRef:
        apiGroup: infrastructure.cluster.x-k8s.io
        kind: LabMachinePool
        name: pool-day
---
apiVersion: bootstrap.cluster.x-k8s.io/v1beta2
kind: K0sWorkerConfig
metadata:
  name: pool-day
  namespace: default
spec:
  version: v1.36.3+k0s.2
  downloadURL: http://10.211.0.1:8480/k0s-{version}-{arch}
  downloadOptions:
    checksums:
    - arch: ${ARCH}
      sha256: "${K0S_SHA256}"
  args:
  - --ignore-pre-flight-checks
  # The lab has no cloud controller manager to set the provider ID.
  - --kubelet-extra-args=--provider-id=lab://{{ v1.local_hostname }}
---
apiVersion: infrastructure.cluster.x-k8s.io/v1beta2
kind: LabMachinePool
metadata:
  name: pool-day
  namespace: default
