// SPDX-License-Identifier: Apache-2.0

package v1beta2

// IngressSpec exposes a control plane through a gateway that routes TLS connections by host name (SNI).
type IngressSpec struct {
	// apiHost is the DNS name of the API server. It must resolve to the gateway. Immutable after initialization.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	APIHost string `json:"apiHost,omitempty"`

	// konnectivityHost is the DNS name for konnectivity agents and node proxies. It must differ from apiHost and resolve
	// to the gateway. Immutable after initialization.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	KonnectivityHost string `json:"konnectivityHost,omitempty"`

	// port is the port at which clients reach the gateway. Defaults to 443. Immutable after initialization.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=65535
	Port int32 `json:"port,omitempty"`

	// deploy controls whether the provider creates the Ingress or the TLSRoutes. If it is false, you must route apiHost to
	// the port "api" of the control plane's Service, and konnectivityHost to the port "konnectivity". Defaults to true.
	// +optional
	Deploy *bool `json:"deploy,omitempty"` //nolint:kubeapilinter // The type must match k0sproject's k0smotron.

	// className is the IngressClass of the Ingress. Defaults to the default class. It cannot be combined with parentRefs.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	ClassName string `json:"className,omitempty"`

	// annotations are added to the Ingress or the TLSRoutes. They override the TLS passthrough annotations for
	// ingress-nginx and HAProxy, which an Ingress has by default. Only annotations for passthrough, the class, timeouts
	// and source ranges are accepted, unless the manager runs with --allow-unsafe-patches.
	// +optional
	Annotations map[string]string `json:"annotations,omitempty"`

	// parentRefs are Gateways with a TLS listener in Passthrough mode. If set, the provider creates TLSRoutes instead of
	// an Ingress. Requires Gateway API v1.5 or later.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=8
	ParentRefs []ParentReference `json:"parentRefs,omitempty"`

	// nodeProxy configures the DaemonSet that serves the "kubernetes" Service on each worker. Changing it restarts k0s.
	// +optional
	NodeProxy NodeProxySpec `json:"nodeProxy,omitempty,omitzero"`
}

// IsSet reports whether the control plane is behind a gateway.
func (s IngressSpec) IsSet() bool { return s.APIHost != "" }

// Hosts returns apiHost and konnectivityHost, or nil if the control plane is not behind a gateway.
func (s IngressSpec) Hosts() []string {
	if !s.IsSet() {
		return nil
	}
	return []string{s.APIHost, s.KonnectivityHost}
}

// ParentReference identifies a Gateway, with the same fields as in the Gateway API.
type ParentReference struct {
	// group is the API group of the parent. Defaults to gateway.networking.k8s.io, the only supported value.
	// +optional
	// +kubebuilder:validation:Enum=gateway.networking.k8s.io
	Group string `json:"group,omitempty"`

	// kind is Gateway or ListenerSet. Defaults to Gateway.
	// +optional
	// +kubebuilder:validation:Enum=Gateway;ListenerSet
	Kind string `json:"kind,omitempty"`

	// namespace is the namespace of the parent. Defaults to the namespace of the control plane.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`
	Namespace string `json:"namespace,omitempty"`

	// name is the name of the parent.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$`
	Name string `json:"name,omitempty"`

	// sectionName selects a listener by name. Defaults to all listeners that accept the routes.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$`
	SectionName string `json:"sectionName,omitempty"`

	// port selects listeners by port. Defaults to all ports.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=65535
	Port int32 `json:"port,omitempty"`
}

// NodeProxySpec configures the proxy that forwards connections from pods to the API server without decrypting them.
// +kubebuilder:validation:MinProperties=1
type NodeProxySpec struct {
	// image is a copy of the provider's image that workers can pull. Defaults to the image of the manager.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=512
	Image string `json:"image,omitempty"`

	// address is the IP address and port of the proxy. The IP address is added to the loopback interface of every worker
	// and must be otherwise unused. Defaults to 198.19.255.254:7443, or to [2001:2::fffe]:7443 if the primary address family
	// is IPv6. Changing it interrupts the "kubernetes" Service until the proxies have restarted.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=47
	Address string `json:"address,omitempty"`
}
