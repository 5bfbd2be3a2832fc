// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

const (
	// flagDynamicConfig makes k0s read its cluster-wide settings from the workload cluster. The admin of that cluster can
	// then set the flags of the scheduler and the controller manager.
	flagDynamicConfig = "--enable-dynamic-config"

	// filterSocket is where the health sidecar enforces spec.isolation.allowedEgress for the API server.
	filterSocket = egressSocket + ".filter"

	egressHeader = `apiVersion: apiserver.k8s.io/v1beta1
kind: EgressSelectorConfiguration
egressSelections:
`
	egressSelection = `- name: %s
  connection:
    proxyProtocol: %s
    transport:
      uds:
        udsName: %s
`

	// Default memory limits in Strict mode.
	k0sMemoryLimit, etcdMemoryLimit = "4Gi", "2Gi"
)

// IsStrict reports whether spec.isolation.mode is Strict.
func IsStrict(settings controlplanev1.ControlPlaneSettings) bool {
	return settings.Isolation.Mode == controlplanev1.IsolationStrict
}

// egressConfig returns the API server's egress selector. The selection "cluster" applies to Services, pods and nodes, and
// "controlplane" to all URLs: those of a tenant's admission and conversion webhooks as well as those of the operator's
// audit and authentication webhooks. Sending URLs through konnectivity would make authentication depend on the workers.
func (k K0s) egressConfig() []byte {
	cluster := fmt.Sprintf(egressSelection, "cluster", "GRPC", egressSocket)
	if !IsStrict(k.Settings) {
		return []byte(egressHeader + cluster)
	}
	if slices.Contains(k.disabled(), "konnectivity-server") {
		cluster = fmt.Sprintf(egressSelection, "cluster", "HTTPConnect", filterSocket)
	}
	return fmt.Appendf([]byte(egressHeader+cluster), egressSelection, "controlplane", "HTTPConnect", filterSocket)
}

// allowedEgress returns the allow list for the health sidecar as JSON, or "" if egress is not restricted.
func (k K0s) allowedEgress() string {
	if !IsStrict(k.Settings) {
		return ""
	}
	rules, err := json.Marshal(k.Settings.Isolation.AllowedEgress)
	if err != nil || len(k.Settings.Isolation.AllowedEgress) == 0 {
		return "[]"
	}
	return string(rules)
}

// configFile returns k0s.yaml. The first revision after Strict mode also needs the cluster-wide settings, because k0s
// creates a missing ClusterConfig from the file and would otherwise apply its defaults to the running cluster.
func (k K0s) configFile(config k0sconfig.Config) ([]byte, error) {
	if IsStrict(k.Settings) || k.WasStatic {
		return config.StaticYAML()
	}
	return config.NodeLocalYAML()
}

// IsStatic reports whether k0s reads all of its configuration from the revision. r may be nil.
func (r *Revision) IsStatic() bool {
	return r != nil && !slices.Contains(containerOf(r.Template.Spec.Containers, ContainerK0s).Args, flagDynamicConfig)
}

// CheckStrictConfig rejects the k0s settings that have no effect in Strict mode.
func CheckStrictConfig(settings controlplanev1.ControlPlaneSettings, config k0sconfig.Config) error {
	charts, _, _ := unstructured.NestedSlice(config.ClusterWide, "spec", "extensions", "helm", "charts")
	if len(charts) == 0 || !IsStrict(settings) {
		return nil
	}
	return k0sconfig.ConfigErrors{
		{
			Path:    "spec.extensions.helm.charts",
			Value:   fmt.Sprintf("%d charts", len(charts)),
			Message: "cannot be used with spec.isolation.mode Strict, which disables Helm in the control plane pods",
			Fix:     "remove the charts in the same change that sets the mode, which keeps installed releases, and manage them with Helm",
		},
	}
}

// EtcdSettings returns spec.storage.etcd with the default memory limit of Strict mode.
func EtcdSettings(settings controlplanev1.ControlPlaneSettings) controlplanev1.EtcdSpec {
	spec := settings.Storage.Etcd
	if IsStrict(settings) {
		spec.Resources = withMemoryLimit(etcdResources(spec), etcdMemoryLimit)
	}
	return spec
}

func etcdResources(spec controlplanev1.EtcdSpec) corev1.ResourceRequirements {
	return resourcesOr(spec.Resources, "100m", "128Mi")
}

func (k K0s) resources() corev1.ResourceRequirements {
	requirements := withEphemeralStorage(resourcesOr(k.Settings.Resources, "200m", "512Mi"))
	if IsStrict(k.Settings) {
		return withMemoryLimit(requirements, k0sMemoryLimit)
	}
	return requirements
}

// withMemoryLimit adds a memory limit, of at least twice the request, unless the user has set one.
func withMemoryLimit(requirements corev1.ResourceRequirements, limit string) corev1.ResourceRequirements {
	if _, set := requirements.Limits[corev1.ResourceMemory]; set {
		return requirements
	}
	// Without a request, Kubernetes would reserve the whole limit.
	requests := corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("128Mi")}
	maps.Copy(requests, requirements.Requests)
	memory := requests.Memory().DeepCopy()
	memory.Add(*requests.Memory())
	if minimum := resource.MustParse(limit); memory.Cmp(minimum) < 0 {
		memory = minimum
	}
	limits := corev1.ResourceList{corev1.ResourceMemory: memory}
	maps.Copy(limits, requirements.Limits)
	requirements.Requests, requirements.Limits = requests, limits
	return requirements
}
