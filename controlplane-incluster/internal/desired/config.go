// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/instance"
	"github.com/k0smotron/k0smotron/shared/encryption"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

// Config computes the node-local and the cluster-wide k0s configuration. Invalid values in spec.k0sConfig are returned as
// k0sconfig.ConfigErrors.
func (k K0s) Config() (k0sconfig.Config, error) {
	user, err := k0sconfig.Parse(k.Settings.K0sConfig.Raw)
	if err != nil {
		return k0sconfig.Config{}, fmt.Errorf("spec.k0sConfig: %w", err)
	}
	config, err := k0sconfig.Effective(user, k0sconfig.Inputs{
		Version: k.Release.Version,
		API:     k0sconfig.Endpoint{ExternalHost: k.Endpoint.Host, ExternalPort: int(k.Endpoint.Port)},
		Konnectivity: k0sconfig.Endpoint{
			ExternalHost: cmp.Or(k.Endpoint.KonnectivityHost, k.Endpoint.Host), ExternalPort: int(k.Endpoint.KonnectivityPort),
		},
		SANs:          slices.Concat(k.Names.ServiceHosts(), k.gatewaySANs(user), []string{instance.PodSANPlaceholder}),
		PodCIDRs:      k.Network.Pods.CIDRBlocks,
		ServiceCIDRs:  k.Network.Services.CIDRBlocks,
		NetworksKnown: k.Endpoint.Host != "", // Admission knows neither the endpoint nor the Cluster.
		ServiceDomain: k.Network.ServiceDomain,
		Storage:       k.storage(),

		APIServerExtraArgs: k.apiServerFlags(user),
	})
	if err != nil {
		return k0sconfig.Config{}, fmt.Errorf("spec.k0sConfig: %w", err)
	}
	return config, errors.Join(CheckFiles(config, k.Settings), CheckCharts(k.Release, config.ClusterWide),
		CheckStrictConfig(k.Settings, config), k.CheckNodeProxy(config))
}

// minMinorForCharts is the first k0s minor version that keeps Helm charts installed when it starts with an empty data
// directory, as every new pod does. Earlier versions uninstall and reinstall the charts, which loses their data.
const minMinorForCharts = 36

// CheckCharts rejects Helm charts if this k0s release would uninstall them when the control plane restarts.
func CheckCharts(release Release, clusterWide map[string]any) error {
	charts, _, _ := unstructured.NestedSlice(clusterWide, "spec", "extensions", "helm", "charts")
	if len(charts) == 0 || release.Version.Minor() >= minMinorForCharts {
		return nil
	}
	return k0sconfig.ConfigErrors{{
		Path: "spec.extensions.helm.charts", Value: fmt.Sprintf("%d charts", len(charts)),
		Message: "would be uninstalled at each restart of the control plane with k0s " + release.Version.String(),
		Fix:     fmt.Sprintf("upgrade to v1.%d first, or install the charts yourself", minMinorForCharts),
	}}
}

// uncachedResources disables the watch cache for resources that have few objects, rarely change and are not watched by
// nodes. Each cache would use about 0.5 MiB.
const uncachedResources = "podtemplates#0,replicationcontrollers#0,priorityclasses.scheduling.k8s.io#0,ingressclasses.networking.k8s.io#0," +
	"storageclasses.storage.k8s.io#0,volumeattributesclasses.storage.k8s.io#0," +
	"deviceclasses.resource.k8s.io#0,resourceclaimtemplates.resource.k8s.io#0," +
	"flowschemas.flowcontrol.apiserver.k8s.io#0,prioritylevelconfigurations.flowcontrol.apiserver.k8s.io#0," +
	"mutatingadmissionpolicies" + admissionSuffix + ",mutatingadmissionpolicybindings" + admissionSuffix +
	",validatingadmissionpolicies" + admissionSuffix + ",validatingadmissionpolicybindings" + admissionSuffix +
	",mutatingwebhookconfigurations" + admissionSuffix + ",validatingwebhookconfigurations" + admissionSuffix

const admissionSuffix = ".admissionregistration.k8s.io#0"

// apiServerFlags routes the API server's egress through the health sidecar, for konnectivity or Strict mode. With managed
// etcd it also disables some watch caches, unless the user has configured watch-cache-sizes.
func (k K0s) apiServerFlags(user map[string]any) map[string]string {
	const caches = "watch-cache-sizes"
	flags := map[string]string{}
	if IsStrict(k.Settings) || !slices.Contains(k.disabled(), "konnectivity-server") {
		flags["egress-selector-config-file"] = pkiDir + "/" + fileEgress
	}
	if k.Settings.Ingress.IsSet() {
		flags["endpoint-reconciler-type"] = "none" // The endpoint of the "kubernetes" Service is the node proxy.
	}
	if k.KubeconfigGeneration != "" {
		flags[flagClientCA] = pkiDir + "/" + fileClientCA
	}
	if k.usesGeneratedKeys() {
		flags[encryption.Flag] = pkiDir + "/" + fileEncryption
	}
	api, _, _ := unstructured.NestedFieldNoCopy(user, "spec", "api")
	if k.externalDatastore() == "" && !strings.Contains(fmt.Sprint(api), caches) { // In extraArgs or in rawArgs.
		flags[caches] = uncachedResources
	}
	return flags
}

func relayURL() string { return etcd.URL("127.0.0.1", etcd.ClientPort) }

func (k K0s) storage() k0sconfig.Storage {
	if k.DataSource != "" {
		return k0sconfig.Storage{Kine: &k0sconfig.Kine{
			DataSource: k.DataSource, ListenAddress: "unix://" + instance.UnverifiedKineSocket,
		}}
	}
	endpoints := k.External.Endpoints
	switch {
	case k.Relayed:
		endpoints = []string{relayURL()}
	case len(endpoints) == 0:
		endpoints = []string{etcd.URL(k.Names.EtcdHost(), etcd.ClientPort)}
	}
	return k0sconfig.Storage{ExternalEtcd: &k0sconfig.ExternalEtcd{
		Endpoints:      endpoints,
		Prefix:         k.Prefix,
		CAFile:         pkiDir + "/" + fileEtcdCA,
		ClientCertFile: pkiDir + "/" + fileEtcdClientCert,
		ClientKeyFile:  pkiDir + "/" + fileEtcdClientKey,
	}}
}

// immutableField is an immutable key of spec.network with its k0s default.
type immutableField struct{ key, fallback string }

func immutableNetwork() []immutableField {
	return []immutableField{
		{"podCIDR", "10.244.0.0/16"},
		{"serviceCIDR", "10.96.0.0/12"},
		{"clusterDomain", "cluster.local"},
		{"provider", "kuberouter"},
		{"dualStack.enabled", "false"},
		{"dualStack.IPv6podCIDR", ""},
		{"dualStack.IPv6serviceCIDR", ""},
		{"primaryAddressFamily", "IPv4"},
	}
}

// CheckNetworkChange returns an error for the first immutable network field that differs between two k0s configurations.
func CheckNetworkChange(before, after map[string]any) error {
	for _, value := range immutableNetwork() {
		oldValue, newValue := networkValue(before, value), networkValue(after, value)
		if oldValue != newValue {
			return fmt.Errorf(
				"spec.network.%s of the k0s configuration cannot change from %s to %s, because every node and pod "+
					"uses it; revert the change in spec.k0sConfig or in spec.clusterNetwork of the Cluster, or "+
					"create a new Cluster and migrate the workloads",
				value.key,
				cmp.Or(oldValue, "none"),
				cmp.Or(newValue, "none"),
			)
		}
	}
	return nil
}

// NetworkSettings returns the settings that running Nodes and pods depend on, by their path below spec.network. Later
// k0s configurations override earlier ones.
func NetworkSettings(configs ...map[string]any) map[string]string {
	settings := map[string]string{}
	mutable := []immutableField{
		{"calico.mode", "vxlan"}, {"kubeProxy.disabled", "false"}, {"nodeLocalLoadBalancing.enabled", "false"},
	}
	for _, field := range append(immutableNetwork(), mutable...) {
		for _, config := range configs {
			field.fallback = networkValue(config, field)
		}
		settings[field.key] = field.fallback
	}
	if settings["provider"] != "calico" {
		delete(settings, "calico.mode")
	}
	if settings["dualStack.enabled"] != "true" {
		delete(settings, "dualStack.IPv6podCIDR")
		delete(settings, "dualStack.IPv6serviceCIDR")
	}
	return settings
}

func networkValue(config map[string]any, value immutableField) string {
	set, _, _ := unstructured.NestedFieldNoCopy(config, strings.Split("spec.network."+value.key, ".")...)
	switch set.(type) {
	case string, bool:
		return cmp.Or(fmt.Sprint(set), value.fallback)
	}
	return value.fallback
}

// fileFlags returns the kube-apiserver flags whose value is a file that must exist at startup.
func fileFlags() []string {
	return []string{
		"admission-control-config-file", "audit-policy-file", "audit-webhook-config-file", "authentication-config",
		"authentication-token-webhook-config-file", "authorization-config", "authorization-policy-file",
		"authorization-webhook-config-file", "encryption-provider-config", "oidc-ca-file", "token-auth-file",
		"tracing-config-file",
	}
}

// CheckFiles rejects flags that refer to a file that is not mounted, because the component would not start.
func CheckFiles(config k0sconfig.Config, settings controlplanev1.ControlPlaneSettings) error {
	var problems k0sconfig.ConfigErrors
	provided := sync.OnceValue(func() []string { return providedPaths(settings) })
	check := func(document map[string]any, section string, flags ...string) {
		set := k0sconfig.Flags(document, section)
		for _, flag := range flags {
			file := set[flag]
			if file != "" &&
				!slices.ContainsFunc(provided(), func(p string) bool { return strings.HasPrefix(file+"/", p+"/") }) {
				problems = append(problems, k0sconfig.Problem{
					Path: "spec." + section + ".extraArgs." + flag, Value: file, Message: "is not mounted in the control plane pods",
					Fix: "mount its directory from a Secret or ConfigMap with spec.mounts of the control plane",
				})
			}
		}
	}
	check(config.NodeLocal, "api", fileFlags()...)
	check(config.ClusterWide, "scheduler", "config")
	if len(problems) == 0 {
		return nil
	}
	return problems
}

// providedPaths returns the paths in the k0s container at which k0s, spec.mounts and spec.patches provide files.
func providedPaths(settings controlplanev1.ControlPlaneSettings) []string {
	paths := []string{pkiDir}
	k0s := K0s{Settings: settings, External: ExternalEtcd{Endpoints: settings.Storage.External.Endpoints}}
	empty := k0s.container(Provider{}, k0sconfig.Ports{}).VolumeMounts
	for _, mount := range containerOf(k0s.template(Provider{}, k0sconfig.Config{}).Spec.Containers, ContainerK0s).VolumeMounts {
		if !slices.Contains(empty, mount) {
			paths = append(paths, path.Clean(mount.MountPath))
		}
	}
	return paths
}

// Network is the network configuration of a Cluster. The zero value selects the k0s defaults.
type Network = clusterv1.ClusterNetwork
