// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package hosted

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/e2e/framework"
)

// TestAvailability checks that Available follows the scheduler and the controller manager, and that both start while a
// fail-closed webhook of the cluster is down.
func TestAvailability(t *testing.T) {
	framework.SkipIfCoreOnly(t)
	lab.RequireRealK0s(t)
	lab.Parallel(t, 7*time.Minute)
	cluster := lab.Create(t, "usable", fastStart(), withoutWorkers())
	cluster.WaitForCondition(t, controlPlaneCondition(cluster, "ConfigurationApplied", "True"), 6*time.Minute)
	workload(t, cluster.Name, "--namespace=kube-system", "wait", "--for=create", "--timeout=2m", "lease/kube-scheduler")
	workload(t, cluster.Name, "wait", "--for=create", "--timeout=2m", "serviceaccount/default")

	t.Run("WebhookDown", func(t *testing.T) {
		workload(t, cluster.Name, "apply", "--filename=testdata/failing-webhook.yaml")
		lab.Kubectl(t, "scale", controlPlane, cluster.Name, "--replicas=0")
		lab.Kubectl(t, "wait", "--for=delete", "pods", "--selector="+etcdOf(cluster), "--timeout=3m")
		woken := time.Now()
		lab.Kubectl(t, "scale", controlPlane, cluster.Name, "--replicas=1")
		cluster.WaitForCondition(t, available(cluster), 6*time.Minute)
		for _, name := range []string{"kube-scheduler", "kube-controller-manager"} {
			lease, key := &coordinationv1.Lease{}, client.ObjectKey{Namespace: metav1.NamespaceSystem, Name: name}
			require.NoError(t, cluster.Workload(t).Get(t.Context(), key, lease))
			assert.True(t, lease.Spec.RenewTime.After(woken), name)
		}
		workload(t, cluster.Name, "delete", "--filename=testdata/failing-webhook.yaml")
	})

	t.Run("CrashLoop", func(t *testing.T) {
		setFlags := func(flags string) {
			lab.Kubectl(t, "patch", controlPlane, cluster.Name, "--type=merge",
				`--patch={"spec":{"k0sConfig":{"spec":{"controllerManager":`+flags+`}}}}`)
		}
		// The controller manager reads this file only after it has acquired its lease.
		setFlags(`{"extraArgs":{"root-ca-file":"/var/lib/k0s/pki/missing.crt"}}`)
		cluster.WaitForMessage(t, available(cluster).With("False"), "kube-controller-manager", 4*time.Minute)
		for range 20 {
			require.NoError(t, cluster.CheckCondition(t, available(cluster).With("False")))
			time.Sleep(2 * time.Second)
		}
		setFlags("null")
		cluster.WaitForCondition(t, available(cluster), 4*time.Minute)
	})
}
