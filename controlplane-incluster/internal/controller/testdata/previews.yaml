# SPDX-License-Identifier: Apache-2.0
#
# Changes to every field of K0smotronControlPlane.spec. See TestPreview_MatchesControllerForEveryField.

WithoutRestart:
  steps:
  - preview: [&none applied without a restart]
    patches:
    - version: v1.36.3-k0s.2
    - k0sConfig: {spec: {telemetry: {enabled: false}}}
    - externalAddress: 10.211.0.200
    - service: {annotations: {a: b}}
    - persistence: {type: pvc, persistentVolumeClaim: {spec: {}}, autoDeletePVCs: true, hostPath: /a}
    - kubeconfigSecretMetadata: {labels: {a: b}}
    - isolation: {mode: None}
    - certificates: {duration: 48h, renewBefore: 1h}
    - monitoring: {prometheusImage: a}
    - monitoring: {proxyImage: a}
    - storage: {etcd: {autoDeletePVCs: false}}
    - backup: {claimName: a}
    - backup: {schedule: "0 3 * * *"}
    - jobs: {resources: {limits: {memory: 1Gi}}}
    - jobs: {podMetadata: {labels: {a: b}}}
    - jobs: {nodeSelector: {a: b}}
    - jobs: {tolerations: [{key: a, operator: Exists}]}
    - jobs: {priorityClassName: a}
    - backup: {keep: 3}
    - backup: {keepDays: 3}
    - backup: {checkIntervalSeconds: 3600}
    - backup: {serviceAccount: a}
    - backup: {claimName: null, bucket: {url: "s3://a", secretName: a}}
    - restoreFrom: {claimName: a, snapshot: a.db}
    - restoreFrom: {claimName: null, bucket: {url: "s3://a", secretName: a}}
    - restoreFrom: {serviceAccount: a}
    - restoreFrom: {certificates: Generate}
    - restoreFrom: {newerSnapshots: Ignore}
    - manifests: [{name: a, secret: {secretName: a}}]
    - manifests: [{name: b, configMap: {name: a}}]
    - patches: [{target: {kind: Service}, patch: {content: "metadata: {labels: {a: b}}"}}]
  - patches: # Rejected
    # TestRemoteHost_Lifecycle previews a change of the reference.
    - remoteHostCluster: {kubeconfigRef: {name: a, namespace: b, key: c}, syncReferencedObjects: true}
    - service: {apiPort: 7443}
    - service: {konnectivityPort: 7132}
    - service: {type: ClusterIP}
    - version: v1.35.7
    - controlPlaneEndpoint: {host: a, port: 443}
    - service: {loadBalancerClass: a}
    - service: {name: a}
    - storage: {type: kine, kine: {dataSourceSecretName: datastore-a}}
    - storage: {etcd: {persistence: {storageClass: a}}}
  - preview: [*none, "a rollout is scheduled for 2099-01-01T00:00:00Z"]
    patches:
    - rollout: {after: "2099-01-01T00:00:00Z"}

K0s:
  steps:
  - preview: [&k0s restarts the API server without downtime]
    patches:
    - version: v1.36.4+k0s
    - k0sBuild: 1
    - image: registry.example.org/k0s
    - rollout: {after: $NOW}
    - k0sConfig: {spec: {api: {sans: [a]}}}
    - resources: {limits: {memory: 4Gi}}
    - controlPlaneFlags: [--logging=etcd=debug]
    - workerUpdateStrategy: InPlace
    - kubeconfigGeneration: 2
    - mounts: [{path: /a, secret: {secretName: a}}]
    - mounts: [{path: /a, configMap: {name: b}}]
    - mounts: [{path: /a, configMap: {name: b}, updatePolicy: InPlace}]
    - mounts: [{path: /a, persistentVolumeClaim: {claimName: a}}]
    - mounts: [{path: /a, persistentVolumeClaim: {claimName: a}, readOnly: true}]
    - manifests: [{name: a, persistentVolumeClaim: {claimName: b}}]
  - preview: [*none]
    patches:
    - patches: [{target: {kind: Deployment}, patch: {content: "spec: {strategy: {rollingUpdate: {maxUnavailable: 1}}}"}}]
  - preview: [restarts the API server; the API will be unavailable briefly]
    patches:
    - resources: null
  - preview: ["blocked: spec.mounts[0]: Secret typo does not exist; create it, or correct the name"]
    patches:
    - mounts: [{path: /a, secret: {secretName: typo}}]

Pods:
  steps:
  - preview: [*k0s, &etcd restarts the only etcd member; the API will be unavailable briefly]
    patches:
    - podMetadata: {labels: {a: b}}
    - nodeSelector: {a: b}
    - tolerations: [{key: a, operator: Exists}]
    - affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [matchExpressions: [{key: a, operator: Exists}]]}
    - topologySpreadConstraints: [{maxSkew: 1, topologyKey: a, whenUnsatisfiable: DoNotSchedule}]
    - priorityClassName: system-cluster-critical
    - imagePullSecrets: [name: a]
    - serviceAccount: a
    - monitoring: {enabled: true}
    - isolation: {mode: Strict}
  - preview: [*k0s]
    patches:
    - isolation: {allowedEgress: [{cidr: 10.0.0.0/8}]}
    - isolation: {allowedEgress: [{cidr: 10.0.0.0/8, except: [10.1.0.0/16]}]}
    - isolation: {allowedEgress: [{toNamespace: a}]}
    - isolation: {allowedEgress: [{toNamespace: a, ports: [443]}]}
    - k0sConfig: {spec: {telemetry: {enabled: false}}} # Strict mode has no dynamic configuration.

Etcd:
  steps:
  - preview: [*etcd]
    patches:
    - storage: {etcd: {image: "example.org/etcd:v3.6.14"}}
    - storage: {etcd: {resources: {limits: {memory: 4Gi}}}}
    - storage: {etcd: {persistence: {size: 40Gi}}}
    - patches:
      - target: {kind: StatefulSet, component: etcd}
        patch: {type: json, content: "[{op: add, path: /spec/template/spec/schedulerName, value: a}]"}
  - preview: [*none]
    patches:
    - storage: {etcd: {persistence: {size: 50Gi}}} # The quota has reached its maximum.
  - preview: ["upgrades etcd to example.org/etcd:v3.7.0; this cannot be reverted", *etcd]
    patches:
    - storage: {etcd: {image: "example.org/etcd:v3.7.0"}}

Scaling:
  steps:
  - preview: [stops the control plane; the API will be unavailable until it resumes]
    patches:
    - replicas: 0
  - preview: [takes effect when the stopped control plane resumes]
    patches:
    - nodeSelector: {a: b}
  - preview: [scales the API server replicas from 0 to 1, *etcd]
    patches:
    - replicas: 1
  - preview: [scales the API server replicas from 1 to 2, *k0s, scales the etcd members from 1 to 3]
    patches:
    - replicas: 2
  - preview: [scales the API server replicas from 2 to 3]
    patches:
    - replicas: 3
  - preview: [restarts the etcd members one at a time without downtime]
    patches:
    - storage: {etcd: {resources: {limits: {memory: 4Gi}}}}
  - preview: [scales the etcd members from 3 to 1, *etcd]
    patches:
    - storage: {etcd: {replicas: 1, resources: null}}

Kine:
  start:
    storage: {type: kine, kine: {dataSourceSecretName: datastore-a}}
  steps:
  - preview: [*k0s]
    patches:
    - storage: {kine: {dataSourceSecretName: datastore-b}}
    - nodeSelector: {a: b}
  - patches: # Rejected
    - storage: {kine: {dataSourceURL: "postgres://a/b"}}
  - preview:
    - "blocked: Waiting for Secret typo (spec.storage.kine.dataSourceSecretName); create it with the key K0SMOTRON_KINE_DATASOURCE_URL"
    patches:
    - storage: {kine: {dataSourceSecretName: typo}}

ExternalEtcd:
  start:
    storage: {type: external, external: {secretName: datastore-a, endpoints: ["https://a:2379"]}}
  steps:
  - preview: [*k0s]
    patches:
    - storage: {external: {endpoints: ["https://a:2379", "https://b:2379"]}}
    - storage: {external: {secretName: datastore-b}}

Ingress:
  start:
    ingress: {apiHost: api.preview.example.org, konnectivityHost: konnectivity.preview.example.org}
  steps:
  - patches: # Rejected
    - ingress: {apiHost: a.example.org}
    - ingress: {konnectivityHost: b.example.org}
    - ingress: {port: 8443}
  - preview: [*k0s]
    patches:
    - ingress: {nodeProxy: {image: "example.org/proxy:1"}}
    - ingress: {nodeProxy: {address: "192.0.2.41:443"}}
  - preview: [*none]
    patches:
    - ingress: {className: a}
    - ingress: {annotations: {timeout: 1h}}
    - service: {apiPort: 7443}
    - service: {konnectivityPort: 7132}
    - service: {type: ClusterIP}
    - ingress: {deploy: false}
    - ingress:
        className: null
        parentRefs: [{group: gateway.networking.k8s.io, kind: Gateway, namespace: a, name: a, sectionName: a, port: 443}]

Encryption:
  steps:
  - preview:
    - restarts the API server without downtime
    - restarts the API server again to activate the encryption key
    - then rewrites all Secrets with key generation 1
    patches:
    - secretsEncryption: {keyGeneration: 1}
  - preview: [restarts the API server without downtime, then rewrites all Secrets without encryption]
    patches:
    - secretsEncryption: null
  - patches: # Rejected
    - {secretsEncryption: {keyGeneration: 1}, backup: {claimName: a}}
    - backup: {bucket: {url: "s3://a", secretName: a}, keySecretName: a}
    - restoreFrom: {bucket: {url: "s3://a", secretName: a}, keySecretName: a, snapshot: a.db}
    - mounts: [{path: /a, secret: {secretName: a}}]
      k0sConfig: {spec: {api: {extraArgs: {encryption-provider-config: /a/a.yaml}}}}
