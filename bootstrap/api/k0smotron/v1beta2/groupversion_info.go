// SPDX-License-Identifier: Apache-2.0

// Package v1beta2 contains the bootstrap provider's API types in the group k0smotron.io.
//
// +kubebuilder:object:generate=true
// +groupName=k0smotron.io
package v1beta2

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// GroupVersion is the API group and version that existing JoinTokenRequest manifests use.
var GroupVersion = schema.GroupVersion{Group: "k0smotron.io", Version: "v1beta2"}

// AddToScheme adds the kinds of this package to a scheme.
func AddToScheme(scheme *runtime.Scheme) error {
	scheme.AddKnownTypes(GroupVersion, &JoinTokenRequest{}, &JoinTokenRequestList{})
	metav1.AddToGroupVersion(scheme, GroupVersion)
	return nil
}
