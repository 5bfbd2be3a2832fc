// SPDX-License-Identifier: Apache-2.0

package desired_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func settingsWith(t *testing.T, patches string) controlplanev1.ControlPlaneSettings {
	t.Helper()
	settings := controlplanev1.ControlPlaneSettings{}
	require.NoError(t, yaml.UnmarshalStrict([]byte("patches:\n"+patches), &settings))
	return settings
}

// Patches written for the StatefulSets of k0sproject's k0smotron must apply to the k0s and etcd pods.
func TestPatches(t *testing.T) {
	t.Parallel()
	const strategic = `
- target: {kind: StatefulSet}
  patch:
    type: strategic
    content: |
      spec: {template: {metadata: {annotations: {policy.example.org/exempt: "true"}}, spec: {nodeSelector: {pool: control-planes}}}}
- target: {kind: Deployment, component: cluster}
  patch: {type: json, content: '[{op: add, path: /spec/template/spec/runtimeClassName, value: gvisor}]'}
- target: {kind: Deployment, component: etcd}
  patch: {type: merge, content: 'spec: {template: {spec: {hostname: data}}}'}
- target: {kind: Service}
  patch: {content: 'spec: {externalTrafficPolicy: Local}'}
`
	settings := settingsWith(t, strategic)
	require.NoError(t, patchError(settings))
	assert.Equal(
		t,
		corev1.ServiceExternalTrafficPolicyLocal,
		desired.Service(tiger, settings, desired.Endpoint{}, nil).Spec.ExternalTrafficPolicy,
	)

	revision, err := desired.K0s{Names: tiger, Settings: settings}.Revision(desired.Provider{}, k0sconfig.Config{})
	require.NoError(t, err)
	set, _, err := desired.Etcd{
		Names: tiger,
		Pods:  settings.PodSettings,
	}.StatefulSet(
		desired.Provider{},
		desired.EtcdMember{},
	)
	require.NoError(t, err)
	for _, template := range []corev1.PodTemplateSpec{revision.Template, set.Spec.Template} {
		assert.Equal(t, "true", template.Annotations["policy.example.org/exempt"])
		assert.Equal(t, map[string]string{"pool": "control-planes"}, template.Spec.NodeSelector)
		assert.Len(t, template.Spec.Containers, 2)
	}
	assert.Equal(t, "gvisor", *revision.Template.Spec.RuntimeClassName)
	assert.Nil(t, set.Spec.Template.Spec.RuntimeClassName)
	assert.Equal(t, "data", set.Spec.Template.Spec.Hostname)
}

func TestCheckPatches_RejectsInvalidPatches(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct{ patch, want string }{
		"InvalidYAML": {`{content: "spec: ["}`, "patches[0].patch.content cannot be applied"},
		"MissingPath": {`{type: json, content: '[{op: remove, path: /spec/no}]'}`, "patches[0].patch.content cannot be applied to a Deployment"},
		"UnknownField": {
			`{type: merge, content: 'spec: {template: {spec: {nodeSelectors: {a: b}}}}'}`, `unknown field "nodeSelectors"`,
		},
		"RemovesK0s":       {`{type: merge, content: 'spec: {template: {spec: {containers: []}}}'}`, "remove the required container k0s"},
		"NoImage":          {`{content: 'spec: {template: {spec: {containers: [{name: typo}]}}}'}`, `"typo" without an image`},
		"Duplicate":        {`{content: 'spec: {template: {spec: {initContainers: [{name: k0s}]}}}'}`, "second container"},
		"ObjectAsMergeKey": {`{content: 'spec: {template: {spec: {containers: [name: {a: 1}, name: {a: 1}]}}}'}`, "cannot be applied"},
		"MalformedDirective": {
			`{content: 'spec: {template: {spec: {$setElementOrder/containers: [[1]], $retainKeys: [{}]}}}'}`, "cannot be applied",
		},
		"NullInTest": {
			`{type: json, content: '[{op: add, path: /a, value: [null]}, {op: test, path: /a, value: [null]}]'}`, "cannot be applied",
		},
		"NoVolume": {
			`{content: 'spec: {template: {spec: {containers: [{name: k0s, volumeMounts: [{name: kmc-a, mountPath: /a}]}]}}}'}`,
			`unknown volume "kmc-a"`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			settings := settingsWith(t, "- target: {kind: Deployment}\n  patch: "+test.patch)
			require.ErrorContains(t, patchError(settings), test.want)
		})
	}
}

func TestRevision_ProviderEnvOverridesDefaults(t *testing.T) {
	t.Parallel()
	own := []corev1.EnvVar{{Name: "GOGC", Value: "100"}, {Name: "GODEBUG", Value: "fips140=on"}}
	revision, err := desired.K0s{Names: tiger}.Revision(desired.Provider{Env: own}, k0sconfig.Config{})
	require.NoError(t, err)
	assert.Equal(t, own, revision.Template.Spec.Containers[0].Env)
}

func TestCheckPatches_LimitsExpansion(t *testing.T) {
	t.Parallel()
	patch := func(patchType, content string) string {
		return fmt.Sprintf("- {target: {kind: Deployment}, patch: {type: %s, content: %q}}\n", patchType, content)
	}
	var doubling strings.Builder
	for i := range 12 {
		fmt.Fprintf(&doubling, "- {op: copy, from: /spec, path: /spec/x%d}\n", i)
	}
	const containers = "/spec/template/spec/containers"
	copies := strings.Repeat("- {op: copy, from: "+containers+"/0, path: "+containers+"/-}\n", 20)
	for want, patches := range map[string]string{
		"accumulated size increase":               patch("json", doubling.String()),
		"the patched object: size limit exceeded": strings.Repeat(patch("json", copies), 32),
		"more than 128 entries":                   patch("strategic", "a: ["+strings.Repeat("{},", 129)+"]"),
		"KiB in total":                            strings.Repeat(patch("merge", "{} #"+strings.Repeat("a", 60_000)), 2),
		"the document expands":                    patch("merge", testenv.YAMLBomb()),
		"the patch: size limit exceeded":          patch("strategic", "a: ["+strings.Repeat("{},", 10_000)+"]"),
	} {
		assert.ErrorContains(t, patchError(settingsWith(t, patches)), want)
	}
}

func patchError(settings controlplanev1.ControlPlaneSettings) error {
	_, err := desired.CheckPatches(tiger, settings)
	return err
}

func TestPatches_TranslateUpstreamNames(t *testing.T) {
	t.Parallel()
	settings := settingsWith(t, `
- target: {kind: StatefulSet, component: control-plane}
  patch:
    content: |
      spec:
        podManagementPolicy: Parallel
        template:
          spec:
            initContainers: [{name: certs-init, image: mirror.example.org/k0s}]
            containers: [{name: controller, env: [{name: TZ, value: Europe/Lisbon}]}]
- target: {kind: StatefulSet}
  patch: {content: 'spec: {template: {spec: {containers: [{name: controller, workingDir: /tmp}]}}}'}
- target: {kind: StatefulSet, component: control-plane}
  patch: {type: json, content: '[{op: test, path: /spec/template/spec/containers/0/name, value: controller}]'}
- target: {kind: Service, component: control-plane}
  patch: {type: merge, content: 'metadata: {annotations: {pool: internal}}'}
- target: {kind: Service, component: monitoring}
  patch: {type: merge, content: 'metadata: {annotations: {pool: other}}'}
`)
	warnings, err := desired.CheckPatches(tiger, settings)
	require.NoError(t, err)
	require.Len(t, warnings, 3)
	assert.Contains(t, warnings[0], "spec.patches[4] has no effect: no Service")
	assert.Contains(t, warnings[1], `spec.patches[0] has no effect on container "certs-init"`)
	assert.Contains(t, warnings[2], "spec.patches[0] has no effect outside spec.template")

	assert.Equal(t, "internal", desired.Service(tiger, settings, desired.Endpoint{}, nil).Annotations["pool"])
	revision, err := desired.K0s{Names: tiger, Settings: settings}.Revision(desired.Provider{}, k0sconfig.Config{})
	require.NoError(t, err)
	pod := revision.Template.Spec
	assert.Len(t, pod.InitContainers, 1)
	require.Len(t, pod.Containers, 2)
	assert.Equal(t, desired.ContainerK0s, pod.Containers[0].Name)
	assert.Equal(t, "/tmp", pod.Containers[0].WorkingDir)
	assert.Contains(t, pod.Containers[0].Env, corev1.EnvVar{Name: "TZ", Value: "Europe/Lisbon"})
}

func TestPersistence_DoesNotTriggerRollout(t *testing.T) {
	t.Parallel()
	k0s := desired.K0s{Names: tiger}
	before, err := k0s.InputsHash()
	require.NoError(t, err)
	k0s.Settings.Persistence = &controlplanev1.PersistenceSpec{Type: new("pvc")}
	after, err := k0s.InputsHash()
	require.NoError(t, err)
	assert.Equal(t, before, after)
}
