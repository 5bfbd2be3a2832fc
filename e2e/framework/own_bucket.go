// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"filippo.io/age"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

// Bucket is a bucket that only one scenario uses.
type Bucket struct {
	// Spec is the BucketSpec as JSON, and Secret the manifest of its credentials.
	Spec, Secret string
	// Dir contains the objects on the host. Key decrypts the snapshots.
	Dir string
	Key *age.X25519Identity
}

// StartOwnBucket is like [Lab.StartBucket], but uses a separate server and Secret with the given name. With KEEP, the
// snapshots of earlier runs remain readable.
func (l *Lab) StartOwnBucket(t *testing.T, name string, port int) Bucket {
	t.Helper()
	key, err := age.GenerateX25519Identity()
	require.NoError(t, err)
	keyFile := filepath.Join(l.Paths.State, name, "key")
	if kept, err := os.ReadFile(keyFile); err == nil {
		key, err = age.ParseX25519Identity(string(kept))
		require.NoError(t, err)
	}
	sum := sha256.Sum256([]byte(key.String()))
	address, password := fmt.Sprint(layout.HostIP, ":", port), hex.EncodeToString(sum[:])
	l.startS3(t, name, address, password)
	require.NoError(t, os.WriteFile(keyFile, []byte(key.String()), 0o600))
	secret := fmt.Sprintf(`apiVersion: v1
kind: Secret
metadata: {namespace: %s, name: %s}
stringData: {encryption-key: %s, AWS_ACCESS_KEY_ID: lab, AWS_SECRET_ACCESS_KEY: %q}`, Namespace, name, key, password)
	l.Apply(t, secret)
	return Bucket{
		Spec:   bucketSpec(address, name),
		Secret: secret,
		Dir:    filepath.Join(l.Paths.State, name, s3Bucket),
		Key:    key,
	}
}
