// SPDX-License-Identifier: Apache-2.0

package host

import (
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"net/http/httptest"
)

// Kubeconfig returns a kubeconfig for a TLS test server. user contains the credentials as a YAML mapping.
func Kubeconfig(server *httptest.Server, user string) []byte {
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	return fmt.Appendf(nil, `current-context: host
contexts: [{name: host, context: {cluster: host, user: host}}]
clusters: [{name: host, cluster: {server: %q, certificate-authority-data: %s}}]
users: [{name: host, user: %s}]
`, server.URL, base64.StdEncoding.EncodeToString(ca), user)
}
