// SPDX-License-Identifier: Apache-2.0

package v1beta2

// MonitoringSpec configures the metrics endpoints of the control plane components.
type MonitoringSpec struct {
	// enabled serves the metrics of the API server, controller manager, scheduler, konnectivity, and etcd or kine to clients
	// that have the provider's metrics client certificate. Changing it restarts the k0s and etcd pods. Defaults to false.
	// +optional
	Enabled *bool `json:"enabled,omitempty"` //nolint:kubeapilinter // The type must match k0sproject's k0smotron.

	// prometheusImage is accepted for compatibility with k0sproject's k0smotron and has no effect.
	// +optional
	// +kubebuilder:validation:MinLength=0
	// +kubebuilder:validation:MaxLength=512
	PrometheusImage *string `json:"prometheusImage,omitempty"`

	// proxyImage is accepted for compatibility with k0sproject's k0smotron and has no effect.
	// +optional
	// +kubebuilder:validation:MinLength=0
	// +kubebuilder:validation:MaxLength=512
	ProxyImage *string `json:"proxyImage,omitempty"`
}

// IsEnabled reports whether the components' metrics are served. m may be nil.
func (m *MonitoringSpec) IsEnabled() bool { return m != nil && m.Enabled != nil && *m.Enabled }
