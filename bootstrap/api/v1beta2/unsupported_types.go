// SPDX-License-Identifier: Apache-2.0

package v1beta2

import "k8s.io/apimachinery/pkg/runtime"

// UnsupportedFields has fields of the existing k0smotron that are always refused. They are known only so that one refusal can
// name them beside everything else that has to change, and say what to write instead: an unknown field is refused before
// anything else is looked at, or dropped without a word.
//
// +kubebuilder:validation:XValidation:rule="!has(self.tunneling)",message="there are no tunnels: remove tunneling, and give controllers addresses at which they reach each other",fieldPath=".tunneling"
// +kubebuilder:validation:XValidation:rule="!has(self.ignition)",message="write provisioner.ignition, with provisioner.type: ignition",fieldPath=".ignition"
// +kubebuilder:validation:XValidation:rule="!has(self.customUserDataRef)",message="write provisioner.customUserDataRef",fieldPath=".customUserDataRef"
// +kubebuilder:validation:XValidation:rule="!has(self.preStartCommands)",message="write preK0sCommands",fieldPath=".preStartCommands"
// +kubebuilder:validation:XValidation:rule="!has(self.postStartCommands)",message="write postK0sCommands",fieldPath=".postStartCommands"
type UnsupportedFields struct {
	// tunneling is always refused: controllers need addresses at which they reach each other.
	// +optional
	// +kubebuilder:pruning:PreserveUnknownFields
	// +kubebuilder:validation:Type=object
	Tunneling runtime.RawExtension `json:"tunneling,omitempty,omitzero"`

	// ignition is always refused: it is provisioner.ignition.
	// +optional
	// +kubebuilder:pruning:PreserveUnknownFields
	// +kubebuilder:validation:Type=object
	Ignition runtime.RawExtension `json:"ignition,omitempty,omitzero"`

	// customUserDataRef is always refused: it is provisioner.customUserDataRef.
	// +optional
	// +kubebuilder:pruning:PreserveUnknownFields
	// +kubebuilder:validation:Type=object
	CustomUserDataRef runtime.RawExtension `json:"customUserDataRef,omitempty,omitzero"`

	// preStartCommands is always refused: it is preK0sCommands.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=1000
	// +kubebuilder:validation:items:MaxLength=524288
	PreStartCommands []string `json:"preStartCommands,omitempty"`

	// postStartCommands is always refused: it is postK0sCommands.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=1000
	// +kubebuilder:validation:items:MaxLength=524288
	PostStartCommands []string `json:"postStartCommands,omitempty"`
}
