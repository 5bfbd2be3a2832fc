// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/lab/machine"
	"github.com/k0smotron/k0smotron/e2e/lab/mgmt"
)

// elsewhere is the name of the Cluster that is a second management cluster, and of its namespace: clusterctl moves all of one.
const elsewhere = "elsewhere"

// Elsewhere is a second management cluster. Its nodes are machines, so they can lose their power.
type SecondaryLab struct {
	*Lab

	// Steady is the node that runs the managers.
	ManagerNode string
	// Nodes are the three others.
	Nodes []string
}

// Elsewhere makes a second management cluster, which has no volumes yet. It ends with the test, unless KEEP is set.
func (l *Lab) CreateSecondary(t *testing.T) SecondaryLab {
	t.Helper()
	manifests := l.manifests(t, "demo", elsewhere, Patch("MachineDeployment", `{spec: {replicas: 4}}`),
		// Hosted control planes request ephemeral storage, which kubelets report only with this setting.
		Patch("K0smotronControlPlane",
			`[{op: add, path: /spec/k0sConfig/spec/workerProfiles/0/values/localStorageCapacityIsolation, value: true}]`))
	if !KeepClusters() {
		t.Cleanup(func() { assert.NoError(t, l.deleteElsewhere(context.WithoutCancel(t.Context()))) })
	}
	l.Apply(t, `{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "`+elsewhere+`"}}`)
	require.NoError(
		t,
		mgmt.Apply(t.Context(), l.Paths, strings.NewReplacer("namespace: "+Namespace, "namespace: "+elsewhere,
			`"namespace":"`+Namespace, `"namespace":"`+elsewhere).Replace(manifests)),
	)
	const there = "--namespace=" + elsewhere
	l.Kubectl(t, "wait", there, "machinedeployments", "--all", "--for=jsonpath={.status.readyReplicas}=4", "--timeout=8m")
	nodes := strings.Fields(l.Kubectl(t, "get", there, "machines", "-o", "jsonpath={.items[*].metadata.name}"))
	l.importInto(t, nodes)

	paths := l.Paths
	paths.SecondKubeconfig = filepath.Join(paths.State, elsewhere+".kubeconfig")
	content, err := l.Clusterctl(t.Context(), "get", "kubeconfig", there, elsewhere)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(paths.SecondKubeconfig, []byte(content), 0o600))
	_, err = mgmt.Kubectl(t.Context(), paths, append([]string{"cordon"}, nodes[1:]...)...)
	require.NoError(t, err)
	installed, err := l.SetUpSecondCluster(t.Context(), paths.SecondKubeconfig)
	require.NoError(t, err)
	other, err := attach(installed)
	require.NoError(t, err)
	if KeepClusters() { // It may run an older image.
		other.Kubectl(t, "delete", "pods", "--namespace", ControlPlaneManager, "--all")
		other.WaitForLeader(t, ControlPlaneManager)
	}
	other.Kubectl(t, append([]string{"uncordon"}, nodes[1:]...)...)
	// Of two default classes the newer one counts.
	other.Apply(t, `---
{apiVersion: storage.k8s.io/v1, kind: StorageClass, provisioner: kubernetes.io/no-provisioner, volumeBindingMode: WaitForFirstConsumer,
  metadata: {name: disks, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}}`)
	return SecondaryLab{Lab: other, ManagerNode: nodes[0], Nodes: nodes[1:]}
}

func (l *Lab) deleteElsewhere(ctx context.Context) error {
	_, err := l.insist(ctx, "delete", "--namespace="+elsewhere, "clusters.cluster.x-k8s.io", "--all", "--timeout=5m")
	return err
}

// importInto gives the first machine all images of a management cluster, and the others those of hosted control planes.
func (l *Lab) importInto(t *testing.T, nodes []string) {
	t.Helper()
	own := filepath.Join(t.TempDir(), "images.tar")
	archives, err := l.ImageArchives(own)
	require.NoError(t, err)
	for _, node := range nodes {
		for _, archive := range archives {
			inside := filepath.Join(machine.DefaultConfig(l.Paths).State, node, "k0s", "import.tar")
			require.NoError(t, command.Run(t.Context(), "cp", archive, inside))
			_, err := l.Exec(t, node, "ctr", "--address=/run/k0s/containerd.sock", "--namespace=k8s.io", "images", "import",
				"/var/lib/k0s/import.tar")
			require.NoError(t, err)
		}
		archives = slices.DeleteFunc(archives, func(archive string) bool {
			return archive != own && !strings.Contains(archive, ControlPlaneManager)
		})
	}
}

// AddDisks gives each of some nodes one volume, which exists there alone.
func (e SecondaryLab) AddDisks(t *testing.T, nodes ...string) {
	t.Helper()
	for _, node := range nodes {
		folder, err := e.Exec(t, node, "mktemp", "--directory", "--tmpdir=/var/lib/k0s")
		require.NoError(t, err)
		require.NoError(t, e.feed(t.Context(), fmt.Sprintf(`---
{apiVersion: v1, kind: PersistentVolume, metadata: {generateName: disk-}, spec: {
  storageClassName: disks, capacity: {storage: 5Gi}, accessModes: [ReadWriteOnce], local: {path: %s},
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [%s]}]}]}}}}`,
			strings.TrimSpace(folder), node), "create"))
	}
}

// TakeOver lets an address of the first management cluster's load balancer lead here, until the function that it returns is called
// or the test ends.
func (e SecondaryLab) TakeOverAddress(t *testing.T, address string) (giveBack func()) {
	t.Helper()
	lead := func(from, to string) {
		require.NoError(t, command.Run(context.WithoutCancel(t.Context()), "sh", "-ec", `
			ip -netns "$2" address flush to "$1" || true # A machine without power has none.
			ip -netns "$3" address replace "$1" dev eth0
			ip neighbour flush to "$1"
			ip -all netns exec ip neighbour flush to "$1"`, "lead", address+"/32", from, to))
	}
	here := machine.Netns(e.ManagerNode)
	lead(layout.MgmtNetns, here)
	giveBack = func() { lead(here, layout.MgmtNetns) }
	t.Cleanup(giveBack)
	return giveBack
}

// PowerCut switches nodes off, until the function that it returns is called or the test ends.
func (e SecondaryLab) PowerCut(t *testing.T, nodes ...string) (switchOn func()) {
	t.Helper()
	switchOn = func() {
		for _, node := range nodes {
			require.NoError(t, e.Agent.Start(context.WithoutCancel(t.Context()), node))
		}
	}
	t.Cleanup(switchOn)
	for _, node := range nodes {
		// The kernel is that of the host, and would say goodbye on every connection.
		require.NoError(t, command.Run(t.Context(), "ip", "-netns", machine.Netns(node), "link", "set", "eth0", "down"))
		require.NoError(t, e.Agent.PowerCut(t.Context(), node))
	}
	t.Logf("%s: no power for %v", time.Now().Format(time.TimeOnly), nodes)
	return switchOn
}

// In is the same cluster in another management cluster.
func (c Cluster) In(lab *Lab) Cluster {
	c.lab = lab
	return c
}

// Lab is the management cluster in which the cluster is.
func (c Cluster) Lab() *Lab { return c.lab }
