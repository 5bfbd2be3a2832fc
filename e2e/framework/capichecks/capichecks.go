// SPDX-License-Identifier: Apache-2.0

//go:build e2e

// Package capichecks runs Cluster API's own checks of providers on clusters of our kinds: owners and finalizers that
// somebody took away, or that are of an older version, come back. That nothing is written when nothing changes is what Idles
// checks.
package capichecks

import (
	"context"
	"testing"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"
	"github.com/stretchr/testify/assert"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	capi "sigs.k8s.io/cluster-api/test/framework"

	"github.com/k0smotron/k0smotron/e2e/framework"
	infrav1 "github.com/k0smotron/k0smotron/e2e/infra/api/v1beta2"
)

// InSuite runs all tests of a package inside the one spec of a suite of Ginkgo: Cluster API's checks say what they do by
// Ginkgo's By, which ends the process unless a suite runs, and a process can run a suite only once. The result is for
// os.Exit.
func InSuite(run func() int) int {
	suite, reporter := ginkgo.GinkgoConfiguration()
	suite.Timeout = 0 // That of the tests counts.
	reporter.Verbose, reporter.NoColor = true, true
	ginkgo.It("runs the tests of the package", func() {
		if run() != 0 {
			ginkgo.Fail("failed: see above")
		}
	})
	if !ginkgo.RunSpecs(silent{}, "Checks of Cluster API", suite, reporter) {
		return 1
	}
	return 0
}

// silent stands for the test that a suite usually has: the result of this one is the exit code.
type silent struct{}

// Fail does nothing.
func (silent) Fail() {}

// Run does to a cluster, whose control plane is of a kind, what Cluster API does to those of its own providers. Afterwards no
// Machine was replaced.
func Run(t *testing.T, lab *framework.Lab, cluster framework.Cluster, controlPlane string) {
	t.Helper()
	owned, kept := owners(t, controlPlane), finalizers(controlPlane)
	before := machines(t, cluster)
	for _, check := range []struct {
		name string
		run  func(ctx context.Context, proxy capi.ClusterProxy)
	}{
		{"OwnersRemoved", func(ctx context.Context, proxy capi.ClusterProxy) {
			capi.ValidateOwnerReferencesResilience(ctx, proxy, framework.Namespace, cluster.Name, cluster.Contains, owned)
		}},
		{"OwnersOfAnOldVersion", func(ctx context.Context, proxy capi.ClusterProxy) {
			capi.ValidateOwnerReferencesOnUpdate(ctx, proxy, framework.Namespace, cluster.Name, cluster.Contains, owned)
		}},
		{"FinalizersRemoved", func(ctx context.Context, proxy capi.ClusterProxy) {
			capi.ValidateFinalizersResilience(ctx, proxy, framework.Namespace, cluster.Name, cluster.Contains,
				capi.CoreFinalizersAssertionWithLegacyClusters, kept)
		}},
	} {
		t.Run(check.name, func(t *testing.T) { check.run(t.Context(), connect(t, lab, cluster)) })
	}
	assert.Equal(t, before, machines(t, cluster), "Machines and their UIDs")
}

// finalizers are those of an object, by its kind. A kind that is not among them has none.
func finalizers(controlPlane string) map[string]func(types.NamespacedName) []string {
	if controlPlane == "K0smotronControlPlane" {
		return map[string]func(types.NamespacedName) []string{
			controlPlane: always("k0smotron.io/k0smotroncontrolplane"),
			"LabMachine": always(infrav1.MachineFinalizer),
		}
	}
	return map[string]func(types.NamespacedName) []string{
		controlPlane: always("k0scontrolplane.controlplane.cluster.x-k8s.io"),
		"LabCluster": always(infrav1.ClusterFinalizer), // It has a load balancer to remove.
		"LabMachine": always(infrav1.MachineFinalizer),
	}
}

func always(finalizer string) func(types.NamespacedName) []string {
	return func(types.NamespacedName) []string { return []string{finalizer} }
}

// connect gives the management cluster to Cluster API's checks, and makes their failures those of the test. They fail by
// Gomega's global handler; that of Ginkgo would fail the suite around all tests, without a word on which of them it was,
// and panic in it. The checks run in the goroutine of the test, so FailNow is allowed to them.
func connect(t *testing.T, lab *framework.Lab, cluster framework.Cluster) capi.ClusterProxy {
	t.Helper()
	gomega.RegisterTestingT(t)
	// They pause the Cluster, and a check that fails meanwhile leaves it so: it could not even be deleted.
	t.Cleanup(func() { cluster.Unpause(t) })
	scheme := runtime.NewScheme()
	capi.TryAddDefaultSchemes(scheme)
	return capi.NewClusterProxy("lab", lab.Paths.Kubeconfig(), scheme)
}

// machines are the UIDs of the Machines of a cluster, by name.
func machines(t *testing.T, cluster framework.Cluster) map[string]types.UID {
	t.Helper()
	found := map[string]types.UID{}
	for _, machine := range cluster.List(t, "Machine") {
		found[machine.GetName()] = machine.GetUID()
	}
	return found
}
