// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"context"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"k8s.io/utils/clock"

	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/credentials"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/lab/mgmt"
	"github.com/k0smotron/k0smotron/e2e/lab/process"
)

// SharedEtcd is an external etcd server shared by several clusters. It is stopped when the test ends.
type SharedEtcd struct {
	// Endpoint is the client URL. It requires a client certificate.
	Endpoint string

	authority *credentials.Authority
}

// StartSharedEtcd starts an etcd server that restricts each user to the key prefix /default/<user>/.
func (l *Lab) StartSharedEtcd(t *testing.T, users ...string) *SharedEtcd {
	t.Helper()
	const name, port, plain = "shared-etcd", ":8488", "http://127.0.0.1:8489"
	ctx := context.WithoutCancel(t.Context())
	require.NoError(t, l.removeProgram(ctx, name))
	t.Cleanup(func() { require.NoError(t, l.removeProgram(ctx, name)) })
	authority, err := credentials.Load(filepath.Join(l.Paths.State, "etcd-pki"), clock.RealClock{})
	require.NoError(t, err)
	require.NoError(t, authority.Ensure(name, credentials.Subject{Name: name, Hosts: []string{layout.HostIP}}))
	start := func(url string, extraArgs ...string) {
		require.NoError(t, mgmt.Start(ctx, l.Paths, process.Spec{Name: name, Args: append([]string{
			l.Paths.Bin("etcd", layout.EtcdVersion, "etcd"),
			"--name=shared",
			"--data-dir=" + filepath.Join(l.Paths.State, name),
			"--listen-client-urls=" + url,
			"--advertise-client-urls=" + url,
			"--listen-peer-urls=http://127.0.0.1:8490",
			"--initial-advertise-peer-urls=http://127.0.0.1:8490",
			"--initial-cluster=shared=http://127.0.0.1:8490",
			"--log-level=warn",
		}, extraArgs...)}))
	}
	// etcd's HTTP gateway does not support certificate authentication. Create the users over plain HTTP, then restart with TLS.
	start(plain)
	post := func(path, payload string) {
		Eventually(t, time.Minute, func() error {
			return command.Run(ctx, "curl", "--silent", "--fail-with-body", "--data", payload, plain+"/v3/auth/"+path)
		})
	}
	post("role/add", `{"name":"root"}`)
	post("user/add", `{"name":"root","options":{"no_password":true}}`)
	post("user/grant", `{"user":"root","role":"root"}`)
	for _, user := range users {
		post("role/add", fmt.Sprintf(`{"name":%q}`, user))
		first := "/default/" + user + "/"
		for _, keys := range []rangeRequest{countKeys(first), {Key: []byte("compact_rev_key")}} {
			post("role/grant", fmt.Sprintf(`{"name":%q,"perm":{"permType":"READWRITE","key":%q,"range_end":%q}}`,
				user, encoded(keys.Key), encoded(keys.RangeEnd)))
		}
		post("user/add", fmt.Sprintf(`{"name":%q,"options":{"no_password":true}}`, user))
		post("user/grant", fmt.Sprintf(`{"user":%q,"role":%q}`, user, user))
	}
	post("enable", "{}")
	etcd := &SharedEtcd{Endpoint: "https://" + layout.HostIP + port, authority: authority}
	start(etcd.Endpoint, "--client-cert-auth", "--trusted-ca-file="+authority.CAFile(),
		"--cert-file="+authority.CertFile(name), "--key-file="+authority.KeyFile(name))
	return etcd
}

func encoded(key []byte) string { return base64.StdEncoding.EncodeToString(key) }

// Certificate returns the Secret data for a user: ca.crt, tls.crt and tls.key.
func (e *SharedEtcd) Certificate(t *testing.T, user string) map[string]string {
	t.Helper()
	require.NoError(t, e.authority.Ensure(user, credentials.Subject{Name: user}))
	files := map[string]string{}
	for key, path := range map[string]string{
		"ca.crt": e.authority.CAFile(), "tls.crt": e.authority.CertFile(user), "tls.key": e.authority.KeyFile(user),
	} {
		content, err := os.ReadFile(path)
		require.NoError(t, err)
		files[key] = string(content)
	}
	return files
}
