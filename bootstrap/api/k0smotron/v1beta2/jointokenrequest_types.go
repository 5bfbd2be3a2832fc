// SPDX-License-Identifier: Apache-2.0

package v1beta2

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const (
	// DefaultExpiry is the default of spec.expiry.
	DefaultExpiry = "24h"
	// TokenKey is the key of the join token in the request's Secret.
	TokenKey = "token"
	// RevocationFinalizer retains a deleted request until its token is revoked or has expired.
	RevocationFinalizer = "k0smotron.io/jointokenrequest"
)

// SecretCreatedCondition reports whether the request's Secret exists. Unlike Ready, it remains True after the expiry.
const SecretCreatedCondition = "JoinTokenSecretCreated"

// Reasons of the Ready condition, in addition to those that a request shares with the bootstrap configs.
const (
	// ExpiredReason means that the token has expired.
	ExpiredReason = "Expired"
	// RevokedReason means that the token was removed from the workload cluster before it expired.
	RevokedReason = "Revoked"
	// RevocationPendingReason means that the request is being deleted, but its token may still be valid.
	RevocationPendingReason = "RevocationPending"
)

// JoinTokenRequestSpec specifies a join token. It is immutable.
//
// +kubebuilder:validation:XValidation:rule="duration(has(self.expiry) ? self.expiry : '24h') == duration(has(oldSelf.expiry) ? oldSelf.expiry : '24h')",fieldPath=".expiry",message="expiry is immutable; create another JoinTokenRequest to get a new token"
type JoinTokenRequestSpec struct {
	// clusterName is the name of a Cluster API Cluster in the same namespace.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:XValidation:rule="self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')",message="clusterName must be the name of a Cluster in the same namespace"
	// +kubebuilder:validation:XValidation:rule="self == oldSelf",message="clusterName is immutable; create another JoinTokenRequest"
	ClusterName string `json:"clusterName,omitempty"`

	// expiry is how long the token is valid after it is issued, for example 30m or 720h. Defaults to 24h.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="self.matches('^([0-9]+([.][0-9]+)?(h|m|s|ms))+$') && duration(self) >= duration('1s')",message="expiry must be a duration of at least 1s in the units h, m and s, such as 30m or 720h; every token expires, and the default is 24h"
	Expiry string `json:"expiry,omitempty"`

	// role is the role of the joining machines. The only supported value, and the default, is worker.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="self == 'worker'",message="role must be worker; to add controllers, increase spec.replicas of the control plane"
	Role string `json:"role,omitempty"`
}

// JoinTokenRequestStatus is the observed state of a JoinTokenRequest.
//
// +kubebuilder:validation:MinProperties=1
type JoinTokenRequestStatus struct {
	// conditions describe the state of the token. The types are Ready, JoinTokenSecretCreated and Paused.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=32
	Conditions []metav1.Condition `json:"conditions,omitempty"`

	// tokenID is the public part of the token. A joining machine authenticates as system:bootstrap:<tokenID>.
	// +optional
	// +kubebuilder:validation:MinLength=6
	// +kubebuilder:validation:MaxLength=6
	TokenID string `json:"tokenID,omitempty"`

	// expirationTime is when the token expires.
	// +optional
	ExpirationTime metav1.Time `json:"expirationTime,omitempty,omitzero"`

	// observedGeneration is the generation of the spec that the status describes.
	// +optional
	// +kubebuilder:validation:Minimum=1
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
}

// JoinTokenRequest issues one token with which machines that have no Machine object can join a cluster as workers.
// The token is stored under the key "token" in a Secret with the request's name. Deleting the request revokes it.
// The name must not end like the name of a cluster's own Secret, for example in -kubeconfig or -ca.
//
// +kubebuilder:validation:XValidation:rule="!self.metadata.name.matches('-(kubeconfig|ca|etcd|proxy|sa|identity|remote-host|etcd-server|backup-catalog|metrics-clients)$')",message="metadata.name is also the name of the token Secret, and its suffix is reserved for a cluster's own Secrets; use another name, such as <cluster>-join-token"
// +kubebuilder:validation:XValidation:rule="!self.metadata.name.matches('-(k0s-(join|manifests|recovery|restore)|(k0s|mount)-[0-9a-f]{10})$')",message="metadata.name is also the name of the token Secret, and its suffix is reserved for a cluster's own Secrets; use another name, such as <cluster>-join-token"
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:storageversion
// +kubebuilder:resource:path=jointokenrequests,scope=Namespaced,categories=cluster-api,shortName=jtr
// +kubebuilder:metadata:labels={"cluster.x-k8s.io/v1beta2=v1beta2","clusterctl.cluster.x-k8s.io="}
// +kubebuilder:printcolumn:name="Cluster",type="string",JSONPath=`.spec.clusterName`,description="Cluster that accepts the token"
// +kubebuilder:printcolumn:name="Ready",type="string",JSONPath=`.status.conditions[?(@.type=="Ready")].status`,description="Whether the token is valid"
// +kubebuilder:printcolumn:name="Reason",type="string",JSONPath=`.status.conditions[?(@.type=="Ready")].reason`,description="Reason of the Ready condition"
// +kubebuilder:printcolumn:name="Token ID",type="string",JSONPath=`.status.tokenID`,description="Public part of the token"
// +kubebuilder:printcolumn:name="Expires",type="string",JSONPath=`.status.expirationTime`,description="When the token expires"
// +kubebuilder:printcolumn:name="Message",type="string",priority=10,JSONPath=`.status.conditions[?(@.type=="Ready")].message`,description="Message of the Ready condition"
// +kubebuilder:printcolumn:name="Age",type="date",JSONPath=`.metadata.creationTimestamp`,description="Time since the request was created"
type JoinTokenRequest struct {
	metav1.TypeMeta `json:",inline"`

	// metadata is the standard object's metadata.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec specifies the token.
	// +required
	Spec JoinTokenRequestSpec `json:"spec,omitempty,omitzero"`

	// status is the observed state of the token.
	// +optional
	Status JoinTokenRequestStatus `json:"status,omitempty,omitzero"`
}

// GetConditions returns the conditions.
func (r *JoinTokenRequest) GetConditions() []metav1.Condition { return r.Status.Conditions }

// SetConditions replaces the conditions.
func (r *JoinTokenRequest) SetConditions(conditions []metav1.Condition) {
	r.Status.Conditions = conditions
}

// SetObservedGeneration records the generation that the status describes.
func (r *JoinTokenRequest) SetObservedGeneration(generation int64) {
	r.Status.ObservedGeneration = generation
}

// JoinTokenRequestList is a list of JoinTokenRequests.
//
// +kubebuilder:object:root=true
type JoinTokenRequestList struct {
	metav1.TypeMeta `json:",inline"`

	// metadata is the standard list's metadata.
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`

	// items is the list of JoinTokenRequests.
	Items []JoinTokenRequest `json:"items"`
}
