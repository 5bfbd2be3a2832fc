// SPDX-License-Identifier: Apache-2.0

package objects_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/objects"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func settingsWith(t *testing.T, patches string) controlplanev1.ControlPlaneSettings {
	t.Helper()
	settings := controlplanev1.ControlPlaneSettings{}
	require.NoError(t, yaml.UnmarshalStrict([]byte("patches:\n"+patches), &settings))
	return settings
}

// TestPatches: patches as people write them for the StatefulSets of the existing k0smotron reach the pods of k0s and etcd.
func TestPatches(t *testing.T) {
	t.Parallel()
	const strategic = `
- target: {kind: StatefulSet}
  patch:
    type: strategic
    content: |
      spec: {template: {metadata: {annotations: {policy.example.org/exempt: "true"}}, spec: {nodeSelector: {pool: control-planes}}}}
- target: {kind: Deployment, component: cluster}
  patch: {type: json, content: '[{op: add, path: /spec/template/spec/runtimeClassName, value: gvisor}]'}
- target: {kind: Deployment, component: etcd}
  patch: {type: merge, content: 'spec: {template: {spec: {hostname: data}}}'}
- target: {kind: Service}
  patch: {content: 'spec: {externalTrafficPolicy: Local}'}
`
	settings := settingsWith(t, strategic)
	require.NoError(t, objects.CheckPatches(tiger, settings))
	assert.Equal(
		t,
		corev1.ServiceExternalTrafficPolicyLocal,
		objects.Service(tiger, settings, objects.Endpoint{}, nil).Spec.ExternalTrafficPolicy,
	)

	revision, err := objects.K0s{Names: tiger, Settings: settings}.Revision(objects.Provider{}, k0sconfig.Config{})
	require.NoError(t, err)
	set, _, err := objects.Etcd{
		Names: tiger,
		Pods:  settings.PodSettings,
	}.StatefulSet(
		objects.Provider{},
		objects.EtcdSeat{},
	)
	require.NoError(t, err)
	for _, template := range []corev1.PodTemplateSpec{revision.Template, set.Spec.Template} {
		assert.Equal(t, "true", template.Annotations["policy.example.org/exempt"])
		assert.Equal(t, map[string]string{"pool": "control-planes"}, template.Spec.NodeSelector)
		assert.Len(t, template.Spec.Containers, 2)
	}
	assert.Equal(t, "gvisor", *revision.Template.Spec.RuntimeClassName)
	assert.Nil(t, set.Spec.Template.Spec.RuntimeClassName)
	assert.Equal(t, "data", set.Spec.Template.Spec.Hostname)
}

// TestPatchesThatDoNotFit are refused with their place.
func TestPatchesThatDoNotFit(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct{ patch, want string }{
		"NoYAML":      {`{content: "spec: ["}`, "patches[0].patch.content does not fit"},
		"NoSuchPlace": {`{type: json, content: '[{op: remove, path: /spec/no}]'}`, "patches[0].patch.content does not fit a Deployment"},
		"UnknownField": {
			`{type: merge, content: 'spec: {template: {spec: {nodeSelectors: {a: b}}}}'}`, `unknown field "nodeSelectors"`,
		},
		"TakesK0sAway": {`{type: merge, content: 'spec: {template: {spec: {containers: []}}}'}`, "take the container k0s away"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			settings := settingsWith(t, "- target: {kind: Deployment}\n  patch: "+test.patch)
			require.ErrorContains(t, objects.CheckPatches(tiger, settings), test.want)
		})
	}
}

func TestTheOperatorsVariablesWin(t *testing.T) {
	t.Parallel()
	own := []corev1.EnvVar{{Name: "GOGC", Value: "100"}, {Name: "GODEBUG", Value: "fips140=on"}}
	revision, err := objects.K0s{Names: tiger}.Revision(objects.Provider{Env: own}, k0sconfig.Config{})
	require.NoError(t, err)
	assert.Equal(t, own, revision.Template.Spec.Containers[0].Env)
}

func TestCheckPatches_LimitsExpansion(t *testing.T) {
	t.Parallel()
	patch := func(patchType, content string) string {
		return fmt.Sprintf("- {target: {kind: Deployment}, patch: {type: %s, content: %q}}\n", patchType, content)
	}
	var doubling strings.Builder
	for i := range 12 {
		fmt.Fprintf(&doubling, "- {op: copy, from: /spec, path: /spec/x%d}\n", i)
	}
	const containers = "/spec/template/spec/containers"
	copies := strings.Repeat("- {op: copy, from: "+containers+"/0, path: "+containers+"/-}\n", 20)
	for want, patches := range map[string]string{
		"accumulated size increase": patch("json", doubling.String()),
		"the patched object needs":  strings.Repeat(patch("json", copies), 32),
		"the document expands":      patch("merge", testenv.YAMLBomb()),
		"the patch needs":           patch("strategic", "a: ["+strings.Repeat("{},", 10_000)+"]"),
	} {
		assert.ErrorContains(t, objects.CheckPatches(tiger, settingsWith(t, patches)), want)
	}
}
