// SPDX-License-Identifier: Apache-2.0

package machine

import (
	"cmp"
	_ "embed"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

// file is a machine-specific file that is written to the overlay before the first boot.
type file struct {
	path    string
	content string
	mode    os.FileMode
}

// cniConfig configures a bridge network with addresses from the machine's pod subnet.
const cniConfig = `{
  "cniVersion": "1.0.0",
  "name": "lab",
  "plugins": [
    {
      "type": "bridge",
      "bridge": "cni0",
      "isDefaultGateway": true,
      "hairpinMode": true,
      "ipMasq": true,
      "ipam": {"type": "host-local", "subnet": "%s"}
    },
    {"type": "portmap", "capabilities": {"portMappings": true}}
  ]
}
`

// CNIConfig returns the CNI configuration of a node with the given pod subnet.
func CNIConfig(podSubnet string) string { return fmt.Sprintf(cniConfig, podSubnet) }

// machineFiles returns the hostname, network configuration and user data of a machine. The instance ID is the machine
// name, so cloud-init runs only on the first boot.
func machineFiles(config Config, r record, userData []byte) []file {
	const seed = "/var/lib/cloud/seed/nocloud/"
	return []file{
		{
			path:    seed + "meta-data",
			content: fmt.Sprintf("instance-id: %s\nlocal-hostname: %s\n", r.Name, r.Name),
			mode:    0o644,
		},
		{path: seed + "user-data", content: string(userData), mode: 0o600},
		{path: "/etc/hostname", content: r.Name + "\n", mode: 0o644},
		{path: "/etc/hosts", content: hosts(r), mode: 0o644},
		{path: "/etc/resolv.conf", content: resolvConf(config.Nameservers), mode: 0o644},
		{
			path:    "/etc/cni/net.d/10-lab.conflist",
			content: CNIConfig(config.Pool.PodSubnet(r.Address).String()),
			mode:    0o644,
		},
	}
}

func hosts(r record) string {
	return fmt.Sprintf("127.0.0.1 localhost\n%s %s\n%s lab\n", cmp.Or(r.IsolatedAddress, r.Address), r.Name, layout.HostIP)
}

func resolvConf(nameservers []string) string {
	var lines strings.Builder
	for _, nameserver := range nameservers {
		lines.WriteString("nameserver " + nameserver + "\n")
	}
	return lines.String()
}

func writeFiles(root string, files []file) error {
	for _, f := range files {
		path := filepath.Join(root, f.path)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return fmt.Errorf("creating a directory in the machine: %w", err)
		}
		if err := os.WriteFile(path, []byte(f.content), f.mode); err != nil {
			return fmt.Errorf("writing a file in the machine: %w", err)
		}
	}
	return nil
}
