// SPDX-License-Identifier: Apache-2.0

package desired_test

import (
	"testing"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/yaml"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// params returns the Params for the given version and k0s configuration.
func params(version, document string) desired.Params {
	cluster := testenv.Cluster(namespace, testenv.Initialized("192.0.2.10", 6443))
	controlPlane := &controlplanev1.K0sControlPlane{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "stripes", UID: "uid"},
	}
	controlPlane.Spec.Version = version
	controlPlane.Spec.MachineTemplate.Spec.InfrastructureRef = clusterv1.ContractVersionedObjectReference{
		APIGroup: "infrastructure.cluster.x-k8s.io", Kind: "TestMachineTemplate", Name: "new",
	}
	controlPlane.Spec.K0sConfigSpec.K0s.Raw = []byte(document)
	return desired.Params{Cluster: cluster, ControlPlane: controlPlane}
}

const version = "v1.36.3+k0s.2"

func template() *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "infrastructure.cluster.x-k8s.io/v1beta2", "kind": "TestMachineTemplate",
		"metadata": map[string]any{"name": "new", "namespace": namespace},
		"spec":     map[string]any{"template": map[string]any{"spec": map[string]any{"cpus": int64(2)}}},
	}}
}

// machineObjects is a Machine and its infrastructure machine.
type machineObjects struct {
	Machine        *clusterv1.Machine
	Infrastructure *unstructured.Unstructured
}

// upToDateMachine returns Params and a Machine that was created from them.
func upToDateMachine(t *testing.T) (desired.Params, machineObjects) {
	t.Helper()
	p := params(version, "")
	hash, err := desired.InputsHash(p.ControlPlane.Spec.K0sConfigSpec)
	require.NoError(t, err)
	infrastructure, err := desired.InfraMachine(p, "m1", template())
	require.NoError(t, err)
	return p, machineObjects{
		Machine:        desired.Machine(p, desired.MachineOptions{Name: "m1"}, hash),
		Infrastructure: infrastructure,
	}
}

func document(t *testing.T, text string) map[string]any {
	t.Helper()
	parsed := map[string]any{}
	require.NoError(t, yaml.Unmarshal([]byte(text), &parsed))
	return parsed
}

func learners(count string) string {
	return `{"spec":{"storage":{"etcd":{"extraArgs":{"max-learners":"` + count + `"}}}}}`
}

// nodeLocal returns the node-local sections of the computed configuration.
func nodeLocal(t *testing.T, p desired.Params) map[string]any {
	t.Helper()
	configuration, err := desired.NewConfiguration(p)
	require.NoError(t, err)
	local := map[string]any{}
	spec := configuration.Document["spec"].(map[string]any)
	for _, key := range []string{"api", "storage", "installConfig", "konnectivity", "featureGates"} {
		local[key] = spec[key]
	}
	network, _ := spec["network"].(map[string]any)
	for _, key := range []string{"provider", "podCIDR", "serviceCIDR", "controlPlaneLoadBalancing", "dualStack", "clusterDomain"} {
		local["network."+key] = network[key]
	}
	return local
}
