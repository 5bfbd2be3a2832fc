# SPDX-License-Identifier: Apache-2.0
# A ClusterClass for clusters with a hosted control plane.
apiVersion: cluster.x-k8s.io/v1beta2
kind: ClusterClass
metadata:
  name: demo
  namespace: default
spec:
  controlPlane:
    templateRef:
      apiVersion: controlplane.cluster.x-k8s.io/v1beta2
      kind: K0smotronControlPlaneTemplate
      name: demo
  infrastructure:
    templateRef:
      apiVersion: infrastructure.cluster.x-k8s.io/v1beta2
      kind: LabClusterTemplate
      name: demo
  workers:
    machineDeployments:
    - class: worker
      bootstrap:
        templateRef:
          apiVersion: bootstrap.cluster.x-k8s.io/v1beta2
          kind: K0sWorkerConfigTemplate
          name: demo-worker
      infrastructure:
        templateRef:
          apiVersion: infrastructure.cluster.x-k8s.io/v1beta2
          kind: LabMachineTemplate
          name: demo-worker
---
apiVersion: controlplane.cluster.x-k8s.io/v1beta2
kind: K0smotronControlPlaneTemplate
metadata:
  name: demo
  namespace: default
spec:
  template:
    spec:
      # A k0s build of the Kubernetes version in the Cluster's topology.
      image: ghcr.io/k0sproject/k0s:v1.36.3-k0s.2
      service:
        type: LoadBalancer
      k0sConfig:
        apiVersion: k0s.k0sproject.io/v1beta1
        kind: ClusterConfig
        spec:
          network:
            provider: custom
          telemetry:
            enabled: false
          workerProfiles:
          - name: default
            values:
              failCgroupV1: false
              localStorageCapacityIsolation: false
              evictionHard: {memory.available: 100Mi}
              imageGCHighThresholdPercent: 100
      controlPlaneFlags:
      - --disable-components=metrics-server
---
apiVersion: infrastructure.cluster.x-k8s.io/v1beta2
kind: LabClusterTemplate
metadata:
  name: demo
  namespace: default
spec:
  template:
    spec: {}
---
apiVersion: bootstrap.cluster.x-k8s.io/v1beta2
kind: K0sWorkerConfigTemplate
metadata:
  name: demo-worker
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
      - --ignore-pre-flight-checks
---
apiVersion: infrastructure.cluster.x-k8s.io/v1beta2
kind: LabMachineTemplate
metadata:
  name: demo-worker
  namespace: default
spec:
  template:
    spec: {}
