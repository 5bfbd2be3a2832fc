// SPDX-License-Identifier: Apache-2.0

package desired_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

const namespace = "zoo"

// golden is the input of a golden test.
type golden struct {
	Cluster       *clusterv1.Cluster              `json:"cluster"`
	ControlPlane  *controlplanev1.K0sControlPlane `json:"controlPlane"`
	Template      map[string]any                  `json:"template"`
	Random        string                          `json:"random"`
	Role          bootstrapv1.ControllerRole      `json:"role"`
	FailureDomain string                          `json:"failureDomain"`
}

// TestGolden renders every directory in testdata. want.yaml contains the child objects, and cluster-wide.yaml the
// configuration for the running cluster.
func TestGolden(t *testing.T) {
	t.Parallel()
	inputs, err := filepath.Glob("testdata/*/in.yaml")
	require.NoError(t, err)
	require.NotEmpty(t, inputs)
	for _, input := range inputs {
		dir := filepath.Dir(input)
		t.Run(filepath.Base(dir), func(t *testing.T) {
			t.Parallel()
			objects, configuration := readGolden(t, input).render(t)
			scheme := testenv.MustScheme(controlplanev1.AddToScheme, bootstrapv1.AddToScheme)
			testenv.GoldenObjects(t, scheme, filepath.Join(dir, "want.yaml"), objects...)
			clusterWide, err := yaml.Marshal(configuration.ClusterWide)
			require.NoError(t, err)
			testenv.Golden(t, filepath.Join(dir, "cluster-wide.yaml"), clusterWide)
		})
	}
}

func readGolden(t *testing.T, path string) golden {
	t.Helper()
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	var in golden
	require.NoError(t, yaml.UnmarshalStrict(text, &in))
	in.Cluster.Namespace, in.ControlPlane.Namespace = namespace, namespace
	in.ControlPlane.UID = "uid-of-control-plane"
	return in
}

func (g golden) render(t *testing.T) ([]client.Object, desired.Configuration) {
	t.Helper()
	in := desired.Params{Cluster: g.Cluster, ControlPlane: g.ControlPlane}
	configuration, err := desired.NewConfiguration(in)
	require.NoError(t, err)
	name := desired.MachineName(in, g.Random)
	infrastructure, err := desired.InfraMachine(in, name, &unstructured.Unstructured{Object: g.Template})
	require.NoError(t, err)
	config, err := desired.ControllerConfig(in, name, g.Role, configuration)
	require.NoError(t, err)
	hash, err := desired.InputsHash(g.ControlPlane.Spec.K0sConfigSpec)
	require.NoError(t, err)
	join, err := desired.JoinSecret(in, configuration, []byte("certificate"))
	require.NoError(t, err)
	return []client.Object{
		infrastructure, config,
		desired.Machine(in, desired.MachineOptions{Name: name, FailureDomain: g.FailureDomain}, hash),
		desired.Metadata(in, desired.Child{Kind: infrastructure.GroupVersionKind(), Name: name}),
		join, desired.KubeconfigMetadata(in),
	}, configuration
}
