// SPDX-License-Identifier: Apache-2.0

package dist_test

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"

	"filippo.io/age"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/client-go/util/cert"

	"github.com/k0smotron/k0smotron/e2e/dist/githubtest"
	"github.com/k0smotron/k0smotron/e2e/lab/command"
)

// The program in backup Jobs lists a bucket at each cloud's default endpoint, through a proxy with a private CA.
func TestBucketProgram_ReachesDefaultEndpoints(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("Go ignores SSL_CERT_FILE on " + runtime.GOOS)
	}
	program := filepath.Join(t.TempDir(), "bucket")
	require.NoError(t, command.Run(t.Context(), "go", "build", "-ldflags=-s -w", "-o", program,
		"github.com/k0smotron/k0smotron/controlplane-incluster/cmd/bucket"))
	server := githubtest.Start(t, "*.s3.eu-west-1.amazonaws.com", "*.googleapis.com", "*.blob.core.windows.net")
	server.AddFile("backups.s3.eu-west-1.amazonaws.com/{$}", []byte("<ListBucketResult/>"))
	server.AddFile("account.blob.core.windows.net/backups", []byte("<EnumerationResults><Blobs/></EnumerationResults>"))
	server.AddFile("oauth2.googleapis.com/token", []byte(`{"access_token":"token","token_type":"Bearer"}`))
	server.AddFile("storage.googleapis.com/storage/v1/b/backups/o", []byte(`{"kind":"storage#objects"}`))

	_, key, err := cert.GenerateSelfSignedCertKey("backup", nil, nil)
	require.NoError(t, err)
	account, err := json.Marshal(map[string]string{
		"type": "service_account", "client_email": "backup@example.org", "private_key": string(key),
	})
	require.NoError(t, err)
	identity, err := age.GenerateX25519Identity()
	require.NoError(t, err)
	secret := t.TempDir()
	for name, content := range map[string]string{
		"SSL_CERT_FILE": filepath.Join(secret, "ca.crt"), "ca.crt": string(server.CA),
		"HTTPS_PROXY":       server.ListenProxy(t, "127.0.0.1"),
		"AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "secret",
		"AZURE_STORAGE_ACCOUNT": "account", "AZURE_STORAGE_KEY": "c2VjcmV0",
		"GOOGLE_APPLICATION_CREDENTIALS": filepath.Join(secret, "key.json"), "key.json": string(account),
	} {
		require.NoError(t, os.WriteFile(filepath.Join(secret, name), []byte(content), 0o600))
	}
	for _, url := range []string{"s3://backups?region=eu-west-1", "gs://backups", "azblob://backups"} {
		report := filepath.Join(t.TempDir(), "report")
		list := exec.Command(
			program,
			"list-snapshots",
			"--url",
			url,
			"--credentials",
			secret,
			"--report",
			report,
			"--timeout=30s",
		)
		// GCE_METADATA_HOST keeps Google's SDK from probing the network.
		list.Env = []string{"ENCRYPTION_KEY=" + identity.String(), "GCE_METADATA_HOST=127.0.0.1:1"}
		output, err := list.CombinedOutput()
		require.NoError(t, err, "%s: %s", url, output)
		assert.FileExists(t, report)
	}
}
