// SPDX-License-Identifier: Apache-2.0

package docs

import (
	"regexp"
	"testing"

	"github.com/google/cel-go/cel"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestGitOps_HealthCheckAcceptsFinishedTokens(t *testing.T) {
	t.Parallel()
	env, err := cel.NewEnv(cel.Variable("status", cel.DynType))
	require.NoError(t, err)
	parsed, issues := env.Compile(regexp.MustCompile(`current: (.*)`).FindStringSubmatch(read(t, "docs/gitops.md"))[1])
	require.NoError(t, issues.Err())
	program, err := env.Program(parsed)
	require.NoError(t, err)
	for ready, healthy := range map[[2]string]bool{
		{"True", "Ready"}:              true,
		{"False", "Expired"}:           true,
		{"False", "Revoked"}:           true,
		{"False", "WaitingForCluster"}: false,
	} {
		condition := map[string]string{"type": "Ready", "status": ready[0], "reason": ready[1]}
		result, _, err := program.Eval(map[string]any{"status": map[string]any{"conditions": []any{condition}}})
		require.NoError(t, err)
		assert.Equal(t, healthy, result.Value(), ready)
	}
}
