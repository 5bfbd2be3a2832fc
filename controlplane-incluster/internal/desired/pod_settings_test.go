// SPDX-License-Identifier: Apache-2.0

package desired_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/yaml"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/backup/jobs"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// allPods renders every kind of pod for a spec.
func allPods(t *testing.T, spec string, env ...corev1.EnvVar) map[string]corev1.PodTemplateSpec {
	t.Helper()
	settings, installation := controlplanev1.ControlPlaneSettings{}, desired.Provider{Env: env}
	require.NoError(t, yaml.UnmarshalStrict([]byte(spec), &settings))
	settings.Backup.Bucket.URL = "s3://a"
	revision, err := desired.K0s{Names: tiger, Settings: settings}.Revision(installation, k0sconfig.Config{})
	require.NoError(t, err)
	etcd := desired.Etcd{Names: tiger, Pods: settings.PodSettings}
	set, _, err := etcd.StatefulSet(installation, desired.EtcdMember{})
	require.NoError(t, err)
	builder := jobs.Builder{
		Names:    tiger,
		Settings: settings.Jobs,
		K0s:      revision.Template,
		Etcd:     set.Spec.Template,
	}
	from := controlplanev1.RestoreFromSpec{SnapshotLocation: settings.Backup.SnapshotLocation}
	return map[string]corev1.PodTemplateSpec{
		"k0s":    revision.Template,
		"etcd":   set.Spec.Template,
		"canary": etcd.Canary(set, nil).Spec.Template,
		"backup": builder.Backup(
			jobs.Backup{ID: "a", Settings: settings.Backup, Dir: "dir", Prefix: "/tiger"},
		).Spec.Template,
		"check":   builder.Check("a", settings.Backup.SnapshotLocation, "dir").Spec.Template,
		"restore": jobs.New(etcd, installation, settings.Jobs).Restore(jobs.Restore{From: from}).Spec.Template,
	}
}

func TestAntiAffinity_SeparatesOnlyPodsOfOneRole(t *testing.T) {
	t.Parallel()
	for selector, want := range map[string][]string{
		"cluster.x-k8s.io/cluster-name: tiger": {"k0s/k0s", "etcd/etcd"},
		"team: a":                              {"k0s/k0s", "etcd/etcd"},
		"k0smotron.io/role: controlplane":      {"k0s/k0s"},
		"k0smotron.io/role: etcd":              {"etcd/etcd"},
		"app: other":                           {"k0s/other", "etcd/other", "canary/other", "backup/other", "check/other", "restore/other"},
	} {
		pods := allPods(t, `{podMetadata: {labels: {team: a}}, affinity: {podAntiAffinity: {
  requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: a, labelSelector: {matchLabels: {`+selector+`}}}]}}}`)
		targets := map[string]labels.Set{"other": {"app": "other"}}
		for name, pod := range pods {
			targets[name] = pod.Labels
		}
		var separated []string
		for name, pod := range pods {
			for _, term := range pod.Spec.Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution {
				parsed, err := metav1.LabelSelectorAsSelector(term.LabelSelector)
				require.NoError(t, err)
				for target, set := range targets {
					if parsed.Matches(set) {
						separated = append(separated, name+"/"+target)
					}
				}
			}
		}
		assert.ElementsMatch(t, want, separated, selector)
	}
}

func TestProxy_ReachesBucketsAndSkipsGeneratedNames(t *testing.T) {
	t.Parallel()
	patched := func(noProxy string) map[string]corev1.PodTemplateSpec {
		return allPods(t, `patches: [{target: {kind: Deployment}, patch: {content: "spec: {template: {spec: {containers: [
  {name: k0s, env: [{name: HTTPS_PROXY, value: proxy}, `+noProxy+`]}]}}}"}}]`)
	}
	for kept, pods := range map[string]map[string]corev1.PodTemplateSpec{
		"localhost":                  allPods(t, "", corev1.EnvVar{Name: "HTTPS_PROXY", Value: "proxy"}),
		"example.org":                patched("{name: NO_PROXY, value: example.org}"),
		"$(no_proxy)":                patched("{name: no_proxy, value: example.org}"),
		"$(K0SMOTRON_USER_NO_PROXY)": patched("{name: NO_PROXY, valueFrom: {configMapKeyRef: {name: a, key: a}}}"),
	} {
		for name, pod := range pods {
			for _, c := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
				env := map[string]string{}
				for _, variable := range c.Env {
					require.NotContains(t, env, variable.Name)
					env[variable.Name] = variable.Value
				}
				if c.Name == desired.ContainerK0s || c.Command[0] == "/bucket" {
					assert.Equal(t, "proxy", env["HTTPS_PROXY"], "%s/%s", name, c.Name)
					assert.Subset(t, strings.Split(env["NO_PROXY"], ","), []string{kept, ".svc", "10.96.0.0/12"})
				}
			}
		}
	}
}

func TestRevision_GetsCredentialsOnlyForItsDatastore(t *testing.T) {
	t.Parallel()
	const (
		kine = `spec: {storage: {kine: {dataSource: "postgres://a:old@host/a"}}}`
		etcd = `spec: {storage: {etcd: {externalCluster: {endpoints: [a]}}}}`
	)
	client := pki.Pair{Cert: []byte("new"), Key: []byte("new")}
	for i, tc := range []struct {
		config      string
		credentials desired.Credentials
		updated     []string
	}{
		{kine, desired.Credentials{DataSource: "postgres://a:new@host/a"}, []string{"k0s.yaml"}},
		{kine, desired.Credentials{DataSource: "postgres://a:new@host/b"}, nil},
		{
			etcd,
			desired.Credentials{Client: client, External: desired.ExternalEtcd{Endpoints: []string{"a"}, CA: client.Cert}},
			[]string{"etcd-ca.crt", "apiserver-etcd-client.crt", "apiserver-etcd-client.key"},
		},
		{etcd, desired.Credentials{Client: client, External: desired.ExternalEtcd{Endpoints: []string{"b"}}}, nil},
	} {
		revision, err := (&desired.Revision{Files: map[string][]byte{"k0s.yaml": []byte(tc.config)}}).WithCredentials(
			tc.credentials,
		)
		require.NoError(t, err)
		var updated []string
		for name, content := range revision.Files {
			if strings.Contains(string(content), "new") {
				updated = append(updated, name)
			}
		}
		assert.ElementsMatch(t, tc.updated, updated, "case %d", i)
	}
}
