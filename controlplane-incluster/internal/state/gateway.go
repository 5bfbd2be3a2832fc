// SPDX-License-Identifier: Apache-2.0

package state

import (
	"fmt"

	coordinationv1 "k8s.io/api/coordination/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Ingress is the state of spec.ingress.
type Ingress struct {
	// Err is set if a read failed. The other fields are then incomplete.
	Err error
	// Routes are the control plane's Ingress and TLSRoutes.
	Routes []client.Object
	// TLSRouteMissing is true if TLSRoutes were read and the kind is not served.
	TLSRouteMissing bool
	// Reservations has an entry for each host name in the spec.
	Reservations []Reservation
	// Leases are all of the Cluster's host name Leases. They are only read while one of them may be obsolete.
	Leases []coordinationv1.Lease
	// RoutedElsewhere is a host name in the spec for which another namespace has a route. It is only read before the
	// Cluster reserves the name or routes it for the first time.
	RoutedElsewhere string
}

// Reservation is the state of a host name.
type Reservation struct {
	Host  string
	Lease *coordinationv1.Lease
	// Holder is the Cluster that has reserved Host. It is zero if there is no Lease or the Cluster no longer exists.
	Holder client.ObjectKey
	// ControlPlane is the name of the holder's control plane.
	ControlPlane string
}

// Conflict describes the reservation to a user of namespace, without disclosing the names of other tenants. The host
// names of an initialized cluster are immutable, so it gets different advice.
func (r Reservation) Conflict(namespace string, initialized bool) string {
	holder := "Cluster " + r.Holder.Name
	if r.Holder.Namespace != namespace {
		holder = "a Cluster in another namespace (Lease " + r.Lease.Name + ")"
	}
	advice := map[bool]string{
		false: "choose another name",
		true:  "if this is not a copy of that Cluster, an administrator must reassign the Lease",
	}[initialized]
	return fmt.Sprintf("host name %s is already used by %s; %s", r.Host, holder, advice)
}

// RouteProblem explains why a host name does not reach the control plane through the gateway. It is zero if there is none.
type RouteProblem struct {
	// Reason is a reason of the EndpointReady condition.
	Reason string
	// Address is the host name and port, and Detail describes the response.
	Address, Detail string
}

// Routed reports whether the API server is ready and, behind a gateway, both host names reach the control plane.
func (p Probe) Routed() bool { return p.OK() && p.Route.Reason == "" }
