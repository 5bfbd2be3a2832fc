// SPDX-License-Identifier: Apache-2.0

package webhook_test

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/json"
	"io"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	jsonpatch "github.com/evanphx/json-patch/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/backup/jobs"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/endpoint"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/gateway"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/isolation"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/testenv/k0ssamples"
)

const baseSpec = `{"version": "v1.36.3", "externalAddress": "api.example.org", "backup": {"claimName": "a"},
 "restoreFrom": {"claimName": "a", "snapshot": "a.db"}}`

// fieldPaths lists the fields of a type from the provider's API packages.
func fieldPaths(path string, kind reflect.Type) []string {
	for kind.Kind() == reflect.Pointer || kind.Kind() == reflect.Slice {
		kind = kind.Elem()
	}
	ignored := reflect.TypeFor[controlplanev1.PersistenceSpec]()
	own := kind.PkgPath() == ignored.PkgPath() || strings.HasSuffix(kind.PkgPath(), "/shared/backup/api")
	if kind.Kind() != reflect.Struct || !own || kind == ignored {
		return []string{path}
	}
	var paths []string
	for field := range kind.Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		paths = append(paths, fieldPaths(strings.Trim(path+"."+name, "."), field.Type)...)
	}
	return paths
}

func TestFields_AreAllCovered(t *testing.T) {
	t.Parallel()
	assert.ElementsMatch(t, fieldPaths("", reflect.TypeFor[controlplanev1.K0smotronControlPlaneSpec]()),
		slices.Collect(maps.Keys(fieldCases)), "every spec field needs an entry in fieldCases")
	assert.Equal(t, slices.Sorted(maps.Keys(k0ssamples.Sections(t))), slices.Sorted(maps.Keys(configSamples)))
	files, err := filepath.Glob("../*/*_test.go")
	require.NoError(t, err)
	var tests []byte
	for _, file := range files {
		content, err := os.ReadFile(file)
		require.NoError(t, err)
		tests = append(tests, content...)
	}
	for _, tc := range fieldCases {
		assert.True(t, tc.test == "" || bytes.Contains(tests, []byte("func "+tc.test+"(")), "%s does not exist", tc.test)
	}
}

func TestFields_AreValidatedAndTakeEffect(t *testing.T) {
	t.Parallel()
	cases := maps.Clone(fieldCases)
	for section, sample := range configSamples {
		sample.spec, sample.invalid = "k0sConfig: {spec: {"+section+": "+sample.spec+"}}", "[]"
		if section == "storage" {
			sample.spec += ", " + noBackups + "storage: {type: kine, kine: {dataSourceSecretName: a}}"
		}
		cases["k0sConfig."+section] = sample
	}
	for path, tc := range cases {
		t.Run(path, func(t *testing.T) {
			t.Parallel()
			_, err := admit(t, strings.ReplaceAll(tc.spec, "@", tc.invalid))
			top, _, _ := strings.Cut(path, ".")
			// A value of the wrong type fails when the webhook decodes it, with an error that may lack the path.
			if assert.Error(t, err) && !strings.Contains(err.Error(), "parsing time") {
				assert.ErrorContains(t, err, top)
			}
			if tc.test == "" {
				tc.checkEffect(t)
			}
		})
	}
}

// checkEffect sets, changes and removes the field, with the longest Cluster name.
func (tc fieldCase) checkEffect(t *testing.T) {
	t.Helper()
	names := desired.Names{Namespace: env.Namespace(t), Cluster: "1." + strings.Repeat("x", 61)}
	values := []string{cmp.Or(tc.first, "first-value"), cmp.Or(tc.second, "second-value")}
	for _, current := range append(slices.Compact(slices.Clone(values)), "") {
		patch := strings.ReplaceAll(tc.spec, "@", current)
		if current == "" {
			patch = ""
		}
		spec, err := admit(t, patch)
		require.NoError(t, err)
		objects := generate(t, names, spec)
		for _, value := range values {
			var found, want []string
			for name, text := range objects {
				if strings.Contains(text, strings.ReplaceAll(cmp.Or(tc.shown, "@"), "@", value)) {
					found = append(found, name)
				}
			}
			if value == current {
				want = strings.Fields(tc.objects)
			}
			require.ElementsMatch(t, want, found, "objects with %q after setting %q", value, current)
		}
	}
}

// admit sends baseSpec with a merge patch through admission.
func admit(t *testing.T, patch string) (controlplanev1.K0smotronControlPlaneSpec, error) {
	t.Helper()
	testenv.RequireAPIServer(t)
	merged, err := yaml.YAMLToJSON([]byte("{" + patch + "}"))
	require.NoError(t, err)
	merged, err = jsonpatch.MergePatch([]byte(baseSpec), merged)
	require.NoError(t, err)
	raw, typed := object(t, "default", string(merged)), &controlplanev1.K0smotronControlPlane{}
	if err = env.Client.Create(t.Context(), raw, client.DryRunAll); err == nil {
		require.NoError(t, runtime.DefaultUnstructuredConverter.FromUnstructured(raw.Object, typed))
	}
	return typed.Spec, err
}

// generate returns the text of all objects of a spec, as the API server returns them. The Service and the Deployments are
// updated with server-side apply. The other objects have immutable fields, and are created in a dry run.
func generate(t *testing.T, names desired.Names, spec controlplanev1.K0smotronControlPlaneSpec) map[string]string {
	t.Helper()
	names.APIService = spec.Service.Name
	provider, applier := desired.Provider{Image: "manager"}, apply.New(env.Client, "test")
	contents := desired.Contents{}
	for _, reference := range desired.References(spec.ControlPlaneSettings) {
		contents[reference] = desired.Content{Data: map[string][]byte{"a.yaml": []byte("# " + reference.Name)}}
	}
	service := desired.Service(names, spec.ControlPlaneSettings, desired.Endpoint{}, nil)
	require.NoError(t, applier.Apply(t.Context(), nil, service))
	release, err := desired.ReleaseOf(spec.Version, spec.Image, spec.K0sBuild)
	require.NoError(t, err)
	k0s := desired.K0s{
		Names:    names,
		Settings: spec.ControlPlaneSettings,
		Release:  release,
		Prefix:   "/a",
		Endpoint: endpoint.Select(
			endpoint.Input{ExternalAddress: spec.ExternalAddress, Ingress: spec.Ingress, Service: service},
		).Endpoint,
	}
	if spec.Storage.Type == controlplanev1.StorageTypeKine {
		k0s.DataSource, spec.Backup.ClaimName, spec.RestoreFrom.ClaimName = "postgres://host/a", "a", "a"
	}
	k0s.Mounts, err = k0s.MountCopies(contents)
	require.NoError(t, err)
	config, err := k0s.Config()
	require.NoError(t, err)
	revision, err := k0s.Revision(provider, config)
	require.NoError(t, err)
	secret, err := revision.Secret(names)
	require.NoError(t, err)
	deployment, err := desired.Deployment(names, 1, secret)
	require.NoError(t, err)
	etcd := desired.Etcd{Names: names, Settings: spec.Storage.Etcd, Pods: spec.PodSettings}
	set, _, err := etcd.StatefulSet(provider, desired.EtcdMember{})
	require.NoError(t, err)
	set.Annotations = nil // They duplicate the pod template.
	canary := etcd.Canary(set, nil)
	builder := jobs.Builder{
		Names: names, Settings: spec.Jobs, Image: provider.Image, K0s: deployment.Spec.Template, Etcd: set.Spec.Template,
	}
	documents := map[string]any{"k0s.yaml": config.NodeLocal, "ClusterConfig": config.ClusterWide}
	for name, generated := range map[string]client.Object{
		"etcd": set, "claim": etcd.EtcdClaim(0),
		"backup":  builder.Backup(jobs.Backup{ID: "a", Settings: spec.Backup, Dir: "dir", Prefix: "/tiger"}),
		"check":   builder.Check("b", spec.Backup.SnapshotLocation, "dir"),
		"restore": jobs.New(etcd, provider, spec.Jobs).Restore(jobs.Restore{From: spec.RestoreFrom, Now: testenv.Now}),
	} {
		require.NoError(t, applier.Validate(t.Context(), generated))
		documents[name] = generated
	}
	require.NoError(t, applier.Apply(t.Context(), nil, deployment, canary))
	documents["k0s"], documents["canary"], documents["Service"] = deployment, canary, service
	documents["routes"] = gateway.Routes(names, spec.Ingress, service)
	_, documents["proxy"], _ = strings.Cut(string(secret.Data["endpoint.yaml"]), "---")
	documents["policies"] = isolation.NetworkPolicies(names, spec.Isolation, service, provider)

	texts := map[string]string{}
	for name, document := range documents {
		text, err := json.Marshal(document)
		require.NoError(t, err)
		texts[name] = string(text)
	}
	manifests, err := desired.ManifestsSecret(names, spec.Manifests, contents, nil)
	require.NoError(t, err)
	for _, value := range manifests.Data {
		if reader, err := gzip.NewReader(bytes.NewReader(value)); err == nil {
			value, err = io.ReadAll(reader)
			require.NoError(t, err)
		}
		texts["manifests"] += string(value)
	}
	return texts
}
