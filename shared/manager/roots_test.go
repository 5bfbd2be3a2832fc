// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"crypto/x509"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/client-go/util/cert"
)

func TestRootCAs_ContainPublicRootsAndBundle(t *testing.T) {
	t.Parallel()
	pool, dir := x509.NewCertPool(), filepath.Join(t.TempDir(), "ca-bundle")
	require.NoError(t, addPublicRoots(pool))
	require.NoError(t, addCABundle(pool, dir), "the bundle is optional")
	assert.Greater(t, len(pool.Subjects()), 50) //nolint:staticcheck // Deprecated only for system pools.

	chain, _, err := cert.GenerateSelfSignedCertKey("proxy.example.org", nil, nil)
	require.NoError(t, err)
	certificates, err := cert.ParseCertsPEM(chain)
	require.NoError(t, err)
	_, err = certificates[0].Verify(x509.VerifyOptions{Roots: pool})
	require.ErrorAs(t, err, &x509.UnknownAuthorityError{})

	require.NoError(t, os.MkdirAll(filepath.Join(dir, "..data"), 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "ca.crt"), chain, 0o644))
	require.NoError(t, addCABundle(pool, dir))
	_, err = certificates[0].Verify(x509.VerifyOptions{Roots: pool})
	require.NoError(t, err)

	require.NoError(t, os.WriteFile(filepath.Join(dir, "ca.der"), certificates[0].Raw, 0o644))
	require.ErrorContains(t, addCABundle(pool, dir), `key "ca.der" of the ConfigMap k0smotron-ca-bundle`)
}
