// SPDX-License-Identifier: Apache-2.0

package v1beta2

// IsolationMode selects how a control plane is separated from the rest of the management cluster.
// +kubebuilder:validation:Enum=None;Ingress;Strict
type IsolationMode string

// Isolation modes.
const (
	// IsolationNone creates no NetworkPolicies.
	IsolationNone IsolationMode = "None"
	// IsolationIngress allows other pods to reach only the ports of the control plane's Service.
	IsolationIngress IsolationMode = "Ingress"
	// IsolationStrict also protects the management cluster from the admin of the workload cluster.
	IsolationStrict IsolationMode = "Strict"
)

// IsolationSpec separates a control plane from the rest of the management cluster.
//
// +kubebuilder:validation:MinProperties=1
// +kubebuilder:validation:XValidation:rule="!has(self.allowedEgress) || has(self.mode) && self.mode == 'Strict'",message="allowedEgress requires mode Strict; the other modes do not restrict egress",fieldPath=".allowedEgress"
type IsolationSpec struct {
	// mode is None, Ingress or Strict. Defaults to Ingress, which creates NetworkPolicies that expose only the ports of the
	// Service. Strict also restricts outgoing connections, including webhook URLs, to allowedEgress, ignores the
	// ClusterConfig and Helm Chart objects in the workload cluster, and sets default memory limits. Changing to or from
	// Strict restarts k0s and etcd.
	// +optional
	Mode IsolationMode `json:"mode,omitempty"`

	// allowedEgress lists the destinations that the k0s and etcd pods may reach in Strict mode, in addition to DNS and each
	// other. Include an external datastore, an OIDC issuer and the URLs of webhooks. Changing it restarts k0s.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=64
	AllowedEgress []EgressRule `json:"allowedEgress,omitempty"`
}

// EgressRule allows connections to an IP range or to a namespace of the management cluster.
//
// +kubebuilder:validation:MinProperties=1
// +kubebuilder:validation:XValidation:rule="has(self.cidr) != has(self.toNamespace)",message="exactly one of cidr and toNamespace must be set"
// +kubebuilder:validation:XValidation:rule="!has(self.except) || has(self.cidr)",message="except requires cidr"
type EgressRule struct {
	// cidr is an IP range, for example 192.0.2.0/24.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=43
	CIDR string `json:"cidr,omitempty"`

	// except lists smaller ranges within cidr that this rule does not allow.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:items:MaxLength=43
	Except []string `json:"except,omitempty"`

	// toNamespace allows the pods in a namespace of the management cluster. Webhook URLs must use the host name
	// <service>.<namespace>.svc.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`
	ToNamespace string `json:"toNamespace,omitempty"`

	// ports are the allowed TCP ports. For a Service, list its port and its target port. Defaults to all ports and protocols.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:items:Minimum=1
	// +kubebuilder:validation:items:Maximum=65535
	Ports []int32 `json:"ports,omitempty"`
}
