// SPDX-License-Identifier: Apache-2.0

package autopilot_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/k0smotron/k0smotron/shared/autopilot"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
	"github.com/k0smotron/k0smotron/shared/testenv/k0scluster"
)

const planID = autopilot.IDPrefix + "1"

var (
	checksum = strings.Repeat("a", 64)
	worker   = autopilot.Target{Role: autopilot.Workers, Name: "node"}
)

func binary(t *testing.T) autopilot.Binary {
	t.Helper()
	version, err := k0sversion.Parse("v1.36.3-k0s.2")
	require.NoError(t, err)
	return autopilot.Binary{Version: version, Arch: "arm64", URL: "https://mirror/k0s", SHA256: checksum}
}

func TestNewPlan_RoundTrip(t *testing.T) {
	cluster := k0scluster.InMemory()
	plan, err := autopilot.ReadPlan(t.Context(), cluster)
	require.NoError(t, err)
	assert.Zero(t, plan)

	object, err := autopilot.NewPlan(planID, worker, binary(t))
	require.NoError(t, err)
	spec, err := yaml.Marshal(object.Object["spec"])
	require.NoError(t, err)
	assert.YAMLEq(t, `{id: k0smotron-1, timestamp: now, commands: [{k0supdate: {version: v1.36.3+k0s.2,
		platforms: {linux-arm64: {url: "https://mirror/k0s", sha256: `+checksum+`}},
		targets: {workers: {discovery: {static: {nodes: [node]}}}}}}]}`, string(spec))

	object.SetUID("uid")
	require.NoError(t, cluster.Create(t.Context(), object))
	plan, err = autopilot.ReadPlan(t.Context(), cluster)
	require.NoError(t, err)
	assert.Equal(t, autopilot.Plan{Exists: true, UID: "uid", ID: planID, Target: worker}, plan)
	assert.False(t, plan.Foreign())
	assert.Equal(t, plan.UID, plan.Object().GetUID())
}

func TestNewPlan_RejectsIncompleteBinary(t *testing.T) {
	for message, change := range map[string]func(*autopilot.Binary){
		"downloadOptions.checksums": func(b *autopilot.Binary) { b.SHA256 = "" },
		"SHA-256":                   func(b *autopilot.Binary) { b.SHA256 = "abcd" },
		"kubernetes.io/arch":        func(b *autopilot.Binary) { b.Arch = "../other" },
		"URL":                       func(b *autopilot.Binary) { b.URL = "" },
	} {
		incomplete := binary(t)
		change(&incomplete)
		_, err := autopilot.NewPlan(planID, worker, incomplete)
		assert.ErrorContains(t, err, message)
	}
}

func TestParsePlan_ToleratesUntrustedContent(t *testing.T) {
	object := &unstructured.Unstructured{Object: map[string]any{
		"spec": map[string]any{"id": true, "commands": []any{"text"}},
		"status": map[string]any{
			"state": "Warning", "commands": []any{map[string]any{"description": strings.Repeat("\x1b[2J\n", 9999)}},
		},
	}}
	object.SetLabels(map[string]string{autopilot.OwnerLabel: "workers"})
	plan := autopilot.ParsePlan(object)
	assert.True(t, plan.Foreign())
	assert.True(t, plan.Failed())
	assert.NotContains(t, plan.Description, "\x1b")
	assert.Less(t, len(plan.Description), 2000)
}

func TestFindUpdateConfig(t *testing.T) {
	cluster := k0scluster.InMemory()
	name, err := autopilot.FindUpdateConfig(t.Context(), cluster)
	require.NoError(t, err)
	assert.Empty(t, name)
	require.NoError(t, cluster.Create(t.Context(), k0scluster.Empty(k0scluster.UpdateConfigKind, "nightly")))
	name, err = autopilot.FindUpdateConfig(t.Context(), cluster)
	require.NoError(t, err)
	assert.Equal(t, "nightly", name)
}
