// SPDX-License-Identifier: Apache-2.0

package app_test

import (
	"net/http"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/app"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/testenv/program"
)

const waitTimeout = 60 * time.Second

var env *testenv.Environment

func TestMain(m *testing.M) {
	os.Exit(testenv.Main(m, testenv.Options{
		CRDPaths:    []string{"../../config/crd/bases"},
		AddToScheme: []func(*runtime.Scheme) error{controlplanev1.AddToScheme, bootstrapv1.AddToScheme},
		Webhooks:    []string{"../../config/webhook/manifests.yaml"},
	}, func(e *testenv.Environment) { env = e }))
}

// TestRun starts the manager as its Deployment does. The manager is live but not ready while another provider owns the
// CRDs. Once it owns them, it serves webhooks, and creates Machines as soon as the bootstrap provider is installed.
func TestRun(t *testing.T) { // Not parallel: it sets an environment variable.
	provider, err := app.Provider()
	require.NoError(t, err)
	manager := program.New(t, env, provider, "--pod-image=example.org/manager:v1")
	manager.OwnedBy(t, "control-plane-other")
	stop := manager.Run(t, app.Main)
	manager.WaitForStatus(t, "/healthz", http.StatusOK)
	manager.WaitForStatus(t, "/readyz", http.StatusInternalServerError)
	stop()

	manager.OwnedBy(t, provider.Label)
	t.Cleanup(manager.Run(t, app.Main))
	manager.WaitForStatus(t, "/readyz", http.StatusOK)
	assert.NotEmpty(t, manager.Metrics(t))

	controlPlane := createCluster(t, env.Namespace(t), clusterv1.APIEndpoint{Host: "127.0.0.1", Port: 1}, 1)
	assert.Contains(t, controlPlane.Annotations, records.KonnectivityDefaultAnnotation, "the webhook was called")
	waitForBootstrapCondition(t, controlPlane, metav1.ConditionFalse)

	_, err = envtest.InstallCRDs(env.Config, envtest.CRDInstallOptions{
		Paths: []string{"../../testdata/bootstrap-crds"}, ErrorIfPathMissing: true, MaxTime: waitTimeout,
	})
	require.NoError(t, err)
	waitForBootstrapCondition(t, controlPlane, metav1.ConditionTrue)
	require.Eventually(t, func() bool {
		machines := &clusterv1.MachineList{}
		err := env.Client.List(t.Context(), machines, client.InNamespace(controlPlane.Namespace))
		return err == nil && len(machines.Items) == 1 && machines.Items[0].Spec.Version == "v1.36.3+k0s.2"
	}, waitTimeout, 50*time.Millisecond)
}

func waitForBootstrapCondition(
	t *testing.T,
	controlPlane *controlplanev1.K0sControlPlane,
	status metav1.ConditionStatus,
) {
	t.Helper()
	const condition = controlplanev1.BootstrapProviderReadyCondition
	if !assert.Eventually(t, func() bool {
		env.Get(t, controlPlane)
		return meta.IsStatusConditionPresentAndEqual(controlPlane.Status.Conditions, condition, status)
	}, waitTimeout, 50*time.Millisecond) {
		require.FailNow(t, "timed out waiting", "%s=%s: %v", condition, status, controlPlane.Status.Conditions)
	}
}

func createCluster(
	t testing.TB, namespace string, endpoint clusterv1.APIEndpoint, replicas int32,
) *controlplanev1.K0sControlPlane {
	t.Helper()
	cluster := testenv.Cluster(namespace, func(c *clusterv1.Cluster) {
		c.Spec.ControlPlaneEndpoint = endpoint
		c.Status.Initialization.InfrastructureProvisioned = new(true)
		c.Spec.ControlPlaneRef = clusterv1.ContractVersionedObjectReference{
			APIGroup: controlplanev1.GroupVersion.Group, Kind: "K0sControlPlane", Name: c.Name,
		}
	})
	env.Create(t, cluster, testenv.InfraMachineTemplate(namespace, "medium", map[string]any{"size": "m"}))
	controlPlane := &controlplanev1.K0sControlPlane{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: namespace, Name: cluster.Name, Labels: map[string]string{clusterv1.ClusterNameLabel: cluster.Name},
		},
		Spec: controlplanev1.K0sControlPlaneSpec{Version: "1.36.3+k0s.2", Replicas: new(replicas)},
	}
	controlPlane.Spec.MachineTemplate.Spec.InfrastructureRef = clusterv1.ContractVersionedObjectReference{
		APIGroup: testenv.InfraGroupVersion.Group, Kind: testenv.InfraMachineTemplateKind, Name: "medium",
	}
	testenv.OwnedBy(controlPlane, cluster, clusterv1.GroupVersion.WithKind("Cluster"))
	require.Eventually(t, func() bool {
		return env.Client.Create(t.Context(), controlPlane) == nil
	}, waitTimeout, 100*time.Millisecond, "the webhook is not reachable")
	return controlPlane
}
