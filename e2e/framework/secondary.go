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

// secondaryName names the Cluster that serves as the second management cluster, and its namespace. It needs a separate
// namespace because clusterctl moves all Clusters in a namespace.
const secondaryName = "secondary"

// disksStorageClass becomes the default, because Kubernetes uses the newer of two default StorageClasses.
const disksStorageClass = `---
{apiVersion: storage.k8s.io/v1, kind: StorageClass, provisioner: kubernetes.io/no-provisioner, volumeBindingMode: WaitForFirstConsumer,
  metadata: {name: disks, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}}`

// withEphemeralStorage makes kubelets report ephemeral storage, which hosted control planes request. The eviction
// thresholds are low because machines share the host's disk.
func withEphemeralStorage() Change {
	return Patch("K0smotronControlPlane",
		`[{op: replace, path: /spec/k0sConfig/spec/workerProfiles/0/values, value: {failCgroupV1: false,
			imageGCHighThresholdPercent: 100, evictionHard: {nodefs.available: 1Gi, imagefs.available: 1Gi}}}]`)
}

// SecondaryLab is a second management cluster. Its nodes are lab machines, so tests can power them off.
type SecondaryLab struct {
	*Lab

	// ManagerNode is the node that runs the managers.
	ManagerNode string
	// Nodes lists the other three nodes.
	Nodes []string
}

// CreateSecondary creates a second management cluster without any PersistentVolumes. It is deleted when the test ends,
// unless KEEP is set.
func (l *Lab) CreateSecondary(t *testing.T) SecondaryLab {
	t.Helper()
	manifests := l.manifests(
		t,
		"demo",
		secondaryName,
		Patch("MachineDeployment", `{spec: {replicas: 4}}`),
		withEphemeralStorage(),
	)
	if !KeepClusters() {
		t.Cleanup(func() { assert.NoError(t, l.deleteSecondary(context.WithoutCancel(t.Context()))) })
	}
	l.Apply(t, `{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "`+secondaryName+`"}}`)
	require.NoError(
		t,
		mgmt.Apply(t.Context(), l.Paths, strings.NewReplacer("namespace: "+Namespace, "namespace: "+secondaryName,
			`"namespace":"`+Namespace, `"namespace":"`+secondaryName).Replace(manifests)),
	)
	const namespaceFlag = "--namespace=" + secondaryName
	l.Kubectl(
		t,
		"wait",
		namespaceFlag,
		"machinedeployments",
		"--all",
		"--for=jsonpath={.status.readyReplicas}=4",
		"--timeout=8m",
	)
	nodes := strings.Fields(l.Kubectl(t, "get", namespaceFlag, "machines", "-o", "jsonpath={.items[*].metadata.name}"))
	l.importImages(t, nodes)

	paths := l.Paths
	paths.SecondKubeconfig = filepath.Join(paths.State, secondaryName+".kubeconfig")
	content, err := l.Clusterctl(t.Context(), "get", "kubeconfig", namespaceFlag, secondaryName)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(paths.SecondKubeconfig, []byte(content), 0o600))
	_, err = mgmt.Kubectl(t.Context(), paths, append([]string{"cordon"}, nodes[1:]...)...)
	require.NoError(t, err)
	installed, err := l.SetUpSecondCluster(t.Context(), paths.SecondKubeconfig)
	require.NoError(t, err)
	other, err := attach(installed)
	require.NoError(t, err)
	if KeepClusters() { // A reused cluster may run an outdated manager image.
		other.Kubectl(t, "delete", "pods", "--namespace", ControlPlaneManager, "--all")
		other.WaitForLeader(t, ControlPlaneManager)
	}
	other.Kubectl(t, append([]string{"uncordon"}, nodes[1:]...)...)
	other.Apply(t, disksStorageClass)
	return SecondaryLab{Lab: other, ManagerNode: nodes[0], Nodes: nodes[1:]}
}

func (l *Lab) deleteSecondary(ctx context.Context) error {
	_, err := l.kubectlWithRetry(
		ctx,
		"delete",
		"--namespace="+secondaryName,
		"clusters.cluster.x-k8s.io",
		"--all",
		"--timeout=5m",
	)
	return err
}

// importImages imports all management cluster images on the first node, and only the hosted control plane images on the
// other nodes.
func (l *Lab) importImages(t *testing.T, nodes []string) {
	t.Helper()
	labArchive := filepath.Join(t.TempDir(), "images.tar")
	archives, err := l.ImageArchives(labArchive)
	require.NoError(t, err)
	for _, node := range nodes {
		l.importArchives(t, node, archives)
		archives = slices.DeleteFunc(archives, func(archive string) bool {
			return archive != labArchive && !strings.Contains(archive, ControlPlaneManager)
		})
	}
}

func (l *Lab) importArchives(t *testing.T, node string, archives []string) {
	t.Helper()
	for _, archive := range archives {
		destination := filepath.Join(machine.DefaultConfig(l.Paths).State, node, "k0s", "import.tar")
		require.NoError(t, command.Run(t.Context(), "cp", archive, destination))
		_, err := l.Exec(t, node, "ctr", "--address=/run/k0s/containerd.sock", "--namespace=k8s.io", "images", "import",
			"/var/lib/k0s/import.tar")
		require.NoError(t, err)
	}
}

// AddDisks creates one local PersistentVolume on each of the given nodes.
func (s SecondaryLab) AddDisks(t *testing.T, nodes ...string) {
	t.Helper()
	for _, node := range nodes {
		dir, err := s.Exec(t, node, "mktemp", "--directory", "--tmpdir=/var/lib/k0s")
		require.NoError(t, err)
		require.NoError(t, s.kubectlWithInput(t.Context(), fmt.Sprintf(`---
{apiVersion: v1, kind: PersistentVolume, metadata: {generateName: disk-}, spec: {
  storageClassName: disks, capacity: {storage: 5Gi}, accessModes: [ReadWriteOnce], local: {path: %s},
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [%s]}]}]}}}}`,
			strings.TrimSpace(dir), node), "create"))
	}
}

// TakeOverAddress moves a load balancer address from the primary management cluster to this one, until restore is called
// or the test ends.
func (s SecondaryLab) TakeOverAddress(t *testing.T, address string) (restore func()) {
	t.Helper()
	moveAddress := func(from, to string) {
		require.NoError(t, command.Run(context.WithoutCancel(t.Context()), "sh", "-ec", `
			ip -netns "$2" address flush to "$1" || true # A powered-off machine has no network namespace.
			ip -netns "$3" address replace "$1" dev eth0
			ip neighbor flush to "$1"
			ip -all netns exec ip neighbor flush to "$1"`, "move-address", address+"/32", from, to))
	}
	netns := machine.Netns(s.ManagerNode)
	moveAddress(layout.MgmtNetns, netns)
	restore = func() { moveAddress(netns, layout.MgmtNetns) }
	t.Cleanup(restore)
	return restore
}

// PowerCut powers off nodes until powerOn is called or the test ends.
func (s SecondaryLab) PowerCut(t *testing.T, nodes ...string) (powerOn func()) {
	t.Helper()
	powerOn = func() {
		for _, node := range nodes {
			require.NoError(t, s.Agent.Start(context.WithoutCancel(t.Context()), node))
		}
	}
	t.Cleanup(powerOn)
	for _, node := range nodes {
		// Take the link down first. Machines share the host's kernel, which would otherwise close connections cleanly.
		require.NoError(t, command.Run(t.Context(), "ip", "-netns", machine.Netns(node), "link", "set", "eth0", "down"))
		require.NoError(t, s.Agent.PowerCut(t.Context(), node))
	}
	t.Logf("%s: powered off %v", time.Now().Format(time.TimeOnly), nodes)
	return powerOn
}

// In returns a handle for the same cluster in another management cluster.
func (c Cluster) In(lab *Lab) Cluster {
	c.lab = lab
	return c
}

// Lab returns the cluster's management cluster.
func (c Cluster) Lab() *Lab { return c.lab }
