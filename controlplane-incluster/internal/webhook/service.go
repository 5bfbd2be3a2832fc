// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/identity"
)

// validateServiceChange rejects changes that disconnect machines from an endpoint that the provider chose. Unlike the
// CRD's rules, it covers patches, and an externalAddress that only repeats the address of the Service.
func validateServiceChange(before, after *controlplanev1.K0smotronControlPlane) field.ErrorList {
	published := identity.Annotated(before).Endpoint
	if published.Host == "" || published.Source == desired.SourceUser {
		return nil
	}
	old := desired.Service(desired.Names{}, before.Spec.ControlPlaneSettings, published, nil).Spec
	next := desired.Service(desired.Names{}, after.Spec.ControlPlaneSettings, published, nil).Spec
	keeps := func(name string, number int32) bool {
		serves := func(p corev1.ServicePort) bool {
			return p.Name == name && (p.NodePort == number || p.Port == number && published.Source != desired.SourceNode)
		}
		return slices.ContainsFunc(next.Ports, serves) || !slices.ContainsFunc(old.Ports, serves)
	}
	if old.Type == next.Type && keeps(desired.PortAPI, published.Port) &&
		keeps(desired.PortKonnectivity, published.KonnectivityPort) {
		return nil
	}
	return field.ErrorList{field.Forbidden(specPath("service"), fmt.Sprintf("the type and ports of the Service cannot "+
		"change, also not with patches or an externalAddress, because machines connect to it at %s; to expose the API "+
		"server in another way, create your own Service and add its address to spec.k0sConfig.spec.api.sans", published.URL()))}
}

// nodePortWarning cannot be an error: the node port range is configurable, and a dry run does not check it.
func nodePortWarning(service controlplanev1.ServiceSpec) []string {
	for _, port := range []int32{service.APIPort, service.KonnectivityPort} {
		if service.Type == controlplanev1.ServiceTypeNodePort && port != 0 && (port < 30000 || port > 32767) {
			return []string{fmt.Sprintf("spec.service: port %d is outside the default node port range 30000-32767; "+
				"omit apiPort and konnectivityPort to let Kubernetes choose them", port)}
		}
	}
	return nil
}

func validateServiceName(names desired.Names, name string) field.ErrorList {
	if !slices.Contains([]string{names.Peers(), names.EtcdService(), names.EtcdPeers()}, name) {
		return nil
	}
	return field.ErrorList{field.Invalid(specPath("service").Child("name"), name,
		"the control plane has another Service with this name; choose a different name")}
}
