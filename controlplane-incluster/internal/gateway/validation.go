// SPDX-License-Identifier: Apache-2.0

package gateway

import (
	"fmt"
	"net"

	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
)

// Validate returns the admission errors for spec.ingress, which must be set.
func Validate(all controlplanev1.K0smotronControlPlaneSpec, allowUnsafe bool) field.ErrorList {
	spec, path, errs := all.Ingress, field.NewPath("spec", "ingress"), validateHosts(all)
	if spec.ClassName != "" && len(spec.ParentRefs) > 0 {
		errs = append(errs, field.Forbidden(path.Child("className"),
			"className selects an Ingress and parentRefs select TLSRoutes; remove one of them"))
	}
	if err := checkAnnotations(spec, allowUnsafe); err != nil {
		errs = append(errs, field.Forbidden(path.Child("annotations"), err.Error()))
	}
	return errs
}

// HostPath returns the field of an entry in IngressSpec.Hosts.
func HostPath(index int) *field.Path {
	return field.NewPath("spec", "ingress").Child([]string{"apiHost", "konnectivityHost"}[index])
}

func validateHosts(spec controlplanev1.K0smotronControlPlaneSpec) field.ErrorList {
	var errs field.ErrorList
	for i, host := range spec.Ingress.Hosts() {
		if len(validation.IsDNS1123Subdomain(host)) > 0 || net.ParseIP(host) != nil {
			errs = append(errs, field.Invalid(HostPath(i), host, "must be a lowercase DNS name such as api.example.org; "+
				"a gateway cannot route by IP address, and the port belongs in spec.ingress.port"))
		}
	}
	endpoint := clusterv1.APIEndpoint{Host: spec.Ingress.APIHost, Port: desired.IngressPort(spec.Ingress)}
	if spec.Ingress.KonnectivityHost == endpoint.Host {
		errs = append(errs, field.Invalid(HostPath(1), endpoint.Host,
			"must differ from apiHost, because the gateway selects the server by host name"))
	}
	mismatch := fmt.Sprintf("must match %s from spec.ingress; remove the field", endpoint)
	if address := spec.ExternalAddress; address != "" && address != endpoint.Host && address != endpoint.String() {
		errs = append(errs, field.Invalid(field.NewPath("spec", "externalAddress"), address, mismatch))
	}
	if set := spec.ControlPlaneEndpoint; set.IsValid() && set != endpoint {
		errs = append(errs, field.Invalid(field.NewPath("spec", "ingress"), endpoint.String(),
			"apiHost and port must match spec.controlPlaneEndpoint, which is "+set.String()))
	}
	return errs
}
