// SPDX-License-Identifier: Apache-2.0

package v1beta2

import (
	"slices"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// ControllerRole specifies whether a controller creates, joins or restores a cluster.
//
// +kubebuilder:validation:Enum=First;Joining;Restoring
type ControllerRole string

const (
	// ControllerRoleFirst creates the cluster. The init lock, a ConfigMap, prevents a second machine from creating
	// another cluster with the same name.
	ControllerRoleFirst ControllerRole = "First"
	// ControllerRoleJoining joins an existing cluster.
	ControllerRoleJoining ControllerRole = "Joining"
	// ControllerRoleRestoring starts the cluster from the snapshot that the control plane provider has prepared for its
	// Machine. It never starts without data.
	ControllerRoleRestoring ControllerRole = "Restoring"
)

// K0sConfigSpec specifies how k0s is installed and configured on a controller. K0sControlPlane uses it as
// spec.k0sConfigSpec.
//
// +kubebuilder:validation:XValidation:rule="!has(self.files) || self.files.all(f, f.path != (has(self.workingDir) && self.workingDir.size() > 0 ? self.workingDir : '/etc/k0s') + '/k0s.yaml')",message="files must not include k0s.yaml in workingDir (default /etc/k0s); move its content to the k0s field"
type K0sConfigSpec struct {
	// k0s is the k0s ClusterConfig (apiVersion k0s.k0sproject.io/v1beta1). k0smotron adds per-machine values, such as the
	// etcd member name. With storage.type kine, the data source must be reachable from all controllers; SQLite and embedded
	// NATS are rejected because they store the data on one machine. Use kineDataSourceSecret if the data source contains a
	// password.
	// +optional
	// +kubebuilder:pruning:PreserveUnknownFields
	// +kubebuilder:validation:Type=object
	K0s runtime.RawExtension `json:"k0s,omitempty,omitzero"`

	// kineDataSourceSecret selects a Secret key that contains the kine data source, such as
	// postgres://user:password@host:5432/database. It replaces spec.storage.kine.dataSource in the k0s field. Changing the
	// Secret does not affect existing machines.
	// +optional
	KineDataSourceSecret KeyReference `json:"kineDataSourceSecret,omitempty,omitzero"`

	// args are additional flags for `k0s controller`, one per item, each in the form --flag or --flag=value.
	// The flags are not passed through a shell. Quotes around a whole value are removed, and only cloud-init instance data,
	// such as {{ ds.meta_data.local_ipv4 }}, is expanded.
	// With --enable-worker, which K0sControlPlane adds by default, the controller also registers a Node, and --labels and
	// --taints apply to that Node.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=32
	// +kubebuilder:validation:XValidation:rule="self.all(a, a.startsWith('--env=') || self.exists_one(b, b.split('=')[0] == a.split('=')[0]))",message="each flag except --env may be specified only once"
	Args []ControllerArg `json:"args,omitempty"`

	InstallSpec `json:",inline"`
}

// RunsWorker reports whether the controller also runs a worker and therefore has a Node.
func (s *K0sConfigSpec) RunsWorker() bool {
	return slices.ContainsFunc(s.Args, func(argument ControllerArg) bool {
		flag, value, hasValue := strings.Cut(string(argument), "=")
		runs, err := strconv.ParseBool(strings.Trim(value, `"'`))
		return flag == "--enable-worker" && (!hasValue || err == nil && runs)
	})
}

// ControllerArg is a flag of `k0s controller`.
//
// +kubebuilder:validation:MinLength=1
// +kubebuilder:validation:MaxLength=1024
// +kubebuilder:validation:XValidation:rule="self.matches('^--[a-zA-Z][a-zA-Z0-9-]*(=[^\\\\n\\\\r]*)?$')",message="each argument must be one line of the form --flag or --flag=value; do not put the value in a separate item"
// +kubebuilder:validation:XValidation:rule="!self.contains('{{') || self.matches('^([^{]|[{][^{]|[{][{] *(ds|v1)[.][A-Za-z0-9_.]+ *[}][}])*$')",message="templates may only reference cloud-init instance data; use {{ ds.meta_data.name }} or {{ v1.name }}"
// +kubebuilder:validation:XValidation:rule="self.split('=')[0] != '--token-file' && !self.startsWith('--env=K0S_TOKEN')",message="the join token is set by k0smotron; remove --token-file and --env=K0S_TOKEN"
// +kubebuilder:validation:XValidation:rule="self.split('=')[0] != '--config'",message="--config is set by k0smotron; put the configuration in the k0s field instead"
// +kubebuilder:validation:XValidation:rule="self.split('=')[0] != '--enable-dynamic-config'",message="--enable-dynamic-config is always set by k0smotron; remove the flag"
// +kubebuilder:validation:XValidation:rule="!self.startsWith('--env=AUTOPILOT_HOSTNAME')",message="AUTOPILOT_HOSTNAME is set by k0smotron to the Machine name, which identifies the controller; remove the variable"
// +kubebuilder:validation:XValidation:rule="self.split('=')[0] != '--status-socket'",message="--status-socket is not supported; remove the flag, because k0s updates and status checks use the default socket"
// +kubebuilder:validation:XValidation:rule="self.split('=')[0] != '--single'",message="--single is not supported because the controller could not be joined or replaced; use --enable-worker with --no-taints"
// +kubebuilder:validation:XValidation:rule="!(self.split('=')[0] in ['--force', '--start', '--init-only'])",message="--force, --start and --init-only are reserved by k0smotron; remove the flag"
// +kubebuilder:validation:XValidation:rule="!self.matches('^--disable-components=(.*,)?control-api(,.*)?$')",message="control-api cannot be disabled because controllers join through it; remove it from --disable-components"
// +kubebuilder:validation:XValidation:rule="!self.matches('^--labels=(.*,)?[^a-z0-9.]?k0smotron[.]io/')",message="labels in the k0smotron.io domain are reserved; remove them"
// +kubebuilder:validation:XValidation:rule="!(self.startsWith('--kubelet-extra-args=') && self.contains('--node-labels'))",message="use --labels instead of the kubelet's --node-labels"
// +kubebuilder:validation:XValidation:rule="!(self.startsWith('--kubelet-extra-args=') && self.contains('--register-with-taints'))",message="use --taints instead of the kubelet's --register-with-taints"
// +kubebuilder:validation:XValidation:rule="self.split('=')[0] != '--data-dir' || self.matches('^--data-dir=(/[A-Za-z0-9_.-]+)+$')",message="--data-dir must be an absolute path without a trailing slash"
// +kubebuilder:validation:XValidation:rule=`!self.startsWith('--labels=') || self.contains('{{') || self.matches('^--labels=[\\x22\\x27]?( *(([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?(=([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?)?)? *(,|[\\x22\\x27]?$))*$')`,message="--labels must be a comma-separated list of valid labels in the form key=value"
// +kubebuilder:validation:XValidation:rule=`!self.startsWith('--labels=') || self.findAll('[=,. \\x22\\x27](kubernetes|k8s)[.]io/').size() == self.findAll('[=,. \\x22\\x27](node|kubelet)[.]kubernetes[.]io/|[=, \\x22\\x27](kubernetes[.]io/(hostname|os|arch)|beta[.]kubernetes[.]io/(os|arch|instance-type)|(topology|failure-domain[.]beta)[.]kubernetes[.]io/(zone|region))=').size()`,message="the kubelet does not start with this kubernetes.io or k8s.io label in --labels; set the label on the Machine instead. Cluster API copies node-role.kubernetes.io/* and node-restriction.kubernetes.io/* to the Node"
// +kubebuilder:validation:XValidation:rule=`!self.startsWith('--taints=') || self.contains('{{') || self.matches('^--taints=[\\x22\\x27]?(([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?(=([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?)?:(NoSchedule|PreferNoSchedule|NoExecute)(,\\b|[\\x22\\x27]?$))*[\\x22\\x27]?$')`,message="--taints must be a comma-separated list of key=value:effect or key:effect, with the effect NoSchedule, PreferNoSchedule or NoExecute"
type ControllerArg string

// K0sControllerConfigSpec specifies how a machine is bootstrapped as a k0s controller.
//
// +kubebuilder:validation:XValidation:rule="has(self.role)",message="role is required; use First for the machine that creates the cluster and Joining for all others",fieldPath=".role"
type K0sControllerConfigSpec struct {
	// role specifies whether the controller creates the cluster (First), joins it (Joining) or starts it from a
	// snapshot (Restoring).
	// It is required and immutable. K0sControlPlane sets it on the configs that it creates.
	// +optional
	// +kubebuilder:validation:XValidation:rule="self == oldSelf",message="role is immutable; replace the Machine instead"
	Role ControllerRole `json:"role,omitempty"`

	// version is the k0s version: vX.Y.Z, vX.Y.Z+k0s or vX.Y.Z+k0s.N.
	// If the build number N is omitted, k0sBuild is used. Defaults to the Machine's version.
	// If both versions are set, they may differ only in the build number.
	// +optional
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule="self.matches('^(v[0-9]+[.][0-9]+[.][0-9]+([+-]k0s([.][0-9]+)?)?)?$')",message="version must have the form vX.Y.Z, vX.Y.Z+k0s or vX.Y.Z+k0s.N; for example, v1.36.3+k0s.2"
	// +kubebuilder:validation:XValidation:rule="!self.matches('^v1[.]([0-9]|[12][0-9]|3[0-4]|35[.][0-4]|36[.]0)([.+-]|$)')",message="version is too old: use v1.35.5 or later, excluding v1.36.0"
	Version string `json:"version,omitempty"`

	// secretsEncryption configures the API server with keys from the Secret <cluster>-k0s-encryption. K0sControlPlane sets it.
	// +optional
	// +kubebuilder:validation:XValidation:rule="self == oldSelf",message="secretsEncryption is immutable; replace the Machine instead"
	SecretsEncryption ControllerEncryption `json:"secretsEncryption,omitempty,omitzero"`

	K0sConfigSpec `json:",inline"`
}

// ControllerEncryption selects the keys with which one API server encrypts Secrets.
//
// +kubebuilder:validation:XValidation:rule="!has(self.writeKey) || self.writeKey in self.keys",message="writeKey must be one of keys"
type ControllerEncryption struct {
	// keys are the names of the keys that the API server can read.
	// +required
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=256
	// +kubebuilder:validation:items:MinLength=1
	// +kubebuilder:validation:items:MaxLength=32
	Keys []string `json:"keys,omitempty"`

	// writeKey is the key with which the API server writes. Defaults to writing plain text.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=32
	WriteKey string `json:"writeKey,omitempty"`
}

// K0sControllerConfig bootstraps a Machine as a k0s controller. The provider generates user data that installs k0s and
// creates or joins the cluster, and keeps the join token valid until the machine has joined. K0sControlPlane creates one
// K0sControllerConfig for each of its Machines.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:storageversion
// +kubebuilder:resource:path=k0scontrollerconfigs,scope=Namespaced,categories=cluster-api,shortName=k0scc
// +kubebuilder:metadata:labels={"cluster.x-k8s.io/v1beta2=v1beta2","clusterctl.cluster.x-k8s.io="}
// +kubebuilder:printcolumn:name="Cluster",type="string",JSONPath=`.metadata.labels['cluster\.x-k8s\.io/cluster-name']`,description="Cluster the machine belongs to"
// +kubebuilder:printcolumn:name="Machine",type="string",JSONPath=`.metadata.ownerReferences[?(@.kind=="Machine")].name`,description="Machine the config belongs to"
// +kubebuilder:printcolumn:name="Role",type="string",JSONPath=`.spec.role`,description="Whether the controller creates the cluster or joins it"
// +kubebuilder:printcolumn:name="Data Secret",type="string",JSONPath=`.status.dataSecretName`,description="Name of the bootstrap data Secret"
// +kubebuilder:printcolumn:name="Ready",type="string",JSONPath=`.status.conditions[?(@.type=="Ready")].status`,description="Status of the Ready condition"
// +kubebuilder:printcolumn:name="Paused",type="string",priority=10,JSONPath=`.status.conditions[?(@.type=="Paused")].status`,description="Whether the config is paused"
// +kubebuilder:printcolumn:name="Reason",type="string",priority=10,JSONPath=`.status.conditions[?(@.type=="Ready")].reason`,description="Reason of the Ready condition"
// +kubebuilder:printcolumn:name="Message",type="string",priority=10,JSONPath=`.status.conditions[?(@.type=="Ready")].message`,description="Message of the Ready condition"
// +kubebuilder:printcolumn:name="Age",type="date",JSONPath=`.metadata.creationTimestamp`,description="Time since the config was created"
// +kubebuilder:printcolumn:name="Version",type="string",JSONPath=`.spec.version`,description="k0s version, if set in the config"
type K0sControllerConfig struct {
	metav1.TypeMeta `json:",inline"`

	// metadata is the standard object's metadata.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec specifies how the machine is bootstrapped as a controller.
	// +required
	Spec K0sControllerConfigSpec `json:"spec,omitempty,omitzero"` //nolint:kubeapilinter // A CEL rule requires the role.

	// status is the observed state of the machine's bootstrap.
	// +optional
	Status ConfigStatus `json:"status,omitempty,omitzero"`
}

// GetConditions returns the conditions.
func (c *K0sControllerConfig) GetConditions() []metav1.Condition {
	return c.Status.Conditions
}

// SetConditions replaces the conditions.
func (c *K0sControllerConfig) SetConditions(conditions []metav1.Condition) {
	c.Status.Conditions = conditions
}

// SetObservedGeneration records the generation that the status describes.
func (c *K0sControllerConfig) SetObservedGeneration(generation int64) {
	c.Status.ObservedGeneration = generation
}

// K0sControllerConfigList is a list of K0sControllerConfigs.
//
// +kubebuilder:object:root=true
type K0sControllerConfigList struct {
	metav1.TypeMeta `json:",inline"`

	// metadata is the standard list's metadata.
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`

	// items is the list of K0sControllerConfigs.
	Items []K0sControllerConfig `json:"items"`
}
