// SPDX-License-Identifier: Apache-2.0

package bootstrapdata

import (
	"strings"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

// proxyVariables returns the proxy environment variables as name=value.
func proxyVariables(proxy bootstrapv1.Proxy) []string {
	var variables []string
	if proxy.HTTPProxy != "" {
		variables = append(variables, "http_proxy="+string(proxy.HTTPProxy))
	}
	if proxy.HTTPSProxy != "" {
		variables = append(variables, "https_proxy="+string(proxy.HTTPSProxy))
	}
	if len(proxy.NoProxy) > 0 {
		variables = append(variables, "no_proxy="+strings.Join(proxy.NoProxy, ","))
	}
	return variables
}

// proxyArguments returns the k0s arguments that make containerd pull images through the proxy. k0s passes variables with
// the CONTAINERD_ prefix only to containerd, so other components do not use the proxy.
func proxyArguments(proxy bootstrapv1.Proxy) []string {
	variables := proxyVariables(proxy)
	for i, variable := range variables {
		name, value, _ := strings.Cut(variable, "=")
		variables[i] = "--env=CONTAINERD_" + strings.ToUpper(name) + "=" + value
	}
	return variables
}

// bundleFile returns a file with one line per image bundle: the checksum ("-" if unset) and the URL.
func bundleFile(bundles []bootstrapv1.ImageBundle, version k0sversion.Version) File {
	var text strings.Builder
	for _, bundle := range bundles {
		sum := bundle.SHA256
		if sum == "" {
			sum = "-"
		}
		text.WriteString(sum + " " + bootstrapv1.ExpandVersion(bundle.URL, version.Release()) + "\n")
	}
	return File{Path: bundlesPath, Content: []byte(text.String()), Permissions: secretMode}
}

// trustStoreParameters returns the candidate paths for the CA bundle on Fedora, SUSE, Debian and Flatcar, in that order.
func trustStoreParameters() []string {
	return []string{
		"ca_file=/etc/pki/ca-trust/source/anchors/k0smotron.crt",
		"ca_file=/etc/pki/trust/anchors/k0smotron.crt",
		"ca_file=/usr/local/share/ca-certificates/k0smotron.crt",
		"ca_file=/etc/ssl/certs/k0smotron.pem",
	}
}
