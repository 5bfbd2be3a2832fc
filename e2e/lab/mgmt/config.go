// SPDX-License-Identifier: Apache-2.0

package mgmt

import (
	"bytes"
	"embed"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"text/template"

	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

//go:embed config
var configFiles embed.FS

// PauseImage is the pod sandbox image of the management cluster.
const PauseImage = "lab.k0smotron.io/pause:v1"

// settings is the input to the configuration templates.
type settings struct {
	State, Run, Config, PKI, Logs, CAFile, ContainerdSocket string
	MgmtIP, NodeName, CgroupRoot                            string
	PodCIDR, DNSServiceIP, ClusterDomain                    string
	PauseImage                                              string
}

func settingsOf(p layout.Paths) settings {
	return settings{
		State: p.State, Run: p.Run, Config: p.Config(), PKI: p.PKI(), Logs: p.Logs(),
		CAFile: filepath.Join(p.PKI(), "ca.crt"), ContainerdSocket: p.ContainerdSocket(),
		MgmtIP: layout.MgmtIP, NodeName: layout.NodeName, CgroupRoot: layout.CgroupRoot,
		PodCIDR: layout.PodCIDR, DNSServiceIP: layout.DNSServiceIP, ClusterDomain: layout.ClusterDomain,
		PauseImage: PauseImage,
	}
}

// configs maps the embedded templates to output paths relative to Paths.Config.
func configs() map[string]string {
	return map[string]string{
		"audit-policy.yaml": "audit-policy.yaml",
		"containerd.toml":   "containerd.toml",
		"cni.conflist":      filepath.Join("cni", "10-k0slab.conflist"),
		"kubelet.yaml":      "kubelet.yaml",
		"kube-proxy.yaml":   "kube-proxy.yaml",
	}
}

// render returns the configuration files, keyed by path relative to Paths.Config.
func render(p layout.Paths) (map[string][]byte, error) {
	rendered := map[string][]byte{}
	for source, target := range configs() {
		parsed, err := template.New(source).Option("missingkey=error").ParseFS(configFiles, "config/"+source)
		if err != nil {
			return nil, fmt.Errorf("parsing %s: %w", source, err)
		}
		var out bytes.Buffer
		if err := parsed.Execute(&out, settingsOf(p)); err != nil {
			return nil, fmt.Errorf("rendering %s: %w", source, err)
		}
		rendered[target] = out.Bytes()
	}
	return rendered, nil
}

// WriteConfig writes the configuration files of the cluster.
func WriteConfig(p layout.Paths) error {
	rendered, err := render(p)
	if err != nil {
		return err
	}
	// With systemd-resolved, only the second file contains the upstream servers.
	rendered["resolv.conf"] = podResolvConf("/etc/resolv.conf", "/run/systemd/resolve/resolv.conf")
	for name, content := range rendered {
		if err := layout.Write(filepath.Join(p.Config(), name), content, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// podResolvConf returns the IPv4 name servers of the first file that lists any. It omits loopback addresses, with which
// CoreDNS would forward queries to itself. CoreDNS requires a server, so the fallback is the host's bridge address.
func podResolvConf(files ...string) []byte {
	for _, file := range files {
		var servers []byte
		content, _ := os.ReadFile(file) // A missing file lists no servers.
		for _, match := range nameserverLine.FindAllSubmatch(content, -1) {
			if ip := net.ParseIP(string(match[1])).To4(); ip != nil && !ip.IsLoopback() && !ip.IsUnspecified() {
				servers = fmt.Appendf(servers, "nameserver %s\n", ip)
			}
		}
		if len(servers) > 0 {
			return servers
		}
	}
	return []byte("nameserver " + layout.HostIP + "\n")
}

var nameserverLine = regexp.MustCompile(`(?m)^nameserver\s+(\S+)`)
