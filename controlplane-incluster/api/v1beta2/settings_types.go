// SPDX-License-Identifier: Apache-2.0

package v1beta2

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/runtime"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
)

// ServiceType is how the control plane is reached from outside of its pods.
// +kubebuilder:validation:Enum=ClusterIP;NodePort;LoadBalancer
type ServiceType string

// The service types.
const (
	// ServiceTypeClusterIP serves machines in the same network as the management cluster.
	ServiceTypeClusterIP ServiceType = "ClusterIP"
	// ServiceTypeNodePort opens ports on every node of the management cluster.
	ServiceTypeNodePort ServiceType = "NodePort"
	// ServiceTypeLoadBalancer asks the management cluster for an address.
	ServiceTypeLoadBalancer ServiceType = "LoadBalancer"
)

// StorageType is where the API server keeps its data.
// +kubebuilder:validation:Enum=etcd;kine;external
type StorageType string

// The storage types.
const (
	// StorageTypeEtcd is an etcd run by this provider on a PersistentVolumeClaim.
	StorageTypeEtcd StorageType = "etcd"
	// StorageTypeKine is a database reached through kine.
	StorageTypeKine StorageType = "kine"
	// StorageTypeExternal is an etcd that runs elsewhere, which many control planes may share.
	StorageTypeExternal StorageType = "external"
)

// KineDataSourceKey is the key of the Secret named by storage.kine.dataSourceSecretName.
const KineDataSourceKey = "K0SMOTRON_KINE_DATASOURCE_URL"

// ControlPlaneSettings are the settings that a K0smotronControlPlane and its template share.
//
// +kubebuilder:validation:XValidation:rule="(has(self.storage) && has(self.storage.type) ? self.storage.type : 'etcd') == (has(oldSelf.storage) && has(oldSelf.storage.type) ? oldSelf.storage.type : 'etcd')",message="storage.type is immutable: data is not carried over; to change it create a new Cluster with the storage you want and move the workload",fieldPath=".storage"
// +kubebuilder:validation:XValidation:rule=`(has(self.storage) && has(self.storage.etcd) && has(self.storage.etcd.persistence) && has(self.storage.etcd.persistence.storageClass) ? self.storage.etcd.persistence.storageClass : "") == (has(oldSelf.storage) && has(oldSelf.storage.etcd) && has(oldSelf.storage.etcd.persistence) && has(oldSelf.storage.etcd.persistence.storageClass) ? oldSelf.storage.etcd.persistence.storageClass : "")`,message="storage.etcd.persistence.storageClass is immutable: the data is on a volume of the old class; restore a backup into a new Cluster",fieldPath=".storage"
// +kubebuilder:validation:XValidation:rule=`(has(self.service) && has(self.service.type) ? self.service.type : "") != 'LoadBalancer' || (has(oldSelf.service) && has(oldSelf.service.type) ? oldSelf.service.type : "") != 'LoadBalancer' || (has(self.service) && has(self.service.loadBalancerClass) ? self.service.loadBalancerClass : "") == (has(oldSelf.service) && has(oldSelf.service.loadBalancerClass) ? oldSelf.service.loadBalancerClass : "")`,message="service.loadBalancerClass is immutable: Kubernetes hands a Service to one load balancer for life; create a new Cluster",fieldPath=".service"
// +kubebuilder:validation:XValidation:rule="!has(self.backup) || !has(self.storage) || !has(self.storage.type) || self.storage.type == 'etcd'",message="backup needs storage.type etcd: a database outside is backed up where it runs",fieldPath=".backup"
// +kubebuilder:validation:XValidation:rule="!has(self.persistence) || !has(self.storage) || !has(self.storage.kine) || !has(self.storage.kine.dataSourceURL) || !self.storage.kine.dataSourceURL.matches('^(sqlite|file:)')",message="persistence cannot store the SQLite database in storage.kine.dataSourceURL because k0s pods have no persistent volume; remove storage.type and storage.kine to use etcd, or use an external database",fieldPath=".persistence"
type ControlPlaneSettings struct {
	// image is the k0s image: a repository, to which the tag of version is added, or repository:tag with another k0s
	// build of the same vX.Y.Z. Unset means ghcr.io/k0sproject/k0s.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=512
	// +kubebuilder:validation:XValidation:rule="!self.contains('@')",message="image must not hold a digest: write repository or repository:tag"
	// +kubebuilder:validation:XValidation:rule="!self.matches('^.+:[^/]*$') || self.matches(':v1[.][0-9]{1,3}[.][0-9]{1,3}-k0s[.][0-9]{1,4}$')",message="image has a tag that names no k0s build: write repository alone, or a tag like v1.36.3-k0s.2"
	Image string `json:"image,omitempty"`

	// k0sBuild is the build of k0s, N of vX.Y.Z+k0s.N, where neither version nor image names one. It is for ClusterClasses: the
	// version of a topology is that of Kubernetes. Unset: 0, the first build.
	// +optional
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=9999
	K0sBuild *int32 `json:"k0sBuild,omitempty"`

	// service says how the control plane is reached.
	// +optional
	Service ServiceSpec `json:"service,omitempty,omitzero"`

	// externalAddress is the address of the API server that you want, host or host:port, when the Service does not give it:
	// a DNS name, or a load balancer made by hand. It leads to the endpoint of the Cluster and is in the certificate.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=260
	// +kubebuilder:validation:XValidation:rule="!self.contains('/')",message="externalAddress must be host or host:port, without scheme and path"
	// +kubebuilder:validation:XValidation:rule="self.contains('/') || self.matches('^([A-Za-z0-9]([-A-Za-z0-9.]*[A-Za-z0-9])?|[[][0-9A-Fa-f:.]+[]])(:[0-9]{1,5})?$') || self.matches('^[0-9A-Fa-f:]+$')",message="externalAddress must be a DNS name or an IP address, with an optional port; an IPv6 address with a port is written [address]:port"
	ExternalAddress string `json:"externalAddress,omitempty"`

	// storage says where the API server keeps its data. Unset means an etcd run by this provider.
	// +optional
	Storage StorageSpec `json:"storage,omitempty,omitzero"`

	// persistence is accepted for compatibility with k0sproject's k0smotron and has no effect. k0s pods are stateless;
	// storage.etcd.persistence configures the volumes that contain the cluster's data.
	// +optional
	Persistence *PersistenceSpec `json:"persistence,omitempty"`

	// backup takes snapshots of etcd, and proves each by starting a control plane from it.
	// +optional
	Backup BackupSpec `json:"backup,omitempty,omitzero"`

	// k0sConfig is a k0s ClusterConfig (apiVersion k0s.k0sproject.io/v1beta1) whose values are kept. Addresses,
	// ports, storage and the ranges of the Cluster are filled in; a value that contradicts them is refused.
	// Node-local values restart the pod, cluster-wide values are applied to the running cluster.
	// +optional
	// +kubebuilder:pruning:PreserveUnknownFields
	// +kubebuilder:validation:Type=object
	K0sConfig runtime.RawExtension `json:"k0sConfig,omitempty,omitzero"`

	// resources are the resources of the k0s container. Defaults to requests of 200m CPU and 512Mi memory. 512Mi of
	// ephemeral-storage is also requested unless a request or a limit for it is specified.
	// +optional
	Resources corev1.ResourceRequirements `json:"resources,omitempty,omitzero"`

	// controlPlaneFlags are more flags of k0s controller, one --flag or --flag=value each. Flags that a field sets or
	// that this provider needs are refused. --disable-components adds to the components that are always disabled.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=64
	// +kubebuilder:validation:items:MinLength=1
	// +kubebuilder:validation:items:MaxLength=4096
	// +kubebuilder:validation:XValidation:rule="self.all(f, f.matches('^--[a-z][-a-z0-9]*(=.*)?$'))",message="controlPlaneFlags must be written --flag or --flag=value, one each"
	// +kubebuilder:validation:XValidation:rule="self.all(f, !f.matches('^--(config|data-dir|status-socket|enable-dynamic-config|token-file|init-only)(=.*)?$'))",message="controlPlaneFlags must not repeat --config, --data-dir, --status-socket, --enable-dynamic-config, --token-file or --init-only: this provider sets them; use k0sConfig for configuration"
	// +kubebuilder:validation:XValidation:rule="self.all(f, !f.matches('^--(enable-worker|no-taints|single|profile|labels|taints|kubelet-extra-args|kubelet-root-dir|cri-socket|iptables-mode)(=.*)?$'))",message="controlPlaneFlags must not make a worker of the control plane: pods of the workload run on Machines"
	ControlPlaneFlags []string `json:"controlPlaneFlags,omitempty"`

	// mounts are files for the k0s container from Secrets, ConfigMaps and claims, for example an audit policy that a flag
	// of the API server names.
	// +optional
	// +listType=map
	// +listMapKey=path
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=32
	Mounts []Mount `json:"mounts,omitempty"`

	// manifests are applied to the workload cluster by k0s, and removed from it when they are removed here.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=32
	Manifests []Manifest `json:"manifests,omitempty"`

	// kubeconfigSecretMetadata are labels and annotations of the Secret <cluster>-kubeconfig, for tools that find it by them.
	// +optional
	KubeconfigSecretMetadata clusterv1.ObjectMeta `json:"kubeconfigSecretMetadata,omitempty,omitzero"`

	PodSettings `json:",inline"`
}

// Mount is a volume and its place in the k0s container.
//
// +kubebuilder:validation:XValidation:rule="(has(self.secret) ? 1 : 0) + (has(self.configMap) ? 1 : 0) + (has(self.persistentVolumeClaim) ? 1 : 0) == 1",message="a mount has exactly one of secret, configMap and persistentVolumeClaim"
type Mount struct {
	// path is where the volume is mounted.
	// +required
	// +kubebuilder:validation:MinLength=2
	// +kubebuilder:validation:MaxLength=1024
	// +kubebuilder:validation:XValidation:rule="self.matches('^(/[A-Za-z0-9._-]+)+$') && !self.contains('..')",message="path must be an absolute path"
	// +kubebuilder:validation:XValidation:rule="!(self in ['/run', '/tmp', '/var', '/var/lib', '/var/lib/k0s', '/var/lib/k0s/pki', '/var/lib/k0s/bin'])",message="path would hide files of k0s: name a folder of your own, for example below /var/lib/k0s"
	Path string `json:"path,omitempty"`

	// readOnly is true for a claim that k0s must not write. Secrets and ConfigMaps are never written.
	// +optional
	ReadOnly *bool `json:"readOnly,omitempty"` //nolint:kubeapilinter // As in a pod.

	// secret is a Secret in the same namespace. Components run as users of their own: give files that they read the mode
	// 0444, which is defaultMode 292.
	// +optional
	Secret *corev1.SecretVolumeSource `json:"secret,omitempty"`

	// configMap is a ConfigMap in the same namespace.
	// +optional
	ConfigMap *corev1.ConfigMapVolumeSource `json:"configMap,omitempty"`

	// persistentVolumeClaim is a claim in the same namespace.
	// +optional
	PersistentVolumeClaim *corev1.PersistentVolumeClaimVolumeSource `json:"persistentVolumeClaim,omitempty"`
}

// Manifest is a Secret, a ConfigMap or a claim whose files, named *.yaml, k0s applies to the workload cluster.
//
// +kubebuilder:validation:XValidation:rule="[has(self.secret), has(self.configMap), has(self.persistentVolumeClaim)].exists_one(x, x)",message="a manifest has exactly one of secret, configMap and persistentVolumeClaim"
type Manifest struct {
	// name is the name of the stack of manifests in k0s.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:XValidation:rule="self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')",message="name must be lower-case letters, digits and dashes"
	Name string `json:"name,omitempty"`

	// secret is a Secret in the same namespace.
	// +optional
	Secret *corev1.SecretVolumeSource `json:"secret,omitempty"`

	// configMap is a ConfigMap in the same namespace.
	// +optional
	ConfigMap *corev1.ConfigMapVolumeSource `json:"configMap,omitempty"`

	// persistentVolumeClaim is a claim in the same namespace. An old and a new pod read it at the same time, also on two nodes.
	// +optional
	PersistentVolumeClaim *corev1.PersistentVolumeClaimVolumeSource `json:"persistentVolumeClaim,omitempty"`
}

// PodSettings say where and how the pods of k0s and etcd run.
type PodSettings struct {
	// podMetadata are labels and annotations of the pods.
	// +optional
	PodMetadata clusterv1.ObjectMeta `json:"podMetadata,omitempty,omitzero"`

	// nodeSelector selects the nodes on which the pods may run.
	// +optional
	NodeSelector map[string]string `json:"nodeSelector,omitempty"`

	// affinity draws the pods to nodes and other pods, or away from them.
	// +optional
	Affinity *corev1.Affinity `json:"affinity,omitempty"`

	// tolerations let the pods run on nodes with taints.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=64
	Tolerations []corev1.Toleration `json:"tolerations,omitempty"`

	// topologySpreadConstraints spread the pods. Unset means over nodes and zones, as far as that is possible.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	TopologySpreadConstraints []corev1.TopologySpreadConstraint `json:"topologySpreadConstraints,omitempty"`

	// priorityClassName is the priority class of the pods.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	PriorityClassName string `json:"priorityClassName,omitempty"`

	// imagePullSecrets are Secrets in the same namespace with logins to registries.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	ImagePullSecrets []corev1.LocalObjectReference `json:"imagePullSecrets,omitempty"`

	// serviceAccount is the ServiceAccount of the pods, for policies that go by it. Its token is not mounted.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	ServiceAccount string `json:"serviceAccount,omitempty"`

	// patches change the pods and the Service where no field does: the last resort, because what they change may look
	// different in the next release.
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
// +kubebuilder:validation:XValidation:rule="!has(self.loadBalancerClass) || (has(self.type) && self.type == 'LoadBalancer')",message="service.loadBalancerClass needs service.type LoadBalancer",fieldPath=".loadBalancerClass"
type ServiceSpec struct {
	// type is the type of the Service. Unset means ClusterIP, which serves machines in the same network.
	// +optional
	Type ServiceType `json:"type,omitempty"`

	// apiPort is the port of the API server: the port of the Service and, for NodePort, the node port you want.
	// Defaults to 30443 for LoadBalancer and to 6443 otherwise; the node port is then allocated.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=65535
	APIPort int32 `json:"apiPort,omitempty"`

	// konnectivityPort is the port that the konnectivity agents of the machines dial: the port of the Service and, for
	// NodePort, the node port you want. Defaults to 30132 for LoadBalancer and to 8132 otherwise; the node port is then
	// allocated.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=65535
	KonnectivityPort int32 `json:"konnectivityPort,omitempty"`

	// annotations are set on the Service, for the load balancer of the management cluster.
	// +optional
	Annotations map[string]string `json:"annotations,omitempty"`

	// loadBalancerClass picks a load balancer implementation of the management cluster.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=317
	LoadBalancerClass string `json:"loadBalancerClass,omitempty"`
}

// StorageSpec says where the API server keeps its data.
//
// +kubebuilder:validation:MinProperties=1
// +kubebuilder:validation:XValidation:rule="(has(self.type) && self.type == 'kine') == has(self.kine)",message="storage.kine and storage.type kine belong together: set both or none",fieldPath=".kine"
// +kubebuilder:validation:XValidation:rule="(has(self.type) && self.type == 'external') == has(self.external)",message="storage.external and storage.type external belong together: set both or none",fieldPath=".external"
// +kubebuilder:validation:XValidation:rule="!has(self.etcd) || !has(self.type) || self.type == 'etcd'",message="storage.etcd needs storage.type etcd",fieldPath=".etcd"
type StorageSpec struct {
	// type is the kind of storage. Unset means etcd. It is immutable.
	// +optional
	Type StorageType `json:"type,omitempty"`

	// etcd configures the etcd run by this provider.
	// +optional
	Etcd EtcdSpec `json:"etcd,omitempty,omitzero"`

	// kine configures a database reached through kine.
	// +optional
	Kine KineSpec `json:"kine,omitempty,omitzero"`

	// external names an etcd that runs elsewhere.
	// +optional
	External ExternalEtcdSpec `json:"external,omitempty,omitzero"`
}

// ExternalEtcdSpec names an etcd that runs elsewhere. The keys of a cluster begin with /<namespace>/<cluster>/ there.
type ExternalEtcdSpec struct {
	// endpoints are the URLs of its members, such as https://etcd-0.example.org:2379.
	// +required
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:items:MaxLength=512
	// +kubebuilder:validation:XValidation:rule="self.all(e, e.matches('^https://[^/,$ ]+$'))",message="endpoints must be https://host:port each, without a path"
	Endpoints []string `json:"endpoints,omitempty"`

	// secretName is a Secret in the same namespace with ca.crt, the certificate of the CA of etcd, and tls.crt and tls.key, a
	// certificate with which this cluster signs in there. When it is renewed, the control plane is rolled out with it.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	SecretName string `json:"secretName,omitempty"`
}

// EtcdSpec configures the etcd run by this provider.
//
// +kubebuilder:validation:MinProperties=1
type EtcdSpec struct {
	// image is the etcd image, 3.6 or newer. Unset means the etcd release that k0s bundled when the cluster was made, with
	// newer patches. etcd goes one minor at a time and never back. Changing the k0s image does not restart etcd.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=512
	Image string `json:"image,omitempty"`

	// replicas is the number of members of etcd, each with a volume of its own: 1, 3 or 5. With 3, one may fail, with 5 two. Unset
	// means 3 where spec.replicas is more than 1, and 1 otherwise.
	// +optional
	// +kubebuilder:validation:Enum=1;3;5
	Replicas *int32 `json:"replicas,omitempty"`

	// persistence describes the volume of each member.
	// +optional
	Persistence EtcdPersistenceSpec `json:"persistence,omitempty,omitzero"`

	// autoDeletePVCs is false to keep the PersistentVolumeClaim, with all data, when the control plane is deleted. Unset means
	// that it is deleted, too.
	// +optional
	AutoDeletePVCs *bool `json:"autoDeletePVCs,omitempty"` //nolint:kubeapilinter // The existing k0smotron has it.

	// resources are the resources of the etcd container.
	// +optional
	Resources corev1.ResourceRequirements `json:"resources,omitempty,omitzero"`
}

// EtcdPersistenceSpec describes the volume of etcd.
// +kubebuilder:validation:MinProperties=1
type EtcdPersistenceSpec struct {
	// storageClass is the StorageClass of the volume. Unset means the default class of the management cluster. It is
	// immutable.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	StorageClass string `json:"storageClass,omitempty"`

	// size is the size of the volume. Unset means 5Gi. 40 % of it, less on a small one, and at most 8Gi, is the quota of the database. A larger
	// size grows the volume where its StorageClass allows that; a smaller one changes nothing.
	// +optional
	// +kubebuilder:validation:XValidation:rule="quantity(string(self)).isGreaterThan(quantity('1023Mi'))",message="size must be at least 1Gi: the log of etcd takes half of that"
	Size resource.Quantity `json:"size,omitempty,omitzero"`
}

// KineSpec configures a database reached through kine.
//
// +kubebuilder:validation:MinProperties=1
// +kubebuilder:validation:XValidation:rule="!has(self.dataSourceURL)",message="dataSourceURL holds credentials, and they belong in a Secret: put the URL under the key K0SMOTRON_KINE_DATASOURCE_URL of a Secret in the same namespace and name that Secret in dataSourceSecretName",fieldPath=".dataSourceURL"
// +kubebuilder:validation:XValidation:rule="has(self.dataSourceURL) || has(self.dataSourceSecretName)",message="dataSourceSecretName is required: the name of a Secret in the same namespace with the key K0SMOTRON_KINE_DATASOURCE_URL",fieldPath=".dataSourceSecretName"
type KineSpec struct {
	// dataSourceURL is always refused; it is known only so that the refusal can say what to write instead.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=4096
	DataSourceURL string `json:"dataSourceURL,omitempty"`

	// dataSourceSecretName is the name of a Secret in the same namespace. Its key K0SMOTRON_KINE_DATASOURCE_URL holds
	// the data source, for example postgres://user:password@host:5432/database.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	DataSourceSecretName string `json:"dataSourceSecretName,omitempty"`
}
