// SPDX-License-Identifier: Apache-2.0

package gateway

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/contract"
)

const (
	// hostOwnerLabel on a Lease is a hash of the namespace and name of the Cluster that has reserved the host name.
	hostOwnerLabel = "k0smotron.io/host-owner"
	// externalRoutesAnnotation marks a Lease for which the routes of other applications have not been checked, because
	// the host name has only been used with spec.ingress.deploy set to false.
	externalRoutesAnnotation = "k0smotron.io/external-routes"
)

// HostLease returns the Lease that reserves a host name for a Cluster. It is in the manager's namespace, where tenants can
// neither forge nor delete it, and it outlives the control plane object. It does not expire.
func HostLease(managerNamespace, host string, cluster types.NamespacedName) *coordinationv1.Lease {
	return &coordinationv1.Lease{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: cmp.Or(managerNamespace, metav1.NamespaceSystem),
			Name:      leaseName(host),
			Labels:    map[string]string{hostOwnerLabel: fmt.Sprintf("%.16x", sha256.Sum256([]byte(cluster.String())))},
		},
		Spec: coordinationv1.LeaseSpec{HolderIdentity: new(cluster.String())},
	}
}

// leaseName hashes a host name that is too long. The two prefixes differ, so that no host name can collide with a hash.
func leaseName(host string) string {
	if name := "host." + host; len(validation.IsDNS1123Subdomain(name)) == 0 {
		return name
	}
	return fmt.Sprintf("host-%.16x", sha256.Sum256([]byte(host)))
}

// UncheckedHosts returns the host names that no route in another namespace may use, and the labels of such routes. Each
// name is checked once, so a route that appears later cannot keep the holder from repairing its own.
func UncheckedHosts(s *state.State) ([]string, client.MatchingLabels) {
	if reason, _ := blocker(s); reason != "" {
		return nil, nil
	}
	spec, selector := s.ControlPlane.Spec.Ingress, client.MatchingLabels{}
	var unrouted []string
	for _, reservation := range s.Ingress.Reservations {
		if reservation.Holder != s.ClusterKey() || reservation.Lease.Annotations[externalRoutesAnnotation] != "" {
			unrouted = append(unrouted, reservation.Host)
		}
	}
	for _, route := range s.Ingress.Routes {
		unrouted = slices.DeleteFunc(
			unrouted,
			func(host string) bool { return slices.Contains(RouteHosts(route), host) },
		)
	}
	if !ptr.Deref(spec.Deploy, true) {
		if !LacksLease(s) {
			return nil, nil
		}
		selector[contract.RoleLabel] = string(desired.RoleRoute) // The user's routes can be in any namespace.
	}
	return unrouted, selector
}

// LacksLease reports whether a host name in the spec is not reserved by any Cluster.
func LacksLease(s *state.State) bool {
	return slices.ContainsFunc(s.Ingress.Reservations, func(r state.Reservation) bool { return r.Holder.Name == "" })
}

// reserveHost aborts the plan if another control plane creates the Lease first.
func reserveHost(s *state.State, p *plan.Plan, reservation state.Reservation) {
	deploy := ptr.Deref(s.ControlPlane.Spec.Ingress.Deploy, true)
	if reservation.Holder == s.ClusterKey() {
		if deploy {
			p.Add(
				endpointReady,
				plan.PatchMetadata{Object: reservation.Lease, RemoveAnnotation: externalRoutesAnnotation},
			)
		}
		return
	}
	if reservation.Lease != nil {
		p.Delete(endpointReady, reservation.Lease, "its Cluster no longer exists")
	}
	lease := HostLease(s.Provider.Namespace, reservation.Host, s.ClusterKey())
	if !deploy {
		lease.Annotations = map[string]string{externalRoutesAnnotation: "true"}
	}
	p.AddWithEvent(endpointReady, plan.Because("it reserves the host name "+reservation.Host),
		plan.Create{Object: lease, Unowned: true})
}

// ReleaseHosts deletes the routes and then the Leases. It returns false if they could not all be read.
func ReleaseHosts(s *state.State, p *plan.Plan, cause string) bool {
	for _, route := range s.Ingress.Routes {
		p.Delete(plan.Required, route, cause)
	}
	if s.Ingress.Err != nil {
		p.Failed[ingressRead] = s.Ingress.Err
		return false
	}
	for i := range s.Ingress.Leases {
		p.Delete(plan.Required, &s.Ingress.Leases[i], cause)
	}
	return true
}
