// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/k0smotron/k0smotron/bootstrap/internal/state"
	"github.com/k0smotron/k0smotron/shared/testenv/crds"
)

// fieldSamples has a value for each spec field. The test replaces # with 3 and then with 4.
var fieldSamples = map[string]string{
	"args":            `["--kubelet-extra-args=--v=#"]`,
	"bootCommands":    `[echo#]`,
	"caBundle":        `{content: "-----BEGIN CERTIFICATE-----#"}`,
	"diskSetup":       `{filesystems: [{device: /dev/sdb, filesystem: ext#}]}`,
	"downloadOptions": `{checksums: [{arch: amd64, sha256: ` + strings.Repeat("a#", 32) + `}]}`,
	"downloadURL":     `https://example.org/#`,
	"files":           `[{path: /a, content: a#}]`,
	"imageBundles":    `[{url: "https://example.org/#"}]`,
	"k0sBuild":        `#`,
	"k0sInstallDir":   `/opt/#`,
	"mounts":          `[[/dev/sdb, /mnt/#]]`,
	"nodeAddress":     `{interface: eth#}`,
	"nodeLabels":      `{a#: b}`,
	"nodeTaints":      `[{key: a#, effect: NoSchedule}]`,
	"ntp":             `{servers: [time#]}`,
	"postK0sCommands": `[echo#]`,
	"preInstalledK0s": `true`,
	"preK0sCommands":  `[echo#]`,
	"provisioner":     `{type: ignition}`,
	"proxy":           `{httpsProxy: "http://proxy#"}`,
	"secretMetadata":  `{labels: {a#: b}}`,
	"users":           `[{name: a#}]`,
	"version":         `v1.36.3+k0s.#`,
	"workerProfile":   `a#`,
	"workingDir":      `/srv/#`,

	// This field does not apply to a MachinePool.
	"useSystemHostname": "",
	// These fields are always rejected.
	"customUserDataRef": "", "ignition": "", "postStartCommands": "", "preStartCommands": "", "tunneling": "",
}

// setField sets a spec field to a YAML value and returns the resulting labels and content of the bootstrap data Secret.
func (f *fixture) setField(field, value string) string {
	f.t.Helper()
	patch, err := yaml.YAMLToJSON(fmt.Appendf(nil, "spec:\n  %s: %s", field, value))
	require.NoError(f.t, err)
	require.NoError(f.t, env.Client.Patch(f.t.Context(), f.config(), client.RawPatch(types.MergePatchType, patch)))
	_, err = f.reconcile(name)
	require.NoError(f.t, err)
	secret := f.secret(name)
	return fmt.Sprintf("%s %s", secret.Labels, secret.Data)
}

func TestFields_CanBeSetChangedAndRemovedInPool(t *testing.T) {
	t.Parallel()
	f := newServerFixture(t, state.Worker)
	f.setUpPool()
	f.settle()
	crd := crds.Read(t, "../../config/crd/bases")["k0sworkerconfigs"]
	original := f.setField("args", "null")
	for field := range crd.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["spec"].Properties {
		require.Contains(t, fieldSamples, field)
		sample := fieldSamples[field]
		if sample == "" {
			continue
		}
		first := f.setField(field, strings.ReplaceAll(sample, "#", "3"))
		assert.NotEqual(t, original, first, "setting %s", field)
		if strings.Contains(sample, "#") {
			assert.NotEqual(t, first, f.setField(field, strings.ReplaceAll(sample, "#", "4")), "changing %s", field)
		}
		require.Equal(t, original, f.setField(field, "null"), "removing %s", field)
	}
}

func TestFields_ChangeForMachineIsReported(t *testing.T) {
	t.Parallel()
	f := newServerFixture(t, state.Worker)
	f.setUpWorker()
	f.settle()
	f.setField("nodeLabels", "{a: b}")
	assert.Contains(t, f.condition(dataCondition), "does not affect this machine")
	f.setField("nodeLabels", "null")
	assert.Equal(t, "True Available", f.condition(dataCondition))
}
