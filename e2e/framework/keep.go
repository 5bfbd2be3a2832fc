// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

// Kept says whether clusters stay after their scenarios, failed or not, for a look and for the next run. That is so while
// KEEP is set; the first run without it removes them.
func KeepClusters() bool { return os.Getenv("KEEP") != "" }

// tellKept logs how to look at a cluster that stays, and how to remove it.
func (c Cluster) tellKept(t *testing.T) {
	t.Helper()
	paths := c.lab.Paths
	t.Logf(`cluster %[1]s is kept. To look at it:
  export KUBECONFIG=%[2]s PATH=%[3]s:%[4]s:$PATH
  clusterctl describe cluster %[1]s --namespace %[5]s --show-conditions all
  clusterctl get kubeconfig %[1]s --namespace %[5]s > %[1]s.kubeconfig
To use it again, run the scenario with KEEP=1 once more. To remove it, run any scenario without KEEP, or:
  kubectl delete cluster %[1]s --namespace %[5]s`,
		c.Name, paths.Kubeconfig(), filepath.Dir(paths.Kubernetes("kubectl")),
		filepath.Dir(paths.Bin("capi", layout.ClusterAPIVersion, "clusterctl")), Namespace)
}
