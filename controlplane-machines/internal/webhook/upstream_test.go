// SPDX-License-Identifier: Apache-2.0

package webhook_test

import (
	"testing"

	"github.com/k0smotron/k0smotron/shared/testenv"
)

// TestAdmission_UpstreamManifests verifies that manifests for k0sproject's k0smotron are accepted, or rejected with
// one error that lists all required changes.
func TestAdmission_UpstreamManifests(t *testing.T) {
	t.Parallel()
	env.Upstream(t, map[string]testenv.Manifest{
		"api-group": {},
		"template":  {Warnings: []string{"spec.template.spec.version has no effect"}},
		"two-groups": {
			Rejection: []string{"spec.machineTemplate.infrastructureRef", "different API groups"},
			Fix: func(spec map[string]any) {
				delete(spec["machineTemplate"].(map[string]any)["infrastructureRef"].(map[string]any), "apiVersion")
			},
		},
		"tunnels": {
			Rejection: []string{
				"spec.k0sConfigSpec.tunneling: ", "remove tunneling",
				"spec.k0sConfigSpec.preStartCommands: ", "renamed to preK0sCommands",
				"spec.k0sConfigSpec.customUserDataRef: ", "moved to provisioner.customUserDataRef",
			},
			Fix: func(spec map[string]any) {
				config := spec["k0sConfigSpec"].(map[string]any)
				for _, name := range []string{"tunneling", "preStartCommands", "customUserDataRef"} {
					delete(config, name)
				}
			},
		},
		"types": {
			Rejection: []string{
				"provisioner in body must be of type object", "useSystemHostname in body must be of type boolean",
				"files[0].permissions in body must be of type string", "args in body must be of type array",
			},
			Fix: func(spec map[string]any) {
				config := spec["k0sConfigSpec"].(map[string]any)
				config["provisioner"] = map[string]any{"type": "ignition"}
				config["useSystemHostname"] = false
				config["files"].([]any)[0].(map[string]any)["permissions"] = "0744"
				config["args"] = []any{"--enable-worker"}
			},
		},
	})
}
