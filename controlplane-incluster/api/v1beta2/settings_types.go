// SPDX-License-Identifier: Apache-2.0

package v1beta2

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/runtime"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	backupv1 "github.com/k0smotron/k0smotron/shared/backup/api"
)

// ServiceType is the type of the Service that exposes the control plane.
// +kubebuilder:validation:Enum=ClusterIP;NodePort;LoadBalancer
type ServiceType string

// Service types.
const (
	// ServiceTypeClusterIP serves machines in the same network as the management cluster.
	ServiceTypeClusterIP ServiceType = "ClusterIP"
	// ServiceTypeNodePort opens ports on every node of the management cluster.
	ServiceTypeNodePort ServiceType = "NodePort"
	// ServiceTypeLoadBalancer requests an address from the management cluster's load balancer.
	ServiceTypeLoadBalancer ServiceType = "LoadBalancer"
)

// StorageType is the type of the API server's datastore.
// +kubebuilder:validation:Enum=etcd;kine;external
type StorageType string

// Storage types.
const (
	// StorageTypeEtcd is an etcd cluster that the provider manages, with a PersistentVolumeClaim per member.
	StorageTypeEtcd StorageType = "etcd"
	// StorageTypeKine is a database reached through kine.
	StorageTypeKine StorageType = "kine"
	// StorageTypeExternal is a user-managed etcd cluster, which several control planes can share.
	StorageTypeExternal StorageType = "external"
)

// KineDataSourceKey is the key of the Secret named by storage.kine.dataSourceSecretName.
const KineDataSourceKey = "K0SMOTRON_KINE_DATASOURCE_URL"

// WorkerUpdateStrategy specifies how the k0s release of workers is changed.
//
// +kubebuilder:validation:Enum=Recreate;InPlace
type WorkerUpdateStrategy string

const (
	// WorkerUpdateRecreate replaces worker Machines.
	WorkerUpdateRecreate WorkerUpdateStrategy = "Recreate"
	// WorkerUpdateInPlace replaces the k0s binary on existing worker Machines.
	WorkerUpdateInPlace WorkerUpdateStrategy = "InPlace"
)

// ControlPlaneSettings are the settings that a K0smotronControlPlane and its template share.
//
// +kubebuilder:validation:XValidation:rule="(has(self.storage) && has(self.storage.type) ? self.storage.type : 'etcd') == (has(oldSelf.storage) && has(oldSelf.storage.type) ? oldSelf.storage.type : 'etcd')",message="storage.type is immutable because data is not migrated between datastores; create a new Cluster and migrate the workloads",fieldPath=".storage"
// +kubebuilder:validation:XValidation:rule=`(has(self.storage) && has(self.storage.etcd) && has(self.storage.etcd.persistence) && has(self.storage.etcd.persistence.storageClass) ? self.storage.etcd.persistence.storageClass : "") == (has(oldSelf.storage) && has(oldSelf.storage.etcd) && has(oldSelf.storage.etcd.persistence) && has(oldSelf.storage.etcd.persistence.storageClass) ? oldSelf.storage.etcd.persistence.storageClass : "")`,message="storage.etcd.persistence.storageClass is immutable because existing volumes cannot change their class; restore a backup into a new Cluster",fieldPath=".storage"
// +kubebuilder:validation:XValidation:rule=`(has(self.service) && has(self.service.type) ? self.service.type : "") != 'LoadBalancer' || (has(oldSelf.service) && has(oldSelf.service.type) ? oldSelf.service.type : "") != 'LoadBalancer' || (has(self.service) && has(self.service.loadBalancerClass) ? self.service.loadBalancerClass : "") == (has(oldSelf.service) && has(oldSelf.service.loadBalancerClass) ? oldSelf.service.loadBalancerClass : "")`,message="service.loadBalancerClass is immutable because Kubernetes does not allow changing it on a Service; create a new Cluster",fieldPath=".service"
// +kubebuilder:validation:XValidation:rule=`(has(self.service) && has(self.service.name) ? self.service.name : "") == (has(oldSelf.service) && has(oldSelf.service.name) ? oldSelf.service.name : "")`,message="service.name is immutable because another Service would have another address; keep the current value in your manifest",fieldPath=".service"
// +kubebuilder:validation:XValidation:rule="!has(self.backup) || !has(self.storage) || !has(self.storage.type) || self.storage.type == 'etcd'",message="backup requires storage.type etcd; back up an external datastore with its own tools",fieldPath=".backup"
// +kubebuilder:validation:XValidation:rule="!has(self.persistence) || !has(self.storage) || !has(self.storage.kine) || !has(self.storage.kine.dataSourceURL) || !self.storage.kine.dataSourceURL.matches('^(sqlite|file:)')",message="persistence cannot store the SQLite database in storage.kine.dataSourceURL because k0s pods have no persistent volume; remove storage.type and storage.kine to use etcd, or use an external database",fieldPath=".persistence"
// +kubebuilder:validation:XValidation:rule="has(self.remoteHostCluster) == has(oldSelf.remoteHostCluster)",message="remoteHostCluster cannot be added or removed, because the data would stay behind; restore a snapshot into a new Cluster instead",fieldPath=".remoteHostCluster"
// +kubebuilder:validation:XValidation:rule="!has(self.secretsEncryption) || !has(self.backup) || !has(self.backup.claimName) || has(self.backup.keySecretName)",message="with secretsEncryption, backups to a volume need an age key to protect the keys that they contain; set backup.keySecretName",fieldPath=".backup"
type ControlPlaneSettings struct {
	// image is the k0s image repository, optionally with a tag. Without a tag, the tag is derived from version. A tag must
	// be a k0s build of the same Kubernetes version, for example v1.36.3-k0s.2. Defaults to ghcr.io/k0sproject/k0s.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=512
	// +kubebuilder:validation:XValidation:rule="!self.contains('@')",message="image must not contain a digest; use repository or repository:tag"
	// +kubebuilder:validation:XValidation:rule="!self.matches('^.+:[^/]*$') || self.matches(':v1[.][0-9]{1,3}[.][0-9]{1,3}-k0s[.][0-9]{1,4}$')",message="the image tag must be a k0s version; remove the tag, or use a tag such as v1.36.3-k0s.2"
	Image string `json:"image,omitempty"`

	// k0sBuild is the k0s build number (N in vX.Y.Z+k0s.N) to use if neither version nor image specifies one. Build numbers
	// start at 0 for each Kubernetes version, so review k0sBuild whenever you change version. Defaults to 0.
	// +optional
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=9999
	K0sBuild *int32 `json:"k0sBuild,omitempty"`

	// service configures the Service that exposes the API server and konnectivity.
	// +optional
	Service ServiceSpec `json:"service,omitempty,omitzero"`

	// externalAddress is the address (host or host:port) to use as the control plane endpoint instead of the Service's
	// address, for example a DNS name or an external load balancer. You must route it to the Service. It is added to the API
	// server certificate, and must match controlPlaneEndpoint once that is set.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=260
	// +kubebuilder:validation:XValidation:rule="!self.contains('/')",message="externalAddress must be host or host:port, without scheme and path"
	// +kubebuilder:validation:XValidation:rule="self.contains('/') || self.matches('^([A-Za-z0-9]([-A-Za-z0-9.]*[A-Za-z0-9])?|[[][0-9A-Fa-f:.]+[]])(:[0-9]{1,5})?$') || self.matches('^[0-9A-Fa-f:]+$')",message="externalAddress must be a DNS name or an IP address, with an optional port; an IPv6 address with a port is written [address]:port"
	ExternalAddress string `json:"externalAddress,omitempty"`

	// ingress exposes the control plane through an Ingress or TLSRoutes, so that many control planes can share one address
	// and port. The gateway must pass TLS through. It cannot be added or removed after initialization.
	// +optional
	Ingress IngressSpec `json:"ingress,omitempty,omitzero"`

	// remoteHostCluster runs the pods in another cluster, in a namespace with the same name. It cannot be added or removed.
	// +optional
	RemoteHostCluster RemoteHostClusterSpec `json:"remoteHostCluster,omitempty,omitzero"`

	// isolation separates the control plane from the rest of the management cluster. By default, NetworkPolicies restrict
	// ingress to the ports of the Service, and egress is not restricted.
	// +optional
	Isolation IsolationSpec `json:"isolation,omitempty,omitzero"`

	// workerUpdateStrategy specifies how MachineDeployments change the k0s release of their workers. Recreate, the default,
	// replaces the Machines. InPlace enables k0s autopilot for the workers, and requires the in-place update extension of
	// the bootstrap provider. Changing it restarts the k0s pods. Existing workers apply it when k0s restarts on them.
	// +optional
	WorkerUpdateStrategy WorkerUpdateStrategy `json:"workerUpdateStrategy,omitempty"`

	// storage configures the API server's datastore. Defaults to an etcd cluster that the provider manages.
	// +optional
	Storage StorageSpec `json:"storage,omitempty,omitzero"`

	// persistence is accepted for compatibility with k0sproject's k0smotron and has no effect. k0s pods are stateless;
	// storage.etcd.persistence configures the volumes that contain the cluster's data.
	// +optional
	Persistence *PersistenceSpec `json:"persistence,omitempty"`

	// certificates is accepted for compatibility with k0sproject's k0smotron and has no effect. Leaf certificates are
	// valid for one year and are renewed automatically.
	// +optional
	Certificates *CertificatesSpec `json:"certificates,omitempty"`

	// secretsEncryption encrypts Secrets at rest. Adding it or rotating the key restarts the k0s pods twice. Removing it
	// decrypts the Secrets. It cannot be combined with the API server flag encryption-provider-config.
	// +optional
	SecretsEncryption SecretsEncryptionSpec `json:"secretsEncryption,omitempty,omitzero"`

	// backup configures etcd snapshots. Each snapshot is verified with a test restore. Requires storage.type etcd.
	// +optional
	Backup backupv1.BackupSpec `json:"backup,omitempty,omitzero"`

	// jobs configures the resources, placement and metadata of backup, check and restore pods. Changing it causes no rollout.
	// +optional
	Jobs backupv1.JobsSpec `json:"jobs,omitempty,omitzero"`

	// k0sConfig is a k0s ClusterConfig (apiVersion k0s.k0sproject.io/v1beta1). The provider fills in addresses, ports,
	// storage and the Cluster's network ranges, and rejects values that conflict with them. Changes to node-local fields
	// trigger a rollout; changes to cluster-wide fields are applied to the running cluster.
	// +optional
	// +kubebuilder:pruning:PreserveUnknownFields
	// +kubebuilder:validation:Type=object
	K0sConfig runtime.RawExtension `json:"k0sConfig,omitempty,omitzero"`

	// resources are the requests and limits of the k0s container. Defaults to requests of 200m CPU and 512Mi memory.
	// 512Mi of ephemeral-storage is also requested unless a request or a limit for it is specified.
	// +optional
	Resources corev1.ResourceRequirements `json:"resources,omitempty,omitzero"`

	// controlPlaneFlags are additional flags for "k0s controller", each in the form --flag or --flag=value. Worker flags and
	// flags that the provider sets are rejected. --disable-components extends the provider's list of disabled components.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=64
	// +kubebuilder:validation:items:MinLength=1
	// +kubebuilder:validation:items:MaxLength=4096
	// +kubebuilder:validation:XValidation:rule="self.all(f, f.matches('^--[a-z][-a-z0-9]*(=.*)?$'))",message="each item of controlPlaneFlags must have the form --flag or --flag=value"
	// +kubebuilder:validation:XValidation:rule="self.all(f, !f.matches('^--(config|data-dir|status-socket|enable-dynamic-config|token-file|init-only)(=.*)?$'))",message="controlPlaneFlags must not contain --config, --data-dir, --status-socket, --enable-dynamic-config, --token-file or --init-only, which the provider manages; use k0sConfig for configuration"
	// +kubebuilder:validation:XValidation:rule="self.all(f, !f.matches('^--(enable-worker|no-taints|single|profile|labels|taints|kubelet-extra-args|kubelet-root-dir|cri-socket|iptables-mode)(=.*)?$'))",message="controlPlaneFlags must not contain worker flags such as --enable-worker; run workloads on worker Machines instead"
	ControlPlaneFlags []string `json:"controlPlaneFlags,omitempty"`

	// mounts are Secrets, ConfigMaps and PersistentVolumeClaims to mount in the k0s container, for example to provide an
	// audit policy file to the API server. By default, editing a mounted Secret or ConfigMap triggers a rollout.
	// +optional
	// +listType=map
	// +listMapKey=path
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=32
	Mounts []Mount `json:"mounts,omitempty"`

	// manifests are volumes with Kubernetes manifests that k0s applies to the workload cluster. Resources that are removed
	// from the manifests are deleted from the workload cluster. Changes need no rollout, unless they add or remove a claim.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=32
	Manifests []Manifest `json:"manifests,omitempty"`

	// kubeconfigSecretMetadata contains labels and annotations to add to the <cluster>-kubeconfig Secret.
	// +optional
	KubeconfigSecretMetadata clusterv1.ObjectMeta `json:"kubeconfigSecretMetadata,omitempty,omitzero"`

	PodSettings `json:",inline"`
}

// MountUpdatePolicy determines how changes to a mounted Secret or ConfigMap reach the pods.
// +kubebuilder:validation:Enum=Rollout;InPlace
type MountUpdatePolicy string

// Mount update policies.
const (
	// MountUpdateRollout starts new pods with the changed content.
	MountUpdateRollout MountUpdatePolicy = "Rollout"
	// MountUpdateInPlace updates the files in the running pods.
	MountUpdateInPlace MountUpdatePolicy = "InPlace"
)

// Mount is a volume to mount in the k0s container.
//
// +kubebuilder:validation:XValidation:rule="(has(self.secret) ? 1 : 0) + (has(self.configMap) ? 1 : 0) + (has(self.persistentVolumeClaim) ? 1 : 0) == 1",message="a mount must have exactly one of secret, configMap and persistentVolumeClaim"
// +kubebuilder:validation:XValidation:rule="!has(self.persistentVolumeClaim) || !has(self.updatePolicy) || self.updatePolicy == 'InPlace'",message="changes in a persistentVolumeClaim cannot trigger a rollout; remove updatePolicy, or use a secret or configMap"
type Mount struct {
	// path is the absolute path at which the volume is mounted.
	// +required
	// +kubebuilder:validation:MinLength=2
	// +kubebuilder:validation:MaxLength=1024
	// +kubebuilder:validation:XValidation:rule="self.matches('^(/[A-Za-z0-9._-]+)+$') && !self.contains('..')",message="path must be an absolute path"
	// +kubebuilder:validation:XValidation:rule="!(self in ['/run', '/tmp', '/var', '/var/lib', '/var/lib/k0s', '/var/lib/k0s/pki', '/var/lib/k0s/bin', '/var/lib/k0s/manifests', '/var/lib/k0s/k0s.yaml', '/run/k0s', '/etc', '/usr', '/usr/local', '/usr/local/bin', '/proc', '/dev'])",message="path would hide files that k0s needs; use a dedicated directory, for example under /var/lib/k0s"
	Path string `json:"path,omitempty"`

	// readOnly mounts a PersistentVolumeClaim read-only. Secrets and ConfigMaps are always read-only. Defaults to false.
	// +optional
	ReadOnly *bool `json:"readOnly,omitempty"` //nolint:kubeapilinter // Matches corev1.VolumeMount.

	// updatePolicy determines the effect of editing the Secret or ConfigMap. Rollout, the default, replaces the pods, and
	// the old pods keep the previous content until a new pod is ready. InPlace updates the files in the running pods
	// without testing them; use it for files that the API server reloads.
	// +optional
	UpdatePolicy MountUpdatePolicy `json:"updatePolicy,omitempty"`

	// secret is a Secret in the same namespace.
	// +optional
	Secret *corev1.SecretVolumeSource `json:"secret,omitempty"`

	// configMap is a ConfigMap in the same namespace.
	// +optional
	ConfigMap *corev1.ConfigMapVolumeSource `json:"configMap,omitempty"`

	// persistentVolumeClaim is a PersistentVolumeClaim in the same namespace.
	// +optional
	PersistentVolumeClaim *corev1.PersistentVolumeClaimVolumeSource `json:"persistentVolumeClaim,omitempty"`
}

// Manifest is a Secret, ConfigMap or PersistentVolumeClaim whose *.yaml and *.yml files k0s applies to the workload cluster.
//
// +kubebuilder:validation:XValidation:rule="[has(self.secret), has(self.configMap), has(self.persistentVolumeClaim)].exists_one(x, x)",message="a manifest must have exactly one of secret, configMap and persistentVolumeClaim"
type Manifest struct {
	// name identifies the entry. Renaming an entry does not affect its resources.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:XValidation:rule="self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')",message="name must consist of lowercase letters, digits and dashes, and must not start or end with a dash"
	Name string `json:"name,omitempty"`

	// secret is a Secret in the same namespace.
	// +optional
	Secret *corev1.SecretVolumeSource `json:"secret,omitempty"`

	// configMap is a ConfigMap in the same namespace.
	// +optional
	ConfigMap *corev1.ConfigMapVolumeSource `json:"configMap,omitempty"`

	// persistentVolumeClaim is a PersistentVolumeClaim in the same namespace. During a rollout, the old and new pods mount
	// it at the same time, possibly on different nodes.
	// +optional
	PersistentVolumeClaim *corev1.PersistentVolumeClaimVolumeSource `json:"persistentVolumeClaim,omitempty"`
}

// PodSettings configures the scheduling, metadata and monitoring of the k0s and etcd pods.
type PodSettings struct {
	// podMetadata contains labels and annotations to add to the k0s and etcd pods.
	// +optional
	PodMetadata clusterv1.ObjectMeta `json:"podMetadata,omitempty,omitzero"`

	// nodeSelector restricts the k0s and etcd pods to nodes with these labels.
	// +optional
	NodeSelector map[string]string `json:"nodeSelector,omitempty"`

	// affinity contains the scheduling affinity rules for all pods. An anti-affinity term that selects the control plane's
	// own pods separates k0s pods from each other and etcd pods from each other.
	// +optional
	Affinity *corev1.Affinity `json:"affinity,omitempty"`

	// tolerations allow the k0s and etcd pods to run on tainted nodes.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=64
	Tolerations []corev1.Toleration `json:"tolerations,omitempty"`

	// topologySpreadConstraints control how the k0s and etcd pods are spread. Defaults to a best-effort spread across nodes
	// and zones.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	TopologySpreadConstraints []corev1.TopologySpreadConstraint `json:"topologySpreadConstraints,omitempty"`

	// priorityClassName is the PriorityClass of the k0s and etcd pods.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	PriorityClassName string `json:"priorityClassName,omitempty"`

	// imagePullSecrets are Secrets in the same namespace with registry credentials for the pods' images.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	ImagePullSecrets []corev1.LocalObjectReference `json:"imagePullSecrets,omitempty"`

	// serviceAccount is the name of the pods' ServiceAccount, for use with admission or network policies. Its token is not
	// mounted. Defaults to "default".
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	ServiceAccount string `json:"serviceAccount,omitempty"`

	// monitoring exposes the metrics of the control plane components to Prometheus. It is disabled by default.
	// +optional
	Monitoring *MonitoringSpec `json:"monitoring,omitempty"`

	// patches modify the generated pod templates and Service. Use them only for settings that have no dedicated field,
	// because the generated objects can change between provider releases. Host access, ServiceAccount tokens and
	// externalIPs are rejected unless the manager runs with --allow-unsafe-patches.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=32
	Patches []Patch `json:"patches,omitempty"`
}

// ServiceSpec describes the Service in front of the control plane pods.
//
// +kubebuilder:validation:MinProperties=1
// +kubebuilder:validation:XValidation:rule="!has(self.apiPort) || !has(self.konnectivityPort) || self.apiPort != self.konnectivityPort",message="service.apiPort and service.konnectivityPort must differ",fieldPath=".konnectivityPort"
// +kubebuilder:validation:XValidation:rule="!has(self.loadBalancerClass) || (has(self.type) && self.type == 'LoadBalancer')",message="service.loadBalancerClass requires service.type LoadBalancer",fieldPath=".loadBalancerClass"
type ServiceSpec struct {
	// name is the name of the Service. Defaults to the Cluster's name with the suffix -api. An existing Service is adopted,
	// and keeps its address, if it has no controller and has the labels cluster.x-k8s.io/cluster-name and
	// k0smotron.io/role=api. Immutable.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[a-z]([-a-z0-9]*[a-z0-9])?$`
	Name string `json:"name,omitempty"`

	// type is the type of the Service. Defaults to ClusterIP, which is reachable only from the management cluster's network.
	// Once the endpoint is set, the type can be changed only if externalAddress or ingress is set.
	// +optional
	Type ServiceType `json:"type,omitempty"`

	// apiPort is the Service port of the API server. Defaults to 30443 for LoadBalancer and to 6443 otherwise. For NodePort,
	// it is also the node port; if it is omitted, Kubernetes allocates the node port.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=65535
	APIPort int32 `json:"apiPort,omitempty"`

	// konnectivityPort is the Service port for the konnectivity agents on the machines. Defaults to 30132 for LoadBalancer
	// and to 8132 otherwise. For NodePort, it is also the node port; if it is omitted, Kubernetes allocates the node port.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=65535
	KonnectivityPort int32 `json:"konnectivityPort,omitempty"`

	// annotations are added to the Service, for example to configure its load balancer.
	// +optional
	Annotations map[string]string `json:"annotations,omitempty"`

	// loadBalancerClass selects the load balancer implementation. Requires type LoadBalancer. Immutable.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=317
	LoadBalancerClass string `json:"loadBalancerClass,omitempty"`
}

// StorageSpec configures the API server's datastore.
//
// +kubebuilder:validation:MinProperties=1
// +kubebuilder:validation:XValidation:rule="(has(self.type) && self.type == 'kine') == has(self.kine)",message="storage.kine is required if storage.type is kine, and forbidden otherwise",fieldPath=".kine"
// +kubebuilder:validation:XValidation:rule="(has(self.type) && self.type == 'external') == has(self.external)",message="storage.external is required if storage.type is external, and forbidden otherwise",fieldPath=".external"
// +kubebuilder:validation:XValidation:rule="!has(self.etcd) || !has(self.type) || self.type == 'etcd'",message="storage.etcd requires storage.type etcd",fieldPath=".etcd"
type StorageSpec struct {
	// type is the datastore type: etcd (managed by the provider), kine or external. Defaults to etcd. Immutable.
	// +optional
	Type StorageType `json:"type,omitempty"`

	// etcd configures the etcd cluster that the provider manages. Allowed only if type is etcd.
	// +optional
	Etcd EtcdSpec `json:"etcd,omitempty,omitzero"`

	// kine configures a database that the API server accesses through kine. Required if type is kine.
	// +optional
	Kine KineSpec `json:"kine,omitempty,omitzero"`

	// external configures the connection to a user-managed etcd cluster. Required if type is external.
	// +optional
	External ExternalEtcdSpec `json:"external,omitempty,omitzero"`
}

// ExternalEtcdSpec identifies a user-managed etcd cluster. Each cluster uses the key prefix /<namespace>/<cluster>/.
type ExternalEtcdSpec struct {
	// endpoints are the client URLs of the etcd members, for example https://etcd-0.example.org:2379.
	// +required
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:items:MaxLength=512
	// +kubebuilder:validation:XValidation:rule="self.all(e, e.matches('^https://[^/,$ ]+$'))",message="each endpoint must have the form https://host:port, without a path"
	Endpoints []string `json:"endpoints,omitempty"`

	// secretName is the name of a Secret in the same namespace that contains the etcd CA certificate (ca.crt) and a client
	// certificate (tls.crt and tls.key). Renewing the client certificate triggers a rollout.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	SecretName string `json:"secretName,omitempty"`
}

// EtcdSpec configures the etcd cluster that the provider manages.
//
// +kubebuilder:validation:MinProperties=1
type EtcdSpec struct {
	// image is the etcd image, version 3.6 or later. Defaults to the provider's etcd image; an existing cluster moves to a
	// newer default minor version only through spec.rollout.after. Minor versions cannot be skipped or downgraded.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=512
	Image string `json:"image,omitempty"`

	// replicas is the number of etcd members: 1, 3 or 5. Three members tolerate one failure, and five tolerate two.
	// Defaults to 3 if spec.replicas is greater than 1, and to 1 otherwise. Scaling spec.replicas to or from 0 does not
	// change the number of members.
	// +optional
	// +kubebuilder:validation:Enum=1;3;5
	Replicas *int32 `json:"replicas,omitempty"`

	// persistence configures the volume of each etcd member.
	// +optional
	Persistence EtcdPersistenceSpec `json:"persistence,omitempty,omitzero"`

	// autoDeletePVCs controls whether the etcd PersistentVolumeClaims are deleted together with the Cluster. Set it to
	// false to retain the data. Defaults to true.
	// +optional
	AutoDeletePVCs *bool `json:"autoDeletePVCs,omitempty"` //nolint:kubeapilinter // The type must match k0sproject's k0smotron.

	// resources are the requests and limits of the etcd container. Defaults to requests of 100m CPU and 128Mi memory.
	// +optional
	Resources corev1.ResourceRequirements `json:"resources,omitempty,omitzero"`
}

// EtcdPersistenceSpec configures the volume of each etcd member.
// +kubebuilder:validation:MinProperties=1
type EtcdPersistenceSpec struct {
	// storageClass is the StorageClass of the volumes. Defaults to the management cluster's default class. Immutable.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	StorageClass string `json:"storageClass,omitempty"`

	// size is the size of each volume, at least 1Gi. Defaults to 5Gi. The etcd database quota is 40% of the size (less on
	// small volumes), up to 8Gi. Increasing the size expands the volumes if the StorageClass allows it. Volumes never shrink.
	// +optional
	// +kubebuilder:validation:XValidation:rule="quantity(string(self)).isGreaterThan(quantity('1023Mi'))",message="size must be at least 1Gi because the etcd write-ahead log needs up to 512Mi"
	Size resource.Quantity `json:"size,omitempty,omitzero"`
}

// KineSpec configures a database reached through kine.
//
// +kubebuilder:validation:MinProperties=1
// +kubebuilder:validation:XValidation:rule="!has(self.dataSourceURL)",message="dataSourceURL is not supported because it contains credentials; store the URL under the key K0SMOTRON_KINE_DATASOURCE_URL of a Secret in the same namespace and set dataSourceSecretName",fieldPath=".dataSourceURL"
// +kubebuilder:validation:XValidation:rule="has(self.dataSourceURL) || has(self.dataSourceSecretName)",message="dataSourceSecretName is required; set it to the name of a Secret in the same namespace with the key K0SMOTRON_KINE_DATASOURCE_URL",fieldPath=".dataSourceSecretName"
type KineSpec struct {
	// dataSourceURL is not supported, because the URL contains credentials. Use dataSourceSecretName instead.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=4096
	DataSourceURL string `json:"dataSourceURL,omitempty"`

	// dataSourceSecretName is the name of a Secret in the same namespace. Its K0SMOTRON_KINE_DATASOURCE_URL entry must
	// contain the data source URL, for example postgres://user:password@host:5432/database.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	DataSourceSecretName string `json:"dataSourceSecretName,omitempty"`
}
