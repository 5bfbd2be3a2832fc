// SPDX-License-Identifier: Apache-2.0

package k0sconfig_test

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/testenv/k0ssamples"
)

func TestEffective_EverySection(t *testing.T) {
	t.Parallel()
	inputs := k0sconfig.Inputs{Version: version(t, "v1.36.3"), NetworksKnown: true}
	effective := func(section string, value any) (k0sconfig.Config, error) {
		user, err := k0sconfig.Parse(k0ssamples.Document(t, section, value))
		require.NoError(t, err)
		config, err := k0sconfig.Effective(user, inputs)
		return config, errors.Join(err, k0sconfig.CheckForMachines(user, false))
	}
	sections := k0ssamples.Sections(t)
	_, err := effective("unknown", true)
	_, known, _ := strings.Cut(err.Error(), "one of: ")
	require.Equal(t, strings.Split(known, ", "), slices.Sorted(maps.Keys(sections)), "every section needs samples")

	for name, section := range sections {
		for _, value := range slices.Concat(section.Invalid, section.Unusable) {
			_, err := effective(name, value)
			assert.Error(t, err, "%s: %v", name, value)
			requireUsefulProblems(t, err)
		}
		for _, value := range append(section.Valid, nil) {
			config, err := effective(name, value)
			require.NoError(t, err)
			assertPart := func(part map[string]any, contains bool) {
				var want any
				if contains {
					want = value
				}
				assert.Equal(t, k0ssamples.Document(t, name, want), k0ssamples.Document(t, name, objectAt(part, "spec")[name]))
			}
			assertPart(config.NodeLocal, section.NodeLocal)
			assertPart(config.ClusterWide, section.ClusterWide)
		}
	}
}

// k0s compares only extraArgs to decide whether to restart a component.
func TestEffective_ChangesExtraArgsWithRawArgs(t *testing.T) {
	t.Parallel()
	var seen []map[string]any
	for _, arguments := range []string{"[]", "[--v=2]", "[--v=3]"} {
		user := document(t, "spec: {scheduler: {rawArgs: "+arguments+"}}")
		config, err := k0sconfig.Effective(user, k0sconfig.Inputs{Version: version(t, "v1.36.3")})
		require.NoError(t, err)
		extra := objectAt(config.ClusterWide, "spec", "scheduler", "extraArgs")
		assert.NotContains(t, seen, extra)
		seen = append(seen, extra)
	}
}
