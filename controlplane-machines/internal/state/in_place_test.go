// SPDX-License-Identifier: Apache-2.0

package state_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
)

func TestBuild_SelectsUpdateMethod(t *testing.T) {
	t.Parallel()
	for edit, replacement := range map[string]string{
		"version: v1.37.0": "",
		"version: v1.36.2": "",
		"k0sConfigSpec: {downloadURL: 'https://mirror/k0s'}": "",
		"version: v1.35.7": "older minor version",
		"k0sConfigSpec: {downloadURL: 'oci://mirror/k0s'}":          "not an http or https URL",
		"k0sConfigSpec: {k0sBuild: 1, args: [--debug]}":             "can change in place",
		"machineTemplate: {spec: {infrastructureRef: {name: big}}}": "can change in place",
	} {
		o := healthyObjects(t, 1)
		o.ControlPlane.Spec.UpdateStrategy = controlplanev1.UpdateStrategyInPlace
		require.NoError(t, yaml.UnmarshalStrict([]byte(edit), &o.ControlPlane.Spec))
		for _, config := range []string{"original", "updated before a crash"} {
			m := machineOf(t, o, "m1")
			assert.Equal(t, replacement == "", m.InPlace, "%s, config %s", edit, config)
			assert.Contains(t, m.ReplacementReason, replacement, edit)
			o.Configs[0] = desired.ConfigWithRelease(params(&o), o.Configs[0])
		}
	}
}

func TestBuild_ComparesBuildUnlessURLIsFixed(t *testing.T) {
	t.Parallel()
	for url, installed := range map[string]bool{"": false, "https://mirror/{version}": false, "https://mirror/k0s": true} {
		o := healthyObjects(t, 1)
		spec := &o.ControlPlane.Spec
		spec.UpdateStrategy, spec.Version = controlplanev1.UpdateStrategyInPlace, "v1.36.3"
		spec.K0sConfigSpec.DownloadURL = url
		assert.Equal(t, installed, machineOf(t, o, "m1").Update.Installed, url)
	}
}
