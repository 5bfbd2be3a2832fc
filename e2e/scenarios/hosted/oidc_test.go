// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package hosted

import (
	"crypto"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"k8s.io/client-go/util/cert"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

// guideManifests returns the YAML blocks of a page.
func guideManifests(t *testing.T, name string) (blocks []string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(lab.Paths.Repo, "docs", name))
	require.NoError(t, err)
	for _, match := range regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllStringSubmatch(string(text), -1) {
		blocks = append(blocks, match[1])
	}
	return blocks
}

// logInWithOIDC applies the manifests of the OIDC guide. Those of the KMS guide only have to pass admission.
func (f *encryptionFixture) logInWithOIDC(t *testing.T, _ framework.Cluster) {
	const apply = "kubectl apply -f config.yaml; kubectl patch k0smcp vault --type=merge --patch-file=patch.yaml"
	kms, oidc := guideManifests(t, "kms.md"), guideManifests(t, "oidc.md")
	f.write(t, "config.yaml", kms[0])
	f.write(t, "patch.yaml", kms[1])
	require.Contains(t, f.sh(t, apply+" --dry-run=server 2>&1"), "restarts the API server")

	url, ca, token := startIssuer(t)
	f.write(t, "config.yaml",
		strings.Replace(oidc[0], `"https://login.example.com"`, fmt.Sprintf("%q, certificateAuthority: %q", url, ca), 1))
	f.write(t, "patch.yaml", oidc[1])
	f.sh(t, apply+"; workload config set-credentials oidc --token="+token)
	user := f.eventually(t, "workload --user=oidc auth whoami")
	require.Regexp(t, `(?s)oidc:ada@example.com.*oidc:developers`, user)
}

// startIssuer serves an OIDC discovery document that is also the key set, and returns an ID token.
func startIssuer(t *testing.T) (url string, ca []byte, token string) {
	t.Helper()
	ca, private, err := cert.GenerateSelfSignedCertKey(layout.HostIP, nil, nil)
	require.NoError(t, err)
	pair, err := tls.X509KeyPair(ca, private)
	require.NoError(t, err)
	key, encode := pair.PrivateKey.(*rsa.PrivateKey), base64.RawURLEncoding.EncodeToString
	server := framework.NewUnstartedServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = fmt.Fprintf(
			w,
			`{"issuer":%q,"jwks_uri":%[1]q,"keys":[{"kty":"RSA","e":"AQAB","n":%q}]}`,
			url,
			encode(key.N.Bytes()),
		)
	}))
	url, server.TLS = "https://"+server.Listener.Addr().String(), &tls.Config{Certificates: []tls.Certificate{pair}}
	server.StartTLS()
	token = encode([]byte(`{"alg":"RS256"}`)) + "." + encode(fmt.Appendf(
		nil,
		`{"iss":%q,"aud":"tiger","exp":%d,"email":"ada@example.com","groups":["developers"]}`,
		url,
		time.Now().Add(time.Hour).Unix(),
	))
	digest := sha256.Sum256([]byte(token))
	signature, err := rsa.SignPKCS1v15(nil, key, crypto.SHA256, digest[:])
	require.NoError(t, err)
	return url, ca, token + "." + encode(signature)
}
