# SPDX-License-Identifier: Apache-2.0
apiVersion: controlplane.cluster.x-k8s.io/v1beta2
kind: K0smotronControlPlane
metadata:
  name: demo
  namespace: default
spec:
  # Use the format that k0s kubelets report, because Cluster API requires an exact match with the Machines' version.
  version: v1.36.3+k0s
  # A k0s build of that version.
  image: ghcr.io/k0sproject/k0s:v1.36.3-k0s.2
  service:
    type: LoadBalancer
  # Low requests let many clusters fit on one host.
  resources:
    requests: {cpu: 50m, memory: 512Mi}
  storage:
    type: etcd
    etcd:
      resources:
        requests: {cpu: 50m, memory: 128Mi}
  k0sConfig:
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
  controlPlaneFlags:
  # The metrics-server image is not preloaded.
  - --disable-components=metrics-server
