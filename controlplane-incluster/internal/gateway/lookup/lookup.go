// SPDX-License-Identifier: Apache-2.0

// Package lookup reads which Cluster has reserved a host name and where the name is routed, for the controller and the
// webhook.
package lookup

import (
	"context"
	"fmt"
	"slices"
	"strings"

	coordinationv1 "k8s.io/api/coordination/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/gateway"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
)

// pageSize limits the number of routes in memory.
const pageSize = 50

// ReadReservation returns the reservation of a host name. live must not be a cache, which could lack the holder.
func ReadReservation(
	ctx context.Context,
	live client.Reader,
	managerNamespace, host string,
) (state.Reservation, error) {
	result, lease, cluster := state.Reservation{Host: host}, &coordinationv1.Lease{}, &clusterv1.Cluster{}
	err := live.Get(ctx, client.ObjectKeyFromObject(gateway.HostLease(managerNamespace, host, client.ObjectKey{})), lease)
	if err == nil {
		result.Lease = lease
		namespace, name, _ := strings.Cut(ptr.Deref(lease.Spec.HolderIdentity, ""), "/")
		if namespace != "" && name != "" {
			err = live.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, cluster)
		}
	}
	if client.IgnoreNotFound(err) != nil {
		return result, fmt.Errorf("reading the reservation of host name %s: %w", host, err)
	}
	result.Holder, result.ControlPlane = client.ObjectKeyFromObject(cluster), cluster.Spec.ControlPlaneRef.Name
	return result, nil
}

// RoutedElsewhere returns one of hosts for which an Ingress or a TLSRoute outside of namespace exists, or "". It skips a
// kind that is not served, or that live may only list in one namespace.
func RoutedElsewhere(
	ctx context.Context, live client.Reader, namespace string, hosts []string, selector client.MatchingLabels,
) (found string, err error) {
	tlsRoutes := &unstructured.UnstructuredList{}
	tlsRoutes.SetGroupVersionKind(gateway.NewTLSRoute().GroupVersionKind())
	for _, list := range []client.ObjectList{&networkingv1.IngressList{}, tlsRoutes} {
		err := forEach(ctx, live, list, selector, func(route client.Object) {
			for _, host := range gateway.RouteHosts(route) {
				if route.GetNamespace() != namespace && slices.Contains(hosts, host) {
					found = host
				}
			}
		})
		if client.IgnoreNotFound(err) != nil && !meta.IsNoMatchError(err) && !apierrors.IsForbidden(err) {
			return "", fmt.Errorf("listing routes: %w", err)
		}
	}
	return found, nil
}

func forEach(
	ctx context.Context, live client.Reader, list client.ObjectList, selector client.ListOption, visit func(client.Object),
) error {
	for next := ""; ; {
		page, _ := list.DeepCopyObject().(client.ObjectList)
		if err := live.List(ctx, page, selector, client.Limit(pageSize), client.Continue(next)); err != nil {
			return err
		}
		err := meta.EachListItem(page, func(item runtime.Object) error {
			object, _ := item.(client.Object)
			visit(object)
			return nil
		})
		if next = page.GetContinue(); err != nil || next == "" {
			return err
		}
	}
}

// IsNotServed reports whether a request failed because the kind has no CRD. If the client has discovered the kind before,
// the API server responds with a plain 404 page instead of a Status.
func IsNotServed(err error) bool {
	return meta.IsNoMatchError(err) || apierrors.IsNotFound(err) && apierrors.IsUnexpectedServerError(err)
}
