// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/dist"
)

const baseManifests = `
kind: K0sControlPlane
metadata: {name: a}
spec: {replicas: 1, args: [--one]}
---
kind: LabMachineTemplate
metadata: {name: a-controllers}
---
kind: LabMachineTemplate
metadata: {name: a-workers}
`

func TestPatch(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ target, patch, want string }{
		"merge, in YAML": {"K0sControlPlane", "spec:\n  replicas: 3\n", "spec: {replicas: 3, args: [--one]}"},
		"merge, in JSON": {"K0sControlPlane", `{"spec":{"args":["--two"]}}`, "spec: {replicas: 1, args: [--two]}"},
		"null removes":   {"K0sControlPlane", `{spec: {args: null}}`, "spec: {replicas: 1}"},
		"JSON patch": {
			"K0sControlPlane/a", `[{op: add, path: /spec/args/-, value: --two}]`, "spec: {replicas: 1, args: [--one, --two]}",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got, err := Patch(c.target, c.patch)(baseManifests)
			require.NoError(t, err)
			assertObjects(t, `
kind: K0sControlPlane
metadata: {name: a}
`+c.want+`
---
kind: LabMachineTemplate
metadata: {name: a-controllers}
---
kind: LabMachineTemplate
metadata: {name: a-workers}
`, got)
		})
	}
}

func TestPatch_SelectsObjectByName(t *testing.T) {
	t.Parallel()
	got, err := Patch("LabMachineTemplate/a-workers", `{spec: {template: {}}}`)(baseManifests)
	require.NoError(t, err)
	assertObjects(t, baseManifests+"spec: {template: {}}\n", got)
}

func TestPatch_RejectsInvalidInput(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ target, patch, want string }{
		"no such kind":    {"Cluster", `{}`, "K0sControlPlane/a, LabMachineTemplate/a-controllers, LabMachineTemplate/a-workers"},
		"no such name":    {"K0sControlPlane/b", `{}`, "finding K0sControlPlane/b"},
		"ambiguous kind":  {"LabMachineTemplate", `{}`, "specify one of LabMachineTemplate/a-controllers, LabMachineTemplate/a-workers"},
		"scalar patch":    {"K0sControlPlane", `replicas`, "neither a mapping"},
		"invalid YAML":    {"K0sControlPlane", `{`, "patching K0sControlPlane"},
		"duplicate field": {"K0sControlPlane", "spec: {}\nspec: {}", "already set"},
		"no such path":    {"K0sControlPlane", `[{op: replace, path: /spec/version, value: v1}]`, "/spec/version"},
		"kind removed":    {"K0sControlPlane", `{kind: null}`, "patching K0sControlPlane"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, err := Patch(c.target, c.patch)(baseManifests)
			assert.ErrorContains(t, err, c.want)
		})
	}
}

func assertObjects(t *testing.T, want, got string) {
	t.Helper()
	expected, err := dist.Parse([]byte(want))
	require.NoError(t, err)
	actual, err := dist.Parse([]byte(got))
	require.NoError(t, err)
	assert.Equal(t, expected, actual)
}
