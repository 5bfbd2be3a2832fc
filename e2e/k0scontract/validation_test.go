// SPDX-License-Identifier: Apache-2.0

//go:build k0scontract

package k0scontract

import (
	"bytes"
	"os/exec"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
	"github.com/k0smotron/k0smotron/shared/testenv/k0ssamples"
)

func TestConfigValidation_MatchesK0s(t *testing.T) {
	paths, err := layout.Default(repoRoot(t))
	require.NoError(t, err)
	binary := testedK0s(t, paths)
	if binary.StandIn {
		t.Skip("the stand-in does not implement k0s's validation")
	}
	validate := func(section string, value any) ([]byte, error) {
		command := exec.CommandContext(t.Context(), binary.Path, "config", "validate", "--config=-")
		command.Stdin = bytes.NewReader(k0ssamples.Document(t, section, value))
		return command.CombinedOutput()
	}
	for name, section := range k0ssamples.Sections(t) {
		for _, value := range slices.Concat(section.Valid, section.Unusable) {
			output, err := validate(name, value)
			assert.NoError(t, err, "%s: %v: %s", name, value, output)
		}
		for _, value := range section.Invalid {
			_, err := validate(name, value)
			assert.Error(t, err, "%s: %v", name, value)
		}
	}

	defaults, err := exec.CommandContext(t.Context(), binary.Path, "config", "create", "--include-images").Output()
	require.NoError(t, err)
	document, err := k0sconfig.Parse(defaults)
	require.NoError(t, err)
	version, err := k0sversion.Parse(binary.Version)
	require.NoError(t, err)
	_, err = k0sconfig.Effective(document, k0sconfig.Inputs{Version: version, NetworksKnown: true})
	assert.NoError(t, err, "k0s's own defaults must be accepted")
}
