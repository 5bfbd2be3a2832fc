apiVersion: controlplane.cluster.x-k8s.io/v1beta1
kind: K0sControlPlane
metadata:
  name: edge
  namespace: fleet
spec:
  version: v1.36.3+k0s.2
  k0sConfigSpec:
    args:
    - --disable-components helm --debug # Two flags.
    - --disable-components
    - metrics-server
    preStartCommands:
    - >
      echo "$${HOME}"
      folded
    k0s:
      spec:
        storage:
          type: kine
          kine: {dataSource: "postgres://kine:secret@db/kine"}
  machineTemplate:
    infrastructureRef:
      apiVersion: infrastructure.cluster.x-k8s.io/v1beta1
      kind: ExampleMachineTemplate
      name: edge
      namespace: fleet
---
apiVersion: v1
kind: List
items:
  - apiVersion: bootstrap.cluster.x-k8s.io/v1beta1
    kind: K0sWorkerConfig
    metadata: {name: edge}
    spec:
      ignition: {variant: flatcar, version: 1.1.0}
      preInstalledK0s: true
      downloadURL: https://mirror.example/k0s
      args:
        - --kubelet-extra-args=--v=2 --max-pods=50
        - --labels=zone={{ ds.meta_data.zone }}
---
apiVersion: cluster.x-k8s.io/v1beta2
kind: MachineHealthCheck
metadata: {name: edge}
spec:
  selector:
    matchLabels: {cluster.x-k8s.io/control-plane: "true"}
