// SPDX-License-Identifier: Apache-2.0

package v1beta2

import "k8s.io/apimachinery/pkg/runtime"

// UnsupportedFields contains the fields of k0sproject/k0smotron that are always rejected. They are part of the schema so
// that one admission error can list all required changes. An unknown field would be dropped silently, or rejected before
// any other validation runs.
//
// +kubebuilder:validation:XValidation:rule="!has(self.tunneling)",message="tunneling is not supported; remove tunneling and ensure that controllers can reach each other directly",fieldPath=".tunneling"
// +kubebuilder:validation:XValidation:rule="!has(self.ignition)",message="this field has moved to provisioner.ignition; use that field and set provisioner.type to ignition",fieldPath=".ignition"
// +kubebuilder:validation:XValidation:rule="!has(self.customUserDataRef)",message="this field has moved to provisioner.customUserDataRef; use that field instead",fieldPath=".customUserDataRef"
// +kubebuilder:validation:XValidation:rule="!has(self.preStartCommands)",message="this field was renamed to preK0sCommands; use the new name",fieldPath=".preStartCommands"
// +kubebuilder:validation:XValidation:rule="!has(self.postStartCommands)",message="this field was renamed to postK0sCommands; use the new name",fieldPath=".postStartCommands"
type UnsupportedFields struct {
	// tunneling is not supported and must not be set. Controllers must be able to reach each other directly.
	// +optional
	// +kubebuilder:pruning:PreserveUnknownFields
	// +kubebuilder:validation:Type=object
	Tunneling runtime.RawExtension `json:"tunneling,omitempty,omitzero"`

	// ignition must not be set. Use provisioner.ignition instead.
	// +optional
	// +kubebuilder:pruning:PreserveUnknownFields
	// +kubebuilder:validation:Type=object
	Ignition runtime.RawExtension `json:"ignition,omitempty,omitzero"`

	// customUserDataRef must not be set. Use provisioner.customUserDataRef instead.
	// +optional
	// +kubebuilder:pruning:PreserveUnknownFields
	// +kubebuilder:validation:Type=object
	CustomUserDataRef runtime.RawExtension `json:"customUserDataRef,omitempty,omitzero"`

	// preStartCommands must not be set. Use preK0sCommands instead.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=1000
	// +kubebuilder:validation:items:MaxLength=524288
	PreStartCommands []string `json:"preStartCommands,omitempty"`

	// postStartCommands must not be set. Use postK0sCommands instead.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=1000
	// +kubebuilder:validation:items:MaxLength=524288
	PostStartCommands []string `json:"postStartCommands,omitempty"`
}
