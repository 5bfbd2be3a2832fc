// SPDX-License-Identifier: Apache-2.0

package pod

import (
	"context"
	"encoding/json"
	"io"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"k8s.io/client-go/util/keyutil"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/pod/sidecar"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/testenv/fuzzing"
)

// FuzzLocalAPIServer covers the responses that the health sidecar and the verification of a backup read.
func FuzzLocalAPIServer(f *testing.F) {
	server, dir := fuzzing.NewServer(f), f.TempDir()
	key, err := keyutil.MarshalPrivateKeyToPEM(server.TLS.Certificates[0].PrivateKey)
	require.NoError(f, err)
	for name, content := range map[string][]byte{"ca.crt": server.CA, "ca.key": key, "storage": []byte("a")} {
		require.NoError(f, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
	health, err := sidecar.NewHealth(dir, server.Listener.Addr().(*net.TCPAddr).Port, filepath.Join(dir, "storage"))
	require.NoError(f, err)
	server.Fuzz(f, `
readyz: ok
kube-system: {metadata: {uid: a}}
api: {versions: [v1]}
apis: {groups: [{name: a, versions: [{groupVersion: a/v1, version: v1}]}]}
v1: {groupVersion: v1, resources: [{name: secrets, kind: Secret, verbs: [list]}]}
secrets: {apiVersion: meta.k8s.io/v1, kind: PartialObjectMetadataList, metadata: {continue: ""}, items: [{}]}
`, func(t *testing.T, in fuzzing.Input) {
		t.Helper()
		errs := []error{health.Ready(t.Context()), (&Verifier{Admin: server.Kubeconfig}).readAll(t.Context())}
		if in.IsSeed {
			require.Equal(t, []error{nil, nil}, errs)
		}
	})
}

// FuzzEgressFilter covers the address of a tenant's webhook, which the API server passes to the health sidecar.
func FuzzEgressFilter(f *testing.F) {
	fuzzing.Documents(f, []string{`"127.0.0.1:443"`, `"[::1%25lo]:1"`}, func(t *testing.T, in fuzzing.Input) {
		t.Helper()
		var address string
		_ = json.Unmarshal(in.Edited, &address)
		ctx, cancel := context.WithCancel(t.Context())
		cancel() // Prevents DNS lookups.
		conn, served := net.Pipe()
		go func() {
			_, _ = io.WriteString(conn, "CONNECT "+address+" HTTP/1.1\r\n\r\n")
			_ = conn.Close()
		}()
		go func() { _, _ = io.Copy(io.Discard, conn) }()
		sidecar.EgressFilter{}.Handle(ctx, served)
	})
}

// FuzzSnapshotMetadata covers the record in a snapshot, and the reports and file names of backup pods.
func FuzzSnapshotMetadata(f *testing.F) {
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	seed := `{record: {storage: a, prefix: /a, pairs: {ca: {Cert: YQ==, Key: YQ==}}}, listing: [{}], info: {size: 1, name: ` +
		snapshots.Name(
			now,
			1,
		) + `}}`
	fuzzing.Documents(f, []string{seed}, func(t *testing.T, in fuzzing.Input) {
		t.Helper()
		var parsed struct {
			Record  snapshots.Record
			Info    snapshots.Info
			Listing []snapshots.Listed
		}
		if err := json.Unmarshal(in.Edited, &parsed); in.IsSeed {
			require.NoError(t, err)
		}
		for _, pair := range parsed.Record.Pairs {
			pair.Fingerprint()
		}
		name := parsed.Info.Name
		files := []string{name, snapshots.Name(now, 2)}
		snapshots.Sorted(files)
		snapshots.RevisionBump(name, now)
		require.NotContains(t, snapshots.Retention{Latest: 1, Days: 1}.Expired(files, name), name)
		require.True(t, !snapshots.ValidPath(name) || filepath.IsLocal("./"+name))
	})
}
