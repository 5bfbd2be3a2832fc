// SPDX-License-Identifier: Apache-2.0

package contract

// Metadata of the Leases that reserve host names for hosted control planes behind a gateway.
const (
	// HostOwnerLabel is a hash of the namespace and name of the Cluster that has reserved the host name.
	HostOwnerLabel = "k0smotron.io/host-owner"
	// HostNameAnnotation is the reserved host name.
	HostNameAnnotation = "k0smotron.io/host-name"
	// ExternalRoutesAnnotation marks a host name Lease for which the routes of other applications have not been checked,
	// because spec.ingress.deploy was false.
	ExternalRoutesAnnotation = "k0smotron.io/external-routes"
)
