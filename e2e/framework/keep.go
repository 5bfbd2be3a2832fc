// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

// KeepClusters reports whether KEEP is set. Clusters are then retained for inspection and reuse, whether or not their
// scenario passed. The next run without KEEP deletes them.
func KeepClusters() bool { return os.Getenv("KEEP") != "" }

// CleanUp calls undo when the test ends, unless KEEP is set.
func CleanUp(t *testing.T, undo func()) {
	t.Helper()
	if !KeepClusters() {
		t.Cleanup(undo)
	}
}

// logKeptCluster logs how to inspect, reuse and delete a retained cluster.
func (c Cluster) logKeptCluster(t *testing.T) {
	t.Helper()
	paths := c.lab.Paths
	t.Logf(`cluster %[1]s was kept. To inspect it:
  export KUBECONFIG=%[2]s PATH=%[3]s:%[4]s:$PATH
  clusterctl describe cluster %[1]s --namespace %[5]s --show-conditions all
  clusterctl get kubeconfig %[1]s --namespace %[5]s > %[1]s.kubeconfig
To reuse it, run the scenario again with KEEP=1. To delete it, run any scenario without KEEP, or:
  kubectl delete cluster %[1]s --namespace %[5]s`,
		c.Name, paths.Kubeconfig(), filepath.Dir(paths.Kubernetes("kubectl")),
		filepath.Dir(paths.Bin("capi", layout.ClusterAPIVersion, "clusterctl")), Namespace)
}
