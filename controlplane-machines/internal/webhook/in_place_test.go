// SPDX-License-Identifier: Apache-2.0

package webhook_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/webhook"
)

func TestValidateCreate_WarnsAboutInPlaceUpdates(t *testing.T) {
	t.Parallel()
	for fields, want := range map[string]string{
		"replicas: 3": "^$",
		"replicas: 1": "interrupts the API",
		"k0sConfigSpec: {downloadURL: 'https://mirror/k0s'}":                   "blocked until",
		"k0sConfigSpec: {preInstalledK0s: true}":                               "replace the Machines: .*preInstalledK0s",
		"k0sConfigSpec: {args: [--disable-components=autopilot]}":              "replace the Machines: .*disables autopilot",
		"{updateStrategy: Recreate, inPlaceUpdate: {stageTimeoutSeconds: 60}}": "no effect",
	} {
		spec := controlplanev1.K0sControlPlaneSpec{Version: "v1.36.3", UpdateStrategy: controlplanev1.UpdateStrategyInPlace}
		require.NoError(t, yaml.UnmarshalStrict([]byte(fields), &spec))
		warnings, err := webhook.ControlPlane{}.ValidateCreate(t.Context(), &controlplanev1.K0sControlPlane{Spec: spec})
		require.NoError(t, err)
		assert.Regexp(t, want, strings.Join(warnings, "\n"), fields)
	}
}
