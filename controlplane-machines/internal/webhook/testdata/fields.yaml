# SPDX-License-Identifier: Apache-2.0
#
# One entry for each field of K0sControlPlane.spec. See TestEveryField.

replicas:
  effects: [Decisions]
  valid:
  - 1
  - 5
  invalid: [2]
version:
  effects: [NewMachines, Rollout]
  valid:
  - v1.36.4+k0s.0
  - v1.36.5
  invalid: [v1.30.0]
backup:
  effects: [Jobs]
  valid:
  - {bucket: {url: "s3://a", secretName: a}, schedule: "@daily"}
  - {bucket: {url: "s3://a", secretName: a}, keep: 3}
  - {bucket: {url: "s3://a", secretName: a}, keep: 3, serviceAccount: a}
  invalid: [{claimName: a}, {bucket: {url: "s3://a", secretName: a}, schedule: daily}]
restoreFrom:
  effects: [Restore]
  valid:
  - {bucket: {url: "s3://a", secretName: a}, snapshot: a.db}
  - {bucket: {url: "s3://a", secretName: a}, snapshot: a.db, newerSnapshots: Ignore}
  - {bucket: {url: "s3://a", secretName: a}, snapshot: b.db, serviceAccount: a}
  invalid: [{claimName: a, snapshot: a.db}, {bucket: {url: "s3://a", secretName: a}, snapshot: ../a.db}]
jobs:
  effects: [Jobs]
  valid:
  - {etcdImage: mirror/etcd}
  - {etcdImage: mirror/etcd, nodeSelector: {pool: a}}
  - {resources: {limits: {cpu: 500m}}}
  invalid: [{etcdImage: a b}, {podMetadata: {labels: {a: b c}}}]
updateStrategy:
  effects: [Decisions]
  valid:
  - RecreateDeleteFirst
  - InPlace
  invalid: [Rolling]
inPlaceUpdate.stageTimeoutSeconds:
  effects: [Decisions]
  valid:
  - 30
  - 3600
  invalid: [5]
rollout.after:
  effects: [Rollout]
  valid:
  - "2029-06-01T00:00:00Z"
  invalid: [tomorrow]
rollout.before:
  effects: [Rollout]
  valid:
  - {certificatesExpiryDays: 60}
  invalid: [{certificatesExpiryDays: 1}]
remediation.maxRetry:
  effects: [Decisions]
  valid:
  - 0
  - 2
  invalid: [-1]
remediation.retryPeriodSeconds:
  effects: [Decisions]
  valid:
  - 0
  - 60
  invalid: [-1]
remediation.minHealthyPeriodSeconds:
  effects: [Decisions]
  valid:
  - 0
  - 60
  invalid: [-1]
konnectivity:
  effects: [NewMachines, Rollout]
  valid:
  - Enabled
  invalid: [Tunnel]
secretsEncryption:
  effects: [Encryption]
  valid:
  - {keyGeneration: 1}
  - {keyGeneration: 2}
  invalid: [{}, {keyGeneration: 0}, {keyGeneration: 201}]
machineNaming:
  effects: [NewMachines]
  valid:
  - {template: "a-{{ .random }}"}
  - {template: "b-{{ .random }}"}
  invalid: [{template: a}]
kubeconfigSecretMetadata:
  effects: [InPlace]
  valid:
  - {labels: {a: b}}
  - {annotations: {a: b}}
  invalid: [{labels: {a: "b c"}}]
machineTemplate.metadata:
  effects: [InPlace]
  valid:
  - {labels: {a: b}}
  - {annotations: {a: b}}
  invalid: [{labels: {a: "b c"}}]
machineTemplate.infrastructureRef:
  effects: [NewMachines, Rollout]
  valid:
  - {apiGroup: a.io, kind: B, name: b}
  - {apiVersion: a.io/v1, kind: C, name: c}
  invalid: [{kind: B, name: b}]
machineTemplate.spec.infrastructureRef:
  effects: [NewMachines, Rollout]
  valid:
  - {apiGroup: a.io, kind: B, name: b}
  - {apiGroup: a.io, kind: C, name: c}
  invalid: [{name: b}]
machineTemplate.spec.readinessGates:
  effects: [InPlace]
  valid:
  - [{conditionType: A}]
  - [{conditionType: B}]
  invalid: [[{conditionType: "a b"}]]
machineTemplate.spec.taints:
  effects: [InPlace]
  valid:
  - [{key: a, effect: NoSchedule, propagation: Always}]
  - [{key: b, effect: NoExecute, propagation: Always}]
  invalid: [[{key: a, effect: Never, propagation: Always}]]
machineTemplate.spec.deletion.nodeDrainTimeoutSeconds:
  effects: [InPlace]
  valid:
  - 0
  - 60
  invalid: [-1]
machineTemplate.spec.deletion.nodeVolumeDetachTimeoutSeconds:
  effects: [InPlace]
  valid:
  - 0
  - 60
  invalid: [-1]
machineTemplate.spec.deletion.nodeDeletionTimeoutSeconds:
  effects: [InPlace]
  valid:
  - 0
  - 60
  invalid: [-1]
k0sConfigSpec.k0s:
  effects: [NewMachines, Rollout]
  valid:
  - {spec: {api: {sans: [a]}}}
  - {spec: {api: {sans: [b]}}}
  invalid: [{spec: {api: {sans: ["*.a"]}}}]
k0sConfigSpec.kineDataSourceSecret:
  effects: [NewMachines, Rollout]
  valid:
  - {name: a, key: b}
  - {name: a, key: c}
  invalid: [{name: a}]
  requires: {k0sConfigSpec.k0s: {spec: {storage: {type: kine}}}}
k0sConfigSpec.args:
  effects: [NewMachines, Rollout]
  valid:
  - [--no-taints]
  - ["--disable-components=helm,coredns"]
  invalid: [[--oidc-client-id=a], [--disable-components=konnectivity], [--profile], [--debug=yes]]
k0sConfigSpec.files:
  effects: [NewMachines, Rollout]
  valid:
  - [{path: /a, content: a}]
  - [{path: /a, content: b}]
  invalid: [[{path: a, content: a}], [{path: /etc/k0s/etcd-members.sh, content: a}]]
k0sConfigSpec.preK0sCommands:
  effects: [NewMachines, Rollout]
  valid:
  - [a]
  - [b]
  invalid: [[[a]]]
k0sConfigSpec.postK0sCommands:
  effects: [NewMachines, Rollout]
  valid:
  - [a]
  - [b]
  invalid: [[[a]]]
k0sConfigSpec.bootCommands:
  effects: [NewMachines, Rollout]
  valid:
  - [a]
  - [b]
  invalid: [[[a]]]
k0sConfigSpec.k0sBuild:
  effects: [NewMachines, Rollout]
  valid:
  - 0
  - 3
  invalid: [-1]
k0sConfigSpec.downloadURL:
  effects: [NewMachines, Rollout]
  valid:
  - "https://a/k0s"
  - "https://a/{version}"
  invalid: ["https://a/{os}"]
k0sConfigSpec.downloadOptions:
  effects: [NewMachines, Rollout]
  valid:
  - {checksums: [{arch: amd64, sha256: &sum aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa}]}
  - {checksums: [{arch: arm, sha256: *sum}]}
  invalid: [{checksums: [{arch: arm, sha256: a}]}]
k0sConfigSpec.preInstalledK0s:
  effects: [NewMachines, Rollout]
  valid:
  - true
  invalid: ["yes"]
k0sConfigSpec.useSystemHostname:
  effects: [NewMachines, Rollout]
  valid:
  - true
  invalid: ["yes"]
k0sConfigSpec.imageBundles:
  effects: [NewMachines, Rollout]
  valid:
  - [{url: "https://a/a"}]
  - [{url: "https://a/b"}]
  invalid: [[{url: a}]]
k0sConfigSpec.k0sInstallDir:
  effects: [NewMachines, Rollout]
  valid:
  - /a
  - /b
  invalid: [a]
k0sConfigSpec.workingDir:
  effects: [NewMachines, Rollout]
  valid:
  - /a
  - /b
  invalid: [/a/..]
k0sConfigSpec.nodeAddress:
  effects: [NewMachines, Rollout]
  valid:
  - {interface: eth1}
  - {cidr: 10.0.0.0/8}
  invalid: [{cidr: 10.0.0.1}]
k0sConfigSpec.provisioner:
  effects: [NewMachines, Rollout]
  valid:
  - {type: ignition}
  - {customUserDataRef: {secretRef: {name: a, key: b}}}
  invalid: [{platform: windows}]
k0sConfigSpec.users:
  effects: [NewMachines, Rollout]
  valid:
  - [{name: a}]
  - [{name: b}]
  invalid: [[{name: "a b"}]]
k0sConfigSpec.ntp:
  effects: [NewMachines, Rollout]
  valid:
  - {servers: [a]}
  - {enabled: false}
  invalid: [{servers: ["a b"]}]
k0sConfigSpec.diskSetup:
  effects: [NewMachines, Rollout]
  valid:
  - {partitions: [{device: /dev/a, layout: true}]}
  - {partitions: [{device: /dev/b, layout: true}]}
  invalid: [{partitions: [{device: a, layout: true}]}]
k0sConfigSpec.mounts:
  effects: [NewMachines, Rollout]
  valid:
  - [[a, /a]]
  - [[a, /b]]
  invalid: [[[a, b]]]
k0sConfigSpec.proxy:
  effects: [NewMachines, Rollout]
  valid:
  - {httpProxy: "http://a"}
  - {httpsProxy: "http://a"}
  invalid: [{httpProxy: a}]
k0sConfigSpec.caBundle:
  effects: [NewMachines, Rollout]
  valid:
  - {contentFrom: {secretRef: {name: a, key: b}}}
  - {contentFrom: {configMapRef: {name: a, key: b}}}
  invalid: [{content: a}]
k0sConfigSpec.secretMetadata:
  effects: [NewMachines]
  valid:
  - {labels: {a: b}}
  - {annotations: {a: b}}
  invalid: [{labels: {a: "b c"}}]
k0sConfigSpec.tunneling:
  invalid: [{a: b}]
k0sConfigSpec.ignition:
  invalid: [{a: b}]
k0sConfigSpec.customUserDataRef:
  invalid: [{a: b}]
k0sConfigSpec.preStartCommands:
  invalid: [[a]]
k0sConfigSpec.postStartCommands:
  invalid: [[a]]
