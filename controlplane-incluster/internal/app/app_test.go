// SPDX-License-Identifier: Apache-2.0

package app_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	"sigs.k8s.io/yaml"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/app"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func TestMain_RunsSubcommand(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	require.NoError(t, app.Main(t.Context(), []string{"remove", "--dir=" + dir}))
	assert.NoDirExists(t, dir)
}

func TestMain_ParsesArguments(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		args []string
		want string
	}{
		"UnknownFlag": {args: []string{"--nonsense"}, want: "nonsense"},
		"Help":        {args: []string{"--help"}},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			err := app.Main(t.Context(), tc.args)
			if tc.want == "" {
				require.NoError(t, err)
				return
			}
			require.ErrorContains(t, err, tc.want)
		})
	}
}

func TestProvider_MatchesManifests(t *testing.T) {
	t.Parallel()
	provider, err := app.Provider()
	require.NoError(t, err)
	var kustomization struct {
		Namespace string `json:"namespace"`
		Labels    []struct {
			Pairs map[string]string `json:"pairs"`
		} `json:"labels"`
	}
	read(t, "config/default/kustomization.yaml", &kustomization)
	assert.Equal(t, provider.Name, kustomization.Namespace)
	assert.Equal(t, provider.Label, kustomization.Labels[0].Pairs["cluster.x-k8s.io/provider"])

	files, err := filepath.Glob("../../config/crd/bases/*.yaml")
	require.NoError(t, err)
	require.Len(t, files, len(provider.CRDs))
	for _, crd := range provider.CRDs {
		var installed struct {
			Metadata struct {
				Labels map[string]string `json:"labels"`
			} `json:"metadata"`
			Spec struct {
				Versions []struct {
					Name   string `json:"name"`
					Served bool   `json:"served"`
				} `json:"versions"`
			} `json:"spec"`
		}
		group, plural := "controlplane.cluster.x-k8s.io", crd.Name[:len(crd.Name)-len(".controlplane.cluster.x-k8s.io")]
		read(t, "config/crd/bases/"+group+"_"+plural+".yaml", &installed)
		require.Len(t, installed.Spec.Versions, 1)
		assert.Equal(t, []string{installed.Spec.Versions[0].Name}, crd.Versions)
		assert.Equal(t, "v1beta2", installed.Metadata.Labels["cluster.x-k8s.io/v1beta2"], "contract version label")
	}
}

func TestManagerDeployment_ExposesPodNameAndRunsAsNonRoot(t *testing.T) {
	t.Parallel()
	var deployment appsv1.Deployment
	read(t, "config/manager/manager.yaml", &deployment)
	container := deployment.Spec.Template.Spec.Containers[0]
	assert.Equal(t, "manager", container.Name)
	env := map[string]string{}
	for _, variable := range container.Env {
		env[variable.Name] = variable.ValueFrom.FieldRef.FieldPath
	}
	assert.Equal(t, map[string]string{"POD_NAME": "metadata.name", "POD_NAMESPACE": "metadata.namespace"}, env)
	assert.True(t, *deployment.Spec.Template.Spec.SecurityContext.RunAsNonRoot)
	assert.False(t, *container.SecurityContext.AllowPrivilegeEscalation)
}

func read(t *testing.T, path string, into any) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("../..", path))
	require.NoError(t, err)
	require.NoError(t, yaml.Unmarshal(text, into))
}

// A cached read would block forever if the informer is not allowed to watch.
func TestProvider_DoesNotCacheKindsWithoutWatchPermission(t *testing.T) {
	t.Parallel()
	testenv.RequireAPIServer(t)
	provider, err := app.Provider()
	require.NoError(t, err)
	var uncached []string
	unwatched := []string{"leases"} // Granted by own_namespace_role.yaml.
	for _, rule := range testenv.Role(t, "../../config/rbac/role.yaml").Rules {
		if slices.Contains(rule.Verbs, "create") && slices.Contains(rule.Verbs, "get") &&
			!slices.Contains(rule.Verbs, "watch") {
			unwatched = append(unwatched, rule.Resources...)
		}
	}
	for _, object := range provider.Uncached {
		kind, err := env.Client.GroupVersionKindFor(object)
		require.NoError(t, err)
		uncached = append(uncached, strings.ToLower(kind.Kind)+"s")
	}
	assert.ElementsMatch(t, unwatched, uncached)
}
