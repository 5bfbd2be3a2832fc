// SPDX-License-Identifier: Apache-2.0

package webhook_test

import (
	"encoding/json"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/yaml"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/backup"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/restore"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/webhook"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/testenv/k0ssamples"
)

type fieldCase struct {
	// Effects are the expected effects of setting, changing and removing the field.
	Effects []string `json:"effects"`
	Valid   []any    `json:"valid"`
	Invalid []any    `json:"invalid"`
	// Requires contains other fields that must be set together with this one.
	Requires map[string]any `json:"requires"`
}

// spec returns a minimal spec with the field set to value, unless value is nil.
func (c fieldCase) spec(t *testing.T, path string, value any) map[string]any {
	t.Helper()
	var spec map[string]any
	require.NoError(t, yaml.Unmarshal([]byte(minimal+"replicas: 3"), &spec))
	if value == nil {
		return spec
	}
	for other, required := range c.Requires {
		require.NoError(t, unstructured.SetNestedField(spec, required, strings.Split(other, ".")...))
	}
	require.NoError(t, unstructured.SetNestedField(spec, value, strings.Split(path, ".")...))
	return spec
}

func (c fieldCase) run(t *testing.T, path string) {
	t.Helper()
	require.NotEmpty(t, c.Invalid)
	for _, value := range c.Invalid {
		_, err := createKind(t, "K0sControlPlane", c.spec(t, path, value))
		assert.ErrorContains(t, err, path[strings.LastIndex(path, ".")+1:], "%v", value)
	}
	admit := func(value any) desired.Params {
		object, err := createKind(t, "K0sControlPlane", c.spec(t, path, value))
		require.NoError(t, err)
		p := desired.Params{Cluster: testenv.Cluster("default", testenv.Initialized("192.0.2.10", 6443))}
		convert(t, object.Object, &p.ControlPlane)
		p.ControlPlane.Name, p.ControlPlane.UID = "tiger", ""
		return p
	}
	before := admit(nil)
	for _, value := range append(c.Valid, nil) {
		after, want := admit(value), c.Effects
		if value == nil && strings.HasPrefix(path, "rollout.") {
			want = nil // Removing a trigger starts no rollout.
		}
		if c.Requires == nil { // The only requirement is an immutable storage type.
			_, err := webhook.ControlPlane{}.ValidateUpdate(t.Context(), before.ControlPlane, after.ControlPlane)
			assert.NoError(t, err)
		}
		assert.ElementsMatch(t, want, effects(t, before, after), "changing the value to %v", value)
		before = after
	}
}

// effects returns the effects of a spec change on a control plane whose Machine is eleven months old.
func effects(t *testing.T, before, after desired.Params) []string {
	t.Helper()
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	hash, err := desired.InputsHash(desired.ConfigSpec(before.ControlPlane))
	require.NoError(t, err)
	machine := desired.Machine(before, desired.MachineOptions{Name: "m1"}, hash)
	machine.CreationTimestamp = metav1.NewTime(now.AddDate(0, -11, 0))
	ref, infrastructure := before.ControlPlane.Spec.MachineTemplate.Spec.InfrastructureRef, &unstructured.Unstructured{}
	infrastructure.SetAnnotations(map[string]string{
		clusterv1.TemplateClonedFromNameAnnotation:      ref.Name,
		clusterv1.TemplateClonedFromGroupKindAnnotation: ref.GroupKind().String(),
	})
	render := func(p desired.Params) map[string][]any {
		configuration, err := desired.NewConfiguration(p)
		require.NoError(t, err)
		config, err := desired.ControllerConfig(
			p,
			desired.MachineName(p, "x"),
			bootstrapv1.ControllerRoleJoining,
			configuration,
		)
		require.NoError(t, err)
		s, _ := state.Build(state.Objects{Now: now, ControlPlane: p.ControlPlane, Cluster: p.Cluster}, state.History{})
		job, err := (&backup.Source{Params: p}).ForRuns().Job(catalog.Run{Backup: "a"})
		require.NoError(t, err)
		step := restore.Decide(restore.Input{Params: p, State: &state.State{}, Record: restore.Record{UID: "secret"}})
		return map[string][]any{
			"Restore":       {step.Record.Current},
			"Jobs":          {job},
			"NewMachines":   {config, desired.Machine(p, desired.MachineOptions{}, "").Spec.InfrastructureRef},
			"Encryption":    {state.Objects{ControlPlane: p.ControlPlane, Cluster: p.Cluster}.EncryptionInput(nil).Generation},
			"InPlace":       {desired.MachineInPlace(p, machine), desired.KubeconfigMetadata(p)},
			"ClusterConfig": {configuration.ClusterWide},
			"Decisions":     {s.Replicas, s.Strategy, s.Remediation, s.Updates.StageTimeout},
		}
	}
	var found []string
	previous := render(before)
	for effect, current := range render(after) {
		if !reflect.DeepEqual(previous[effect], current) {
			found = append(found, effect)
		}
	}
	outdated, err := desired.Compare(after, now, desired.SpecDigest{}).OutdatedReasons(machine, infrastructure)
	require.NoError(t, err)
	if len(outdated) > 0 {
		found = append(found, "Rollout")
	}
	return found
}

// uncovered returns the fields of a type for which neither the field nor a parent has a case.
func uncovered(cases map[string]fieldCase, path string, of reflect.Type) []string {
	if _, found := cases[path]; found {
		return nil
	}
	if of.Kind() != reflect.Struct {
		return []string{path}
	}
	var missing []string
	for field := range of.Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		missing = append(missing, uncovered(cases, strings.Trim(path+"."+name, "."), field.Type)...)
	}
	return missing
}

func TestEveryField(t *testing.T) {
	t.Parallel()
	content, err := os.ReadFile("testdata/fields.yaml")
	require.NoError(t, err)
	var cases map[string]fieldCase
	require.NoError(t, yaml.UnmarshalStrict(content, &cases))
	assert.Empty(t, uncovered(cases, "", reflect.TypeFor[controlplanev1.K0sControlPlaneSpec]()))
	for path, c := range cases {
		t.Run(path, func(t *testing.T) { c.run(t, path) })
	}
}

func TestEveryK0sSection(t *testing.T) {
	t.Parallel()
	for name, section := range k0ssamples.Sections(t) {
		c := fieldCase{Effects: []string{"NewMachines"}, Valid: section.Valid, Invalid: section.Invalid[:1]}
		if section.NodeLocal {
			c.Effects = append(c.Effects, "Rollout")
		}
		if section.ClusterWide {
			c.Effects = append(c.Effects, "ClusterConfig")
		}
		t.Run(name, func(t *testing.T) { c.run(t, "k0sConfigSpec.k0s.spec."+name) })
	}
}

// The controller advises removing a CIDR that contradicts the Cluster, so admission must allow that.
func TestValidateUpdate_AllowsCorrectionBeforeFirstMachine(t *testing.T) {
	t.Parallel()
	before := controlPlane("v1.36.3", `{"spec":{"network":{"podCIDR":"10.1.0.0/16"}}}`, 1)
	for machines, want := range [][]string{nil, {"podCIDR"}} {
		before.Status.Replicas = new(int32(machines))
		_, err := webhook.ControlPlane{}.ValidateUpdate(t.Context(), before, controlPlane("v1.36.3", "", 1))
		check(t, err, want)
	}
}

func TestValidateUpdate_WarnsAboutPinnedBinary(t *testing.T) {
	t.Parallel()
	for source, want := range map[string]int{
		`{}`: 0, `{"downloadURL":"https://a/{version}"}`: 0, `{"downloadURL":"https://a/k0s"}`: 1,
		`{"preInstalledK0s":true}`: 1, `{"downloadOptions":{"checksums":[{"arch":"arm"}]}}`: 1,
	} {
		before := controlPlane("v1.36.3", "", 1)
		require.NoError(t, json.Unmarshal([]byte(source), &before.Spec.K0sConfigSpec))
		after := before.DeepCopy()
		after.Spec.Version = "v1.36.4"
		warnings, err := webhook.ControlPlane{}.ValidateUpdate(t.Context(), before, after)
		require.NoError(t, err)
		assert.Len(t, warnings, want, source)
	}
}

func TestValidateUpdate_RejectsRestoreFromAfterInitialization(t *testing.T) {
	t.Parallel()
	before := controlPlane("v1.36.3", "", 1)
	before.Status.Initialization.ControlPlaneInitialized = new(true)
	after := before.DeepCopy()
	after.Spec.RestoreFrom.Snapshot = "a.db"
	_, err := webhook.ControlPlane{}.ValidateUpdate(t.Context(), before, after)
	check(t, err, []string{"create a K0sRestore instead"})
	_, err = webhook.ControlPlane{}.ValidateUpdate(t.Context(), after, before)
	require.NoError(t, err)
}
