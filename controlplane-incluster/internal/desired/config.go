// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

// Config computes the configuration of k0s: the part that its pods start with, and the part that is applied to the running
// cluster. What is wrong with the user's document comes back as k0sconfig.ConfigErrors.
func (k K0s) Config() (k0sconfig.Config, error) {
	user, err := k0sconfig.Parse(k.Settings.K0sConfig.Raw)
	if err != nil {
		return k0sconfig.Config{}, fmt.Errorf("spec.k0sConfig: %w", err)
	}
	config, err := k0sconfig.Effective(user, k0sconfig.Inputs{
		Version: k.Release.Version,
		API:     k0sconfig.Endpoint{ExternalHost: k.Endpoint.Host, ExternalPort: int(k.Endpoint.Port)},
		Konnectivity: k0sconfig.Endpoint{
			ExternalHost: k.Endpoint.Host, ExternalPort: int(k.Endpoint.KonnectivityPort),
		},
		SANs:          k.Names.ServiceHosts(),
		PodCIDRs:      k.Network.Pods.CIDRBlocks,
		ServiceCIDRs:  k.Network.Services.CIDRBlocks,
		ServiceDomain: k.Network.ServiceDomain,
		Storage:       k.storage(),

		APIServerExtraArgs: k.apiServerFlags(user),
	})
	if err != nil {
		return k0sconfig.Config{}, fmt.Errorf("spec.k0sConfig: %w", err)
	}
	return config, errors.Join(CheckFiles(config.NodeLocal, k.Settings.Mounts), CheckCharts(k.Release, config.ClusterWide))
}

// firstWithCharts is the first minor of k0s that keeps the Helm charts of a cluster when it starts without its old files, as it
// does in every new pod. Those before uninstall them, and install them again without their data.
const firstWithCharts = 36

// CheckCharts refuses Helm charts that a restart of the control plane would uninstall.
func CheckCharts(release Release, clusterWide map[string]any) error {
	charts, _, _ := unstructured.NestedSlice(clusterWide, "spec", "extensions", "helm", "charts")
	if len(charts) == 0 || release.Version.Minor() >= firstWithCharts {
		return nil
	}
	return k0sconfig.ConfigErrors{{
		Path: "spec.extensions.helm.charts", Value: fmt.Sprintf("%d charts", len(charts)),
		Message: "would be uninstalled at each restart of a control plane of " + release.Version.String(),
		Fix:     fmt.Sprintf("upgrade to v1.%d first, or install the charts yourself", firstWithCharts),
	}}
}

// uncached are kinds of which a cluster has a handful, which seldom change, and which no node watches. The watch cache of each would
// take half a MiB.
const uncached = "podtemplates#0,replicationcontrollers#0,priorityclasses.scheduling.k8s.io#0,ingressclasses.networking.k8s.io#0," +
	"storageclasses.storage.k8s.io#0,volumeattributesclasses.storage.k8s.io#0," +
	"deviceclasses.resource.k8s.io#0,resourceclaimtemplates.resource.k8s.io#0," +
	"flowschemas.flowcontrol.apiserver.k8s.io#0,prioritylevelconfigurations.flowcontrol.apiserver.k8s.io#0," +
	"mutatingadmissionpolicies" + admission + ",mutatingadmissionpolicybindings" + admission +
	",validatingadmissionpolicies" + admission + ",validatingadmissionpolicybindings" + admission +
	",mutatingwebhookconfigurations" + admission + ",validatingwebhookconfigurations" + admission

const admission = ".admissionregistration.k8s.io#0"

// apiServerFlags let connections into the cluster go through the container "health", unless the user has konnectivity
// switched off, and spare watch caches in front of an etcd of our own, unless the user has a wish about them.
func (k K0s) apiServerFlags(user map[string]any) map[string]string {
	const caches = "watch-cache-sizes"
	flags := map[string]string{}
	if !slices.Contains(k.disabled(), "konnectivity-server") {
		flags["egress-selector-config-file"] = pkiDir + "/" + fileEgress
	}
	api, _, _ := unstructured.NestedFieldNoCopy(user, "spec", "api")
	if k.place() == "" && !strings.Contains(fmt.Sprint(api), caches) { // In extraArgs or in rawArgs.
		flags[caches] = uncached
	}
	return flags
}

func relayURL() string { return etcd.URL("127.0.0.1", etcd.ClientPort) }

func (k K0s) storage() k0sconfig.Storage {
	if k.DataSource != "" {
		return k0sconfig.Storage{Kine: &k0sconfig.Kine{DataSource: k.DataSource}}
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

// immutable is a value of spec.network that can never change, with what k0s takes when it is not set.
type immutable struct{ key, fallback string }

func immutableNetwork() []immutable {
	return []immutable{
		{"podCIDR", "10.244.0.0/16"},
		{"serviceCIDR", "10.96.0.0/12"},
		{"clusterDomain", "cluster.local"},
		{"provider", "kuberouter"},
	}
}

// NetworkChange is the error for the first of the immutable network values that differs between two configurations.
func CheckNetworkChange(before, after map[string]any) error {
	for _, value := range immutableNetwork() {
		was, is := networkValue(before, value), networkValue(after, value)
		if was != is {
			return fmt.Errorf(
				"spec.network.%s of the k0s configuration cannot change from %s to %s, because every node and pod "+
					"uses it; set it back, or create a new Cluster and move the workload",
				value.key,
				was,
				is,
			)
		}
	}
	return nil
}

func networkValue(config map[string]any, value immutable) string {
	spec, _ := config["spec"].(map[string]any)
	network, _ := spec["network"].(map[string]any)
	set, _ := network[value.key].(string)
	if set == "" {
		return value.fallback
	}
	return set
}

// fileFlags are the flags of kube-apiserver that name a file which must be there when it starts.
func fileFlags() []string {
	return []string{
		"admission-control-config-file", "audit-policy-file", "audit-webhook-config-file", "authentication-config",
		"authentication-token-webhook-config-file", "authorization-config", "authorization-policy-file",
		"authorization-webhook-config-file", "encryption-provider-config", "oidc-ca-file", "token-auth-file",
		"tracing-config-file",
	}
}

// CheckFiles refuses flags of kube-apiserver that name a file which no mount brings into the pod: it would not start.
func CheckFiles(nodeLocal map[string]any, mounts []controlplanev1.Mount) error {
	args, _, err := unstructured.NestedMap(nodeLocal, "spec", "api", "extraArgs")
	if err != nil {
		return nil //nolint:nilerr // The check of the configuration has refused it.
	}
	var problems k0sconfig.ConfigErrors
	for _, flag := range fileFlags() {
		file, _ := args[flag].(string)
		mounted := slices.ContainsFunc(
			mounts,
			func(m controlplanev1.Mount) bool { return strings.HasPrefix(file, m.Path+"/") },
		)
		if file == "" || mounted || strings.HasPrefix(file, pkiDir+"/") {
			continue
		}
		problems = append(problems, k0sconfig.Problem{
			Path: "spec.api.extraArgs." + flag, Value: file, Message: "is a file that is not in the control plane pods",
			Fix: "bring its folder there with spec.mounts of the control plane, from a Secret or a ConfigMap",
		})
	}
	if len(problems) == 0 {
		return nil
	}
	return problems
}

// Network is that of a Cluster; the zero value is what k0s takes.
type Network = clusterv1.ClusterNetwork
