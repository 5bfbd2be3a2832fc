// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"errors"
	"fmt"
	"slices"

	coordinationv1 "k8s.io/api/coordination/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/gateway"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/gateway/lookup"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
)

// The permissions for Leases are in config/rbac/own_namespace_role.yaml.
//
// +kubebuilder:rbac:groups=networking.k8s.io,resources=ingresses,verbs=get;list;watch;create;patch;delete
// +kubebuilder:rbac:groups=gateway.networking.k8s.io,resources=tlsroutes,verbs=get;list;create;patch;delete

// readIngress records a failure in the state, because it must not block the maintenance of the control plane.
func (r *Reconciler) readIngress(ctx context.Context, s *state.State) {
	ingress, err := findChild[networkingv1.Ingress](ctx, s, s.Names().Route(desired.PortAPI), r.Client)
	if ingress != nil {
		s.Ingress.Routes = []client.Object{ingress}
	} else if !s.ControlPlane.Spec.Ingress.IsSet() && !r.hadIngress(ctx, s) {
		return
	}
	for _, read := range []func(context.Context, *state.State) error{r.readTLSRoutes, r.readLeases, r.readOtherRoutes} {
		if err == nil {
			err = read(ctx, s)
		}
	}
	s.Ingress.Err = err
}

// hadIngress reports whether spec.ingress was removed. Leases are created before the routes and deleted after them. A
// failed read is ignored, because it must not affect the control planes that never had a gateway.
func (r *Reconciler) hadIngress(ctx context.Context, s *state.State) bool {
	return desired.HasTunnel(s.K0s.Deployment) ||
		!s.Initialized() && s.ControlPlane.Generation > 1 && r.readLeases(ctx, s) == nil && len(s.Ingress.Leases) > 0
}

// orphanTLSRoutes reads the routes again, because the snapshot of a replaced control plane has no children.
func (e *executor) orphanTLSRoutes(ctx context.Context) error {
	if !e.controlPlane.Spec.Ingress.IsSet() {
		return nil
	}
	s := &state.State{ControlPlane: e.controlPlane, Cluster: e.state.Cluster}
	err := e.readTLSRoutes(ctx, s)
	for _, route := range s.Ingress.Routes {
		err = errors.Join(err, client.IgnoreNotFound(e.writer.Disown(ctx, e.controlPlane, route)))
	}
	return err
}

// readTLSRoutes uses no watch, because the CRD can be installed and removed at any time. The prober detects a broken route.
func (r *Reconciler) readTLSRoutes(ctx context.Context, s *state.State) error {
	for _, port := range gateway.RoutedPorts() {
		route := gateway.NewTLSRoute()
		switch err := r.Live.Get(ctx, named(s, s.Names().Route(port)), route); {
		case lookup.IsNotServed(err):
			s.Ingress.TLSRouteMissing = true
			return nil
		case client.IgnoreNotFound(err) != nil:
			return fmt.Errorf("getting TLSRoute %s: %w", s.Names().Route(port), err)
		case err == nil && isChild(s, route):
			s.Ingress.Routes = append(s.Ingress.Routes, route)
		}
	}
	return nil
}

func (r *Reconciler) readLeases(ctx context.Context, s *state.State) error {
	for _, host := range slices.Sorted(slices.Values(s.ControlPlane.Spec.Ingress.Hosts())) {
		reservation, err := lookup.ReadReservation(ctx, r.Live, s.Provider.Namespace, host)
		if err != nil {
			return err
		}
		s.Ingress.Reservations = append(s.Ingress.Reservations, reservation)
	}
	if s.Initialized() && !s.Deleting() && !gateway.LacksLease(s) {
		return nil
	}
	own, leases := gateway.HostLease(s.Provider.Namespace, "", s.ClusterKey()), &coordinationv1.LeaseList{}
	if err := r.Live.List(ctx, leases, client.InNamespace(own.Namespace), client.MatchingLabels(own.Labels)); err != nil {
		return fmt.Errorf("listing host name Leases: %w", err)
	}
	s.Ingress.Leases = slices.DeleteFunc(leases.Items, func(lease coordinationv1.Lease) bool {
		return !ptr.Equal(lease.Spec.HolderIdentity, own.Spec.HolderIdentity) // An administrator has reassigned it.
	})
	return nil
}

// readOtherRoutes protects the host names of other applications, and those of control planes whose Leases were deleted.
func (r *Reconciler) readOtherRoutes(ctx context.Context, s *state.State) (err error) {
	if unrouted, selector := gateway.UncheckedHosts(s); len(unrouted) > 0 {
		s.Ingress.RoutedElsewhere, err = lookup.RoutedElsewhere(ctx, r.Live, s.ControlPlane.Namespace, unrouted, selector)
	}
	return err
}
