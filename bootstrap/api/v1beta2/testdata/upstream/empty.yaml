# SPDX-License-Identifier: Apache-2.0
#
# Empty fields, as a Helm chart renders them for unset values.
apiVersion: bootstrap.cluster.x-k8s.io/v1beta2
kind: K0sWorkerConfigTemplate
metadata: {name: otter-workers, namespace: default}
spec:
  template:
    metadata: {}
    spec:
      provisioner: {}
      version: ""
      k0sInstallDir: ""
      workingDir: ""
      useSystemHostname: null
      preInstalledK0s: true
      downloadURL: ""
      files: []
      args: []
      preK0sCommands: []
      postK0sCommands: [""]
      secretMetadata: {labels: {}, annotations: {}}
