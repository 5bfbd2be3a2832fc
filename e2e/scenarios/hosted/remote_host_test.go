// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package hosted

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/framework/page"
	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/lab/mgmt"
)

const remoteTimeout = 8 * time.Minute

// remoteHost is a host cluster that the manager reaches with the published Role, through a link that can be cut.
type remoteHost struct {
	framework.SecondaryLab

	cut *atomic.Bool
}

// A control plane on a second cluster is scaled, hibernated, disconnected, restored and deleted.
func TestRemoteHost(t *testing.T) {
	framework.SkipIfCoreOnly(t)
	lab.RequireRealK0s(t)
	host := remoteHost{SecondaryLab: lab.CreateHostCluster(t, "site"), cut: &atomic.Bool{}}
	node := host.Nodes[0]
	host.AddDisks(t, node, node, node, node, node)
	host.grantAccess(t)
	address := host.Kubectl(t, "get", "node", node, `-o=jsonpath={.status.addresses[?(@.type=="InternalIP")].address}`)
	cluster := lab.Create(t, "remote", framework.Remove("MachineDeployment"), framework.Patch("K0smotronControlPlane",
		`{spec: {remoteHostCluster: {kubeconfigRef: {name: host-credentials, namespace: default}}, externalAddress: `+address+
			`, service: {type: NodePort, apiPort: 30443, konnectivityPort: 30132}, backup: {bucket: `+lab.StartBucket(t)+`}}}`))
	cluster.WaitForCondition(t, available(cluster), remoteTimeout)
	t.Logf("\n%s", host.Kubectl(t, "get", "pods"))
	assert.Empty(
		t,
		lab.Kubectl(t, "get", "pods,services,pvc", "-o=name", "-l=cluster.x-k8s.io/cluster-name="+cluster.Name),
	)

	cluster.Step(t, "ExecPlugin", rejectsExecPlugin)
	cluster.Step(t, "EtcdScaleUp", func(t *testing.T, cluster framework.Cluster) { host.scaleEtcd(t, cluster, 3) })
	cluster.Step(t, "ConnectionLoss", host.loseConnection)
	cluster.Step(t, "EtcdScaleDown", func(t *testing.T, cluster framework.Cluster) { host.scaleEtcd(t, cluster, 1) })
	cluster.Step(t, "BackupAndRestore", func(t *testing.T, cluster framework.Cluster) {
		workload(t, cluster.Name, "create", "configmap", "before-backup")
		snapshot := cluster.BackUp(t)
		workload(t, cluster.Name, "delete", "configmap", "before-backup")
		loseEtcdVolumeIn(t, host.Lab, cluster,
			host.Kubectl(t, "get", "pods", "-l=k0smotron.io/role=etcd", "-o=jsonpath={.items[0].metadata.name}"))
		cluster.WaitForCondition(t, cluster.RequestRestore(t, "restore", snapshot).With("True"), remoteTimeout)
		admin := kubeconfig(t, cluster.Name)
		framework.Eventually(t, remoteTimeout, func() error {
			return command.Run(t.Context(), lab.Paths.Kubernetes("kubectl"), "--kubeconfig="+admin, "--request-timeout=10s",
				"get", "configmap", "before-backup")
		})
	})
	cluster.Step(t, "Hibernation", func(t *testing.T, cluster framework.Cluster) {
		lab.Kubectl(t, "scale", "k0smotroncontrolplane", cluster.Name, "--replicas=0")
		host.Kubectl(t, "wait", "pods", "--for=delete", "--timeout=5m", "-l=k0smotron.io/role in (controlplane,etcd)")
		lab.Kubectl(t, "scale", "k0smotroncontrolplane", cluster.Name, "--replicas=1")
		cluster.WaitForCondition(t, available(cluster), remoteTimeout)
	})
	cluster.Step(t, "Deletion", func(t *testing.T, cluster framework.Cluster) {
		lab.Kubectl(t, "delete", "secret", "host-credentials")
		cluster.Delete(t)
		host.waitUntilEmpty(t)
	})
}

// grantAccess runs the commands in the guide.
func (h remoteHost) grantAccess(t *testing.T) {
	t.Helper()
	server := strings.TrimPrefix(h.Config.Host, "https://")
	admin, err := os.ReadFile(h.Paths.Kubeconfig())
	require.NoError(t, err)
	linked := filepath.Join(t.TempDir(), "kubeconfig")
	require.NoError(t, os.WriteFile(linked,
		[]byte(strings.Replace(string(admin), server, h.startLink(t, server)+"\n    tls-server-name: kubernetes", 1)), 0o600))
	script := page.Commands(
		t,
		filepath.Join(lab.Paths.Repo, "docs", "hosted", "remote-host.md"),
		"Granting access to the host",
	)
	script = strings.ReplaceAll(script, "https://raw.githubusercontent.com/k0smotron/k0smotron/main", lab.Paths.Repo)
	require.NoError(
		t,
		command.Run(
			t.Context(),
			"env",
			"PATH="+filepath.Dir(lab.Paths.Kubernetes("kubectl"))+":"+os.Getenv("PATH"),
			"KUBECONFIG="+lab.Paths.Kubeconfig(),
			"HOST_KUBECONFIG="+linked,
			"NAMESPACE="+framework.Namespace,
			"sh",
			"-ec",
			script,
		),
	)
	h.Kubectl(t, "label", "namespace", framework.Namespace, "--overwrite", "pod-security.kubernetes.io/enforce=baseline")
}

// startLink forwards TCP connections to target and returns its address. While the link is cut, it discards all data.
func (h remoteHost) startLink(t *testing.T, target string) string {
	t.Helper()
	listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", net.JoinHostPort(layout.HostIP, "0"))
	require.NoError(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	forward := func(to, from net.Conn) {
		_, _ = io.Copy(lossyWriter{to, h.cut}, from)
		_ = to.Close()
	}
	go func() {
		for {
			incoming, err := listener.Accept()
			if err != nil {
				return
			}
			if outgoing, err := (&net.Dialer{}).DialContext(context.WithoutCancel(t.Context()), "tcp", target); err == nil {
				go forward(incoming, outgoing)
				go forward(outgoing, incoming)
			}
		}
	}()
	return listener.Addr().String()
}

type lossyWriter struct {
	next    io.Writer
	discard *atomic.Bool
}

func (w lossyWriter) Write(data []byte) (int, error) {
	if w.discard.Load() {
		return len(data), nil
	}
	return w.next.Write(data)
}

// setConnected also controls the control plane endpoint, which only the test can reach while disconnected.
func (h remoteHost) setConnected(t *testing.T, connected bool) {
	t.Helper()
	h.cut.Store(!connected)
	_, err := lab.Exec(t, h.Nodes[0], "iptables", "--table=mangle", map[bool]string{false: "-I", true: "-D"}[connected],
		"PREROUTING", "-i", "eth0", "-p", "tcp", "--dport=30443", "!", "--source", layout.HostIP, "-j", "DROP")
	require.NoError(t, err)
}

// loseConnection outlasts the timeouts of all probes and connections, and the five minutes after which an etcd member is replaced.
func (h remoteHost) loseConnection(t *testing.T, cluster framework.Cluster) {
	t.Helper()
	objects := func() string {
		return h.Kubectl(t, "get", "pods,pvc,statefulsets,deployments,secrets", "-l=k0smotron.io/role notin (backup)",
			"-o=custom-columns=:.metadata.name,:.metadata.uid,:.metadata.generation,:.metadata.deletionTimestamp")
	}
	before, writer := objects(), cluster.StartWriter(t)
	h.setConnected(t, false)
	t.Cleanup(func() { h.cut.Store(false) })
	cluster.WaitForMessage(t, available(cluster).With("Unknown"), "Cannot connect to the host cluster", remoteTimeout)
	framework.Sleep(330*time.Second, 20*time.Minute)
	assert.NoError(t, cluster.CheckCondition(t, available(cluster).With("Unknown")))
	h.setConnected(t, true)
	cluster.WaitForCondition(t, available(cluster), remoteTimeout)
	writer.Stop(t)
	assert.Equal(t, before, objects())
}

func (h remoteHost) scaleEtcd(t *testing.T, cluster framework.Cluster, members int) {
	t.Helper()
	lab.Kubectl(t, "patch", "k0smotroncontrolplane", cluster.Name, "--type=merge",
		fmt.Sprintf(`--patch={"spec":{"storage":{"etcd":{"replicas":%d}}}}`, members))
	framework.Eventually(t, remoteTimeout, func() error {
		ready := h.Kubectl(t, "get", "statefulsets", "-o=jsonpath={range .items[*]}({.status.readyReplicas}){end}")
		if ready != strings.Repeat("(1)", members) {
			return fmt.Errorf("ready pods per member: %s", ready)
		}
		return cluster.CheckCondition(t, available(cluster))
	})
}

// waitUntilEmpty checks every namespaced kind except Events.
func (h remoteHost) waitUntilEmpty(t *testing.T) {
	t.Helper()
	framework.Eventually(t, remoteTimeout, func() error {
		for name := range h.Objects(t) {
			if strings.Contains(name, "remote") || strings.Contains(name, "snapshots") {
				return fmt.Errorf("%s remains on the host", name)
			}
		}
		return nil
	})
}

func rejectsExecPlugin(t *testing.T, cluster framework.Cluster) {
	t.Helper()
	lab.Kubectl(t, "create", "secret", "generic", "plugin", `--from-literal=value=current-context: a
contexts: [{name: a, context: {cluster: a, user: a}}]
clusters: [{name: a, cluster: {server: "https://example.org"}}]
users: [{name: a, user: {exec: {command: aws}}}]`)
	defer lab.Kubectl(t, "delete", "secret", "plugin")
	_, err := mgmt.Kubectl(t.Context(), lab.Paths, "patch", "k0smotroncontrolplane", cluster.Name, "--type=merge",
		`--patch={"spec":{"remoteHostCluster":{"kubeconfigRef":{"name":"plugin"}}}}`)
	require.ErrorContains(t, err, "exec is not allowed")
	t.Log(err)
}
