// SPDX-License-Identifier: Apache-2.0

package k0sconfig_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

func TestEffective_Ports(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct{ api, konnectivity, wantAPI, wantKonnectivity int }{
		"Defaults":  {0, 0, 6443, 8132},
		"Specified": {1, 2, 1, 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inputs := k0sconfig.Inputs{
				Version:      version(t, "v1.36.3"),
				API:          k0sconfig.Endpoint{ExternalHost: "h", ExternalPort: 30443, Port: test.api},
				Konnectivity: k0sconfig.Endpoint{ExternalHost: "h", ExternalPort: 30132, Port: test.konnectivity},
			}
			want := k0sconfig.Ports{API: test.wantAPI, Konnectivity: test.wantKonnectivity}
			config, err := k0sconfig.Effective(nil, inputs)
			require.NoError(t, err)
			assert.Equal(t, want, config.Ports, "external ports should not affect the listening ports")
		})
	}
}

func TestEffective_UsesUserPorts(t *testing.T) {
	t.Parallel()
	user := document(t, "spec: {api: {port: 7443}, konnectivity: {agentPort: 9132}}")
	config, err := k0sconfig.Effective(user, k0sconfig.Inputs{
		Version: version(t, "v1.36.3"), API: k0sconfig.Endpoint{ExternalHost: "h", ExternalPort: 443},
	})
	require.NoError(t, err)
	assert.Equal(t, k0sconfig.Ports{API: 7443, Konnectivity: 9132}, config.Ports)
	assert.Equal(t, "h:443", objectAt(config.NodeLocal, "spec", "api")["externalAddress"])
}

func TestEffective_AcceptsEquivalentAddresses(t *testing.T) {
	t.Parallel()
	inputs := k0sconfig.Inputs{Version: version(t, "v1.36.3")}
	withEndpoint(&inputs)
	for _, address := range []string{"api.example.com", "api.example.com:443"} {
		user := map[string]any{"spec": map[string]any{"api": map[string]any{"externalAddress": address}}}
		config, err := k0sconfig.Effective(user, inputs)
		require.NoError(t, err)
		assert.Equal(t, "api.example.com:443", objectAt(config.NodeLocal, "spec", "api")["externalAddress"])
	}
}
