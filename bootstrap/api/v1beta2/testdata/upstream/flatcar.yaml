# SPDX-License-Identifier: Apache-2.0
#
# A mix of v1beta1 and v1beta2 field names, as found in older documentation.
apiVersion: bootstrap.cluster.x-k8s.io/v1beta2
kind: K0sWorkerConfigTemplate
metadata: {name: otter-workers, namespace: default}
spec:
  template:
    metadata: {name: otter-worker, labels: {team: blue}}
    spec:
      version: v1.34.2+k0s.0
      ignition: {variant: flatcar, version: 1.1.0}
      customUserDataRef: {secretRef: {name: otter-user-data, key: user-data}}
      provisioner:
        type: ignition
        ignition: {variant: flatcar, version: 1.1.0, additionalConfig: "variant: flatcar\nversion: 1.1.0\n"}
      preStartCommands: [swapoff -a]
      postStartCommands: [echo done]
      files:
      - {path: /etc/otter/plain, content: "a: b\n", permissions: "0o644"}
