// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"cmp"
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/util/validation/field"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/gateway"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/gateway/lookup"
	"github.com/k0smotron/k0smotron/shared/identity"
)

// validateIngress validates spec.ingress and the fields that depend on it.
func (c ControlPlane) validateIngress(controlPlane *controlplanev1.K0smotronControlPlane) field.ErrorList {
	spec, path := controlPlane.Spec.Ingress, specPath("ingress")
	if !spec.IsSet() {
		return nil
	}
	errs := gateway.Validate(controlPlane.Spec, c.AllowUnsafePatches)
	if config, configErrs := effectiveConfig(controlPlane); len(configErrs) == 0 {
		if err := (desired.K0s{Settings: controlPlane.Spec.ControlPlaneSettings}).CheckNodeProxy(config); err != nil {
			errs = append(errs, field.Invalid(path, field.OmitValueType{}, err.Error()))
		}
	}
	return errs
}

// validateIngressChange keeps the endpoint of an initialized cluster, and checks new host names for conflicts.
func (c ControlPlane) validateIngressChange(
	ctx context.Context, before, after *controlplanev1.K0smotronControlPlane,
) (admission.Warnings, field.ErrorList) {
	published := identity.Annotated(before).Endpoint
	if err := desired.CheckIngressChange(after.Spec.Ingress, published); err != nil && before.Initialized() {
		return nil, field.ErrorList{field.Forbidden(specPath("ingress"),
			err.Error()+"; revert the change, or create a new Cluster and migrate the workloads")}
	}
	warnings, errs := c.checkReservations(ctx, before, after)
	return slices.Concat(warnings, gateway.Warnings(after.Spec.Ingress), c.routeWarnings(ctx, after)), errs
}

// checkReservations ignores failed reads, because the controller repeats the check. It only warns about a Cluster in the
// same namespace, whose control plane may be about to be replaced, and about an object with an identity. Rejecting it
// would fail a move or a restore, or keep the controller from disconnecting a copy from the original.
func (c ControlPlane) checkReservations(
	ctx context.Context, before, after *controlplanev1.K0smotronControlPlane,
) (warnings admission.Warnings, errs field.ErrorList) {
	cluster := client.ObjectKey{
		Namespace: after.Namespace,
		Name:      cmp.Or(after.Labels[clusterv1.ClusterNameLabel], after.Name),
	}
	initialized := after.Annotations[identity.Annotation] != ""
	for i, host := range after.Spec.Ingress.Hosts() {
		if c.live == nil || slices.Contains(before.Spec.Ingress.Hosts(), host) {
			continue
		}
		reservation, err := lookup.ReadReservation(ctx, c.live, c.Namespace, host)
		switch holder, local := reservation.Holder, reservation.Holder.Namespace == after.Namespace; {
		case err != nil, holder.Name == "", holder == cluster, local && reservation.ControlPlane == after.Name:
		case local, initialized:
			warnings = append(warnings, gateway.HostPath(i).String()+": "+reservation.Conflict(after.Namespace, initialized))
		default:
			errs = append(errs, field.Forbidden(gateway.HostPath(i), reservation.Conflict(after.Namespace, false)))
		}
	}
	return warnings, errs
}

// routeWarnings does not reject a missing CRD, because GitOps and backup tools may install it later.
func (c ControlPlane) routeWarnings(ctx context.Context, controlPlane *controlplanev1.K0smotronControlPlane) []string {
	spec := controlPlane.Spec.Ingress
	if c.live != nil && gateway.UsesTLSRoutes(spec) && !controlPlane.Spec.RemoteHostCluster.IsSet() &&
		lookup.IsNotServed(c.live.Get(ctx, client.ObjectKeyFromObject(controlPlane), gateway.NewTLSRoute())) {
		return []string{gateway.TLSRouteMissing}
	}
	return nil
}
