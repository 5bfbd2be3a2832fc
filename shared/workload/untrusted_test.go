// SPDX-License-Identifier: Apache-2.0

package workload_test

import (
	"compress/gzip"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/kubeconfig"
	"github.com/k0smotron/k0smotron/shared/limits"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/workload"
)

func TestNewDirect_RejectsUnsafeKubeconfig(t *testing.T) {
	t.Parallel()
	s := serve(t, time.Now(), []string{"127.0.0.1"}, ok)
	valid := string(s.kubeconfig(t))
	with := func(section, setting string) string {
		return strings.Replace(valid, section+":\n", section+":\n    "+setting+"\n", 1)
	}
	for want, content := range map[string]string{
		"exec":                     with("user", "exec: {command: /bin/true, apiVersion: client.authentication.k8s.io/v1beta1}"),
		"auth-provider":            with("user", "auth-provider: {name: oidc}"),
		"tokenFile":                with("user", "tokenFile: /dev/null"),
		"client-certificate":       with("user", "client-certificate: /dev/null"),
		"client-key":               with("user", "client-key: /dev/null"),
		"certificate-authority":    with("cluster", "certificate-authority: /dev/null"),
		"proxy-url":                with("cluster", "proxy-url: http://127.0.0.1:1"),
		"insecure-skip-tls-verify": with("cluster", "insecure-skip-tls-verify: true"),
		"a server without TLS":     strings.Replace(valid, "https://", "http://", 1),
		"size limit":               valid + testenv.YAMLBomb(),
	} {
		_, err := workload.NewDirect([]byte(content), workload.DirectOptions{})
		require.ErrorContains(t, err, "reading kubeconfig: "+want)
		assert.True(t, kubeconfig.RenewalOf(kubeconfig.RenewalInput{
			Now: time.Now(), CA: s.ca, Admin: kubeconfig.Admin{Cluster: "tiger", Server: s.URL}, Current: []byte(content),
		}).Due(), "a kubeconfig with %s is replaced", want)
	}
}

func TestDirect_SendsInlineToken(t *testing.T) {
	t.Parallel()
	s := serve(t, time.Now(), []string{"127.0.0.1"}, func(_ http.ResponseWriter, r *http.Request) {
		assert.Equal(t, "Bearer abc", r.Header.Get("Authorization"))
	})
	content := strings.Replace(string(s.kubeconfig(t)), "user:\n", "user:\n    token: abc\n", 1)
	direct, err := workload.NewDirect([]byte(content), workload.DirectOptions{})
	require.NoError(t, err)
	assert.True(t, direct.Probe(t.Context(), "/").OK())
}

func TestDirect_RejectsHostileResponses(t *testing.T) {
	t.Parallel()
	testenv.RequireAPIServer(t)
	const list = `{"kind":"EventList","apiVersion":"v1","items":[`
	large, tooLarge := list+`{"message":"`+strings.Repeat("x", 17<<20)+`"}]}`, limits.ErrTooLarge.Error()
	for name, tc := range map[string]struct {
		status        int
		header, value string
		body, want    string
		watch         bool
	}{
		"Large":      {status: 200, body: large, want: tooLarge},
		"WatchEvent": {status: 200, body: large, want: tooLarge, watch: true},
		"Compressed": {status: 200, header: "Content-Encoding", value: "gzip", body: large, want: tooLarge},
		"EmptyItems": {status: 200, body: list + strings.Repeat("{},", 20_000) + "{}]}", want: tooLarge},
		"LongError":  {status: 500, body: large[:1<<20], want: tooLarge},
		"LongHeader": {status: 200, header: "A", value: large[:128<<10], body: list + "]}"},
		"Redirect":   {status: 302, header: "Location", value: "http://127.0.0.1:1", want: "redirect"},
		"YAML":       {status: 200, header: "Content-Type", value: "application/yaml", body: testenv.YAMLBomb(), want: "json"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := serve(t, time.Now(), []string{"127.0.0.1"}, func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Content-Type", "application/json")
				if tc.header != "" {
					w.Header().Set(tc.header, tc.value)
				}
				w.WriteHeader(tc.status)
				var out io.Writer = w
				if tc.value == "gzip" {
					compressor := gzip.NewWriter(w)
					defer compressor.Close()
					out = compressor
				}
				_, _ = io.WriteString(out, tc.body)
			})
			direct, err := workload.NewDirect(s.kubeconfig(t),
				workload.DirectOptions{Scheme: env.Scheme, Mapper: env.Client.RESTMapper(), Timeout: time.Minute})
			require.NoError(t, err)
			c, err := direct.Client()
			require.NoError(t, err)
			options := &client.ListOptions{Raw: &metav1.ListOptions{Watch: tc.watch}}
			assert.ErrorContains(t, c.List(t.Context(), &corev1.EventList{}, options), tc.want)
		})
	}
}

func TestDirect_DoesNotExpandYAMLInDiscovery(t *testing.T) {
	t.Parallel()
	s := serve(t, time.Now(), []string{"127.0.0.1"}, func(w http.ResponseWriter, r *http.Request) {
		body := `{"versions":["v1"]}`
		if r.URL.Path == "/api/v1" {
			body = testenv.YAMLBomb() + "resources: [{name: nodes, kind: Node}]\n"
		}
		_, _ = io.WriteString(w, body)
	})
	c, err := s.direct(t).Client()
	require.NoError(t, err)
	_, err = c.RESTMapper().RESTMapping(corev1.SchemeGroupVersion.WithKind("Node").GroupKind(), "v1")
	require.ErrorContains(t, err, "no matches for kind")
}
