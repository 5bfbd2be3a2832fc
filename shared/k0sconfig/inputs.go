// SPDX-License-Identifier: Apache-2.0

package k0sconfig

import "github.com/k0smotron/k0smotron/shared/k0sversion"

// Inputs contains the values that the provider manages. A conflicting value in the user's configuration is rejected. If
// a field has its zero value, the user's value applies.
type Inputs struct {
	// Version is the k0s release that will read the configuration. It is required.
	Version k0sversion.Version
	// API is where clients and workers reach kube-apiserver.
	API Endpoint
	// Konnectivity is the endpoint that konnectivity agents connect to. Its host defaults to the host of API.
	Konnectivity Endpoint
	// SANs are added to the API server certificate, in addition to those from the user and from k0s.
	SANs []string
	// PodCIDRs and ServiceCIDRs are the blocks of Cluster.spec.clusterNetwork:
	// none, one IPv4 block, or one IPv4 and one IPv6 block.
	PodCIDRs, ServiceCIDRs []string
	// NetworksKnown is true if empty PodCIDRs and ServiceCIDRs mean that the Cluster has none. It is false at admission,
	// when the Cluster may not exist yet.
	NetworksKnown bool
	// ServiceDomain is Cluster.spec.clusterNetwork.serviceDomain.
	ServiceDomain string
	// Storage is the cluster's datastore.
	Storage Storage
	// EtcdMember is the name of this controller's member in a k0s-managed etcd. Set it only when rendering the
	// configuration for a single controller.
	EtcdMember string
	// NodeAddress is the address of this controller's API server and etcd member.
	NodeAddress string
	// EtcdJoins is true if this controller joins an existing etcd cluster.
	EtcdJoins bool
	// APIServerExtraArgs are flags of kube-apiserver, without dashes.
	APIServerExtraArgs map[string]string
}

// Endpoint is the external address of a server and the port on which k0s listens behind that address.
type Endpoint struct {
	// ExternalHost is a host name or an IP address, without a port.
	ExternalHost string
	// ExternalPort is the port at that host; 0 means the port k0s listens on.
	ExternalPort int
	// Port is the port on which k0s listens. If it is 0, the user's value or the default applies.
	Port int
}

// known reports whether any field is set.
func (e Endpoint) known() bool { return e != Endpoint{} }

// Storage selects the datastore. At most one field is set. If neither is, the user's configuration applies, which
// defaults to a k0s-managed etcd.
type Storage struct {
	// ExternalEtcd is an etcd cluster that k0s does not manage.
	ExternalEtcd *ExternalEtcd
	// Kine is a database behind kine.
	Kine *Kine
}

// ExternalEtcd describes how kube-apiserver connects to etcd.
type ExternalEtcd struct {
	// Endpoints are client URLs, https://host:2379.
	Endpoints []string
	// Prefix is the key prefix, unique per cluster.
	Prefix string
	// CAFile, ClientCertFile and ClientKeyFile are paths on the controller: all
	// three, or none for plain HTTP.
	CAFile, ClientCertFile, ClientKeyFile string
}

// Kine describes the database that kine uses.
type Kine struct {
	// DataSource is the database URL. It contains credentials, so it must be stored only in Secrets and omitted from
	// errors.
	DataSource string
	// ListenAddress, if set, replaces the address on which kine serves the API server.
	ListenAddress string
}
