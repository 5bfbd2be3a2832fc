// SPDX-License-Identifier: Apache-2.0

package bootstrapdata

import (
	_ "embed"
	"strings"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
)

// addressPlaceholder is replaced on the machine by node-address.sh. YAML quotes it, which keeps any IPv6 address a string.
const addressPlaceholder = "@NODE_ADDRESS@"

//go:embed machine/node-address.sh
var nodeAddressScript []byte

func selectsAddress(install bootstrapv1.InstallSpec) bool {
	return install.NodeAddress != bootstrapv1.NodeAddress{}
}

// nodeAddressFiles returns the files that replace addressPlaceholder in the k0s arguments and in the given paths.
func nodeAddressFiles(install bootstrapv1.InstallSpec, paths ...string) []File {
	if !selectsAddress(install) {
		return nil
	}
	selector := "dev " + install.NodeAddress.Interface
	if install.NodeAddress.CIDR != "" {
		selector = "to " + install.NodeAddress.CIDR
	}
	lines := append([]string{selector, configDir + "/k0s-arguments"}, paths...)
	return []File{
		{Path: configDir + "/node-address", Content: []byte(strings.Join(lines, "\n") + "\n"), Permissions: secretMode},
		// The name sorts after the numbered commands.
		{
			Path:        configDir + "/pre-k0s/node-address.sh",
			Content:     StripComments(nodeAddressScript),
			Permissions: executableMode,
		},
	}
}
