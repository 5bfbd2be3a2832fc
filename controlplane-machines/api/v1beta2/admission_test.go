// SPDX-License-Identifier: Apache-2.0

package v1beta2_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// infra is a valid machineTemplate.
const infra = "machineTemplate: {spec: {infrastructureRef: {apiGroup: infrastructure.cluster.x-k8s.io, kind: A, name: a}}}\n"

// minimal is the shortest spec that is accepted.
const minimal = "version: v1.36.3+k0s.2\n" + infra

// machines returns a spec with additional fields in machineTemplate.spec.
func machines(fields string) string {
	return "version: v1.36.3+k0s.2\nmachineTemplate: {spec: {infrastructureRef: " +
		"{apiGroup: infrastructure.cluster.x-k8s.io, kind: A, name: a}, " + fields + "}}\n"
}

type rejection struct{ spec, message string }

// rejections has a case for every validation rule except length limits.
var rejections = map[string]rejection{
	"NoVersion":       {infra, "spec.version: Required value"},
	"VersionNonsense": {"version: latest\n" + infra, "version must be vX.Y.Z, vX.Y.Z+k0s or vX.Y.Z+k0s.N"},
	"VersionOther":    {"version: v1.36.3+k3s1\n" + infra, "version must be vX.Y.Z"},
	"NoReplica":       {minimal + "replicas: 0", "spec.replicas in body should be greater than or equal to 1"},
	"NoMachines":      {"version: v1.36.3+k0s.2", "spec.machineTemplate: Required value"},
	"NoInfrastructure": {
		"version: v1.36.3+k0s.2\nmachineTemplate: {spec: {deletion: {nodeDrainTimeoutSeconds: 1}}}",
		"machineTemplate.spec.infrastructureRef is required",
	},
	"TwoInfrastructures": {
		"version: v1.36.3+k0s.2\nmachineTemplate: {infrastructureRef: {apiVersion: a.example.org/v1beta1, kind: A, name: b}, " +
			"spec: {infrastructureRef: {apiGroup: a.example.org, kind: A, name: a}}}",
		"spec.machineTemplate.infrastructureRef: Invalid value: machineTemplate.infrastructureRef and " +
			"machineTemplate.spec.infrastructureRef refer to different templates",
	},
	"NoGroup": {
		"version: v1.36.3\nmachineTemplate: {infrastructureRef: {kind: A, name: a}}",
		"apiGroup or apiVersion is required",
	},
	"TwoGroups": {
		"version: v1.36.3\nmachineTemplate: {infrastructureRef: {apiGroup: a.org, apiVersion: b.org/v1, kind: A, name: a}}",
		"different API groups",
	},
	"OldReference": {
		"version: v1.36.3+k0s.2\nmachineTemplate: {spec: {infrastructureRef: {kind: A, name: a}}}",
		"infrastructureRef.apiGroup: Required value",
	},
	"StrategyUnknown": {minimal + "updateStrategy: Rolling", "must be Recreate, RecreateDeleteFirst or InPlace"},
	"DeleteFirstAlone": {
		minimal + "updateStrategy: RecreateDeleteFirst",
		"updateStrategy RecreateDeleteFirst requires at least 3 replicas",
	},
	"DeleteFirstTwo": {minimal + "updateStrategy: RecreateDeleteFirst\nreplicas: 2", "requires at least 3 replicas"},
	"NamingNotRandom": {
		minimal + `machineNaming: {template: "{{ .cluster.name }}-a"}`,
		"machineNaming.template must contain {{ .random }} exactly once",
	},
	"NamingTwiceRandom": {
		minimal + `machineNaming: {template: "{{ .random }}-{{ .random }}"}`,
		"machineNaming.template must contain {{ .random }} exactly once",
	},
	"NamingUnknown": {
		minimal + `machineNaming: {template: "{{ .machine.name }}-{{ .random }}"}`,
		"machineNaming.template may contain only lowercase letters",
	},
	"NamingCode": {
		minimal + `machineNaming: {template: "{{ printf .random }}"}`,
		"machineNaming.template may contain only lowercase letters",
	},
	"NamingUpperCase": {
		minimal + `machineNaming: {template: "A-{{ .random }}"}`, "machineNaming.template may contain only lowercase letters",
	},
	"NamingDash": {
		minimal + `machineNaming: {template: "{{ .random }}-"}`,
		"machineNaming.template must not begin or end with a dash",
	},
	"NamingEmpty": {minimal + "machineNaming: {}", "should have at least 1 properties"},
	"KubeconfigLabel": {
		minimal + "kubeconfigSecretMetadata: {labels: {cluster.x-k8s.io/cluster-name: other}}", "domains are reserved",
	},
	"KubeconfigAnnotation": {
		minimal + "kubeconfigSecretMetadata: {annotations: {k0smotron.io/x: z}}", "domain are reserved",
	},
	"GateTwice":  {machines("readinessGates: [{conditionType: A}, {conditionType: A}]"), "Duplicate value"},
	"GateNone":   {machines("readinessGates: []"), "should have at least 1 items"},
	"TaintTwice": {machines("taints: [" + taint + ", " + taint + "]"), "Duplicate value"},
	"TaintEffect": {
		machines("taints: [{key: a, effect: Never, propagation: Always}]"), `supported values: "NoSchedule"`,
	},
	"DrainNegative": {
		machines("deletion: {nodeDrainTimeoutSeconds: -1}"), "should be greater than or equal to 0",
	},
	"ConfigArgument": {
		minimal + `k0sConfigSpec: {args: ["--config=/x"]}`, "--config is set by k0smotron",
	},
	"ConfigFile": {
		minimal + "k0sConfigSpec: {files: [{path: /etc/k0s/k0s.yaml, content: a}]}", "files must not include k0s.yaml",
	},
	"BackupNoLocation": {minimal + "backup: {keep: 1}", "exactly one of claimName and bucket"},
	"BackupURL":        {minimal + `backup: {bucket: {url: "file:///a", secretName: a}}`, "url must be s3://name"},
	"BackupTwoKeys": {
		minimal + `backup: {bucket: {url: "s3://backups", secretName: a}, keySecretName: b}`,
		"keySecretName requires claimName",
	},
	"RestoreFromVolume": {minimal + "restoreFrom: {claimName: a, snapshot: a.db}", "restoreFrom requires bucket"},
	"RestoreFromParent": {
		minimal + `restoreFrom: {bucket: {url: "s3://backups", secretName: a}, snapshot: ../a.db}`,
		"snapshot must be a relative path",
	},
	"ConfigNoDocument": {minimal + "k0sConfigSpec: {k0s: text}", "spec.k0sConfigSpec.k0s"},
	"UnknownField":     {minimal + "nonsense: {}", `unknown field "spec.nonsense"`},
}

const taint = "{key: node-role.kubernetes.io/control-plane, effect: NoSchedule, propagation: Always}"

var accepted = map[string]string{
	"Minimal":       minimal,
	"VersionPlain":  "version: v1.36.3\n" + infra,
	"VersionNoV":    "version: 1.36.3+k0s.2\n" + infra, // The webhook adds it.
	"VersionSuffix": "version: v1.36.3+k0s\n" + infra,
	"VersionOfTag":  "version: v1.36.3-k0s.2\n" + infra,
	"Three":         minimal + "replicas: 3",
	"Two":           minimal + "replicas: 2", // Valid with kine; the webhook checks the storage type.
	"DeleteFirst":   minimal + "replicas: 3\nupdateStrategy: RecreateDeleteFirst",
	"Rollout":       minimal + `rollout: {after: "2026-06-01T12:00:00Z", before: {certificatesExpiryDays: 30}}`,
	"Naming":        minimal + `machineNaming: {template: "{{.cluster.name}}-cp-{{ .random }}-{{ .k0sControlPlane.name }}"}`,
	"Machines": machines("readinessGates: [{conditionType: A}, {conditionType: example.org/B, polarity: Negative}], " +
		"deletion: {nodeDrainTimeoutSeconds: 0, nodeDeletionTimeoutSeconds: 10}, taints: [" + taint + "]"),
	"Kubeconfig": minimal + "kubeconfigSecretMetadata: {labels: {team: zoo}, annotations: {example.org/a: anything at all}}",
	"Config": minimal + "k0sConfigSpec: {k0s: {apiVersion: k0s.k0sproject.io/v1beta1, spec: {any: {thing: 1}}}, " +
		`args: [--enable-worker], preInstalledK0s: true, files: [{path: /etc/a, content: b}]}`,
}

func TestSchema_RejectsInvalidSpecs(t *testing.T) {
	t.Parallel()
	namespace := env.Namespace(t)
	for name, test := range rejections {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			err := env.Client.Create(t.Context(), controlPlane(t, namespace, name, test.spec), strict)
			testenv.AssertRejected(t, err, test.message)
		})
	}
}

func TestSchema_AcceptsValidSpecs(t *testing.T) {
	t.Parallel()
	namespace := env.Namespace(t)
	for name, spec := range accepted {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			require.NoError(t, env.Client.Create(t.Context(), controlPlane(t, namespace, name, spec), strict))
		})
	}
}

func TestSchema_ValidatesUpdates(t *testing.T) {
	t.Parallel()
	namespace := env.Namespace(t)
	version := func(version string) string { return "version: " + version + "\n" + infra }
	cases := map[string]struct{ before, after, message string }{
		"Patch":     {before: version("v1.36.3+k0s.2"), after: version("v1.36.4")},
		"PatchBack": {before: version("v1.36.3+k0s.2"), after: version("v1.36.2+k0s.0")},
		"MinorUp":   {before: version("v1.35.7+k0s.0"), after: version("v1.36.3+k0s.2")},
		"Replicas":  {before: minimal, after: minimal + "replicas: 3"},
		"Strategy":  {before: minimal + "replicas: 3", after: minimal + "replicas: 3\nupdateStrategy: RecreateDeleteFirst"},
		"Shrink": {
			minimal + "replicas: 3\nupdateStrategy: RecreateDeleteFirst",
			minimal + "updateStrategy: RecreateDeleteFirst",
			"use Recreate",
		},
		"ShrinkAgain": {before: minimal + "replicas: 3\nupdateStrategy: RecreateDeleteFirst", after: minimal},
		"Template": {
			before: minimal,
			after:  "version: v1.36.3+k0s.2\nmachineTemplate: {spec: {infrastructureRef: {apiGroup: b.example.org, kind: B, name: b}}}",
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			object := controlPlane(t, namespace, name, tc.before)
			require.NoError(t, env.Client.Create(t.Context(), object, strict))
			object.Object["spec"] = parse(t, tc.after)
			err := env.Client.Update(t.Context(), object, strict)
			if tc.message == "" {
				require.NoError(t, err)
				return
			}
			testenv.AssertRejected(t, err, tc.message)
		})
	}
}

func TestSchema_EveryRuleIsTested(t *testing.T) {
	t.Parallel()
	triggered := strings.Builder{}
	namespace := env.Namespace(t)
	for name, test := range rejections {
		if err := env.Client.Create(t.Context(), controlPlane(t, namespace, name, test.spec), strict); err != nil {
			triggered.WriteString(err.Error())
		}
	}
	full := *definition(t, controlPlanes).Spec.Versions[0].Schema.OpenAPIV3Schema
	spec := full.Properties["spec"]
	// The bootstrap provider tests the rules of its own types.
	others := []string{"k0sConfigSpec", "kubeconfigSecretMetadata"}
	for _, message := range messages(spec, others...) {
		assert.Contains(t, triggered.String(), message)
	}
}

func messages(schema apiextensionsv1.JSONSchemaProps, without ...string) []string {
	var all []string
	for _, rule := range schema.XValidations {
		all = append(all, rule.Message)
	}
	for _, name := range slices.Sorted(maps.Keys(schema.Properties)) {
		if !slices.Contains(without, name) {
			all = append(all, messages(schema.Properties[name])...)
		}
	}
	return all
}

func TestSchema_PersistsDefaults(t *testing.T) {
	t.Parallel()
	object := controlPlane(t, env.Namespace(t), "stored", minimal)
	require.NoError(t, env.Client.Create(t.Context(), object, strict))
	spec := object.Object["spec"].(map[string]any)
	assert.Equal(t, "Recreate", spec["updateStrategy"])
	assert.Equal(t, int64(1), spec["replicas"])
}

func TestSchema_RepeatedApplyIsNoOp(t *testing.T) {
	t.Parallel()
	manifest := controlPlane(t, env.Namespace(t), "topology", minimal)
	apply := func() *unstructured.Unstructured {
		written := manifest.DeepCopy()
		require.NoError(t, env.Client.Apply(t.Context(), client.ApplyConfigurationFromUnstructured(written),
			client.FieldOwner("capi-topology"), client.ForceOwnership))
		return written
	}
	first := apply()
	for _, entry := range first.GetManagedFields() {
		assert.NotContains(t, entry.FieldsV1.GetRawString(), "f:updateStrategy", "defaulted fields have no owner")
		assert.NotContains(t, entry.FieldsV1.GetRawString(), "f:replicas")
	}
	assert.Equal(t, first.Object, apply().Object)
}

func TestSchema_ValidatesScaleSubresource(t *testing.T) {
	t.Parallel()
	created := controlPlane(t, env.Namespace(t), "scaled", minimal+"replicas: 3\nupdateStrategy: RecreateDeleteFirst")
	require.NoError(t, env.Client.Create(t.Context(), created, strict))
	object := &controlplanev1.K0sControlPlane{}
	require.NoError(t, env.Client.Get(t.Context(), client.ObjectKeyFromObject(created), object))
	scale := &autoscalingv1.Scale{}
	require.NoError(t, env.Client.SubResource("scale").Get(t.Context(), object, scale))
	assert.Equal(t, int32(3), scale.Spec.Replicas)
	scale.Spec.Replicas = 5
	require.NoError(t, env.Client.SubResource("scale").Update(t.Context(), object, client.WithSubResourceBody(scale)))
	scale.Spec.Replicas = 1
	err := env.Client.SubResource("scale").Update(t.Context(), object, client.WithSubResourceBody(scale))
	testenv.AssertRejected(t, err, "requires at least 3 replicas")
}

func TestSchema_ValidatesTemplateWithoutDefaulting(t *testing.T) {
	t.Parallel()
	namespace := env.Namespace(t)
	cases := map[string]rejection{
		"Empty":       {spec: "{}"},
		"DeleteFirst": {spec: "{updateStrategy: RecreateDeleteFirst}"},
		"Settings": {
			spec: "{machineTemplate: {metadata: {labels: {a: b}}, spec: {taints: [" + taint + "]}}, k0sConfigSpec: {args: [--debug]}}",
		},
		"InPlace":        {spec: "{updateStrategy: InPlace, inPlaceUpdate: {stageTimeoutSeconds: 60}}"},
		"Naming":         {"{machineNaming: {template: a}}", "exactly once"},
		"Version":        {spec: "{version: v1.36.3}"},
		"Replicas":       {"{replicas: 3}", "unknown field"},
		"Infrastructure": {"{machineTemplate: {spec: {infrastructureRef: {name: a}}}}", "unknown field"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			spec := "template: {metadata: {labels: {a: b}}, spec: " + tc.spec + "}"
			template := object(t, "K0sControlPlaneTemplate", namespace, name, spec)
			err := env.Client.Create(t.Context(), template, strict)
			if tc.message != "" {
				testenv.AssertRejected(t, err, tc.message)
				return
			}
			require.NoError(t, err)
			stored, err := yaml.Marshal(template.Object["spec"])
			require.NoError(t, err)
			assert.YAMLEq(t, spec, string(stored))
		})
	}
}

// strict rejects unknown fields, as kubectl does.
var strict = client.FieldValidation("Strict")

func controlPlane(t *testing.T, namespace, name, spec string) *unstructured.Unstructured {
	t.Helper()
	return object(t, "K0sControlPlane", namespace, name, spec)
}

func object(t *testing.T, kind, namespace, name, spec string) *unstructured.Unstructured {
	t.Helper()
	u := &unstructured.Unstructured{Object: map[string]any{"spec": parse(t, spec)}}
	u.SetGroupVersionKind(controlplanev1.GroupVersion.WithKind(kind))
	u.SetNamespace(namespace)
	u.SetName(strings.ToLower(name))
	return u
}

func parse(t *testing.T, spec string) map[string]any {
	t.Helper()
	var content map[string]any
	require.NoError(t, yaml.Unmarshal([]byte(spec), &content))
	return content
}
