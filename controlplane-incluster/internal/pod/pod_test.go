// SPDX-License-Identifier: Apache-2.0

package pod_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/pod"
)

func TestRun_ValidatesArguments(t *testing.T) {
	t.Parallel()
	assert.False(t, pod.IsCommand(nil))
	assert.False(t, pod.IsCommand([]string{"--leader-elect"}))
	for _, command := range []string{"check-data", "claim-prefix", "snapshot", "verify"} {
		assert.True(t, pod.IsCommand([]string{command}))
		require.ErrorContains(t, pod.Run(t.Context(), []string{command}), command+" requires --")
		require.ErrorContains(t, pod.Run(t.Context(), []string{command, "--nonsense"}), "nonsense")
		require.NoError(t, pod.Run(t.Context(), []string{command, "--help"}))
	}
}
