// SPDX-License-Identifier: Apache-2.0

package api

import (
	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
)

// JobsSpec configures the pods of the Jobs that take, check and restore snapshots.
// +kubebuilder:validation:MinProperties=1
type JobsSpec struct {
	// resources replace individual requests and limits in each of the provider's containers. A backup pod runs up to
	// three of them at a time, and the other pods one. By default, the requests of a backup pod follow the database size.
	// +optional
	Resources corev1.ResourceRequirements `json:"resources,omitempty,omitzero"`

	// podMetadata contains labels and annotations to add to the pods. They take precedence over inherited ones.
	// +optional
	PodMetadata clusterv1.ObjectMeta `json:"podMetadata,omitempty,omitzero"`

	// nodeSelector selects the nodes of the pods. For a hosted control plane, it replaces the inherited node selector and
	// node affinity of backup pods. Its check and restore pods only prefer these nodes, because a restore must create its
	// volume where etcd can run.
	// +optional
	NodeSelector map[string]string `json:"nodeSelector,omitempty"`

	// tolerations are added to the pods, which also inherit those of a hosted control plane.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=64
	Tolerations []corev1.Toleration `json:"tolerations,omitempty"`

	// priorityClassName is the PriorityClass of the pods. Only restores inherit that of a hosted control plane, so
	// backups do not preempt serving pods.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	PriorityClassName string `json:"priorityClassName,omitempty"`
}
