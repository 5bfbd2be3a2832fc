// SPDX-License-Identifier: Apache-2.0

package inplace_test

import (
	"cmp"
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	hooksv1 "sigs.k8s.io/cluster-api/api/runtime/hooks/v1alpha1"

	"github.com/k0smotron/k0smotron/shared/jointoken"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func (f *fixture) canUpdate(version, kind, spec string) *hooksv1.CanUpdateMachineSetResponse {
	objects := func(version, spec string) string {
		return `{machineSet: {metadata: {namespace: ns, name: a}, spec: {clusterName: a, template: {spec: ` +
			machineSpec(
				version,
				cmp.Or(kind, "K0sWorkerConfigTemplate"),
			) + `}}}, bootstrapConfigTemplate: ` + inTemplate(spec) + `}`
	}
	request := toJSON(f.t, `{current: `+objects(oldVersion, mirror("a"))+`, desired: `+objects(version, spec)+`}`)
	response := &hooksv1.CanUpdateMachineSetResponse{}
	f.call("canupdatemachineset/can-update", json.RawMessage(request), response)
	return response
}

func TestCanUpdateMachineSet(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		version, templateKind, spec, kind, patch string
		inPlace                                  bool
	}{
		"Minor":           {inPlace: true},
		"Build":           {version: oldVersion, spec: "{k0sBuild: 1}", inPlace: true},
		"RenamedTemplate": {version: oldVersion, spec: mirror("a"), inPlace: true},
		"OtherProvider":   {templateKind: "KubeadmConfigTemplate"},
		"OtherField":      {spec: "{args: [--debug]}"},
		"NoChecksum":      {spec: "{downloadURL: 'http://m'}", inPlace: true},
		"Preinstalled":    {spec: "{preInstalledK0s: true}"},
		"Revert":          {version: oldVersion, inPlace: true},
		"FalseNodeInfo":   {kind: "Machine", patch: "{status: {nodeInfo: {kubeletVersion: x, architecture: x}}}", inPlace: true},
		"SkippedMinor":    {version: "v1.38.0"},
		"NoOptIn":         {kind: "K0smotronControlPlane", patch: "{spec: {workerUpdateStrategy: Recreate}}"},
		"OtherPlane":      {kind: "Cluster", patch: "{spec: {controlPlaneRef: {kind: Other}}}"},
		"EditedTemplate":  {kind: "K0sWorkerConfig", patch: "{spec: {args: [--debug]}}"},
		"MinorDowngrade":  {version: oldVersion, kind: "Machine", patch: "{status: {nodeInfo: {kubeletVersion: v1.36.3+k0s}}}"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f, version := newFixture(t), cmp.Or(test.version, newVersion)
			if test.kind != "" {
				f.patch(test.kind, test.patch)
			}
			response := f.canUpdate(version, test.templateKind, cmp.Or(test.spec, mirror("b")))
			require.Equal(t, hooksv1.ResponseStatusSuccess, response.Status)
			var patch []map[string]string
			require.NoError(t, json.Unmarshal(response.MachineSetPatch.Patch, &patch))
			assert.Equal(t, test.inPlace, patch[0]["value"] == version)
			assert.Equal(t, test.inPlace, response.BootstrapConfigTemplatePatch.IsDefined())
		})
	}
}

// Cluster API would cache a rejection and replace the Machines.
func TestCanUpdateMachineSet_FailsDuringIncompleteRestore(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"Cluster", "K0smotronControlPlane", "K0sWorkerConfig"} {
		f := newFixture(t)
		require.NoError(t, f.management.Delete(t.Context(), f.objects[kind]))
		assert.Equal(t, hooksv1.ResponseStatusFailure, f.canUpdate(newVersion, "", mirror("b")).Status, kind)
	}
}

func TestUpdateMachine_ForgedRequestHasNoEffect(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.patch("Machine", `{metadata: {annotations: null}}`)
	forged := map[string]any{"desired": map[string]any{"machine": newFixture(t).objects["Machine"]}}
	f.call("updatemachine/update", forged, &hooksv1.UpdateMachineResponse{})
	f.after(0)
	f.requireNoAttempt()
}

func TestCanUpdateMachineSet_ReplacesOnlyIfNoMachineHasJoined(t *testing.T) {
	t.Parallel()
	const provisioned = `{spec: {providerID: "test://a"}, status: null}`
	for name, test := range map[string]struct {
		patch                      string
		token, joinedPeer, inPlace bool
	}{
		"NotProvisioned":     {patch: `{status: null}`},
		"NotJoined":          {patch: provisioned, token: true},
		"Moved":              {patch: provisioned, inPlace: true},
		"TokenNotYetRevoked": {patch: `{}`, token: true, inPlace: true},
		"Mixed":              {patch: provisioned, token: true, joinedPeer: true, inPlace: true},
		"NotYetAdopted":      {patch: `{metadata: {ownerReferences: null}, status: null}`, inPlace: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t)
			if test.joinedPeer {
				peer := f.objects["Machine"].DeepCopy()
				peer.SetName("b")
				peer.SetResourceVersion("")
				require.NoError(t, f.management.Create(t.Context(), peer))
			}
			if test.token {
				token := testenv.Secret(key.Namespace, jointoken.RecordName(key.Name), nil)
				require.NoError(t, f.management.Create(t.Context(), token))
			}
			f.patch("Machine", test.patch)
			response := f.canUpdate(newVersion, "", mirror("b"))
			require.Equal(t, hooksv1.ResponseStatusSuccess, response.Status)
			assert.Equal(t, test.inPlace, response.BootstrapConfigTemplatePatch.IsDefined())
		})
	}
}
