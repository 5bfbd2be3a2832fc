// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

// validateHostedConfig covers the k0s settings that are valid on a machine but cannot take effect in a pod. Each message
// names the typed field to use instead.
func validateHostedConfig(spec controlplanev1.K0smotronControlPlaneSpec) (admission.Warnings, field.ErrorList) {
	document, _ := k0sconfig.Parse(spec.K0sConfig.Raw) // effectiveConfig reports a malformed document.
	value := func(path string) string {
		found, _, _ := unstructured.NestedFieldNoCopy(document, strings.Split("spec."+path, ".")...)
		if found == nil {
			return ""
		}
		return strings.TrimPrefix(fmt.Sprint(found), "map[]")
	}
	var errs field.ErrorList
	allowOnly := func(path, message string, allowed ...string) {
		if set := value(path); set != "" && !slices.Contains(allowed, set) && !slices.Contains(allowed, hostOf(set)) {
			errs = append(errs, field.Forbidden(configPath().Child("spec", path), message))
		}
	}
	const instead = "the provider sets this field; remove it and use "
	storage := controlplanev1.StorageTypeEtcd
	if spec.Storage.Type == controlplanev1.StorageTypeKine {
		storage = controlplanev1.StorageTypeKine
	}
	allowOnly("storage.type", instead+"spec.storage.type", string(storage))
	allowOnly("storage.kine.dataSource", instead+"spec.storage.kine.dataSourceSecretName")
	allowOnly("storage.etcd.externalCluster", instead+"spec.storage.external")
	gatewayHosts := []string{spec.Ingress.APIHost, spec.Ingress.KonnectivityHost}
	for i, path := range []string{"api.externalAddress", "konnectivity.externalAddress"} {
		allowOnly(path, instead+"spec.externalAddress for a new cluster, or spec.k0sConfig.spec.api.sans for a second name",
			cmp.Or(gatewayHosts[i], spec.ControlPlaneEndpoint.Host, hostOf(spec.ExternalAddress)))
	}
	allowOnly("api.onlyBindToAddress", "the address of a pod is not known in advance; remove the field", "false")
	allowOnly("network.controlPlaneLoadBalancing.enabled",
		"pods cannot announce a virtual IP; remove the field and set spec.service.type to LoadBalancer", "false")
	allowOnly("network.nodeLocalLoadBalancing.enabled", "workers cannot reach individual pods; remove the field", "false")
	for _, path := range []string{"storage.etcd.extraArgs", "storage.etcd.rawArgs"} {
		allowOnly(path, "k0s does not start etcd; add the flags to the etcd container with a JSON patch in spec.patches")
	}

	var warnings admission.Warnings
	if port := value("api.port"); port != "" && port != "6443" && spec.Service.APIPort == 0 {
		warnings = append(warnings, "spec.k0sConfig.spec.api.port only sets the port in the pods; "+
			"spec.service.apiPort sets the port that clients use")
	}
	return warnings, errs
}

// validateManagedConfig reports the conflicts with the provider's flags and storage settings that the controller would
// report. It returns nothing while effectiveConfig has errors.
func validateManagedConfig(controlPlane *controlplanev1.K0smotronControlPlane) field.ErrorList {
	spec := controlPlane.Spec
	if _, errs := effectiveConfig(controlPlane); len(errs) > 0 {
		return nil
	}
	release, _ := desired.ReleaseOf(spec.Version, spec.Image, spec.K0sBuild)
	k0s := desired.K0s{
		Names: desired.Names{Namespace: "namespace", Cluster: "cluster"}, Settings: spec.ControlPlaneSettings,
		Release: release, Prefix: "/cluster", KubeconfigGeneration: "0",
	}
	if k0s.External.Endpoints = spec.Storage.External.Endpoints; spec.Storage.Type == controlplanev1.StorageTypeKine {
		k0s.DataSource = "postgres://host/database"
	}
	_, err := k0s.Config()
	return fieldErrors(err)
}

// hostOf returns an address without its port and brackets.
func hostOf(address string) string {
	if host, _, err := net.SplitHostPort(address); err == nil {
		return host
	}
	return strings.Trim(address, "[]")
}
