// SPDX-License-Identifier: Apache-2.0

package desired_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
)

func TestAutopilot_RejectsPatchesThatRemoveConfinement(t *testing.T) {
	t.Parallel()
	for fields, rejected := range map[string]bool{
		"env: [{name: A, value: b}]":                                              false,
		"securityContext: {readOnlyRootFilesystem: false}":                        true,
		"args: [--status-socket=/run/k0s/hosted-status.sock, --status-socket=/a]": true,
		"args: [--debug]": true,
		"env: [{name: K0S_UPDATE_PERIOD, value: 1s}]":                       true,
		"volumeMounts: [{name: tmp, mountPath: /usr/local/}]":               true,
		"volumeMounts: [{mountPath: /var/lib/k0s/images, readOnly: false}]": true,
	} {
		settings := settingsWith(t, `- {target: {kind: Deployment}, patch: {content: `+
			`'spec: {template: {spec: {containers: [{name: k0s, `+fields+`}]}}}'}}`)
		settings.WorkerUpdateStrategy = controlplanev1.WorkerUpdateInPlace
		assert.NotContains(t, desired.DisabledComponents(settings), "autopilot")
		if rejected {
			require.ErrorContains(t, patchError(settings), "workerUpdateStrategy", fields)
		} else {
			require.NoError(t, patchError(settings))
		}
	}
}

func TestAutopilot_ExplicitDefaultDoesNotTriggerRollout(t *testing.T) {
	t.Parallel()
	hash := func(strategy controlplanev1.WorkerUpdateStrategy) string {
		sum, err := desired.K0s{Settings: controlplanev1.ControlPlaneSettings{WorkerUpdateStrategy: strategy}}.InputsHash()
		require.NoError(t, err)
		return sum
	}
	assert.Equal(t, hash(""), hash(controlplanev1.WorkerUpdateRecreate))
	assert.NotEqual(t, hash(""), hash(controlplanev1.WorkerUpdateInPlace))
}
