// SPDX-License-Identifier: Apache-2.0

package desired_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

func TestMonitoring_FollowsComponentSettings(t *testing.T) {
	t.Parallel()
	var spec controlplanev1.K0smotronControlPlaneSpec
	require.NoError(t, yaml.UnmarshalStrict([]byte(`
monitoring: {enabled: true}
storage: {type: kine}
controlPlaneFlags: [--disable-components=kube-controller-manager]
k0sConfig: {spec: {konnectivity: {adminPort: 8200}, scheduler: {extraArgs: {secure-port: "8300"}}}}
`), &spec))
	draft, err := desired.NewDraft(desired.Names{Namespace: "zoo", Cluster: "tiger"}, spec)
	require.NoError(t, err)
	containers := draft.K0s.Spec.Template.Spec.Containers
	assert.Equal(t, []string{
		"--forward=:9450=https://127.0.0.1:6443", "--forward=:9452=https://127.0.0.1:8300",
		"--forward=:9453=http://127.0.0.1:8200", "--forward=:9454=http://127.0.0.1:2380",
	}, containers[len(containers)-1].Args[2:])

	assert.NoError(t, desired.CheckMetricsPorts(spec.ControlPlaneSettings, k0sconfig.Ports{API: 6443}))
	assert.ErrorContains(
		t,
		desired.CheckMetricsPorts(spec.ControlPlaneSettings, k0sconfig.Ports{API: 9451}),
		"9451 is reserved",
	)
}
