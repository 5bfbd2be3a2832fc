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
	// s3Program names the S3 server's process, log file and data directory.
	s3Program = "s3"
	// s3Address is the address at which pods reach the server.
	s3Address = layout.HostIP + ":8484"
	// secondaryS3Program and secondaryS3Address identify the server of the second management cluster.
	secondaryS3Program, secondaryS3Address = "secondary-s3", layout.HostIP + ":8494"
	// s3Bucket names both the bucket and its credentials Secret.
	s3Bucket = "snapshots"
)

// StartBucket starts an S3 server on the host, creates a bucket and its credentials Secret, and returns a BucketSpec as
// JSON. The server and its data are removed when the test ends, unless KEEP is set.
func (l *Lab) StartBucket(t *testing.T) string {
	t.Helper()
	return l.startBucket(t, s3Program, s3Address)
}

// StartBucket is like [Lab.StartBucket], but uses a separate server.
func (s SecondaryLab) StartBucket(t *testing.T) string {
	t.Helper()
	return s.startBucket(t, secondaryS3Program, secondaryS3Address)
}

func (l *Lab) startBucket(t *testing.T, program, address string) string {
	t.Helper()
	const name = s3Bucket
	secret := rand.String(20)
	l.startS3(t, program, address, secret)
	key, err := age.GenerateX25519Identity()
	require.NoError(t, err)
	l.Kubectl(t, "delete", "secret", name, "--ignore-not-found")
	l.Kubectl(t, "create", "secret", "generic", name, "--from-literal=encryption-key="+key.String(),
		"--from-literal=AWS_ACCESS_KEY_ID=lab", "--from-literal=AWS_SECRET_ACCESS_KEY="+secret)
	return bucketSpec(address, name)
}

func bucketSpec(address, secretName string) string {
	return `{"url":"s3://` + s3Bucket + `?region=us-east-1&use_path_style=true&endpoint=http://` + address +
		`","secretName":"` + secretName + `"}`
}

func (l *Lab) startS3(t *testing.T, program, address, secret string) {
	t.Helper()
	ctx := context.WithoutCancel(t.Context())
	if !KeepClusters() {
		require.NoError(t, l.removeProgram(ctx, program))
		t.Cleanup(func() { require.NoError(t, l.removeProgram(ctx, program)) })
	}
	dir, err := command.Output(ctx, filepath.Join(l.Paths.Repo, ".github", "tools", "build"), "binaries", s3Program)
	require.NoError(t, err)
	data := filepath.Join(l.Paths.State, program)
	require.NoError(t, os.MkdirAll(filepath.Join(data, s3Bucket), 0o700))
	require.NoError(t, mgmt.Start(ctx, l.Paths, process.Spec{Name: program, Args: []string{
		filepath.Join(
			strings.TrimSpace(dir),
			"versitygw",
		),
		"--port=" + address,
		"--access=lab",
		"--secret=" + secret,
		"posix",
		data,
	}}))
	Eventually(t, time.Minute, func() error { return command.Run(ctx, "curl", "--silent", "http://"+address) })
}

// BucketFile returns the host path of an encrypted snapshot in the bucket.
func (l *Lab) BucketFile(snapshot string) string {
	return filepath.Join(l.Paths.State, s3Program, s3Bucket, snapshot+".age")
}

// StartTamperingProxy starts a proxy for a bucket from [Lab.StartBucket] and returns the proxy's BucketSpec as JSON.
// After setContent is called, the proxy serves that content in place of every snapshot. It stops when the test ends.
func StartTamperingProxy(t *testing.T, bucket string) (spec string, setContent func(content []byte)) {
	t.Helper()
	replacement := atomic.Pointer[[]byte]{}
	server := NewUnstartedServer(t, &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(&url.URL{Scheme: "http", Host: s3Address})
			r.Out.Host = r.In.Host // The request signature covers the host.
		},
		ModifyResponse: func(r *http.Response) error {
			content := replacement.Load()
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
	return spec, func(content []byte) { replacement.Store(&content) }
}
