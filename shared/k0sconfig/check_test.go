// SPDX-License-Identifier: Apache-2.0

package k0sconfig_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"

	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

func document(t testing.TB, text string) map[string]any {
	t.Helper()
	var parsed map[string]any
	require.NoError(t, yaml.Unmarshal([]byte(text), &parsed))
	return parsed
}

func TestEffective_ReportsProblems(t *testing.T) {
	t.Parallel()
	for name, test := range problemCases() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inputs := k0sconfig.Inputs{Version: version(t, "v1.36.3")}
			if test.inputs != nil {
				test.inputs(&inputs)
			}
			_, err := k0sconfig.Effective(document(t, test.user), inputs)
			if len(test.want) == 0 {
				require.NoError(t, err)
				return
			}
			var problems k0sconfig.ConfigErrors
			require.ErrorAs(t, err, &problems)
			assert.Len(t, problems, len(test.want), "%v", err)
			for _, problem := range problems {
				want, expected := test.want[problem.Path]
				require.True(t, expected, "unexpected: %v", problem)
				assert.Contains(t, problem.String(), want)
			}
		})
	}
}

func TestEffective_ReportsAllProblemsInStableOrder(t *testing.T) {
	t.Parallel()
	inputs := k0sconfig.Inputs{Version: version(t, "v1.35.7"), ServiceDomain: "cluster.local"}
	user := document(t, `spec: {metricsServer: {}, network: {clusterDomain: a, kubeProxy: {patches: []}}, api: {port: x}}`)
	_, err := k0sconfig.Effective(user, inputs)
	var problems k0sconfig.ConfigErrors
	require.ErrorAs(t, err, &problems)
	require.Len(t, problems, 4)
	assert.True(
		t,
		slices.IsSortedFunc(problems, func(a, b k0sconfig.Problem) int { return strings.Compare(a.Path, b.Path) }),
	)
	assert.Len(t, strings.Split(err.Error(), "\n"), 4)
	for range 20 {
		_, again := k0sconfig.Effective(user, inputs)
		assert.Equal(t, err, again)
	}
}

// These errors appear in conditions.
func TestEffective_OmitsSecretsFromErrors(t *testing.T) {
	t.Parallel()
	for _, inputs := range []func(*k0sconfig.Inputs){withKine, withEtcd} {
		known := k0sconfig.Inputs{Version: version(t, "v1.36.3")}
		inputs(&known)
		_, err := k0sconfig.Effective(document(t, storageCases()["OtherDataSource"].user), known)
		require.Error(t, err)
		assert.NotContains(t, err.Error(), "hunter")
	}
}

func requireUsefulProblems(t *testing.T, err error) {
	t.Helper()
	var problems k0sconfig.ConfigErrors
	if !errors.As(err, &problems) {
		return
	}
	require.NotEmpty(t, problems)
	for _, problem := range problems {
		require.NotEmpty(t, problem.Path)
		require.NotEmpty(t, problem.Message)
		require.NotEmpty(t, problem.Fix)
	}
}
