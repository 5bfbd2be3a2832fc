// SPDX-License-Identifier: Apache-2.0

package v1beta2

import (
	"k8s.io/apimachinery/pkg/runtime"
)

// PersistenceSpec is the volume for /var/lib/k0s in k0sproject's k0smotron. All fields are ignored.
type PersistenceSpec struct {
	// type is ignored.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	Type *string `json:"type,omitempty"`

	// persistentVolumeClaim is ignored.
	// +optional
	// +kubebuilder:pruning:PreserveUnknownFields
	// +kubebuilder:validation:Type=object
	PersistentVolumeClaim runtime.RawExtension `json:"persistentVolumeClaim,omitempty,omitzero"`

	// autoDeletePVCs is ignored. See storage.etcd.autoDeletePVCs.
	// +optional
	AutoDeletePVCs *bool `json:"autoDeletePVCs,omitempty"` //nolint:kubeapilinter // The type must match k0sproject's k0smotron.

	// hostPath is ignored.
	// +optional
	// +kubebuilder:validation:MaxLength=4096
	HostPath *string `json:"hostPath,omitempty"`
}

// CertificatesSpec is the validity of certificates in k0sproject's k0smotron. All fields are ignored.
type CertificatesSpec struct {
	// duration is ignored.
	// +optional
	// +kubebuilder:validation:MaxLength=64
	Duration *string `json:"duration,omitempty"`

	// renewBefore is ignored.
	// +optional
	// +kubebuilder:validation:MaxLength=64
	RenewBefore *string `json:"renewBefore,omitempty"`
}
