// SPDX-License-Identifier: Apache-2.0

// Package v1beta2 contains the API types for k0s control planes that run on Machines: K0sControlPlane and
// K0sControlPlaneTemplate.
//
// Field names follow the v1beta2 API of k0sproject's k0smotron, so that existing manifests work. Where that API
// differs from the Cluster API contract, the contract takes precedence.
//
// +kubebuilder:object:generate=true
// +groupName=controlplane.cluster.x-k8s.io
package v1beta2

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

var (
	// GroupVersion is the group and version of every kind in this package.
	GroupVersion = schema.GroupVersion{Group: "controlplane.cluster.x-k8s.io", Version: "v1beta2"}

	schemeBuilder = runtime.NewSchemeBuilder(addKnownTypes)

	// AddToScheme registers the kinds of this package. It never fails for a scheme without conflicting types.
	AddToScheme = schemeBuilder.AddToScheme
)

func addKnownTypes(scheme *runtime.Scheme) error {
	scheme.AddKnownTypes(GroupVersion,
		&K0sControlPlane{}, &K0sControlPlaneList{},
		&K0sRestore{}, &K0sRestoreList{},
		&K0sBackup{}, &K0sBackupList{},
		&K0sControlPlaneTemplate{}, &K0sControlPlaneTemplateList{},
	)
	metav1.AddToGroupVersion(scheme, GroupVersion)
	return nil
}
