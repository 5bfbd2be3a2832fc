// SPDX-License-Identifier: Apache-2.0

package host

import (
	"net/netip"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func supportedHost() Info {
	return Info{OS: "linux", UID: 0, HasApt: true}
}

func prefix(text string) netip.Prefix { return netip.MustParsePrefix(text) }

func TestCheck_AcceptsHostWithoutConflicts(t *testing.T) {
	t.Parallel()
	tests := map[string]func(*Info){
		"FreshHost": func(*Info) {},
		"OtherEnginesAndClusters": func(info *Info) {
			info.Links = map[string][]netip.Prefix{"docker0": {prefix("172.17.0.1/16")}, "cni0": {prefix("10.244.0.1/24")}}
			info.Routes = []Route{{To: prefix("10.244.0.0/16"), Device: "cni0"}}
		},
		"DefaultRoute": func(info *Info) { info.Routes = []Route{{To: prefix("0.0.0.0/0"), Device: "eth0"}} },
		"LabBridge": func(info *Info) {
			info.Links = map[string][]netip.Prefix{"k0slab0": {prefix("10.211.0.1/24")}}
			info.Routes = []Route{{To: prefix("10.211.0.0/24"), Device: "k0slab0"}}
		},
		"LabBridgeWithoutAddress": func(info *Info) { info.Links = map[string][]netip.Prefix{"k0slab0": nil} },
		"LabState":                func(info *Info) { info.StateEntries = []string{".k0smotron-lab", "etcd"} },
	}
	for name, change := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			hostInfo := supportedHost()
			change(&hostInfo)
			assert.NoError(t, Check(hostInfo))
		})
	}
}

func TestCheck_ReportsUnmetRequirements(t *testing.T) {
	t.Parallel()
	tests := map[string]struct {
		change func(*Info)
		names  []string
	}{
		"NotLinux": {func(info *Info) { info.OS = "darwin" }, []string{"Linux", "darwin"}},
		"NotRoot":  {func(info *Info) { info.UID = 1000 }, []string{"root", "1000"}},
		"NoApt":    {func(info *Info) { info.HasApt = false }, []string{"apt-get"}},
		"ForeignBridge": {
			func(info *Info) { info.Links = map[string][]netip.Prefix{"k0slab0": {prefix("192.168.7.1/24")}} },
			[]string{"k0slab0", "192.168.7.1/24"},
		},
		"SubnetRoutedElsewhere": {
			func(info *Info) { info.Routes = []Route{{To: prefix("10.211.0.0/16"), Device: "wg0"}} },
			[]string{"10.211.0.0/24", "10.211.0.0/16", "wg0"},
		},
		"ForeignState": {
			func(info *Info) { info.StateEntries = []string{"a", "b", "c", "d"} },
			[]string{"state directory", "a, b, c, ..."},
		},
		"MultipleErrors": {
			func(info *Info) { info.UID, info.HasApt = 1, false }, []string{"root", "apt-get"},
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			hostInfo := supportedHost()
			test.change(&hostInfo)
			err := Check(hostInfo)
			require.Error(t, err)
			for _, name := range test.names {
				assert.ErrorContains(t, err, name)
			}
		})
	}
}

func TestParseRoutes(t *testing.T) {
	t.Parallel()
	table := "Iface\tDestination\tGateway\tFlags\tRefCnt\tUse\tMetric\tMask\tMTU\tWindow\tIRTT\n" +
		"eth0\t00000000\t010200C0\t0003\t0\t0\t0\t00000000\t0\t0\t0\n" +
		"k0slab0\t0000D30A\t00000000\t0001\t0\t0\t0\t00FFFFFF\t0\t0\t0\n" +
		"broken line\n"
	assert.Equal(t, []Route{
		{To: prefix("0.0.0.0/0"), Device: "eth0"},
		{To: prefix("10.211.0.0/24"), Device: "k0slab0"},
	}, parseRoutes(table))
}

func TestNotInstalled(t *testing.T) {
	t.Parallel()
	listing := "runc installed\nconntrack config-files\n"
	assert.Equal(t, []string{"conntrack", "iptables"}, notInstalled([]string{"runc", "conntrack", "iptables"}, listing))
	assert.Empty(t, notInstalled([]string{"runc"}, listing))
}

func TestParseMounts(t *testing.T) {
	t.Parallel()
	table := `22 1 254:0 / / rw,relatime - ext4 /dev/vda rw
30 22 0:4 mnt:[4026532445] /run/lab/namespace rw - nsfs none rw
31 30 0:5 / /run/lab/with\040blank rw - tmpfs none rw
32 22 0:6 / /run/laboratory rw - tmpfs none rw
short
`
	assert.Equal(t, []string{"/run/lab/namespace", "/run/lab/with blank"}, parseMounts(table, "/run/lab"))
	assert.Equal(t, []string{"/run/lab/namespace"}, parseMounts(table, "/run/lab/namespace"))
}

func TestSubtree_ListsParentsFirst(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	require.NoError(t, mkdirs(dir, "a/b", "c"))
	assert.Equal(t, []string{dir, dir + "/a", dir + "/a/b", dir + "/c"}, subtree(dir))
	assert.Empty(t, subtree(dir+"/none"))
}
