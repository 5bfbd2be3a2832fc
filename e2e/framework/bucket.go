// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"bytes"
	"context"
	"io"
	"maps"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/util/rand"

	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/lab/mgmt"
	"github.com/k0smotron/k0smotron/e2e/lab/process"
)

const (
	// s3Program is the name of the program, its log and its data.
	s3Program = "s3"
	// s3Address is where pods reach it.
	s3Address = layout.HostIP + ":8484"
	// s3Bucket is the name of the bucket, and of the Secret for it.
	s3Bucket = "snapshots"
)

// StartBucket starts an S3 server on the host, with a bucket and a Secret for it: the result is a BucketSpec as JSON. Both end with the
// test, unless KEEP is set.
func (l *Lab) StartBucket(t *testing.T) string {
	t.Helper()
	const name = s3Bucket
	ctx := context.WithoutCancel(t.Context())
	if !KeepClusters() {
		require.NoError(t, l.removeProgram(ctx, s3Program))
		t.Cleanup(func() { require.NoError(t, l.removeProgram(ctx, s3Program)) })
	}
	folder, err := command.Output(ctx, filepath.Join(l.Paths.Repo, ".github", "tools", "build"), "binaries", s3Program)
	require.NoError(t, err)
	data, secret := filepath.Join(l.Paths.State, s3Program), rand.String(20)
	require.NoError(t, os.MkdirAll(filepath.Join(data, name), 0o700))
	require.NoError(t, mgmt.Start(ctx, l.Paths, process.Spec{Name: s3Program, Args: []string{
		filepath.Join(
			strings.TrimSpace(folder),
			"versitygw",
		),
		"--port=" + s3Address,
		"--access=lab",
		"--secret=" + secret,
		"posix",
		data,
	}}))
	key, err := age.GenerateX25519Identity()
	require.NoError(t, err)
	l.Kubectl(t, "delete", "secret", name, "--ignore-not-found")
	l.Kubectl(t, "create", "secret", "generic", name, "--from-literal=encryption-key="+key.String(),
		"--from-literal=AWS_ACCESS_KEY_ID=lab", "--from-literal=AWS_SECRET_ACCESS_KEY="+secret)
	Eventually(t, time.Minute, func() error { return command.Run(ctx, "curl", "--silent", "http://"+s3Address) })
	return `{"url":"s3://` + name + `?region=us-east-1&use_path_style=true&endpoint=http://` + s3Address + `","secretName":"` + name + `"}`
}

// BucketFile is where the server keeps a snapshot, which is encrypted there.
func (l *Lab) BucketFile(snapshot string) string {
	return filepath.Join(l.Paths.State, s3Program, s3Bucket, snapshot+".age")
}

// StartFalseDoor opens a second door to a bucket of StartBucket: it answers with the content that gives was called with last, whichever
// snapshot is read. The result is a BucketSpec as JSON, too. It is closed with the test.
func StartTamperingProxy(t *testing.T, bucket string) (spec string, gives func(content []byte)) {
	t.Helper()
	given := atomic.Pointer[[]byte]{}
	server := NewUnstartedServer(t, &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(&url.URL{Scheme: "http", Host: s3Address})
			r.Out.Host = r.In.Host // It is signed.
		},
		ModifyResponse: func(r *http.Response) error {
			content := given.Load()
			if content == nil || r.Request.Method != http.MethodGet || !strings.HasSuffix(r.Request.URL.Path, ".age") {
				return nil
			}
			maps.DeleteFunc(r.Header, func(name string, _ []string) bool { return strings.HasPrefix(name, "X-Amz-Checksum") })
			r.Header.Set("Content-Length", strconv.Itoa(len(*content)))
			r.ContentLength = int64(len(*content))
			err := r.Body.Close()
			r.Body = io.NopCloser(bytes.NewReader(*content))
			return err
		},
	})
	server.Start()
	spec = strings.Replace(bucket, s3Address, server.Listener.Addr().String(), 1)
	return spec, func(content []byte) { given.Store(&content) }
}
