// SPDX-License-Identifier: Apache-2.0

package v1beta2

import (
	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
)

// JobsSpec configures the pods of the Jobs that take, check and restore snapshots.
// +kubebuilder:validation:MinProperties=1
type JobsSpec struct {
	// resources replace individual requests and limits in each of the provider's containers. A backup pod runs three of
	// them at a time, and the other pods one. By default, a backup pod requests 512Mi of memory plus half the database size.
	// +optional
	Resources corev1.ResourceRequirements `json:"resources,omitempty,omitzero"`

	// podMetadata contains labels and annotations to add to the pods. They take precedence over spec.podMetadata.
	// +optional
	PodMetadata clusterv1.ObjectMeta `json:"podMetadata,omitempty,omitzero"`

	// nodeSelector replaces the node selector and node affinity that backup pods inherit from the control plane. Check and
	// restore pods only prefer these nodes, because a restore must create its volume where etcd can run.
	// +optional
	NodeSelector map[string]string `json:"nodeSelector,omitempty"`

	// tolerations are added to the tolerations of the control plane.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=64
	Tolerations []corev1.Toleration `json:"tolerations,omitempty"`

	// priorityClassName is the PriorityClass of the pods. Only restores inherit spec.priorityClassName, so backups do not
	// preempt serving pods.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	PriorityClassName string `json:"priorityClassName,omitempty"`
}
