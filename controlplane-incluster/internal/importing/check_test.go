// SPDX-License-Identifier: Apache-2.0

package importing_test

import (
	"crypto/aes"
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apiserver/pkg/storage/value"
	aesprovider "k8s.io/apiserver/pkg/storage/value/encrypt/aes"
	"k8s.io/apiserver/pkg/storage/value/encrypt/secretbox"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/testenv/states"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/pki"
)

const withKeys = `
mounts: [{path: /keys, secret: {secretName: keys, items: [{key: stored, path: config}]}}]
k0sConfig: {spec: {api: {extraArgs: {encryption-provider-config: /keys/config}}}}`

// expect asserts that k0s starts if problem is empty, and that the problem is reported instead otherwise.
func expect(t *testing.T, spec, keys string, source snapshots.Import, problem string) *states.Snapshot {
	t.Helper()
	s := states.New(t, spec)
	s.Backup.Record = &snapshots.Record{Prefix: "/registry", Import: &source}
	s.Settings.Contents = desired.Contents{
		{Kind: desired.KindSecret, Name: "keys"}: {Data: map[string][]byte{"stored": []byte(keys)}},
	}
	s.Advance()
	require.Equal(t, problem == "", s.K0s.Deployment != nil, "k0s starts with %s", keys)
	if problem != "" {
		s.Decide().Expect(states.False(controlplanev1.ConfigurationAppliedCondition, problem))
	}
	return s
}

func TestCheck_BlocksIncompatibleSettings(t *testing.T) {
	t.Parallel()
	expect(t, "", "", snapshots.Import{Minor: 36, Network: map[string]string{"provider": "kuberouter"}}, "")
	expect(t, "", "", snapshots.Import{Minor: 35}, "the source ran v1.35")
	expect(t, "", "", snapshots.Import{Minor: 37}, "the source ran v1.37")
	for key := range desired.NetworkSettings() {
		expect(t, "", "", snapshots.Import{Minor: 36, Network: map[string]string{key: "other"}}, "network."+key)
	}
}

func TestCheck_ComparesIssuer(t *testing.T) {
	t.Parallel()
	const custom = "k0sConfig: {spec: {api: {extraArgs: {service-account-issuer: custom}}}}"
	expect(t, custom, "", snapshots.Import{Minor: 36, Issuer: "custom"}, "")
	expect(t, "", "", snapshots.Import{Minor: 36, Issuer: "https://kubernetes.default.svc"}, "")
	expect(t, "", "", snapshots.Import{Minor: 36, Issuer: "custom"}, `the source used "custom"`)
	expect(t, custom, "", snapshots.Import{Minor: 36}, `service-account-issuer is "custom"`)
}

func TestCheck_RequiresEntryForOtherResources(t *testing.T) {
	t.Parallel()
	source := snapshots.Import{Minor: 36, Samples: []snapshots.Sample{{Provider: "kms", Name: "vault"}}}
	for resources, problem := range map[string]string{"secrets, configmaps": "for other resources", "secrets, pods": ""} {
		expect(t, withKeys, "resources: [{resources: ["+resources+"], providers: [{kms: {name: vault}}]}]", source, problem)
	}
}

func TestCheck_KeepsHelmCharts(t *testing.T) {
	t.Parallel()
	source := snapshots.Import{Minor: 36, Charts: []string{"database"}}
	expect(t, "", "", source, `would uninstall the Helm charts ["database"]`)
	expect(t, "controlPlaneFlags: [--disable-components=helm]", "", source, "")
	s := expect(t, `k0sConfig: {spec: {extensions: {helm: {charts: [
  {name: database, chartname: "oci://example.org/database", namespace: default}]}}}}`, "", source, "")
	file, err := s.K0s.Revision.Config()
	require.NoError(t, err)
	assert.Contains(t, fmt.Sprint(file), "example.org/database", "k0s creates the ClusterConfig from its file")
}

func TestCheck_DecryptsObjectsOfTheAPIServer(t *testing.T) {
	t.Parallel()
	const path, problem = "/registry/secrets/a/b", "missing or wrong"
	key := []byte(strings.Repeat("k", 32))
	block, err := aes.NewCipher(key)
	require.NoError(t, err)
	gcm, err := aesprovider.NewGCMTransformer(block)
	require.NoError(t, err)
	for provider, transformer := range map[string]value.Transformer{
		"aescbc": aesprovider.NewCBCTransformer(block), "aesgcm": gcm,
		"secretbox": secretbox.NewSecretboxTransformer([32]byte(key)),
	} {
		ciphertext, err := transformer.TransformToStorage(t.Context(), []byte("k8s\x00object"), value.DefaultContext(path))
		require.NoError(t, err)
		source := snapshots.Import{Minor: 36, Samples: []snapshots.Sample{
			{Resource: "secrets", Provider: provider, Name: "one", Path: path, Ciphertext: ciphertext},
		}}
		config := func(resource, name string, secret []byte) string {
			return fmt.Sprintf("resources: [{resources: [%q], providers: [{%s: {keys: [{name: %s, secret: %s}]}}]}]",
				resource, provider, name, base64.StdEncoding.EncodeToString(secret))
		}
		expect(t, withKeys, config("secrets", "one", key), source, "")
		expect(t, withKeys, config("*.*", "one", key), source, "")
		expect(t, "", "", source, problem)
		expect(t, withKeys, config("configmaps", "one", key), source, problem)
		expect(t, withKeys, config("secrets", "two", key), source, problem)
		expect(t, withKeys, config("secrets", "one", make([]byte, 32)), source, problem)
	}
}

func TestCheck_RequiresProvidersWithoutKeys(t *testing.T) {
	t.Parallel()
	source := snapshots.Import{Minor: 36, Samples: []snapshots.Sample{
		{Resource: "secrets", Provider: "kms", Name: "vault"},
		{Resource: "secrets", Provider: "identity"},
		{Resource: "configmaps", Provider: "identity"},
	}}
	for providers, problem := range map[string]string{
		"{kms: {name: vault}}, {identity: {}}": "",
		"{kms: {name: other}}, {identity: {}}": "kms:vault",
		"{kms: {name: vault}}":                 "identity",
		"{":                                    "not a valid EncryptionConfiguration",
	} {
		expect(t, withKeys, "resources: [{resources: [secrets], providers: ["+providers+"]}]", source, problem)
	}
}

func TestImport_RejectsSecretsWithOtherKeys(t *testing.T) {
	t.Parallel()
	const from = "restoreFrom: {claimName: import, snapshot: backup.tar.gz, certificates: %s}"
	for _, purpose := range []pki.Purpose{pki.KubernetesCA, pki.FrontProxyCA, pki.ServiceAccount} {
		s := states.New(t, "")
		s.Advance()
		s.K0s = state.K0s{}
		pair, err := s.Issuer().Pair(purpose)
		require.NoError(t, err)
		s.Backup.Record = &snapshots.Record{Prefix: "/registry", Pairs: map[pki.Purpose]pki.Pair{purpose: pair}}

		s.SetSpec(fmt.Sprintf(from, "Generate"))
		s.Decide().Expect(states.True(controlplanev1.CertificatesAvailableCondition))
		s.SetSpec(fmt.Sprintf(from, "Restore"))
		s.Advance().Expect(states.False(controlplanev1.CertificatesAvailableCondition, "differs from that in the snapshot"))
		require.Nil(t, s.K0s.Deployment)

		s.PairSecrets[purpose] = nil
		s.Advance()
		s.Advance().Expect(states.True(controlplanev1.CertificatesAvailableCondition))
		assert.Equal(t, pair.Fingerprint(), s.K0s.Revision.Pair(purpose).Fingerprint())
	}
}
