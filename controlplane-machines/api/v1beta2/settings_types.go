// SPDX-License-Identifier: Apache-2.0

package v1beta2

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
)

// UpdateStrategy is how Machines are replaced when what they should be has changed.
//
// +kubebuilder:validation:MinLength=1
// +kubebuilder:validation:MaxLength=32
// +kubebuilder:validation:XValidation:rule="self != 'InPlace'",message="updateStrategy InPlace does not exist yet: write Recreate, which adds a new machine before it removes an old one, or RecreateDeleteFirst, which needs no additional machine"
// +kubebuilder:validation:XValidation:rule="self in ['InPlace', 'Recreate', 'RecreateDeleteFirst']",message="updateStrategy must be Recreate or RecreateDeleteFirst"
type UpdateStrategy string

// The update strategies.
const (
	// UpdateStrategyRecreate adds a new Machine before it removes an old one.
	UpdateStrategyRecreate UpdateStrategy = "Recreate"
	// UpdateStrategyRecreateDeleteFirst removes an old Machine before it adds a new one, for sites without a spare machine.
	UpdateStrategyRecreateDeleteFirst UpdateStrategy = "RecreateDeleteFirst"
)

// RolloutSpec replaces Machines by their age, one at a time, as updateStrategy says.
//
// +kubebuilder:validation:MinProperties=1
type RolloutSpec struct {
	// before replaces Machines ahead of an event.
	// +optional
	Before RolloutBeforeSpec `json:"before,omitempty,omitzero"`

	// after is a moment: once it has come, every Machine that was made before it is replaced.
	// +optional
	After metav1.Time `json:"after,omitempty,omitzero"`
}

// RolloutBeforeSpec says ahead of what Machines are replaced.
//
// +kubebuilder:validation:MinProperties=1
type RolloutBeforeSpec struct {
	// certificatesExpiryDays replaces a Machine this many days before the certificates expire that k0s has issued on it.
	// They live a year. Unset: they are not waited for.
	// +optional
	// +kubebuilder:validation:Minimum=7
	// +kubebuilder:validation:Maximum=180
	CertificatesExpiryDays int32 `json:"certificatesExpiryDays,omitempty"`
}

// RemediationSpec bounds how Machines that do not work are replaced without a person: those that a MachineHealthCheck marks,
// and those that do not join in time.
//
// +kubebuilder:validation:MinProperties=1
type RemediationSpec struct {
	// maxRetry is how often in a row a Machine is replaced that was made in place of another one and does not work either.
	// 0: never. Unset: without a limit.
	// +optional
	// +kubebuilder:validation:Minimum=0
	MaxRetry *int32 `json:"maxRetry,omitempty"`

	// retryPeriodSeconds is the pause before each such retry. Unset: 15 minutes, and twice as long each time, up to a day.
	// +optional
	// +kubebuilder:validation:Minimum=0
	RetryPeriodSeconds *int32 `json:"retryPeriodSeconds,omitempty"`

	// minHealthyPeriodSeconds is how long a replacement has to work before the next failure counts as a new one instead of
	// a retry. Unset: 3600.
	// +optional
	// +kubebuilder:validation:Minimum=0
	MinHealthyPeriodSeconds *int32 `json:"minHealthyPeriodSeconds,omitempty"`
}

// LastRemediationStatus is the last Machine that was replaced because it did not work.
type LastRemediationStatus struct {
	// machine is its name.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Machine string `json:"machine,omitempty"`

	// time is when its replacement began.
	// +required
	Time metav1.Time `json:"time,omitempty,omitzero"`

	// retryCount is how many Machines in a row had been replaced before it, each made in place of the one before.
	// +required
	// +kubebuilder:validation:Minimum=0
	RetryCount *int32 `json:"retryCount,omitempty"`
}

// MachineNamingSpec says how Machines are named.
//
// +kubebuilder:validation:MinProperties=1
type MachineNamingSpec struct {
	// template is the pattern of Machine names. {{ .random }} stands for five random characters and must occur once;
	// {{ .cluster.name }} for the name of the Cluster and {{ .k0sControlPlane.name }} for that of this object.
	// What would make a name longer than 63 characters is cut. Unset: {{ .k0sControlPlane.name }}-{{ .random }}.
	// It takes effect for Machines made afterwards.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	// +kubebuilder:validation:XValidation:rule="self.matches('^([a-z0-9-]|[{][{] *[.](random|cluster[.]name|k0sControlPlane[.]name) *[}][}])+$')",message="machineNaming.template is made of lower-case letters, digits, dashes and the placeholders {{ .random }}, {{ .cluster.name }} and {{ .k0sControlPlane.name }}"
	// +kubebuilder:validation:XValidation:rule="self.split('.random').size() == 2",message="machineNaming.template must contain {{ .random }} exactly once: no two Machines may have the same name"
	// +kubebuilder:validation:XValidation:rule="!self.startsWith('-') && !self.endsWith('-')",message="machineNaming.template must not begin or end with a dash"
	Template string `json:"template,omitempty"`
}

// MachineDeletionSpec says how long the deletion of a Machine may wait for its Node.
//
// +kubebuilder:validation:MinProperties=1
type MachineDeletionSpec struct {
	// nodeDrainTimeoutSeconds is how long draining the Node may take. 0 or unset: as long as it takes.
	// +optional
	// +kubebuilder:validation:Minimum=0
	NodeDrainTimeoutSeconds *int32 `json:"nodeDrainTimeoutSeconds,omitempty"`

	// nodeVolumeDetachTimeoutSeconds is how long detaching volumes may take. 0 or unset: as long as it takes.
	// +optional
	// +kubebuilder:validation:Minimum=0
	NodeVolumeDetachTimeoutSeconds *int32 `json:"nodeVolumeDetachTimeoutSeconds,omitempty"`

	// nodeDeletionTimeoutSeconds is how long deleting the Node is tried. 0: for ever. Unset: Cluster API's default.
	// +optional
	// +kubebuilder:validation:Minimum=0
	NodeDeletionTimeoutSeconds *int32 `json:"nodeDeletionTimeoutSeconds,omitempty"`
}

// MachineTemplateSpec describes the Machines of a control plane.
//
// +kubebuilder:validation:MinProperties=1
type MachineTemplateSpec struct {
	// infrastructureRef names the template of the machines' infrastructure, in the namespace of this object. With another
	// template the Machines are replaced, one at a time.
	// +optional
	InfrastructureRef clusterv1.ContractVersionedObjectReference `json:"infrastructureRef,omitempty,omitzero"` //nolint:kubeapilinter // Cluster API's contract calls it a Ref.

	// readinessGates are more conditions of a Machine that its Ready condition depends on.
	// +optional
	// +listType=map
	// +listMapKey=conditionType
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=32
	ReadinessGates []clusterv1.MachineReadinessGate `json:"readinessGates,omitempty"`

	// deletion says how long the deletion of a Machine may wait for its Node.
	// +optional
	Deletion MachineDeletionSpec `json:"deletion,omitempty,omitzero"`

	// taints are the taints that Cluster API keeps on the Nodes of controllers that are nodes, too.
	// +optional
	// +listType=map
	// +listMapKey=key
	// +listMapKey=effect
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=64
	Taints []clusterv1.MachineTaint `json:"taints,omitempty"`
}

// OlderInfrastructureRef names a template as the existing k0smotron does.
//
// +kubebuilder:validation:XValidation:rule="!has(self.apiGroup) || !has(self.apiVersion) || (self.apiVersion + '/').startsWith(self.apiGroup + '/')",message="apiGroup and apiVersion specify different API groups; remove one of them"
// +kubebuilder:validation:XValidation:rule="has(self.apiGroup) || has(self.apiVersion)",message="apiGroup or apiVersion is required, for example apiGroup: infrastructure.cluster.x-k8s.io"
type OlderInfrastructureRef struct {
	// apiGroup is the API group of the template. Either apiGroup or apiVersion is required.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	APIGroup string `json:"apiGroup,omitempty"`

	// apiVersion is the API group and version of the template. Only the group is used.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=317
	APIVersion string `json:"apiVersion,omitempty"`

	// kind of the template.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	Kind string `json:"kind,omitempty"`

	// name of the template.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Name string `json:"name,omitempty"`

	// namespace is not needed: a template is always in the namespace of the control plane.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	Namespace string `json:"namespace,omitempty"`
}

// MachineTemplate describes the Machines of a control plane.
//
// +kubebuilder:validation:MinProperties=1
// +kubebuilder:validation:XValidation:rule="has(self.spec) && has(self.spec.infrastructureRef)",message="machineTemplate.spec.infrastructureRef is required: the template of the machines' infrastructure"
// +kubebuilder:validation:XValidation:rule="!has(self.infrastructureRef) || !has(self.spec) || !has(self.spec.infrastructureRef) || (self.infrastructureRef.kind == self.spec.infrastructureRef.kind && self.infrastructureRef.name == self.spec.infrastructureRef.name)",message="machineTemplate.infrastructureRef and machineTemplate.spec.infrastructureRef name different templates: write one of them",fieldPath=".infrastructureRef"
type MachineTemplate struct {
	// metadata are labels and annotations of the Machines and of the objects behind them. A change reaches them in place.
	// What Kubernetes would refuse on those objects is refused here.
	// +optional
	ObjectMeta clusterv1.ObjectMeta `json:"metadata,omitempty,omitzero"`

	// spec describes the Machines.
	// +optional
	Spec MachineTemplateSpec `json:"spec,omitempty,omitzero"`

	// infrastructureRef is where the existing k0smotron has spec.infrastructureRef, which is filled from it.
	// +optional
	InfrastructureRef OlderInfrastructureRef `json:"infrastructureRef,omitempty,omitzero"` //nolint:kubeapilinter // The existing k0smotron calls it so.
}

// KonnectivityMode specifies whether the controllers run konnectivity.
//
// +kubebuilder:validation:Enum=Enabled;Disabled
type KonnectivityMode string

const (
	// KonnectivityEnabled tunnels connections from API servers through agents on the Nodes.
	KonnectivityEnabled KonnectivityMode = "Enabled"
	// KonnectivityDisabled lets API servers connect to Nodes and pods directly.
	KonnectivityDisabled KonnectivityMode = "Disabled"
)
