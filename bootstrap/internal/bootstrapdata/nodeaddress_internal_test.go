// SPDX-License-Identifier: Apache-2.0

package bootstrapdata

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
	"github.com/k0smotron/k0smotron/shared/testenv/sandbox"
)

// inTestNetwork runs a script with ip(8) in a new network namespace that has several interfaces.
func inTestNetwork(t *testing.T, script string) (string, error) {
	t.Helper()
	commands := sandbox.New(t, "sh", "head", "ip", "sed", "tr")
	return sandbox.Run(t, []string{"PATH=" + commands.Bin},
		sandbox.Program(t, "unshare"), "--map-root-user", "--net", "/bin/sh", "-ec", `
		ip -brief address >/dev/null # BusyBox lacks this option.
		ip link add eth0 type veth peer name eth1
		ip address add 192.0.2.7/24 dev eth0
		ip address add fd00::7/64 dev eth1 nodad
		ip address add 10.0.0.7/24 dev eth1
		ip address add 10.0.0.100/24 dev eth1
		ip link add ipv6only type veth peer name unused
		ip address add fd01::7/64 dev ipv6only nodad
		sh "$0"`, script)
}

func TestNodeAddress_IsResolvedOnTheMachine(t *testing.T) {
	t.Parallel()
	if output, err := inTestNetwork(t, os.DevNull); err != nil {
		t.Skipf("needs iproute2 and user namespaces: %s", strings.TrimSpace(output))
	}
	version, err := k0sversion.Parse("v1.36.3")
	require.NoError(t, err)
	for selector, want := range map[bootstrapv1.NodeAddress]string{
		{Interface: "eth1"}:     "10.0.0.7",
		{CIDR: "10.0.0.0/8"}:    "10.0.0.7",
		{CIDR: "192.0.2.0/24"}:  "192.0.2.7",
		{CIDR: "fd00::/64"}:     "fd00::7",
		{Interface: "ipv6only"}: "",
		{Interface: "eth2"}:     "",
		{CIDR: "172.16.0.0/12"}: "",
	} {
		c := Controller{MachineName: "tiger", Version: version}
		c.Spec.NodeAddress = selector
		c.Spec.Args = []bootstrapv1.ControllerArg{"--enable-worker", "--kubelet-extra-args=--v=2"}
		data, err := BuildController(c)
		require.NoError(t, err)
		root := t.TempDir()
		for _, file := range data.Files {
			content := strings.ReplaceAll(string(file.Content), "\n/", "\n"+root+"/")
			require.NoError(t, os.MkdirAll(filepath.Dir(root+file.Path), 0o700))
			require.NoError(t, os.WriteFile(root+file.Path, []byte(content), 0o600))
		}

		output, err := inTestNetwork(t, root+configDir+"/pre-k0s/node-address.sh")
		if want == "" {
			require.Error(t, err)
			assert.Regexp(t, "no address matches "+selector.Interface+selector.CIDR+"; available: .*192.0.2.7", output)
			continue
		}
		require.NoError(t, err, output)
		config, err := os.ReadFile(root + configPath(c.Spec.InstallSpec))
		require.NoError(t, err)
		assert.Contains(t, string(config), " address: '"+want+"'")
		assert.Contains(t, string(config), " peerAddress: '"+want+"'")
		arguments, err := os.ReadFile(root + configDir + "/k0s-arguments")
		require.NoError(t, err)
		assert.Contains(t, string(arguments), "--kubelet-extra-args=--node-ip="+want+" --v=2\n")
	}
}
