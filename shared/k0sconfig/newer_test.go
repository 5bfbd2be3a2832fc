// SPDX-License-Identifier: Apache-2.0

package k0sconfig_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

func TestWarnings_ReplaceRejectionsForNewerReleases(t *testing.T) {
	t.Parallel()
	for release, newer := range map[string]bool{
		"v1.35.7": false, "v1.36.1": false, "v1.36.3+k0s.9": false, "v1.35.8": true, "v1.36.4": true, "v1.37.1": true,
	} {
		for path, text := range map[string]string{
			"future":                          "spec: {future: {a: 1}}",
			"api.future":                      "spec: {api: {future: true}}",
			"network.kubeProxy.mode":          "spec: {network: {kubeProxy: {mode: future}}}",
			"featureGates[0].components":      "spec: {featureGates: [{name: A, enabled: true, components: []}]}",
			"workerProfiles[0].values.future": "spec: {workerProfiles: [{name: a, values: {future: true}}]}",
		} {
			_, err := k0sconfig.Effective(document(t, text), k0sconfig.Inputs{Version: version(t, release)})
			warnings := k0sconfig.Warnings(version(t, release), []byte(text), field.NewPath("k0s"))
			if !newer {
				require.ErrorContains(t, err, path, release)
				assert.Empty(t, warnings)
				continue
			}
			require.NoError(t, err, release)
			require.Len(t, warnings, 1)
			assert.Contains(t, warnings[0], "k0s.spec."+path+":")
		}
	}
}

func TestEffective_RejectsMistakesForNewerReleases(t *testing.T) {
	t.Parallel()
	inputs := k0sconfig.Inputs{Version: version(t, "v1.37.1")}
	for _, text := range []string{
		"api: {}", "spec: {API: {}}", "spec: {api: {rawargs: []}}", "spec: {api: {port: a}}",
		"spec: {storage: {type: future}}", "spec: {network: {provider: 1}}",
	} {
		_, err := k0sconfig.Effective(document(t, text), inputs)
		require.Error(t, err, text)
	}
	spec := map[string]any{"telemetry": 1}
	for i := range 60 {
		spec[fmt.Sprint("future", i)] = true
	}
	_, err := k0sconfig.Effective(map[string]any{"spec": spec}, inputs)
	assert.Error(t, err, "many unknown keys must not hide an invalid one")
}

func TestEffective_PutsUnknownSectionsInBothParts(t *testing.T) {
	t.Parallel()
	user := document(t, "spec: {future: a, network: {future: b}, scheduler: {future: c}}")
	config, err := k0sconfig.Effective(user, k0sconfig.Inputs{Version: version(t, "v1.37.1")})
	require.NoError(t, err)
	for _, part := range []map[string]any{config.NodeLocal, config.ClusterWide} {
		assert.Equal(t, "a", objectAt(part, "spec")["future"])
		assert.Equal(t, "b", objectAt(part, "spec", "network")["future"])
	}
	assert.NotContains(t, objectAt(config.NodeLocal, "spec"), "scheduler")
}

func TestFlagWarnings(t *testing.T) {
	t.Parallel()
	known, newer, path := version(t, "v1.36.3"), version(t, "v1.36.4"), field.NewPath("args")
	for _, flag := range []string{"--future", "--disable-components=helm,future", "--logging=future=1"} {
		require.Error(t, k0sconfig.CheckControllerFlag(known, flag))
		require.NoError(t, k0sconfig.CheckControllerFlag(newer, flag))
		assert.Empty(t, k0sconfig.FlagWarnings(known, []string{flag}, path))
		assert.Len(t, k0sconfig.FlagWarnings(newer, []string{"--debug", flag}, path), 1)
	}
	assert.Error(t, k0sconfig.CheckControllerFlag(newer, "--debug=maybe"))
}
