// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// CreateHostCluster creates a cluster with one node that can run hosted control planes. It has no providers, no load
// balancer and no PersistentVolumes, and the management cluster has no route to its pods.
func (l *Lab) CreateHostCluster(t *testing.T, name string) SecondaryLab {
	t.Helper()
	cluster := l.Create(t, name, withEphemeralStorage())
	cluster.WaitForAvailable(t, 10*time.Minute)
	node := cluster.Machine(t)

	labArchive := filepath.Join(t.TempDir(), "images.tar")
	_, err := l.ImageArchives(labArchive)
	require.NoError(t, err)
	image := l.Kubectl(t, "get", "deployments", "--namespace="+ControlPlaneManager,
		"--output=jsonpath={.items[0].spec.template.spec.containers[0].image}")
	archives, err := filepath.Glob(
		filepath.Join(l.Paths.Images(), "*"+strings.ReplaceAll(path.Base(image), ":", "_")+"-*.tar"),
	)
	require.NoError(t, err)
	require.Len(t, archives, 1, "archives of %s", image)
	l.importArchives(t, node, append(archives, labArchive))
	return l.attachToNode(t, name, node)
}

// attachToNode returns a handle for a workload cluster with one node.
func (l *Lab) attachToNode(t *testing.T, name, node string) SecondaryLab {
	t.Helper()
	host := *l.Lab
	host.Paths.SecondKubeconfig = filepath.Join(t.TempDir(), "kubeconfig")
	content, err := l.Clusterctl(t.Context(), "get", "kubeconfig", "--namespace="+Namespace, name)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(host.Paths.SecondKubeconfig, []byte(content), 0o600))
	attached, err := attach(&host)
	require.NoError(t, err)
	attached.Apply(t, disksStorageClass)
	return SecondaryLab{Lab: attached, Nodes: []string{node}}
}
