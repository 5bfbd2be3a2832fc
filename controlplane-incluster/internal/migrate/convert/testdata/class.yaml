apiVersion: cluster.x-k8s.io/v1beta1
kind: ClusterClass
metadata: {name: edge}
spec:
  controlPlane:
    ref: {apiVersion: controlplane.cluster.x-k8s.io/v1beta1, kind: K0sControlPlaneTemplate, name: edge}
  patches:
  - name: settings
    definitions:
    - selector: {apiVersion: controlplane.cluster.x-k8s.io/v1beta1, kind: K0sControlPlaneTemplate}
      jsonPatches:
      - {op: add, path: /spec/template/spec/k0sConfigSpec/preStartCommands/-, valueFrom: {variable: command}}
      - {op: add, path: /spec/template/spec/k0sConfigSpec/args, value: [--debug]}
---
apiVersion: controlplane.cluster.x-k8s.io/v1beta1
kind: K0sControlPlaneTemplate
metadata: {name: edge}
spec:
  template:
    spec:
      version: v1.30.0
      machineTemplate: {nodeDrainTimeout: 5m}
      k0sConfigSpec:
        args: [--enable-worker, --disable-components=konnectivity-server]
        preStartCommands: []
---
apiVersion: bootstrap.cluster.x-k8s.io/v1beta2
kind: K0sWorkerConfigTemplate
metadata: {name: edge}
spec:
  template:
    metadata: {name: unused}
    spec: {}
