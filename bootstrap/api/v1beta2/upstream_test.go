// SPDX-License-Identifier: Apache-2.0

package v1beta2_test

import (
	"testing"

	"github.com/k0smotron/k0smotron/shared/testenv"
)

// A manifest for k0sproject/k0smotron is either accepted, or rejected with one error that lists all required changes.
func TestAdmission_UpstreamManifests(t *testing.T) {
	t.Parallel()
	remove := func(spec map[string]any, names ...string) {
		for _, name := range names {
			delete(spec, name)
		}
	}
	env.Upstream(t, map[string]testenv.Manifest{
		"worker": {},
		"empty":  {},
		"flatcar": {
			Rejection: []string{
				"spec.template.metadata: ", "remove name",
				"spec.template.spec.version: ", "use v1.35.5 or later",
				"spec.template.spec.ignition: ", "this field has moved to provisioner.ignition",
				"spec.template.spec.customUserDataRef: ", "this field has moved to provisioner.customUserDataRef",
				"spec.template.spec.provisioner.ignition.additionalConfig: ", "butane --strict",
				"spec.template.spec.preStartCommands: ", "this field was renamed to preK0sCommands",
				"spec.template.spec.postStartCommands: ", "this field was renamed to postK0sCommands",
				"spec.template.spec.files[0].permissions: ", "octal digits",
			},
			Fix: func(spec map[string]any) {
				template := spec["template"].(map[string]any)
				remove(template["metadata"].(map[string]any), "name")
				worker := template["spec"].(map[string]any)
				provisioner := worker["provisioner"].(map[string]any)
				provisioner["ignition"], provisioner["customUserDataRef"] = worker["ignition"], worker["customUserDataRef"]
				worker["preK0sCommands"] = worker["preStartCommands"]
				worker["postK0sCommands"] = worker["postStartCommands"]
				worker["files"].([]any)[0].(map[string]any)["permissions"] = "0644"
				remove(worker, "version", "ignition", "customUserDataRef", "preStartCommands", "postStartCommands")
			},
		},
		"windows": {
			Rejection: []string{
				"spec.provisioner.type: ", "spec.provisioner.platform: ", "Windows machines are not supported",
				"spec.k0sInstallDir: ", "must be an absolute path",
			},
			Fix: func(spec map[string]any) { remove(spec, "provisioner", "k0sInstallDir") },
		},
		"controller": {
			Rejection: []string{
				"spec.role: ", "First for the machine that creates the cluster",
				"spec.version: ", "use v1.35.5 or later",
				"spec.tunneling: ", "remove tunneling",
				"spec.downloadURL: ", "oci://registry/repository@sha256:digest",
			},
			Fix: func(spec map[string]any) {
				spec["role"], spec["version"] = "First", "v1.36.3+k0s.2"
				remove(spec, "tunneling", "downloadURL")
			},
		},
	})
}
