// SPDX-License-Identifier: Apache-2.0

package v1beta2

// Patch changes objects that this provider makes, where no field does. It is tried when it is written.
type Patch struct {
	// target says which objects are changed.
	// +required
	Target PatchTarget `json:"target,omitempty,omitzero"`

	// patch is the change.
	// +required
	Patch PatchContent `json:"patch,omitempty,omitzero"`
}

// PatchTarget names objects.
type PatchTarget struct {
	// kind is Service for the Service in front of the API servers, or Deployment or StatefulSet for what runs the pods: both
	// mean the same. The other kinds are accepted for compatibility with k0sproject's k0smotron and have no effect.
	// +required
	Kind PatchKind `json:"kind,omitempty"`

	// component is control-plane or cluster for k0s, or etcd for etcd. Defaults to both. The other components are accepted
	// for compatibility with k0sproject's k0smotron and have no effect.
	// +optional
	Component PatchComponent `json:"component,omitempty"`
}

// PatchContent is a change of an object.
type PatchContent struct {
	// type is strategic, merge (RFC 7386) or json (RFC 6902). Unset means strategic.
	// +optional
	Type PatchType `json:"type,omitempty"`

	// content is the patch as YAML or JSON. Of a Deployment or StatefulSet only the template of the pods counts.
	// +required
	// +kubebuilder:validation:MinLength=2
	// +kubebuilder:validation:MaxLength=65536
	Content string `json:"content,omitempty"`
}

// PatchKind is the kind of the objects that a patch changes.
// +kubebuilder:validation:Enum=Deployment;StatefulSet;Service;ConfigMap;Secret;CronJob;Ingress
type PatchKind string

// The kinds.
const (
	PatchDeployment  PatchKind = "Deployment"
	PatchStatefulSet PatchKind = "StatefulSet"
	PatchService     PatchKind = "Service"
)

// PatchComponent is the part of a control plane that a patch changes.
// +kubebuilder:validation:Enum=control-plane;cluster;etcd;cluster-config;entrypoint;telemetry;monitoring;ingress;kubeconfig
type PatchComponent string

// The components.
const (
	PatchComponentControlPlane PatchComponent = "control-plane"
	PatchComponentCluster      PatchComponent = "cluster"
	PatchComponentEtcd         PatchComponent = "etcd"
)

// PatchType is the form of a patch.
// +kubebuilder:validation:Enum=strategic;merge;json
type PatchType string

// The forms.
const (
	PatchTypeStrategic PatchType = "strategic"
	PatchTypeMerge     PatchType = "merge"
	PatchTypeJSON      PatchType = "json"
)
