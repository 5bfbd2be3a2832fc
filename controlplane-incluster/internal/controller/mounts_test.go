// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"bytes"
	"compress/gzip"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
)

// specYAML sets the spec fields that a YAML document contains.
func specYAML(t *testing.T, document string) func(*controlplanev1.K0smotronControlPlane) {
	t.Helper()
	return func(c *controlplanev1.K0smotronControlPlane) {
		require.NoError(t, yaml.UnmarshalStrict([]byte(document), &c.Spec))
	}
}

// source creates or replaces a user's Secret or ConfigMap.
func (f *fixture) source(kind, name, key, value string) client.Object {
	f.t.Helper()
	meta := metav1.ObjectMeta{Namespace: f.namespace, Name: name}
	var object client.Object = &corev1.ConfigMap{ObjectMeta: meta, Data: map[string]string{key: value}}
	if kind == desired.KindSecret {
		object = &corev1.Secret{ObjectMeta: meta, Data: map[string][]byte{key: []byte(value)}}
	}
	if err := env.Client.Update(f.t.Context(), object); err != nil {
		require.NoError(f.t, env.Client.Create(f.t.Context(), object))
	}
	return object
}

// mounted returns the content that a new pod with this spec gets for the key "file" of the first mount.
func (f *fixture) mounted(pod corev1.PodSpec) string {
	f.t.Helper()
	for _, volume := range pod.Volumes {
		if volume.Name == "mount-0" {
			return string(get(f, volume.Secret.SecretName, &corev1.Secret{}).Data["file"])
		}
	}
	return ""
}

func (f *fixture) k0sPodSpec() corev1.PodSpec { return f.deployment().Spec.Template.Spec }

func (f *fixture) configurationProblem() string {
	f.t.Helper()
	f.reconcile()
	return f.condition(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionFalse).Message
}

var mountOfKind = map[string]string{
	desired.KindConfigMap: "mounts: [{path: /etc/a, configMap: {name: a}}]",
	desired.KindSecret:    "mounts: [{path: /etc/a, secret: {secretName: a}}]",
}

func TestMounts_EditRollsOutAndKeepsPreviousRevision(t *testing.T) {
	t.Parallel()
	for kind, spec := range mountOfKind {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, specYAML(t, spec))
			f.source(kind, "a", "file", "first")
			serving := f.available().k0sPodSpec()

			f.source(kind, "a", "file", "typo")
			f.reconcile()
			f.runPod("next", corev1.ConditionFalse)
			require.NoError(t, env.Client.Delete(t.Context(), get(f, f.podName(), &corev1.Pod{})))
			f.reconcile()
			assert.Equal(t, "typo", f.mounted(f.k0sPodSpec()))
			assert.Equal(t, "first", f.mounted(serving), "the replacement of the deleted pod must be able to start")

			source := f.source(kind, "a", "file", "")
			f.reconcile()
			f.runPod("next", corev1.ConditionTrue)
			f.reconcile()
			copies := &corev1.SecretList{}
			require.NoError(t, env.Client.List(t.Context(), copies, inNamespace(f),
				client.MatchingLabels(f.names().Selector(desired.RoleMount))))
			require.Len(t, copies.Items, 1)
			assert.Contains(t, copies.Items[0].Data, "file")
			versions := f.versions()
			f.reconcile()
			assert.Equal(t, versions, f.versions())

			serving = f.k0sPodSpec()
			require.NoError(t, env.Client.Delete(t.Context(), source))
			assert.Contains(t, f.configurationProblem(), "spec.mounts[0]: "+kind+" a does not exist")
			assert.Equal(t, serving, f.k0sPodSpec())
			env.Get(t, &copies.Items[0])
		})
	}
}

func TestMounts_InPlaceDoesNotRollOut(t *testing.T) {
	t.Parallel()
	f := newFixture(t, specYAML(t, "mounts: [{path: /etc/a, secret: {secretName: a}, updatePolicy: InPlace}]"))
	f.source(desired.KindSecret, "a", "file", "first")
	serving := f.available().k0sPodSpec()
	f.source(desired.KindSecret, "a", "file", "second")
	f.reconcile()
	assert.Equal(t, serving, f.k0sPodSpec())
	assert.Equal(t, "second", f.mounted(serving))
}

func TestMounts_WatchTriggersRollout(t *testing.T) {
	t.Parallel()
	f := newFixture(t, specYAML(t, mountOfKind[desired.KindConfigMap]))
	f.source(desired.KindConfigMap, "a", "file", "first")
	f.start()
	f.bringUp()
	time.Sleep(3 * time.Second) // Let pending reconciles finish.
	f.source(desired.KindConfigMap, "a", "file", "second")
	f.waitForCondition(controlplanev1.RollingOutCondition, metav1.ConditionTrue, 20*time.Second)
}

func TestCredentials_AreNeverRolledBack(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		change string
		newPod corev1.PodCondition
	}{
		"FailedRollout":  {change: "version: v1.37.0+k0s.0"},
		"InvalidSpec":    {change: "k0sConfig: {spec: {api: {externalAddress: elsewhere.example.org}}}"},
		"PartialRollout": {newPod: corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionTrue}},
		"Unschedulable":  {newPod: corev1.PodCondition{Type: corev1.PodScheduled, Status: corev1.ConditionFalse}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, kine, specYAML(t, mountOfKind[desired.KindSecret]))
			rotate := func(value string) {
				f.source(desired.KindSecret, "a", "file", value)
				f.source(desired.KindSecret, "database", controlplanev1.KineDataSourceKey,
					"postgres://user:"+value+"@database/"+f.namespace)
			}
			assertRotated := func(pod corev1.PodSpec) {
				assert.Equal(t, "rotated", f.mounted(pod))
				assert.Contains(t, string(get(f, desired.RevisionName(pod), &corev1.Secret{}).Data["k0s.yaml"]), ":rotated@")
			}
			rotate("revoked")
			f.bringUpWithoutEtcd()
			serving, spec := f.k0sPodSpec(), f.controlPlane.Spec.DeepCopy()
			f.change(specYAML(t, tc.change))
			f.reconcile()
			rotate("rotated")
			f.reconcile()
			if tc.newPod.Type != "" {
				f.runPod("next", corev1.ConditionFalse)
				pod := get(f, "next", &corev1.Pod{})
				env.ChangeStatus(t, pod, func() { pod.Status.Conditions = []corev1.PodCondition{tc.newPod} })
				f.reconcile()
			}
			assertRotated(serving)
			assertRotated(f.k0sPodSpec())

			f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec = *spec })
			f.reconcile()
			assertRotated(serving)
			assertRotated(f.k0sPodSpec())
			versions := f.versions()
			f.reconcile()
			assert.Equal(t, versions, f.versions())
		})
	}
}

func TestManifests_ChangeWithoutRollout(t *testing.T) {
	t.Parallel()
	const namespace = "apiVersion: v1\nkind: Namespace\nmetadata:\n  name: "
	f := newFixture(t).available()
	serving := f.k0sPodSpec()
	published := func() string {
		f.reconcile()
		reader, err := gzip.NewReader(bytes.NewReader(get(f, f.names().Manifests(), &corev1.Secret{}).Data["a.gz"]))
		require.NoError(t, err)
		text, err := io.ReadAll(reader)
		require.NoError(t, err)
		return string(text)
	}
	f.change(specYAML(t, "manifests: [{name: a, configMap: {name: a}}]"))
	assert.Contains(t, f.configurationProblem(), "ConfigMap a does not exist")
	f.source(desired.KindConfigMap, "a", "a.yaml", "# A comment.\n---\n"+namespace+"first")
	assert.Contains(t, published(), "first")
	f.source(desired.KindConfigMap, "a", "a.yml", namespace+"second")
	assert.Contains(t, published(), "second")

	f.source(desired.KindConfigMap, "a", "a.yaml", namespace+"[")
	assert.Contains(t, f.configurationProblem(), "document 1 in key a.yaml")
	source := f.source(desired.KindConfigMap, "a", "a.txt", namespace+"third")
	assert.Contains(t, f.configurationProblem(), "no file named *.yaml")
	require.NoError(t, env.Client.Delete(t.Context(), source))
	assert.Contains(t, published(), "second", "a missing source must not delete objects")

	f.change(specYAML(t, "{replicas: 0, manifests: null}"))
	f.reconcile()
	assert.Equal(t, map[string][]byte{"index": []byte("\n")}, get(f, f.names().Manifests(), &corev1.Secret{}).Data)
	assert.Equal(t, serving, f.k0sPodSpec())
}
