// SPDX-License-Identifier: Apache-2.0

// Package clusterconfig parses the subset of the k0s ClusterConfig that the lab's clusters use. It rejects all other
// keys, even those that k0s ignores, to catch misspelled or misplaced keys.
package clusterconfig

import "encoding/json"

// The type and name of the ClusterConfig object.
const (
	APIVersion = "k0s.k0sproject.io/v1beta1"
	Kind       = "ClusterConfig"
	Name       = "k0s"
	Namespace  = "kube-system"
)

// Config is one configuration file or the object kube-system/k0s.
type Config struct {
	APIVersion string   `json:"apiVersion"`
	Kind       string   `json:"kind"`
	Metadata   Metadata `json:"metadata,omitzero"`
	Spec       Spec     `json:"spec,omitzero"`

	raw Spec
}

// Metadata is the object metadata allowed in a configuration file.
type Metadata struct {
	Name      string `json:"name,omitempty"`
	Namespace string `json:"namespace,omitempty"`
}

// Spec contains both node-local settings (API, Storage and part of Network) and cluster-wide settings.
type Spec struct {
	API               API             `json:"api,omitzero"`
	Storage           Storage         `json:"storage,omitzero"`
	ControllerManager Component       `json:"controllerManager,omitzero"`
	Scheduler         Component       `json:"scheduler,omitzero"`
	Network           Network         `json:"network,omitzero"`
	Konnectivity      Konnectivity    `json:"konnectivity,omitzero"`
	WorkerProfiles    []WorkerProfile `json:"workerProfiles,omitempty"`
	Images            Images          `json:"images,omitzero"`
	FeatureGates      []FeatureGate   `json:"featureGates,omitempty"`
	Telemetry         Telemetry       `json:"telemetry,omitzero"`
}

// API configures the API server of this node.
type API struct {
	Address           string            `json:"address,omitempty"`
	OnlyBindToAddress bool              `json:"onlyBindToAddress,omitempty"`
	ExternalAddress   string            `json:"externalAddress,omitempty"`
	Port              int               `json:"port,omitempty"`
	K0sAPIPort        int               `json:"k0sApiPort,omitempty"`
	SANs              []string          `json:"sans,omitempty"`
	ExtraArgs         map[string]string `json:"extraArgs,omitempty"`
	RawArgs           []string          `json:"rawArgs,omitempty"`
}

// Storage configures the datastore of the API server.
type Storage struct {
	Type string `json:"type,omitempty"`
	Etcd Etcd   `json:"etcd,omitzero"`
	Kine Kine   `json:"kine,omitzero"`
}

// Etcd configures a managed or external etcd cluster.
type Etcd struct {
	PeerAddress     string            `json:"peerAddress,omitempty"`
	ExtraArgs       map[string]string `json:"extraArgs,omitempty"`
	ExternalCluster *ExternalCluster  `json:"externalCluster,omitempty"`
}

// ExternalCluster is an etcd cluster that k0s does not manage.
type ExternalCluster struct {
	Endpoints      []string `json:"endpoints"`
	EtcdPrefix     string   `json:"etcdPrefix"`
	CAFile         string   `json:"caFile,omitempty"`
	ClientCertFile string   `json:"clientCertFile,omitempty"`
	ClientKeyFile  string   `json:"clientKeyFile,omitempty"`
}

// Kine configures kine, which serves the etcd API from a SQL database.
type Kine struct {
	DataSource string            `json:"dataSource,omitempty"`
	ExtraArgs  map[string]string `json:"extraArgs,omitempty"`
}

// Component contains additional flags for a Kubernetes component.
type Component struct {
	ExtraArgs map[string]string `json:"extraArgs,omitempty"`
	RawArgs   []string          `json:"rawArgs,omitempty"`
}

// Network configures cluster networking.
type Network struct {
	Provider             string    `json:"provider,omitempty"`
	PodCIDR              string    `json:"podCIDR,omitempty"`
	ServiceCIDR          string    `json:"serviceCIDR,omitempty"`
	ClusterDomain        string    `json:"clusterDomain,omitempty"`
	PrimaryAddressFamily string    `json:"primaryAddressFamily,omitempty"`
	DualStack            DualStack `json:"dualStack,omitzero"`
	KubeProxy            KubeProxy `json:"kubeProxy,omitzero"`
}

// DualStack configures IPv6 CIDRs in addition to the IPv4 CIDRs.
type DualStack struct {
	Enabled         bool   `json:"enabled,omitempty"`
	IPv6PodCIDR     string `json:"IPv6podCIDR,omitempty"`
	IPv6ServiceCIDR string `json:"IPv6serviceCIDR,omitempty"`
}

// KubeProxy configures kube-proxy.
type KubeProxy struct {
	Disabled bool   `json:"disabled,omitempty"`
	Mode     string `json:"mode,omitempty"`
}

// Konnectivity configures the tunnel from the control plane to the nodes.
type Konnectivity struct {
	AgentPort       int    `json:"agentPort,omitempty"`
	AdminPort       int    `json:"adminPort,omitempty"`
	ExternalAddress string `json:"externalAddress,omitempty"`
}

// WorkerProfile is a named set of KubeletConfiguration overrides.
type WorkerProfile struct {
	Name   string          `json:"name"`
	Values json.RawMessage `json:"values,omitempty"`
}

// Images overrides the add-on images.
type Images struct {
	DefaultPullPolicy string `json:"default_pull_policy,omitempty"`
	Konnectivity      Image  `json:"konnectivity,omitzero"`
	KubeProxy         Image  `json:"kubeproxy,omitzero"`
	CoreDNS           Image  `json:"coredns,omitzero"`
	Pause             Image  `json:"pause,omitzero"`
}

// Image is a repository and a tag.
type Image struct {
	Image   string `json:"image,omitempty"`
	Version string `json:"version,omitempty"`
}

// URI returns the image reference.
func (i Image) URI() string { return i.Image + ":" + i.Version }

// FeatureGate sets a Kubernetes feature gate for the listed components, or for all components if the list is empty.
type FeatureGate struct {
	Name       string   `json:"name"`
	Enabled    bool     `json:"enabled"`
	Components []string `json:"components,omitempty"`
}

// Telemetry is accepted but has no effect.
type Telemetry struct {
	Enabled bool `json:"enabled,omitempty"`
}
