# SPDX-License-Identifier: Apache-2.0
#
# Values of the wrong type, as produced by templating and unquoted YAML.
apiVersion: controlplane.cluster.x-k8s.io/v1beta2
kind: K0sControlPlane
metadata: {name: otter, namespace: default}
spec:
  version: v1.36.3+k0s.2
  k0sConfigSpec:
    provisioner: ignition
    useSystemHostname: "false"
    files:
    - {path: /etc/otter/plain, permissions: 0744, content: "a: b\n"}
    args: --enable-worker
  machineTemplate:
    infrastructureRef: {apiVersion: infrastructure.cluster.x-k8s.io/v1beta1, kind: HCloudMachineTemplate, name: otter}
