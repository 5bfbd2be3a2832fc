// SPDX-License-Identifier: Apache-2.0

package k0sconfig_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

func TestEffective_Networks(t *testing.T) {
	t.Parallel()
	const pods4, pods6, services4, services6 = "10.244.0.0/16", "fd00::/56", "10.96.0.0/12", "fd01::/112"
	both := map[string]any{"enabled": true, "IPv6podCIDR": pods6, "IPv6serviceCIDR": services6}
	cases := map[string]struct {
		pods, services []string
		user           string
		want           map[string]any
	}{
		"Unset": {want: nil},
		"SetByUser": {
			user: "spec: {network: {podCIDR: 10.1.0.0/16, dualStack: {enabled: true, IPv6podCIDR: 'fd00::/56'}}}",
			want: map[string]any{"podCIDR": "10.1.0.0/16", "dualStack": map[string]any{"enabled": true, "IPv6podCIDR": pods6}},
		},
		"PodsOnly":     {pods: []string{pods4}, want: map[string]any{"podCIDR": pods4}},
		"ServicesOnly": {services: []string{services4}, want: map[string]any{"serviceCIDR": services4}},
		"UserRepeatsValue": {
			pods: []string{pods4},
			user: "spec: {network: {podCIDR: 10.244.0.0/16, dualStack: {enabled: false}}}",
			want: map[string]any{"podCIDR": pods4, "dualStack": map[string]any{"enabled": false}},
		},
		"IPv4First": {
			pods: []string{pods4, pods6}, services: []string{services4, services6},
			want: map[string]any{
				"podCIDR": pods4, "serviceCIDR": services4, "dualStack": both, "primaryAddressFamily": "IPv4",
			},
		},
		"IPv6First": {
			pods: []string{pods6, pods4}, services: []string{services6, services4},
			want: map[string]any{
				"podCIDR": pods4, "serviceCIDR": services4, "dualStack": both, "primaryAddressFamily": "IPv6",
			},
		},
		"ServicesDecideTheFamily": {
			pods: []string{pods6, pods4}, services: []string{services4, services6},
			want: map[string]any{
				"podCIDR": pods4, "serviceCIDR": services4, "dualStack": both, "primaryAddressFamily": "IPv4",
			},
		},
	}
	for name, test := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inputs := k0sconfig.Inputs{Version: version(t, "v1.36.3"), PodCIDRs: test.pods, ServiceCIDRs: test.services}
			config, err := k0sconfig.Effective(document(t, test.user), inputs)
			require.NoError(t, err)
			assert.Equal(t, test.want, objectAt(config.NodeLocal, "spec", "network"))
		})
	}
}

// k0s rejects dual-stack Calico unless k0s.yaml sets the mode to bird.
func TestEffective_CopiesCalicoModeForDualStack(t *testing.T) {
	t.Parallel()
	dual := networks([]string{"10.244.0.0/16", "fd00::/56"}, []string{"10.96.0.0/12", "fd01::/112"})
	cases := map[string]struct {
		user   string
		inputs func(*k0sconfig.Inputs)
		want   map[string]any
	}{
		"OneFamily": {
			user: "spec: {network: {calico: {mode: bird, mtu: 1400}}}", inputs: networks([]string{"10.244.0.0/16"}, nil),
		},
		"TwoFamilies": {
			user: "spec: {network: {calico: {mode: bird, mtu: 1400}}}", inputs: dual, want: map[string]any{"mode": "bird"},
		},
		"TwoFamiliesByUser": {
			user:   "spec: {network: {calico: {mode: bird}, dualStack: {enabled: true}}}",
			inputs: networks(nil, nil), want: map[string]any{"mode": "bird"},
		},
		"NoMode":   {user: "spec: {network: {calico: {mtu: 1400}}}", inputs: dual},
		"NoCalico": {user: "{}", inputs: dual},
	}
	for name, test := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inputs := k0sconfig.Inputs{Version: version(t, "v1.36.3")}
			test.inputs(&inputs)
			config, err := k0sconfig.Effective(document(t, test.user), inputs)
			require.NoError(t, err)
			assert.Equal(t, test.want, objectAt(config.NodeLocal, "spec", "network", "calico"))
		})
	}
}

func TestEffective_FitsNodeMaskToIPv6Network(t *testing.T) {
	t.Parallel()
	for pods, want := range map[string]any{
		"fd00::/40": "56", "fd00::/48": "64", "fd00::/56": "64", "fd00::/64": "80", "fd00::/100": "116", "fd00::/101": nil,
	} {
		inputs := k0sconfig.Inputs{Version: version(t, "v1.36.3"), NetworksKnown: true}
		networks([]string{"10.244.0.0/16", pods}, []string{"10.96.0.0/12", "fd01::/112"})(&inputs)
		config, err := k0sconfig.Effective(nil, inputs)
		require.NoError(t, err)
		for _, part := range []map[string]any{config.NodeLocal, config.ClusterWide} {
			assert.Equal(t, want, objectAt(part, "spec", "controllerManager", "extraArgs")["node-cidr-mask-size-ipv6"], pods)
		}
	}
}

func TestEffective_ValidatesNodeMaskOnceNetworksAreKnown(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ pods, flags, problem, corrected string }{
		{"10.244.0.0/25", "", "from 25 to 32", "node-cidr-mask-size: '27'"},
		{"10.244.0.0/25", "", "from 25 to 32", "allocate-node-cidrs: 'false'"},
		{"10.0.0.0/8", "node-cidr-mask-size-ipv4: '12'", "for a single stack", "node-cidr-mask-size: '12'"},
		{"10.244.0.0/16 fd00::/56", "node-cidr-mask-size: '25'", "for dual stack", "node-cidr-mask-size-ipv4: '25'"},
		{"10.244.0.0/16 fd00::/56", "node-cidr-mask-size-ipv6: '80'", "from 56 to 72", "node-cidr-mask-size-ipv6: '72'"},
		{"10.244.0.0/16 fd00::/118", "", "from 118 to 128", "node-cidr-mask-size-ipv6: '122'"},
	} {
		inputs := k0sconfig.Inputs{Version: version(t, "v1.36.3")}
		validate := func(flags string) error {
			_, err := k0sconfig.Effective(document(t, "spec: {controllerManager: {extraArgs: {"+flags+"}}}"), inputs)
			return err
		}
		assert.NoError(t, validate(test.corrected), "admission must accept the fix")
		inputs.NetworksKnown, inputs.PodCIDRs = true, strings.Fields(test.pods)
		inputs.ServiceCIDRs = []string{"172.16.0.0/12", "fd01::/112"}[:len(inputs.PodCIDRs)]
		assert.ErrorContains(t, validate(test.flags), test.problem)
		assert.NoError(t, validate(test.corrected))
	}
}
