// SPDX-License-Identifier: Apache-2.0

//go:build e2e

// Package capichecks runs Cluster API's resilience checks against k0smotron clusters. They verify that the providers
// restore removed owner references and finalizers, and update owner references that have an old API version.
package capichecks

import (
	"context"
	"slices"
	"strings"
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

// InSuite runs a package's tests inside a single Ginkgo spec and returns the exit code. Cluster API's checks call
// ginkgo.By, which exits the process outside a suite, and a process can run only one suite.
func InSuite(run func() int) int {
	suite, reporter := ginkgo.GinkgoConfiguration()
	suite.Timeout = 0 // The go test timeout applies instead.
	reporter.Verbose, reporter.NoColor = true, true
	ginkgo.It("runs the tests of the package", func() {
		if run() != 0 {
			ginkgo.Fail("failed: see above")
		}
	})
	if !ginkgo.RunSpecs(noopT{}, "Cluster API checks", suite, reporter) {
		return 1
	}
	return 0
}

// noopT replaces the *testing.T that Ginkgo expects. InSuite reports failure through its exit code.
type noopT struct{}

// Fail does nothing.
func (noopT) Fail() {}

// Run runs the checks on a cluster and asserts that no Machine was replaced. controlPlane is the control plane's kind.
func Run(t *testing.T, lab *framework.Lab, cluster framework.Cluster, controlPlane string) {
	t.Helper()
	wantOwners, wantFinalizers := owners(t, controlPlane), finalizers(controlPlane)
	before := machineUIDs(t, cluster)
	for _, check := range []struct {
		name string
		run  func(ctx context.Context, proxy capi.ClusterProxy)
	}{
		{"OwnersRemoved", func(ctx context.Context, proxy capi.ClusterProxy) {
			capi.ValidateOwnerReferencesResilience(ctx, proxy, framework.Namespace, cluster.Name, cluster.Contains, wantOwners)
		}},
		{"OwnersWithOldAPIVersion", func(ctx context.Context, proxy capi.ClusterProxy) {
			capi.ValidateOwnerReferencesOnUpdate(ctx, proxy, framework.Namespace, cluster.Name, cluster.Contains, wantOwners)
		}},
		{"FinalizersRemoved", func(ctx context.Context, proxy capi.ClusterProxy) {
			capi.ValidateFinalizersResilience(ctx, proxy, framework.Namespace, cluster.Name, cluster.Contains,
				capi.CoreFinalizersAssertionWithLegacyClusters, wantFinalizers)
		}},
	} {
		t.Run(check.name, func(t *testing.T) { check.run(t.Context(), connect(t, lab, cluster)) })
	}
	assert.Equal(t, before, machineUIDs(t, cluster), "Machines and their UIDs")
}

// finalizers returns the expected finalizers by kind. Kinds that are not listed must have none.
func finalizers(controlPlane string) map[string]func(types.NamespacedName) []string {
	if controlPlane == "K0smotronControlPlane" {
		return map[string]func(types.NamespacedName) []string{
			controlPlane: always("k0smotron.io/k0smotroncontrolplane"),
			"LabMachine": always(infrav1.MachineFinalizer),
			"Secret": func(secret types.NamespacedName) []string {
				if slices.Contains(
					[]string{"ca", "etcd", "proxy", "sa", "identity"},
					secret.Name[strings.LastIndex(secret.Name, "-")+1:],
				) {
					return []string{"k0smotron.io/data"}
				}
				return nil
			},
		}
	}
	return map[string]func(types.NamespacedName) []string{
		controlPlane: always("k0smotron.io/k0scontrolplane"),
		"LabCluster": always(infrav1.ClusterFinalizer), // Guards the removal of the load balancer.
		"LabMachine": always(infrav1.MachineFinalizer),
		"Secret": func(secret types.NamespacedName) []string {
			if strings.HasSuffix(secret.Name, "-k0s-recovery") {
				return []string{"k0smotron.io/data"}
			}
			return nil
		},
	}
}

func always(finalizer string) func(types.NamespacedName) []string {
	return func(types.NamespacedName) []string { return []string{finalizer} }
}

// connect returns a proxy for the management cluster and routes Gomega failures to t. Ginkgo's handler would panic and
// fail the whole suite without naming the test. The checks run in the test's goroutine, so they may call FailNow.
func connect(t *testing.T, lab *framework.Lab, cluster framework.Cluster) capi.ClusterProxy {
	t.Helper()
	gomega.RegisterTestingT(t)
	// The checks pause the Cluster. A failed check would leave it paused, which blocks its deletion.
	t.Cleanup(func() { cluster.Unpause(t) })
	scheme := runtime.NewScheme()
	capi.TryAddDefaultSchemes(scheme)
	return capi.NewClusterProxy("lab", lab.Paths.Kubeconfig(), scheme)
}

// machineUIDs returns the UIDs of a cluster's Machines by name.
func machineUIDs(t *testing.T, cluster framework.Cluster) map[string]types.UID {
	t.Helper()
	found := map[string]types.UID{}
	for _, machine := range cluster.List(t, "Machine") {
		found[machine.GetName()] = machine.GetUID()
	}
	return found
}
