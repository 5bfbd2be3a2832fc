# SPDX-License-Identifier: Apache-2.0
#
# Changes to every field of K0sControlPlane.spec. See TestPreview_MatchesControllerForEveryField.

Settings:
  steps:
  - preview: &none [applied without a restart]
    patches:
    - version: v1.36.3-k0s.2
    - rollout: {after: "2020-01-01T00:00:00Z"}
    - rollout: {before: {certificatesExpiryDays: 30}}
    - backup: {bucket: {url: "s3://a", secretName: a}, serviceAccount: a, schedule: "@daily", keep: 1, keepDays: 1, checkIntervalSeconds: 60}
    - backup: null
    - jobs:
        etcdImage: mirror/etcd
        resources: {limits: {cpu: 500m}}
        podMetadata: {labels: {a: b}, annotations: {a: b}}
        nodeSelector: {pool: a}
        tolerations: [{operator: Exists}]
        priorityClassName: a
    - remediation: {maxRetry: 2}
    - remediation: {retryPeriodSeconds: 60}
    - remediation: {minHealthyPeriodSeconds: 60}
    - inPlaceUpdate: {stageTimeoutSeconds: 900}
    - machineNaming: {template: "a-{{ .random }}"}
    - kubeconfigSecretMetadata: {labels: {a: b}}
    - machineTemplate: {metadata: {labels: {a: b}}}
    - machineTemplate: {spec: {readinessGates: [{conditionType: A}]}}
    - machineTemplate: {spec: {taints: [{key: a, effect: NoSchedule, propagation: Always}]}}
    - machineTemplate: {spec: {deletion: {nodeDrainTimeoutSeconds: 60}}}
    - machineTemplate: {spec: {deletion: {nodeVolumeDetachTimeoutSeconds: 60}}}
    - machineTemplate: {spec: {deletion: {nodeDeletionTimeoutSeconds: 60}}}
    - k0sConfigSpec: {secretMetadata: {labels: {a: b}}}
    - k0sConfigSpec: {k0s: {spec: {telemetry: {enabled: false}}}}
  - patches: # Rejected
    - version: v1.35.7
    - backup: {claimName: a}
    - restoreFrom: {claimName: a, keySecretName: a, serviceAccount: a, snapshot: a.db}
    - restoreFrom: {bucket: {url: "s3://a", secretName: a}, snapshot: a.db, certificates: Generate, newerSnapshots: Ignore}
    - k0sConfigSpec: {tunneling: {a: b}}
    - k0sConfigSpec: {ignition: {a: b}}
    - k0sConfigSpec: {customUserDataRef: {a: b}}
    - k0sConfigSpec: {preStartCommands: [a]}
    - k0sConfigSpec: {postStartCommands: [a]}
  - preview: [replaces 1 Machine (rollout)]
    patches:
    - rollout: {after: $NOW}
  - preview: [replaces 1 Machine (konnectivity)]
    patches:
    - konnectivity: Disabled
  - preview:
    - "blocked: Waiting for TestMachineTemplate typo (spec.machineTemplate.spec.infrastructureRef) to be created"
    patches:
    - machineTemplate: {spec: {infrastructureRef: {name: typo}}}
  - preview: [replaces 1 Machine (infrastructureRef)]
    patches:
    - machineTemplate: {spec: {infrastructureRef: {name: large}}}
    - machineTemplate:
        infrastructureRef: {apiGroup: infrastructure.cluster.x-k8s.io, kind: TestMachineTemplate, name: medium}
        spec: {infrastructureRef: {name: medium}} # The defaulting webhook copies the legacy field.
  - preview: *none
    patches:
    - machineTemplate: {infrastructureRef: {apiGroup: null, apiVersion: infrastructure.cluster.x-k8s.io/v1beta2}}
    - machineTemplate: {infrastructureRef: {namespace: a}}
  - preview: [applied without a restart, "a rollout is scheduled for 2099-01-01T00:00:00Z"]
    patches:
    - rollout: {after: "2099-01-01T00:00:00Z"}

Installation:
  start: {version: v1.36.3}
  steps:
  - preview: &config [replaces 1 Machine (k0sConfigSpec)]
    patches:
    - k0sConfigSpec: {k0s: {spec: {api: {sans: [a]}}}}
    - k0sConfigSpec: {args: [--no-taints]}
    - k0sConfigSpec: {provisioner: {type: ignition}}
    - k0sConfigSpec: {k0sBuild: 3}
    - k0sConfigSpec: {downloadURL: "https://a/{version}"}
    - k0sConfigSpec:
        downloadOptions: &checksums
          checksums: [{arch: amd64, sha256: 0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef}]
    - k0sConfigSpec: {imageBundles: [{url: "https://a/a"}]}
    - k0sConfigSpec: {k0sInstallDir: /a}
    - k0sConfigSpec: {workingDir: /b}
    - k0sConfigSpec: {useSystemHostname: true}
    - k0sConfigSpec: {nodeAddress: {interface: eth1}}

OperatingSystem:
  steps:
  - preview: *config
    patches:
    - k0sConfigSpec: {preInstalledK0s: true}
    - k0sConfigSpec: {files: [{path: /a, content: a}]}
    - k0sConfigSpec: {preK0sCommands: [a]}
    - k0sConfigSpec: {postK0sCommands: [a]}
    - k0sConfigSpec: {bootCommands: [a]}
    - k0sConfigSpec: {users: [{name: a}]}
    - k0sConfigSpec: {ntp: {servers: [a]}}
    - k0sConfigSpec: {diskSetup: {partitions: [{device: /dev/a, layout: true}]}}
    - k0sConfigSpec: {mounts: [[a, /a]]}
    - k0sConfigSpec: {proxy: {httpProxy: "http://a"}}
    - k0sConfigSpec: {caBundle: {contentFrom: {secretRef: {name: source, key: a}}}}

Kine:
  start:
    k0sConfigSpec: {k0s: {spec: {storage: {type: kine}}}, kineDataSourceSecret: {name: source, key: a}}
  steps:
  - preview: *config
    patches:
    - k0sConfigSpec: {kineDataSourceSecret: {key: b}}

Scaling:
  steps:
  - preview: [adds 2 Machines]
    patches:
    - replicas: 3
  - preview: *none
    patches:
    - updateStrategy: RecreateDeleteFirst
  - preview: [replaces 3 Machines (version)]
    patches:
    - version: v1.36.4+k0s.0
  - preview: [removes 2 Machines, "replaces 1 Machine (version, k0sConfigSpec)"]
    patches:
    - {replicas: 1, updateStrategy: Recreate, version: v1.36.5+k0s.0, k0sConfigSpec: {args: [--no-taints]}}

InPlace:
  start: {replicas: 3, version: v1.36.3}
  steps:
  - preview: *none
    patches:
    - updateStrategy: InPlace
    - k0sConfigSpec: {downloadURL: "https://mirror.example.com/{version}"}
  - preview:
    - "blocked: a checksum is required; to update in place, list each Machine's architecture in spec.k0sConfigSpec.downloadOptions.checksums"
    patches:
    - version: v1.36.4
  - preview: [updates 3 Machines in place]
    patches:
    - k0sConfigSpec: {downloadOptions: *checksums}
  - preview: [removes 2 Machines, updates 1 Machine in place, restarts the only controller; the API will be unavailable briefly]
    patches:
    - {replicas: 1, k0sConfigSpec: {k0sBuild: 1}}
  - preview: [updates 1 Machine in place, restarts the only controller; the API will be unavailable briefly]
    patches:
    - k0sConfigSpec: {k0sBuild: null}
  - preview:
    - replaces 1 Machine (version, k0sConfigSpec)
    - "cannot update in place: only version, k0sBuild, downloadURL and downloadOptions can change in place"
    patches:
    - {version: v1.36.5, k0sConfigSpec: {args: [--no-taints]}}

Encryption:
  steps:
  - preview:
    - replaces 1 Machine (secretsEncryption)
    - replaces every Machine again to activate the encryption key
    - then rewrites all Secrets with key generation 1
    patches:
    - secretsEncryption: {keyGeneration: 1}
  - preview: [replaces 1 Machine (secretsEncryption), then rewrites all Secrets without encryption]
    patches:
    - secretsEncryption: null
