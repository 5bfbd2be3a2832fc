// SPDX-License-Identifier: Apache-2.0

package v1beta2

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// K0sWorkerConfigSpec specifies how a machine is bootstrapped as a k0s worker.
//
// +kubebuilder:validation:XValidation:rule="!has(self.workerProfile) || !has(self.args) || !self.args.exists(a, a.startsWith('--profile='))",message="workerProfile and --profile in args are mutually exclusive; remove one of them"
type K0sWorkerConfigSpec struct {
	// version is the k0s version: vX.Y.Z, vX.Y.Z+k0s or vX.Y.Z+k0s.N.
	// If the build number N is omitted, k0sBuild is used. Defaults to the Machine's version.
	// If both versions are set, they may differ only in the build number.
	// +optional
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule="self.matches('^(v[0-9]+[.][0-9]+[.][0-9]+([+-]k0s([.][0-9]+)?)?)?$')",message="version must have the form vX.Y.Z, vX.Y.Z+k0s or vX.Y.Z+k0s.N; for example, v1.36.3+k0s.2"
	// +kubebuilder:validation:XValidation:rule="!self.matches('^v1[.]([0-9]|[12][0-9]|3[0-4]|35[.][0-4]|36[.]0)([.+-]|$)')",message="version is too old: use v1.35.5 or later, excluding v1.36.0"
	Version string `json:"version,omitempty"`

	// args are additional flags for `k0s worker`, one per item, each in the form --flag or --flag=value.
	// The flags are not passed through a shell. Quotes around a whole value are removed, and only cloud-init instance data,
	// such as {{ ds.meta_data.local_ipv4 }}, is expanded.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=32
	// +kubebuilder:validation:XValidation:rule="self.all(a, a.startsWith('--env=') || self.exists_one(b, b.split('=')[0] == a.split('=')[0]))",message="each flag except --env may be specified only once"
	Args []WorkerArg `json:"args,omitempty"`

	// nodeLabels are added to the Node when it registers. A kubelet cannot set restricted labels such as
	// node-role.kubernetes.io/*. Set those on the Machine (spec.template.metadata.labels of a MachineDeployment), and
	// Cluster API copies them to the Node.
	// +optional
	// +kubebuilder:validation:MinProperties=1
	// +kubebuilder:validation:MaxProperties=64
	// +kubebuilder:validation:XValidation:rule="self.all(k, k.matches('^([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$'))",message="label keys must be qualified names; use at most 63 letters, digits, dashes, underscores and dots, with an optional prefix such as example.com/"
	// +kubebuilder:validation:XValidation:rule="self.all(k, k in ['kubernetes.io/hostname', 'kubernetes.io/os', 'kubernetes.io/arch', 'beta.kubernetes.io/os', 'beta.kubernetes.io/arch', 'beta.kubernetes.io/instance-type', 'topology.kubernetes.io/zone', 'topology.kubernetes.io/region', 'failure-domain.beta.kubernetes.io/zone', 'failure-domain.beta.kubernetes.io/region'] || k.matches('^([^/]*[.])?(node|kubelet)[.]kubernetes[.]io/') || !k.matches('^([^/]*[.])?(kubernetes|k8s)[.]io/'))",message="a kubelet cannot set this kubernetes.io or k8s.io label; set it on the Machine (spec.template.metadata.labels of the MachineDeployment). Cluster API copies node-role.kubernetes.io/*, node-restriction.kubernetes.io/* and node.cluster.x-k8s.io/* to the Node"
	// +kubebuilder:validation:XValidation:rule="self.all(k, !k.startsWith('k0smotron.io/'))",message="labels in the k0smotron.io domain are reserved; remove them"
	NodeLabels map[string]LabelValue `json:"nodeLabels,omitempty"`

	// workerProfile is the name of the profile in spec.workerProfiles of the k0s configuration that configures the kubelet.
	// Defaults to "default".
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:XValidation:rule="self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$')",message="workerProfile must contain only lowercase letters, digits, dashes and dots"
	WorkerProfile string `json:"workerProfile,omitempty"`

	// nodeTaints are added to the Node when it registers.
	// +optional
	// +listType=map
	// +listMapKey=key
	// +listMapKey=effect
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=64
	NodeTaints []NodeTaint `json:"nodeTaints,omitempty"`

	InstallSpec `json:",inline"`
}

// WorkerArg is a flag of `k0s worker`.
//
// +kubebuilder:validation:MinLength=1
// +kubebuilder:validation:MaxLength=1024
// +kubebuilder:validation:XValidation:rule="self.matches('^--[a-zA-Z][a-zA-Z0-9-]*(=[^\\\\n\\\\r]*)?$')",message="each argument must be one line of the form --flag or --flag=value; do not put the value in a separate item"
// +kubebuilder:validation:XValidation:rule="!self.contains('{{') || self.matches('^([^{]|[{][^{]|[{][{] *(ds|v1)[.][A-Za-z0-9_.]+ *[}][}])*$')",message="templates may only reference cloud-init instance data; use {{ ds.meta_data.name }} or {{ v1.name }}"
// +kubebuilder:validation:XValidation:rule="self.split('=')[0] != '--token-file' && !self.startsWith('--env=K0S_TOKEN')",message="the join token is set by k0smotron; remove --token-file and --env=K0S_TOKEN"
// +kubebuilder:validation:XValidation:rule="!self.matches('^--labels=(.*,)?[^a-z0-9.]?k0smotron[.]io/')",message="labels in the k0smotron.io domain are reserved; remove them"
// +kubebuilder:validation:XValidation:rule="!(self.split('=')[0] in ['--force', '--start'])",message="--force and --start are reserved by k0smotron; remove the flag"
// +kubebuilder:validation:XValidation:rule="!(self.startsWith('--kubelet-extra-args=') && self.contains('--node-labels'))",message="use spec.nodeLabels instead of the kubelet's --node-labels"
// +kubebuilder:validation:XValidation:rule="!(self.startsWith('--kubelet-extra-args=') && self.contains('--register-with-taints'))",message="use spec.nodeTaints instead of the kubelet's --register-with-taints"
// +kubebuilder:validation:XValidation:rule="self.split('=')[0] != '--data-dir' || self.matches('^--data-dir=(/[A-Za-z0-9_.-]+)+$')",message="--data-dir must be an absolute path without a trailing slash"
// +kubebuilder:validation:XValidation:rule=`!self.startsWith('--labels=') || self.contains('{{') || self.matches('^--labels=[\\x22\\x27]?( *(([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?(=([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?)?)? *(,|[\\x22\\x27]?$))*$')`,message="--labels must be a comma-separated list of valid labels in the form key=value"
// +kubebuilder:validation:XValidation:rule=`!self.startsWith('--labels=') || self.findAll('[=,. \\x22\\x27](kubernetes|k8s)[.]io/').size() == self.findAll('[=,. \\x22\\x27](node|kubelet)[.]kubernetes[.]io/|[=, \\x22\\x27](kubernetes[.]io/(hostname|os|arch)|beta[.]kubernetes[.]io/(os|arch|instance-type)|(topology|failure-domain[.]beta)[.]kubernetes[.]io/(zone|region))=').size()`,message="the kubelet does not start with this kubernetes.io or k8s.io label in --labels; set the label on the Machine instead. Cluster API copies node-role.kubernetes.io/* and node-restriction.kubernetes.io/* to the Node"
// +kubebuilder:validation:XValidation:rule=`!self.startsWith('--taints=') || self.contains('{{') || self.matches('^--taints=[\\x22\\x27]?(([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?(=([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?)?:(NoSchedule|PreferNoSchedule|NoExecute)(,\\b|[\\x22\\x27]?$))*[\\x22\\x27]?$')`,message="--taints must be a comma-separated list of key=value:effect or key:effect, with the effect NoSchedule, PreferNoSchedule or NoExecute"
type WorkerArg string

// LabelValue is the value of a label.
//
// +kubebuilder:validation:MaxLength=63
// +kubebuilder:validation:Pattern=`^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$`
type LabelValue string

// NodeTaint is a taint that is added to the Node when it registers.
//
// +kubebuilder:validation:XValidation:rule="!(self.key == 'node.cluster.x-k8s.io/uninitialized' && self.effect == 'NoSchedule')",message="the taint node.cluster.x-k8s.io/uninitialized:NoSchedule is set by k0smotron and removed by Cluster API; omit it from nodeTaints"
type NodeTaint struct {
	// key is the key of the taint.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=317
	// +kubebuilder:validation:XValidation:rule="self.matches('^([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$')",message="taint keys must be qualified names; use at most 63 letters, digits, dashes, underscores and dots, with an optional prefix such as example.com/"
	Key string `json:"key,omitempty"`

	// value is the value of the taint.
	// +optional
	Value *LabelValue `json:"value,omitempty"`

	// effect is the effect of the taint: NoSchedule, PreferNoSchedule or NoExecute.
	// +required
	// +kubebuilder:validation:Enum=NoSchedule;PreferNoSchedule;NoExecute
	Effect string `json:"effect,omitempty"`
}

// K0sWorkerConfig bootstraps a Machine, or the instances of a MachinePool, as k0s workers. The provider generates user
// data that installs k0s and joins the cluster, and keeps the join token valid for as long as it is needed.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:storageversion
// +kubebuilder:resource:path=k0sworkerconfigs,scope=Namespaced,categories=cluster-api,shortName=k0swc
// +kubebuilder:metadata:labels={"cluster.x-k8s.io/v1beta2=v1beta2","clusterctl.cluster.x-k8s.io="}
// +kubebuilder:printcolumn:name="Cluster",type="string",JSONPath=`.metadata.labels['cluster\.x-k8s\.io/cluster-name']`,description="Cluster the machine belongs to"
// +kubebuilder:printcolumn:name="Machine",type="string",JSONPath=`.metadata.ownerReferences[?(@.kind=="Machine")].name`,description="Machine the config belongs to"
// +kubebuilder:printcolumn:name="Data Secret",type="string",JSONPath=`.status.dataSecretName`,description="Name of the bootstrap data Secret"
// +kubebuilder:printcolumn:name="Ready",type="string",JSONPath=`.status.conditions[?(@.type=="Ready")].status`,description="Status of the Ready condition"
// +kubebuilder:printcolumn:name="Paused",type="string",priority=10,JSONPath=`.status.conditions[?(@.type=="Paused")].status`,description="Whether the config is paused"
// +kubebuilder:printcolumn:name="Reason",type="string",priority=10,JSONPath=`.status.conditions[?(@.type=="Ready")].reason`,description="Reason of the Ready condition"
// +kubebuilder:printcolumn:name="Message",type="string",priority=10,JSONPath=`.status.conditions[?(@.type=="Ready")].message`,description="Message of the Ready condition"
// +kubebuilder:printcolumn:name="Age",type="date",JSONPath=`.metadata.creationTimestamp`,description="Time since the config was created"
// +kubebuilder:printcolumn:name="Version",type="string",JSONPath=`.spec.version`,description="k0s version, if set in the config"
type K0sWorkerConfig struct {
	metav1.TypeMeta `json:",inline"`

	// metadata is the standard object's metadata.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec specifies how the machine is bootstrapped as a worker.
	// +optional
	Spec K0sWorkerConfigSpec `json:"spec,omitempty,omitzero"` //nolint:kubeapilinter // An empty spec is equivalent to no spec.

	// status is the observed state of the machine's bootstrap.
	// +optional
	Status ConfigStatus `json:"status,omitempty,omitzero"`
}

// GetConditions returns the conditions.
func (c *K0sWorkerConfig) GetConditions() []metav1.Condition {
	return c.Status.Conditions
}

// SetConditions replaces the conditions.
func (c *K0sWorkerConfig) SetConditions(conditions []metav1.Condition) {
	c.Status.Conditions = conditions
}

// SetObservedGeneration records the generation that the status describes.
func (c *K0sWorkerConfig) SetObservedGeneration(generation int64) {
	c.Status.ObservedGeneration = generation
}

// K0sWorkerConfigList is a list of K0sWorkerConfigs.
//
// +kubebuilder:object:root=true
type K0sWorkerConfigList struct {
	metav1.TypeMeta `json:",inline"`

	// metadata is the standard list's metadata.
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`

	// items is the list of K0sWorkerConfigs.
	Items []K0sWorkerConfig `json:"items"`
}
