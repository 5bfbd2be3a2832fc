// SPDX-License-Identifier: Apache-2.0

package webhook_test

// Sets of generated objects.
const (
	k0sPods  = "k0s backup"
	etcdPods = "etcd canary backup restore"
	jobPods  = "backup check restore"
	egress   = "k0s policies"
	allPods  = "k0s etcd canary backup check restore"
)

// fieldCase describes how one field of the spec is validated and where it takes effect.
type fieldCase struct {
	// spec is a merge patch for the spec, in which @ stands for the value.
	spec string
	// invalid must be rejected at admission.
	invalid string
	// first and second are valid values. They default to two distinctive names.
	first, second string
	// objects must contain the value, and no other object may contain it.
	objects string
	// shown is the text that the objects contain, with @ for the value. It defaults to the value.
	shown string
	// test names a controller test for a field whose effect is not a value in a generated object.
	test string
}

const (
	bucketIn  = `{claimName: null, bucket: {url: "s3://a", secretName: "@"}}`
	urlIn     = `{claimName: null, bucket: {url: "s3://@", secretName: a}}`
	allowing  = "isolation: {mode: Strict, allowedEgress: "
	ingress   = "externalAddress: null, ingress: "
	routed    = ingress + "{apiHost: a, konnectivityHost: b, "
	noBackups = "backup: null, restoreFrom: null, "
)

// fieldCases has an entry for every field of the spec. Fields of Kubernetes types count as one field.
var fieldCases = map[string]fieldCase{
	"replicas": {spec: "replicas: @", invalid: "-1", test: "TestHibernation_StopsPodsAndWakesForMachineDeletion"},
	"version":  {spec: "version: @", invalid: "v1", first: "v1.36.41", second: "v1.36.42", objects: k0sPods},
	"k0sBuild": {spec: "k0sBuild: @", invalid: "-1", first: "41", second: "42", shown: "k0s.@", objects: k0sPods},
	"image":    {spec: `image: "registry.example.org:5000/@"`, invalid: "K0s", objects: k0sPods},
	"controlPlaneEndpoint": {
		spec: "controlPlaneEndpoint: {host: @, port: 443}", invalid: "a/b", test: "TestEndpoint_UsesSpecValue",
	},
	"externalAddress": {spec: `externalAddress: "@"`, invalid: "a:70000", objects: "k0s.yaml ClusterConfig"},
	"rollout.after":   {spec: "rollout: {after: @}", invalid: "tomorrow", test: "TestRollout_AfterTriggersOneRollout"},
	"k0sConfig":       {spec: "k0sConfig: {spec: {api: {sans: [@]}}}", invalid: `"a b"`, objects: "k0s.yaml"},
	"persistence":     {spec: "persistence: {type: @}", invalid: "[]"},
	"resources": {
		spec:    "resources: {requests: {memory: 1Gi}, limits: {memory: @}}",
		invalid: "1Mi", first: "41Gi", second: "42Gi", objects: k0sPods,
	},
	"controlPlaneFlags": {spec: `controlPlaneFlags: ["--logging=etcd=@"]`, invalid: "1,typo=1", objects: k0sPods},
	"secretsEncryption.keyGeneration": {
		spec:    "secretsEncryption: {keyGeneration: @}",
		invalid: "-1",
		test:    "TestEncryption_KeysSurviveTheDeletionOfAllSecrets",
	},
	"kubeconfigGeneration": {
		spec: "kubeconfigGeneration: @", invalid: "-1", test: "TestKubeconfig_NewGenerationRevokesAfterRollout",
	},
	"kubeconfigSecretMetadata": {
		spec: "kubeconfigSecretMetadata: {labels: {a: @}}", invalid: "a b", test: "TestKubeconfig_FollowsMetadata",
	},

	"certificates.duration":    {spec: "certificates: {duration: @}", invalid: "[]"},
	"certificates.renewBefore": {spec: "certificates: {renewBefore: @}", invalid: "[]"},
	"remoteHostCluster.syncReferencedObjects": {
		spec:    "remoteHostCluster: {kubeconfigRef: {name: a}, syncReferencedObjects: @}",
		invalid: "[]", test: "TestRemoteHost_Lifecycle",
	},
	"remoteHostCluster.kubeconfigRef.name": {
		spec: "remoteHostCluster: {kubeconfigRef: {name: @}}", invalid: "A", test: "TestRemoteHost_Lifecycle",
	},
	"remoteHostCluster.kubeconfigRef.namespace": {
		spec:    "remoteHostCluster: {kubeconfigRef: {name: a, namespace: @}}",
		invalid: "other",
		test:    "TestRemoteHost_Lifecycle",
	},
	"remoteHostCluster.kubeconfigRef.key": {
		spec: "remoteHostCluster: {kubeconfigRef: {name: a, key: @}}", invalid: "a/b", test: "TestRemoteHost_Lifecycle",
	},

	"workerUpdateStrategy": {
		spec: "workerUpdateStrategy: @", invalid: "Rolling", first: "InPlace", second: "InPlace",
		shown: "--status-socket=", objects: "k0s backup",
	},

	"ingress.apiHost": {
		spec: ingress + "{apiHost: @, konnectivityHost: b}", invalid: "192.0.2.1", objects: "routes k0s.yaml",
	},
	"ingress.konnectivityHost": {
		spec: ingress + "{apiHost: a, konnectivityHost: @}", invalid: "a", objects: "routes k0s k0s.yaml ClusterConfig proxy",
	},
	"ingress.port": {
		spec: routed + "port: @}", invalid: "70000", first: "18141", second: "18142",
		objects: "k0s.yaml ClusterConfig proxy",
	},
	"ingress.deploy":      {spec: routed + "deploy: @}", invalid: "[]", test: "TestIngress_SwitchesRoutesWithoutRollout"},
	"ingress.className":   {spec: routed + "className: @}", invalid: "a, parentRefs: [{name: a}]", objects: "routes"},
	"ingress.annotations": {spec: routed + "annotations: {timeout: @}}", invalid: "a, auth-url: a", objects: "routes"},
	"ingress.parentRefs.group": {
		spec: routed + "parentRefs: [{name: a, group: @}]}", invalid: "a",
		first: "gateway.networking.k8s.io", second: "gateway.networking.k8s.io", objects: "routes",
	},
	"ingress.parentRefs.kind": {
		spec: routed + "parentRefs: [{name: a, kind: @}]}", invalid: "Service", first: "Gateway", second: "ListenerSet",
		objects: "routes",
	},
	"ingress.parentRefs.name": {spec: routed + "parentRefs: [{name: @}]}", invalid: "a/b", objects: "routes"},
	"ingress.parentRefs.namespace": {
		spec: routed + "parentRefs: [{name: a, namespace: @}]}", invalid: "a.b", objects: "routes",
	},
	"ingress.parentRefs.sectionName": {
		spec: routed + "parentRefs: [{name: a, sectionName: @}]}", invalid: "A", objects: "routes",
	},
	"ingress.parentRefs.port": {
		spec: routed + "parentRefs: [{name: a, port: @}]}", invalid: "-1", first: "18141", second: "18142", objects: "routes",
	},
	"ingress.nodeProxy.image": {spec: routed + "nodeProxy: {image: @}}", invalid: "A B", objects: "proxy"},
	"ingress.nodeProxy.address": {
		spec: routed + `nodeProxy: {address: "@:443"}}`, invalid: "10.96.0.5", first: "192.0.2.41", second: "192.0.2.42",
		objects: "proxy k0s.yaml",
	},

	"isolation.mode": {spec: "isolation: {mode: @}", invalid: "All", test: "TestIsolation_StrictCanBeEnabledAndReverted"},
	"isolation.allowedEgress.cidr": {
		spec: allowing + "[{cidr: @}]}", invalid: "a", first: "10.41.0.0/16", second: "10.42.0.0/16", objects: egress,
	},
	"isolation.allowedEgress.except": {
		spec: allowing + "[{cidr: 10.0.0.0/8, except: [@]}]}", invalid: "11.0.0.0/16",
		first: "10.41.0.0/16", second: "10.42.0.0/16", objects: egress,
	},
	"isolation.allowedEgress.toNamespace": {spec: allowing + "[{toNamespace: @}]}", invalid: "a.b", objects: egress},
	"isolation.allowedEgress.ports": {
		spec: allowing + "[{toNamespace: a, ports: [@]}]}", invalid: "0", first: "18141", second: "18142", objects: egress,
	},

	"monitoring.enabled": {
		spec: "monitoring: {enabled: @}", invalid: "[]", first: "true", second: "true",
		shown: "--forward=", objects: "k0s etcd canary",
	},
	"monitoring.prometheusImage": {spec: "monitoring: {prometheusImage: @}", invalid: "[]"},
	"monitoring.proxyImage":      {spec: "monitoring: {proxyImage: @}", invalid: "[]"},

	"service.name": {
		spec: "service: {name: @}", invalid: "a.b", first: "immutable", second: "immutable", objects: "Service k0s.yaml",
	},
	"service.type": {
		spec: "service: {type: @}", invalid: "Ingress", first: "LoadBalancer", second: "NodePort",
		shown: `"type":"@"`, objects: "Service",
	},
	"service.apiPort": {
		spec: "service: {type: NodePort, apiPort: @}", invalid: "70000", first: "30041", second: "30042",
		shown: `"nodePort":@`, objects: "Service",
	},
	"service.konnectivityPort": {
		spec: "service: {konnectivityPort: @}", invalid: "6443", first: "18141", second: "18142",
		objects: "Service k0s.yaml ClusterConfig",
	},
	"service.annotations": {spec: "service: {annotations: {@: a}}", invalid: "a b", objects: "Service"},
	"service.loadBalancerClass": {
		spec:    "service: {type: LoadBalancer, loadBalancerClass: @}",
		invalid: "a b", first: "immutable", second: "immutable", objects: "Service",
	},

	"storage.type": {spec: "storage: {type: @}", invalid: "nats", test: "TestKine_ValidatesAndRollsOutDataSource"},
	"storage.kine.dataSourceURL": {
		spec:    noBackups + "storage: {type: kine, kine: {dataSourceURL: @}}",
		invalid: "a", test: "TestReconcile_KeepsCredentialsInSecrets",
	},
	"storage.kine.dataSourceSecretName": {
		spec:    noBackups + "storage: {type: kine, kine: {dataSourceSecretName: @}}",
		invalid: "a/b", test: "TestCredentials_AreNeverRolledBack",
	},
	"storage.external.endpoints": {
		spec:    noBackups + `storage: {type: external, external: {secretName: a, endpoints: ["https://@"]}}`,
		invalid: "a:port", test: "TestExternalEtcd_ValidatesAndRollsOutCertificate",
	},
	"storage.external.secretName": {
		spec:    noBackups + `storage: {type: external, external: {secretName: @, endpoints: ["https://a:1"]}}`,
		invalid: "A", test: "TestExternalEtcd_ValidatesAndRollsOutCertificate",
	},
	"storage.etcd.image": {spec: `storage: {etcd: {image: "example.org/@:v3.6.1"}}`, invalid: "a b", objects: etcdPods},
	"storage.etcd.replicas": {
		spec: "storage: {etcd: {replicas: @}}", invalid: "2", test: "TestEtcd_ScalesAndDeletesVolumesOfRemovedMembers",
	},
	"storage.etcd.autoDeletePVCs": {
		spec: "storage: {etcd: {autoDeletePVCs: @}}", invalid: "never", test: "TestDeletion_RetainsVolumesOnRequest",
	},
	"storage.etcd.resources": {
		spec:    "storage: {etcd: {resources: {limits: {memory: @}}}}",
		invalid: "-1Mi", first: "41Gi", second: "42Gi", objects: "etcd canary backup",
	},
	"storage.etcd.persistence.storageClass": {
		spec: "storage: {etcd: {persistence: {storageClass: @}}}", invalid: "Fast", objects: "etcd claim",
	},
	"storage.etcd.persistence.size": {
		spec:    "storage: {etcd: {persistence: {size: @}}}",
		invalid: "1Mi", first: "41Gi", second: "42Gi", objects: "etcd claim",
	},

	"backup.claimName":         {spec: "backup: {claimName: @}", invalid: "A", objects: "backup check"},
	"backup.keySecretName":     {spec: "backup: {claimName: a, keySecretName: @}", invalid: "A", objects: "backup check"},
	"backup.bucket.url":        {spec: "backup: " + urlIn, invalid: "a/b", objects: "backup check"},
	"backup.bucket.secretName": {spec: "backup: " + bucketIn, invalid: "A", objects: "backup check"},
	"backup.serviceAccount":    {spec: "backup: {serviceAccount: @}", invalid: "A", objects: "backup check"},
	"backup.keep": {
		spec:    "backup: {keep: @}",
		invalid: "-1",
		first:   "741",
		second:  "742",
		shown:   "=@",
		objects: "backup",
	},
	"backup.keepDays": {
		spec:    "backup: {keepDays: @}",
		invalid: "-1",
		first:   "741",
		second:  "742",
		shown:   "=@",
		objects: "backup",
	},
	"backup.schedule": {
		spec: "backup: {schedule: @}", invalid: "daily", test: "TestBackup_ScheduleCreatesAndExpiresObjects",
	},
	"backup.checkIntervalSeconds": {
		spec: "backup: {checkIntervalSeconds: @}", invalid: "1", test: "TestBackedUp_FollowsLocation",
	},
	"restoreFrom.claimName": {spec: "restoreFrom: {claimName: @}", invalid: "A", objects: "restore"},
	"restoreFrom.keySecretName": {
		spec: "restoreFrom: {claimName: a, keySecretName: @}", invalid: "A", test: "TestEncryption_RestoreNeedsOnlyTheAgeKey",
	},
	"restoreFrom.bucket.url":        {spec: "restoreFrom: " + urlIn, invalid: "a/b", objects: "restore"},
	"restoreFrom.bucket.secretName": {spec: "restoreFrom: " + bucketIn, invalid: "A", objects: "restore"},
	"restoreFrom.serviceAccount":    {spec: "restoreFrom: {serviceAccount: @}", invalid: "A", objects: "restore"},
	"restoreFrom.snapshot":          {spec: "restoreFrom: {snapshot: @}", invalid: "../a", objects: "restore"},
	"restoreFrom.certificates": {
		spec:    "restoreFrom: {certificates: @}",
		invalid: "a",
		test:    "TestRestore_GeneratesNewCAs",
	},
	"restoreFrom.newerSnapshots": {
		spec: "restoreFrom: {newerSnapshots: @}", invalid: "a", test: "TestRestore_NewClusterGetsDataAndCAs",
	},

	"mounts.path": {spec: "mounts: [{path: /@, secret: {secretName: a}}]", invalid: "usr", objects: k0sPods},
	"mounts.secret": {
		spec:    "mounts: [{path: /a, secret: {secretName: a, items: [{key: a.yaml, path: @}]}}]",
		invalid: "../a",
		objects: k0sPods,
	},
	"mounts.configMap": {
		spec:    "mounts: [{path: /a, configMap: {name: a, defaultMode: @}}]",
		invalid: "644", first: "441", second: "442", shown: `"defaultMode":@`, objects: k0sPods,
	},
	"mounts.persistentVolumeClaim": { // A backup must not write to the claim.
		spec: "mounts: [{path: /a, persistentVolumeClaim: {claimName: @}}]", invalid: "A", objects: "k0s",
	},
	"mounts.readOnly": {
		spec:    "mounts: [{path: /a, readOnly: @, persistentVolumeClaim: {claimName: files}}]",
		invalid: "a", first: "true", second: "true", shown: `"claimName":"files","readOnly":@`, objects: k0sPods,
	},
	"mounts.updatePolicy": {
		spec:    "mounts: [{path: /a, updatePolicy: @, persistentVolumeClaim: {claimName: a}}]",
		invalid: "Rollout", test: "TestMounts_InPlaceDoesNotRollOut",
	},
	"manifests.name":      {spec: "manifests: [{name: @, secret: {secretName: a}}]", invalid: "A", objects: "manifests"},
	"manifests.secret":    {spec: "manifests: [{name: a, secret: {secretName: @}}]", invalid: "A", objects: "manifests"},
	"manifests.configMap": {spec: "manifests: [{name: a, configMap: {name: @}}]", invalid: `""`, objects: "manifests"},
	"manifests.persistentVolumeClaim": {
		spec: "manifests: [{name: a, persistentVolumeClaim: {claimName: @}}]", invalid: "A", objects: "k0s manifests",
	},

	"jobs.podMetadata":  {spec: "jobs: {podMetadata: {labels: {a: @}}}", invalid: "a b", objects: jobPods},
	"jobs.nodeSelector": {spec: "jobs: {nodeSelector: {a: @}}", invalid: "a b", objects: jobPods},
	"jobs.tolerations": {
		spec:    "jobs: {tolerations: [{key: @, operator: Exists}]}",
		invalid: "a b",
		objects: jobPods,
	},
	"jobs.priorityClassName": {spec: "jobs: {priorityClassName: @}", invalid: "A", objects: jobPods},
	"jobs.resources": {
		spec:    "jobs: {resources: {requests: {memory: 1Gi}, limits: {memory: @}}}",
		invalid: "1Mi", first: "41Gi", second: "42Gi", objects: jobPods,
	},

	"podMetadata":       {spec: "podMetadata: {labels: {a: @}}", invalid: "a b", objects: allPods},
	"nodeSelector":      {spec: "nodeSelector: {a: @}", invalid: "a b", objects: allPods},
	"tolerations":       {spec: "tolerations: [{key: @, operator: Exists}]", invalid: "a b", objects: allPods},
	"priorityClassName": {spec: "priorityClassName: @", invalid: "A", objects: "k0s etcd canary restore"},
	"imagePullSecrets":  {spec: "imagePullSecrets: [{name: @}]", invalid: "A", objects: allPods},
	"serviceAccount":    {spec: "serviceAccount: @", invalid: "A", objects: "k0s etcd canary"},
	"affinity": {
		spec: `affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [
  {matchExpressions: [{key: @, operator: Exists}]}]}}}`,
		invalid: "a b", objects: allPods,
	},
	"topologySpreadConstraints": {
		spec:    "topologySpreadConstraints: [{maxSkew: 1, topologyKey: @, whenUnsatisfiable: DoNotSchedule}]",
		invalid: `""`, objects: "k0s etcd canary",
	},
	"patches.target.kind": {
		spec:    `patches: [{target: {kind: Service}, patch: {content: "metadata: {labels: {a: @}}"}}]`,
		invalid: "a b", objects: "Service",
	},
	"patches.target.component": {
		spec: `patches: [{target: {kind: StatefulSet, component: etcd},
  patch: {content: "spec: {template: {spec: {imagePullSecrets: [name: @]}}}"}}]`,
		invalid: "[]", objects: etcdPods + " check",
	},
	"patches.patch.type": {
		spec: `patches: [{target: {kind: Deployment},
  patch: {type: json, content: "[{op: add, path: /spec/template/spec/runtimeClassName, value: @}]"}}]`,
		invalid: "A", objects: allPods,
	},
	"patches.patch.content": {
		spec:    `patches: [{target: {kind: StatefulSet}, patch: {content: "spec: {template: {spec: {nodeSelector: {a: @}}}}"}}]`,
		invalid: "a b",
		objects: allPods,
	},
}

// configSamples has one setting for each section of spec.k0sConfig.
var configSamples = map[string]fieldCase{
	"api":               {spec: "{extraArgs: {oidc-client-id: @}}", objects: "k0s.yaml"},
	"controllerManager": {spec: "{extraArgs: {cluster-name: @}}", objects: "ClusterConfig"},
	"scheduler":         {spec: "{extraArgs: {leader-elect-resource-lock: @}}", objects: "ClusterConfig"},
	"extensions": {
		spec:    "{helm: {charts: [{name: @, chartname: a/a, version: 1.0.0, namespace: a}]}}",
		objects: "ClusterConfig",
	},
	"featureGates": {
		spec:    "[{name: @, enabled: true}]",
		first:   "FirstGate",
		second:  "SecondGate",
		objects: "k0s.yaml ClusterConfig",
	},
	"images":        {spec: "{repository: @}", objects: "ClusterConfig"},
	"installConfig": {spec: "{users: {kineUser: @}}", objects: "k0s.yaml"},
	"konnectivity":  {spec: "{adminPort: @}", first: "18141", second: "18142", objects: "k0s.yaml ClusterConfig"},
	"metricsServer": {
		spec:    "{patches: [{target: {kind: Deployment, name: @}, patch: {type: MergePatch, content: '{}'}}]}",
		objects: "ClusterConfig",
	},
	"network": {spec: "{kubeProxy: {mode: @}}", first: "ipvs", second: "nftables", objects: "ClusterConfig"},
	"storage": {spec: "{kine: {extraArgs: {log-format: @}}}", objects: "k0s.yaml"},
	"telemetry": {
		spec:    "{enabled: @}",
		first:   "true",
		second:  "false",
		shown:   `"telemetry":{"enabled":@`,
		objects: "ClusterConfig",
	},
	"workerProfiles": {spec: "[{name: @, values: {maxPods: 50}}]", objects: "ClusterConfig"},
}
