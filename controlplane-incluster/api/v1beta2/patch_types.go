// SPDX-License-Identifier: Apache-2.0

package v1beta2

// Patch modifies objects that the provider generates. Patches are validated at admission.
type Patch struct {
	// target selects the objects to patch.
	// +required
	Target PatchTarget `json:"target,omitempty,omitzero"`

	// patch is the change to apply to the selected objects.
	// +required
	Patch PatchContent `json:"patch,omitempty,omitzero"`
}

// PatchTarget selects generated objects by kind and component.
type PatchTarget struct {
	// kind is the kind of object to patch. Service selects the API server's Service. Deployment and StatefulSet are
	// interchangeable and select the pod templates. The other kinds are accepted for compatibility with k0sproject's
	// k0smotron and have no effect.
	// +required
	Kind PatchKind `json:"kind,omitempty"`

	// component limits the patch to k0s ("control-plane" or "cluster") or to etcd ("etcd"). Defaults to both. The other
	// values are accepted for compatibility with k0sproject's k0smotron and have no effect.
	// +optional
	Component PatchComponent `json:"component,omitempty"`
}

// PatchContent is a patch document and its format.
type PatchContent struct {
	// type is the patch format: strategic, merge (RFC 7386) or json (RFC 6902). Defaults to strategic.
	// +optional
	Type PatchType `json:"type,omitempty"`

	// content is the patch as YAML or JSON. For a Deployment or StatefulSet, it can change labels, annotations and
	// spec.template. For the k0s Deployment, it can also change strategy, minReadySeconds and progressDeadlineSeconds.
	// +required
	// +kubebuilder:validation:MinLength=2
	// +kubebuilder:validation:MaxLength=65536
	Content string `json:"content,omitempty"`
}

// PatchKind is the kind of the objects that a patch changes.
// +kubebuilder:validation:Enum=Deployment;StatefulSet;Service;ConfigMap;Secret;CronJob;Ingress
type PatchKind string

// Kinds that can be patched.
const (
	PatchDeployment  PatchKind = "Deployment"
	PatchStatefulSet PatchKind = "StatefulSet"
	PatchService     PatchKind = "Service"
)

// PatchComponent is the part of a control plane that a patch changes.
// +kubebuilder:validation:Enum=control-plane;cluster;etcd;cluster-config;entrypoint;telemetry;monitoring;ingress;kubeconfig
type PatchComponent string

// Components that can be patched.
const (
	PatchComponentControlPlane PatchComponent = "control-plane"
	PatchComponentCluster      PatchComponent = "cluster"
	PatchComponentEtcd         PatchComponent = "etcd"
)

// PatchType is the format of a patch.
// +kubebuilder:validation:Enum=strategic;merge;json
type PatchType string

// Patch formats.
const (
	PatchTypeStrategic PatchType = "strategic"
	PatchTypeMerge     PatchType = "merge"
	PatchTypeJSON      PatchType = "json"
)
