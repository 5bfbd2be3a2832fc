// SPDX-License-Identifier: Apache-2.0

package v1beta2

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	backupv1 "github.com/k0smotron/k0smotron/shared/backup/api"
)

// UpdateStrategy specifies how outdated Machines are updated.
//
// +kubebuilder:validation:MinLength=1
// +kubebuilder:validation:MaxLength=32
// +kubebuilder:validation:XValidation:rule="self in ['InPlace', 'Recreate', 'RecreateDeleteFirst']",message="updateStrategy must be Recreate, RecreateDeleteFirst or InPlace"
type UpdateStrategy string

// The update strategies.
const (
	// UpdateStrategyRecreate adds a new Machine before it removes an old one.
	UpdateStrategyRecreate UpdateStrategy = "Recreate"
	// UpdateStrategyRecreateDeleteFirst removes an old Machine before it adds a new one, for sites without a spare machine.
	UpdateStrategyRecreateDeleteFirst UpdateStrategy = "RecreateDeleteFirst"
	// UpdateStrategyInPlace installs a new k0s release on the existing Machines. Other changes are handled as by Recreate.
	UpdateStrategyInPlace UpdateStrategy = "InPlace"
)

// InPlaceUpdateSpec configures updateStrategy InPlace.
//
// +kubebuilder:validation:MinProperties=1
type InPlaceUpdateSpec struct {
	// stageTimeoutSeconds is the time limit for each stage of the update of one Machine, such as the download, the drain
	// and the restart. A change also applies to an update in progress. Defaults to 900.
	// +optional
	// +kubebuilder:validation:Minimum=30
	// +kubebuilder:validation:Maximum=21600
	StageTimeoutSeconds int32 `json:"stageTimeoutSeconds,omitempty"`
}

// RolloutSpec configures time-based replacement of Machines. Machines are replaced one at a time, according to
// updateStrategy.
//
// +kubebuilder:validation:MinProperties=1
type RolloutSpec struct {
	// before triggers a rollout before certificates expire.
	// +optional
	Before RolloutBeforeSpec `json:"before,omitempty,omitzero"`

	// after triggers a rollout at the given time. Every Machine that was created before that time is replaced.
	// +optional
	After metav1.Time `json:"after,omitempty,omitzero"`
}

// RolloutBeforeSpec triggers a rollout before certificates expire.
//
// +kubebuilder:validation:MinProperties=1
type RolloutBeforeSpec struct {
	// certificatesExpiryDays replaces a Machine this many days before its k0s certificates expire. The certificates are
	// valid for one year by default. If unset, certificate expiry does not trigger a rollout.
	// +optional
	// +kubebuilder:validation:Minimum=7
	// +kubebuilder:validation:Maximum=180
	CertificatesExpiryDays int32 `json:"certificatesExpiryDays,omitempty"`
}

// RemediationSpec limits the automatic replacement of Machines that fail a MachineHealthCheck or do not join in time.
//
// +kubebuilder:validation:MinProperties=1
type RemediationSpec struct {
	// maxRetry is the maximum number of consecutive retries. A retry occurs when the replacement for an unhealthy Machine
	// also fails. 0 disables retries. Defaults to unlimited.
	// +optional
	// +kubebuilder:validation:Minimum=0
	MaxRetry *int32 `json:"maxRetry,omitempty"`

	// retryPeriodSeconds is the minimum time between a remediation and its retry. Defaults to the manager's join timeout
	// (15 minutes), doubled for each further retry up to one day.
	// +optional
	// +kubebuilder:validation:Minimum=0
	RetryPeriodSeconds *int32 `json:"retryPeriodSeconds,omitempty"`

	// minHealthyPeriodSeconds is how long a replacement Machine must be healthy before a failure counts as a new
	// remediation instead of a retry. Defaults to 3600.
	// +optional
	// +kubebuilder:validation:Minimum=0
	MinHealthyPeriodSeconds *int32 `json:"minHealthyPeriodSeconds,omitempty"`
}

// LastRemediationStatus describes the most recent replacement of an unhealthy Machine.
type LastRemediationStatus struct {
	// machine is the name of the remediated Machine.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Machine string `json:"machine,omitempty"`

	// time is when the remediation started.
	// +required
	Time metav1.Time `json:"time,omitempty,omitzero"`

	// retryCount is the number of consecutive failed remediations that preceded this one.
	// +required
	// +kubebuilder:validation:Minimum=0
	RetryCount *int32 `json:"retryCount,omitempty"`
}

// MachineNamingSpec configures the names of new Machines.
//
// +kubebuilder:validation:MinProperties=1
type MachineNamingSpec struct {
	// template is the pattern for the names of new Machines. It must contain {{ .random }} (five random characters)
	// exactly once, and may contain {{ .cluster.name }} and {{ .k0sControlPlane.name }}. Names are truncated to 63
	// characters. Defaults to {{ .k0sControlPlane.name }}-{{ .random }}.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	// +kubebuilder:validation:XValidation:rule="self.matches('^([a-z0-9-]|[{][{] *[.](random|cluster[.]name|k0sControlPlane[.]name) *[}][}])+$')",message="machineNaming.template may contain only lowercase letters, digits, dashes and the placeholders {{ .random }}, {{ .cluster.name }} and {{ .k0sControlPlane.name }}"
	// +kubebuilder:validation:XValidation:rule="self.split('.random').size() == 2",message="machineNaming.template must contain {{ .random }} exactly once, so that Machine names are unique"
	// +kubebuilder:validation:XValidation:rule="!self.startsWith('-') && !self.endsWith('-')",message="machineNaming.template must not begin or end with a dash"
	Template string `json:"template,omitempty"`
}

// MachineDeletionSpec contains the timeouts for draining and deleting the Node of a deleted Machine.
//
// +kubebuilder:validation:MinProperties=1
type MachineDeletionSpec struct {
	// nodeDrainTimeoutSeconds is the maximum time to spend draining the Node. Defaults to 0, which means no limit.
	// +optional
	// +kubebuilder:validation:Minimum=0
	NodeDrainTimeoutSeconds *int32 `json:"nodeDrainTimeoutSeconds,omitempty"`

	// nodeVolumeDetachTimeoutSeconds is the maximum time to wait for volumes to detach. Defaults to 0, which means no
	// limit.
	// +optional
	// +kubebuilder:validation:Minimum=0
	NodeVolumeDetachTimeoutSeconds *int32 `json:"nodeVolumeDetachTimeoutSeconds,omitempty"`

	// nodeDeletionTimeoutSeconds is how long Cluster API retries deleting the Node. 0 means no limit. If unset, Cluster
	// API's default applies.
	// +optional
	// +kubebuilder:validation:Minimum=0
	NodeDeletionTimeoutSeconds *int32 `json:"nodeDeletionTimeoutSeconds,omitempty"`
}

// MachineTemplateSpec describes the Machines of a control plane.
//
// +kubebuilder:validation:MinProperties=1
type MachineTemplateSpec struct {
	// infrastructureRef refers to the infrastructure machine template, which must be in the same namespace. Changing it
	// replaces the Machines one at a time.
	// +optional
	InfrastructureRef clusterv1.ContractVersionedObjectReference `json:"infrastructureRef,omitempty,omitzero"` //nolint:kubeapilinter // Cluster API's contract calls it a Ref.

	// readinessGates lists additional conditions to include in the Ready condition of each Machine.
	// +optional
	// +listType=map
	// +listMapKey=conditionType
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=32
	ReadinessGates []clusterv1.MachineReadinessGate `json:"readinessGates,omitempty"`

	// deletion contains the timeouts for draining and deleting the Node of a deleted Machine.
	// +optional
	Deletion MachineDeletionSpec `json:"deletion,omitempty,omitzero"`

	// taints are the taints that Cluster API maintains on the Nodes of the controllers.
	// +optional
	// +listType=map
	// +listMapKey=key
	// +listMapKey=effect
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=64
	Taints []clusterv1.MachineTaint `json:"taints,omitempty"`
}

// LegacyInfrastructureRef refers to an infrastructure machine template in the format of k0sproject's k0smotron.
//
// +kubebuilder:validation:XValidation:rule="!has(self.apiGroup) || !has(self.apiVersion) || (self.apiVersion + '/').startsWith(self.apiGroup + '/')",message="apiGroup and apiVersion specify different API groups; remove one of them"
// +kubebuilder:validation:XValidation:rule="has(self.apiGroup) || has(self.apiVersion)",message="apiGroup or apiVersion is required, for example apiGroup: infrastructure.cluster.x-k8s.io"
type LegacyInfrastructureRef struct {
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

	// kind is the kind of the template.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	Kind string `json:"kind,omitempty"`

	// name is the name of the template.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Name string `json:"name,omitempty"`

	// namespace is ignored. The template must be in the namespace of the control plane.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	Namespace string `json:"namespace,omitempty"`
}

// MachineTemplate describes the Machines of a control plane.
//
// +kubebuilder:validation:MinProperties=1
// +kubebuilder:validation:XValidation:rule="has(self.spec) && has(self.spec.infrastructureRef)",message="machineTemplate.spec.infrastructureRef is required; set it to an infrastructure machine template"
// +kubebuilder:validation:XValidation:rule="!has(self.infrastructureRef) || !has(self.spec) || !has(self.spec.infrastructureRef) || (self.infrastructureRef.kind == self.spec.infrastructureRef.kind && self.infrastructureRef.name == self.spec.infrastructureRef.name)",message="machineTemplate.infrastructureRef and machineTemplate.spec.infrastructureRef refer to different templates; remove one of them",fieldPath=".infrastructureRef"
type MachineTemplate struct {
	// metadata contains labels and annotations for the Machines, their bootstrap configs and their infrastructure
	// machines. Changes are applied in place.
	// +optional
	ObjectMeta clusterv1.ObjectMeta `json:"metadata,omitempty,omitzero"`

	// spec describes the Machines.
	// +optional
	Spec MachineTemplateSpec `json:"spec,omitempty,omitzero"`

	// infrastructureRef is accepted for compatibility with k0sproject's k0smotron. Its value is copied to
	// machineTemplate.spec.infrastructureRef.
	// +optional
	InfrastructureRef LegacyInfrastructureRef `json:"infrastructureRef,omitempty,omitzero"` //nolint:kubeapilinter // The name must match k0sproject's k0smotron.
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

// JobsSpec configures the pods of the Jobs that take, check and restore snapshots.
// +kubebuilder:validation:MinProperties=1
type JobsSpec struct {
	backupv1.JobsSpec `json:",inline"`

	// etcdImage is the image with etcd and etcdutl that verifies snapshots. Its minor version must not be older than that
	// of the etcd in k0s. Defaults to a matching release of quay.io/coreos/etcd.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=512
	// +kubebuilder:validation:Pattern=`^\S+$`
	EtcdImage string `json:"etcdImage,omitempty"`
}
