// SPDX-License-Identifier: Apache-2.0

package fuzzing

import (
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/workload"
)

// maxRequests ends an endless list, which a deadline does in production.
const maxRequests = 100

// Server is a hostile workload cluster.
type Server struct {
	*httptest.Server

	// CA is the server's self-signed certificate in PEM format.
	CA []byte
	// Kubeconfig connects to the server.
	Kubeconfig []byte

	mutex    sync.Mutex
	document []byte
	requests int
}

// NewServer starts a server that runs until the fuzz target ends.
func NewServer(f *testing.F) *Server {
	f.Helper()
	s := &Server{}
	s.Server = httptest.NewTLSServer(s)
	f.Cleanup(s.Close)
	s.CA = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw})
	s.Kubeconfig = fmt.Appendf(nil, `apiVersion: v1
kind: Config
current-context: a
contexts: [{name: a, context: {cluster: a, user: a}}]
clusters: [{name: a, cluster: {server: %q, certificate-authority-data: %s}}]
users: [{name: a, user: {token: a}}]
`, s.URL, base64.StdEncoding.EncodeToString(s.CA))
	return s
}

// Fuzz fuzzes a function that sends requests to the server. The seed maps the last segment of a URL path, or a method,
// to the response. A response with the field "code" has that HTTP status.
func (s *Server) Fuzz(f *testing.F, seed string, run func(*testing.T, Input)) {
	f.Helper()
	Documents(f, []string{seed}, func(t *testing.T, in Input) {
		t.Helper()
		s.mutex.Lock()
		s.document, s.requests = in.Edited, 0
		s.mutex.Unlock()
		run(t, in)
	})
}

// ServeHTTP implements http.Handler. A malformed document is itself the response to all requests.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mutex.Lock()
	s.requests++
	body, requests := s.document, s.requests
	s.mutex.Unlock()
	var responses map[string]json.RawMessage
	if json.Unmarshal(body, &responses) == nil {
		if body = responses[r.Method]; body == nil {
			body = responses[path.Base(r.URL.Path)]
		}
	}
	if body == nil || requests > maxRequests {
		http.NotFound(w, r)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	var status struct{ Code int }
	if json.Unmarshal(body, &status) == nil && status.Code > http.StatusOK && status.Code < 600 {
		w.WriteHeader(status.Code)
	}
	_, _ = w.Write(body)
}

// WorkloadClient returns the client that the managers use, without discovery.
func (s *Server) WorkloadClient(t testing.TB) client.Client {
	t.Helper()
	direct, err := workload.NewDirect(s.Kubeconfig, workload.DirectOptions{Scheme: scheme.Scheme, Mapper: anyKind{}})
	require.NoError(t, err)
	t.Cleanup(direct.Close)
	c, err := direct.Client()
	require.NoError(t, err)
	return c
}

// anyKind maps every kind to a cluster-scoped resource. The server ignores namespaces.
type anyKind struct{ meta.RESTMapper }

// RESTMapping implements meta.RESTMapper.
func (anyKind) RESTMapping(kind schema.GroupKind, versions ...string) (*meta.RESTMapping, error) {
	resource, _ := meta.UnsafeGuessKindToResource(kind.WithVersion(versions[0]))
	return &meta.RESTMapping{
		Resource:         resource,
		GroupVersionKind: kind.WithVersion(versions[0]),
		Scope:            meta.RESTScopeRoot,
	}, nil
}
