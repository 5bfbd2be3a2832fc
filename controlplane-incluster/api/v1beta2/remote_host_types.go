// SPDX-License-Identifier: Apache-2.0

package v1beta2

// RemoteHostClusterSpec selects the cluster that runs the pods of a control plane.
type RemoteHostClusterSpec struct {
	// kubeconfigRef references the kubeconfig for the host cluster. It must have an inline CA and inline credentials.
	// +required
	KubeconfigRef KubeconfigReference `json:"kubeconfigRef,omitempty,omitzero"`

	// syncReferencedObjects is accepted for compatibility with k0sproject's k0smotron and has no effect. Referenced
	// Secrets and ConfigMaps are always copied to the host cluster.
	// +optional
	SyncReferencedObjects *bool `json:"syncReferencedObjects,omitempty"` //nolint:kubeapilinter // The type must match k0sproject's k0smotron.
}

// IsSet reports whether the control plane runs outside of the management cluster.
func (s RemoteHostClusterSpec) IsSet() bool { return s.KubeconfigRef.Name != "" }

// KubeconfigReference references a kubeconfig in a Secret.
type KubeconfigReference struct {
	// name is the name of the Secret.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Name string `json:"name,omitempty"`

	// namespace must be the namespace of the control plane, which is the default.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	Namespace string `json:"namespace,omitempty"`

	// key is the key of the kubeconfig in the Secret. Defaults to value.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:Pattern=`^[-._a-zA-Z0-9]+$`
	Key string `json:"key,omitempty"`
}
