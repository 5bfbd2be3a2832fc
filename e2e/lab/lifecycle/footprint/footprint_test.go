// SPDX-License-Identifier: Apache-2.0

package footprint

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/lab/process"
)

func paths() layout.Paths {
	return layout.Paths{State: "/var/lib/lab", Run: "/run/lab", Cache: "/root/.cache/lab", Repo: "/repo"}
}

func TestLeftovers_ReportsLabResources(t *testing.T) {
	t.Parallel()
	tests := map[string]struct {
		state HostState
		want  []string
	}{
		"Marked": {
			HostState{
				Processes: []Process{{PID: "7", Args: []string{"etcd", "--x"}, Markers: []string{"K0SMOTRON_LAB=/run/lab"}}},
			},
			[]string{"process 7 (etcd --x): started by the lab (K0SMOTRON_LAB=/run/lab)"},
		},
		"MarkedByTheAgent": {
			HostState{Processes: []Process{{PID: "7", Markers: []string{"K0SMOTRON_LAB=/run/lab/machines"}}}},
			[]string{"process 7 (): started by the lab (K0SMOTRON_LAB=/run/lab/machines)"},
		},
		"Cgroup": {
			HostState{Processes: []Process{{PID: "7", Args: []string{"pause"}, Cgroups: []string{"/", "/k0slab-mgmt/pod1"}}}},
			[]string{"process 7 (pause): in cgroup /k0slab-mgmt/pod1"},
		},
		"Program": {
			HostState{Processes: []Process{{PID: "7", OpenFiles: []OpenFile{{"program", "/var/lib/lab/containerd/x"}}}}},
			[]string{"process 7 (): program is /var/lib/lab/containerd/x"},
		},
		"OutputToARemovedFile": {
			HostState{
				Processes: []Process{{PID: "7", OpenFiles: []OpenFile{{"output", "/var/lib/lab/logs/agent.log (deleted)"}}}},
			},
			[]string{"process 7 (): output is /var/lib/lab/logs/agent.log (deleted)"},
		},
		"InARemovedDirectory": {
			HostState{Processes: []Process{{PID: "7", OpenFiles: []OpenFile{{"working directory", "/run/lab (deleted)"}}}}},
			[]string{"process 7 (): working directory is /run/lab (deleted)"},
		},
		"MachineWithoutARecord": {
			HostState{
				Processes: []Process{{PID: "7", Args: []string{"systemd-nspawn", "--network-namespace-path=/run/netns/k0slab-a"}}},
			},
			[]string{"process 7 (systemd-nspawn --network-namespace-path=/run/netns/k0slab-a): has argument " +
				"--network-namespace-path=/run/netns/k0slab-a"},
		},
		"Mounts": {
			HostState{Mounts: []Mount{
				{Target: "/var/lib/lab/kubelet/pods/1", Type: "tmpfs"},
				{Target: "/root/.cache/lab/rootfs/proc", Type: "proc"},
				{
					Target:  "/",
					Type:    "overlay",
					Options: "rw,lowerdir=/root/.cache/lab/rootfs,upperdir=/x",
					SeenBy:  "process 8 (init)",
				},
				{Target: "/var/lib/kubelet", Type: "ext4", Root: "/run/lab/places/var-lib-kubelet"},
			}},
			[]string{
				"mount /var/lib/lab/kubelet/pods/1 tmpfs", "mount /root/.cache/lab/rootfs/proc proc",
				"mount / overlay, seen by process 8 (init)", "mount /var/lib/kubelet ext4",
			},
		},
		"Network": {
			HostState{
				Links: []string{"k0slab0", "k0slab-m20"}, Namespaces: []string{"k0slab-mgmt"},
				Addresses: []string{"10.211.0.1/24 on k0slab0"}, Routes: []string{"10.211.0.0/24 on dummy0"},
				Rules: []string{"filter -A INPUT -i k0slab0 -j ACCEPT", "nat -A POSTROUTING -s 10.211.0.0/24 -j MASQUERADE"},
			},
			[]string{
				"network device k0slab0", "network device k0slab-m20", "network namespace k0slab-mgmt",
				"address 10.211.0.1/24 on k0slab0", "route 10.211.0.0/24 on dummy0",
				"iptables rule filter -A INPUT -i k0slab0 -j ACCEPT",
				"iptables rule nat -A POSTROUTING -s 10.211.0.0/24 -j MASQUERADE",
			},
		},
		"Cgroups": {
			HostState{Cgroups: []string{"k0slab-mgmt", "k0slab-machines"}},
			[]string{"cgroup k0slab-mgmt", "cgroup k0slab-machines"},
		},
		"Directories": {
			HostState{Files: []string{"/var/lib/lab", "/run/lab"}},
			[]string{"directory /var/lib/lab", "directory /run/lab"},
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			assert.Equal(t, test.want, Leftovers(paths(), test.state))
		})
	}
}

func TestLeftovers_IgnoresUnrelatedResources(t *testing.T) {
	t.Parallel()
	assert.Empty(t, Leftovers(paths(), HostState{
		Processes: []Process{
			{PID: "1", Args: []string{"tail", "-f", "/var/lib/lab/logs/etcd.log"}, Cgroups: []string{"/", "/user.slice"}},
			{PID: "2", Markers: []string{"K0SMOTRON_LAB=/run/lab-of-another"}},
			{PID: "3", OpenFiles: []OpenFile{{"program", "/root/.cache/lab/bin/etcd"}, {"working directory", "/var/lib/labor"}}},
			{PID: "4", OpenFiles: []OpenFile{{"working directory", "/var/lib/lab"}}, SelfOrAncestor: true},
			{PID: "5", Args: []string{"nsenter", "--net=/run/netns/another"}},
		},
		Mounts: []Mount{
			{Target: "/", Type: "ext4", Root: "/", Options: "rw"},
			{Target: "/root/.cache/lab", Type: "ext4", Root: "/volume"},
			{Target: "/var/lib/lab", Type: "tmpfs"},
		},
		Files: []string{"/var/lib/lab", "/var/lib/labor"},
		Links: []string{"lo", "eth0"}, Namespaces: []string{"another"}, Cgroups: []string{"system.slice"},
		Addresses: []string{"10.0.0.2/8 on eth0"}, Routes: []string{"0.0.0.0/0 on eth0", "10.21.0.0/24 on eth0"},
		Rules: []string{"filter -A INPUT -s 110.211.0.0/24 -j DROP"}, Sysctls: []string{"net/ipv4/ip_forward = 1"},
	}))
}

func TestSnapshotAndCompare(t *testing.T) {
	t.Parallel()
	before := HostState{
		Mounts: []Mount{{Target: "/", Type: "ext4"}, {Target: "/", Type: "overlay", SeenBy: "process 8 (init)"}},
		Links:  []string{"lo"}, Sysctls: []string{"net/ipv4/ip_forward = 0"}, Files: []string{"/run/a", "/opt/b"},
		Rules: []string{"nat :MINE"}, Cgroups: []string{"system.slice"},
	}
	assert.Equal(t, []string{
		"cgroup system.slice", "device lo", "file /opt/b", "file /run/a", "mount / ext4", "rule nat :MINE",
		"setting net/ipv4/ip_forward = 0",
	}, Snapshot(before))
	assert.Empty(t, Compare(Snapshot(before), Snapshot(before)))

	after := HostState{
		Mounts: []Mount{{Target: "/", Type: "ext4"}, {Target: "/mnt", Type: "tmpfs"}, {Target: "/run/user/0", Type: "tmpfs"}},
		Links:  []string{"lo", "cni0"}, Sysctls: []string{"net/ipv4/ip_forward = 1"},
		Files: []string{
			"/opt/b", "/opt/cni", "/run/xtables.lock", "/run/systemd", "/etc/systemd/system/multi-user.target.wants",
			"/etc/systemd/system/lab.service",
		},
		Cgroups: []string{"system.slice", "machine.slice", "kubepods"},
	}
	assert.ElementsMatch(t, []string{
		"new: mount /mnt tmpfs", "new: device cni0", "new: file /opt/cni", "new: file /etc/systemd/system/lab.service",
		"new: setting net/ipv4/ip_forward = 1", "removed: setting net/ipv4/ip_forward = 0", "removed: rule nat :MINE",
		"new: cgroup kubepods",
	}, Compare(Snapshot(before), Snapshot(after)))

	netns := []string{"mount /run/netns ext4"}
	assert.Equal(t, []string{"new: mount /run/netns ext4"}, Compare(nil, netns))
	assert.Empty(t, Compare(netns, nil), "the mount that ip(8) leaves behind may be removed")
}

func TestWithoutPackageFiles(t *testing.T) {
	if _, err := exec.LookPath("dpkg-query"); err != nil {
		t.Skip("this machine has no Debian packages")
	}
	t.Parallel()
	leftovers, err := WithoutPackageFiles(t.Context(), []string{
		"new: file /usr/bin", "new: file /opt/by-hand", "new: device cni0", "removed: file /usr/bin",
	})
	require.NoError(t, err)
	assert.Equal(t, []string{"new: file /opt/by-hand", "new: device cni0", "removed: file /usr/bin"}, leftovers)
}

func TestParsers(t *testing.T) {
	t.Parallel()
	assert.Equal(t, []Mount{{Target: "/a b", Type: "overlay", Root: "/r", Options: "rw,lowerdir=/l", SeenBy: "x"}},
		parseMounts("1 0 8:1 /r /a\\040b rw,nosuid shared:1 - overlay none rw,lowerdir=/l\nnonsense\n", "x"))
	assert.Equal(t, stat{"S", "12"}, parseStat("7 (a) b (c) S 12 7 7 0"))
	assert.Equal(t, stat{}, parseStat("7"))
	assert.Equal(t, []string{"/", "/k0slab-mgmt/a:b"}, parseCgroups("1:cpu:/\n0::/k0slab-mgmt/a:b\nnonsense\n"))
	assert.Equal(t, []string{"filter :MINE", "filter -A INPUT -j MINE"}, parseRules(
		"# by hand\n*filter\n:INPUT ACCEPT [0:0]\n:MINE - [0:0]\n-A INPUT -j MINE\nCOMMIT\n*nat\n:PREROUTING ACCEPT [0:0]\nCOMMIT\n",
	))
	assert.Equal(t, []string{"K0SMOTRON_LAB=/run/lab", "K0SMOTRON_CHECKS=1"},
		markers([]byte("A=b\x00K0SMOTRON_LAB=/run/lab\x00K0SMOTRON_CHECKS=1\x00K0SMOTRON_CHECKSUM=2\x00")))
	assert.Equal(
		t,
		[]string{"3", "2", "1"},
		ancestors("3", map[string]stat{"3": {parent: "2"}, "2": {parent: "1"}, "1": {parent: "0"}}),
	)
	assert.Equal(
		t,
		[]string{"3"},
		ancestors("3", map[string]stat{"3": {parent: "3"}}),
		"a cycle caused by PID reuse must not loop forever",
	)
}

func TestProcessString_TruncatesCommandLine(t *testing.T) {
	t.Parallel()
	long := Process{PID: "7", Args: []string{"k0s", strings.Repeat("ä", 200)}}.String()
	assert.Equal(t, "process 7 (k0s "+strings.Repeat("ä", 96)+"…)", long)
}

func TestFiles_RespectsDepth(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for _, sub := range []string{"a/b/c", "state"} {
		require.NoError(t, os.MkdirAll(filepath.Join(dir, sub), 0o755))
	}
	found, err := files(layout.Paths{State: filepath.Join(dir, "state"), Run: filepath.Join(dir, "run")},
		[]scanDir{{filepath.Join(dir, "a"), 1}, {filepath.Join(dir, "nowhere"), 3}})
	require.NoError(t, err)
	assert.Equal(t, []string{filepath.Join(dir, "a"), filepath.Join(dir, "a/b"), filepath.Join(dir, "state")}, found)
}

func TestGather_FindsLabProcess(t *testing.T) {
	dir := t.TempDir()
	p := layout.Paths{
		State: filepath.Join(dir, "state"),
		Run:   filepath.Join(dir, "run"),
		Cache: filepath.Join(dir, "cache"),
	}
	require.NoError(t, os.MkdirAll(p.State, 0o755))
	proc := exec.CommandContext(t.Context(), "sleep", "62.5")
	proc.Dir, proc.Env = p.State, append(os.Environ(), process.Marker(p.Run), RunIDEnvVar+"=mine")
	require.NoError(t, proc.Start())
	t.Cleanup(func() {
		_ = proc.Process.Kill()
		_ = proc.Wait()
	})
	var state HostState
	require.Eventually(t, func() bool {
		var err error
		state, err = Gather(t.Context(), p)
		require.NoError(t, err)
		return len(MarkedProcesses(state, RunIDEnvVar+"=mine")) == 1
	}, 5*time.Second, 50*time.Millisecond)
	leftovers := Leftovers(p, state)
	require.Len(
		t,
		filter(leftovers, func(line string) bool { return strings.Contains(line, "(sleep 62.5): started by the lab") }),
		1,
	)
	assert.Contains(t, leftovers, "directory "+p.State)

	for _, line := range []string{"mount /proc proc", "device lo"} {
		assert.Contains(t, Snapshot(state), line)
	}
	assert.Empty(t, MarkedProcesses(state, RunIDEnvVar+"=other"))
}
