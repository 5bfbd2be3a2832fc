// SPDX-License-Identifier: Apache-2.0

package sidecar_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/manifests"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/pod/sidecar"
)

func TestManifestSync_NeverPublishesPartialContent(t *testing.T) {
	t.Parallel()
	sync := &sidecar.ManifestSync{From: t.TempDir(), To: t.TempDir()}
	link, stack := filepath.Join(sync.From, manifests.SecretDir), filepath.Join(sync.To, manifests.Stack)
	mount := func(text string, entries ...controlplanev1.Manifest) {
		contents := desired.Contents{{Kind: desired.KindSecret}: {Data: map[string][]byte{"a.yaml": []byte(text)}}}
		secret, err := desired.ManifestsSecret(desired.Names{}, entries, contents, nil)
		require.NoError(t, err)
		dir := t.TempDir()
		for key, value := range secret.Data {
			require.NoError(t, os.WriteFile(filepath.Join(dir, key), value, 0o600))
		}
		require.NoError(t, os.RemoveAll(link))
		require.NoError(t, os.Symlink(dir, link))
	}
	published := func() string {
		content, err := os.ReadFile(filepath.Join(stack, "manifests.yaml"))
		require.NoError(t, err)
		return string(content)
	}
	secret := controlplanev1.Manifest{Name: "a", Secret: &corev1.SecretVolumeSource{}}
	claim := controlplanev1.Manifest{
		Name:                  "b",
		PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "c"},
	}

	require.NoError(t, sync.Sync())
	assert.NoDirExists(t, stack, "an empty stack would delete all objects")
	mount("# first", secret)
	require.NoError(t, sync.Sync())
	require.NoError(t, os.Remove(link))
	require.NoError(t, sync.Sync())
	mount("# second", secret, claim)
	require.Error(t, sync.Sync(), "the claim is not mounted")
	assert.Equal(t, "\n---\n# first", published())

	dir := filepath.Join(sync.From, manifests.ClaimsDir, "c")
	require.NoError(t, os.MkdirAll(dir, 0o700))
	for _, text := range []string{"# claim", "# edited claim"} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, "c.yaml"), []byte(text), 0o600))
		require.NoError(t, sync.Sync())
		assert.Equal(t, "\n---\n# second\n---\n"+text, published())
	}
	mount("")
	require.NoError(t, sync.Sync())
	assert.Empty(t, published())
}
