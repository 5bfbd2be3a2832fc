// SPDX-License-Identifier: Apache-2.0

package app_test

import (
	"net/http"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/app"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/testenv/program"
)

var env *testenv.Environment

func TestMain(m *testing.M) {
	os.Exit(testenv.Main(m, testenv.Options{
		CRDPaths:    []string{"../../config/crd/bases"},
		AddToScheme: []func(*runtime.Scheme) error{controlplanev1.AddToScheme},
		Webhooks:    []string{"../../config/webhook/manifests.yaml"},
	}, func(e *testenv.Environment) { env = e }))
}

func TestMain_ServesOnlyItsOwnCRDs(t *testing.T) { // Not parallel: it sets an environment variable.
	provider, err := app.Provider()
	require.NoError(t, err)
	manager := program.New(
		t,
		env,
		provider,
		"--pod-image=example.org/manager:v1",
		"--pod-env=HTTPS_PROXY=http://proxy:3128",
	)
	manager.OwnedBy(t, "control-plane-other")
	stop := manager.Run(t, app.Main)
	manager.WaitForStatus(t, "/healthz", http.StatusOK)
	manager.WaitForStatus(t, "/readyz", http.StatusInternalServerError)
	stop()

	manager.OwnedBy(t, provider.Label)
	t.Cleanup(manager.Run(t, app.Main))
	manager.WaitForStatus(t, "/readyz", http.StatusOK)

	namespace := env.Namespace(t)
	controlPlane := createCluster(t, namespace)
	assert.Equal(t, "v1.36.3+k0s.2", controlPlane.Spec.Version, "the webhook must add the v prefix")
	require.Eventually(t, func() bool {
		ca := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: testenv.ClusterName + "-ca"}}
		return env.Client.Get(t.Context(), client.ObjectKeyFromObject(ca), ca) == nil
	}, 20*time.Second, 50*time.Millisecond)
	require.Eventually(t, func() bool {
		env.Get(t, controlPlane)
		return !controlPlane.Status.CertificatesExpiryDate.IsZero()
	}, 20*time.Second, 50*time.Millisecond)
	require.Eventually(t, func() bool {
		expiry := manager.Metrics(t)["k0smotron_controlplane_certificates_expiry_timestamp_seconds"].GetMetric()
		for _, series := range expiry {
			if strings.Contains(series.String(), strconv.Quote(namespace)) {
				return series.GetGauge().GetValue() == float64(controlPlane.Status.CertificatesExpiryDate.Unix())
			}
		}
		return false
	}, 20*time.Second, 50*time.Millisecond)
}

func createCluster(
	t testing.TB, namespace string, overrides ...func(*controlplanev1.K0smotronControlPlane),
) *controlplanev1.K0smotronControlPlane {
	t.Helper()
	cluster := testenv.Cluster(namespace)
	cluster.Spec.ControlPlaneRef = clusterv1.ContractVersionedObjectReference{
		APIGroup: controlplanev1.GroupVersion.Group, Kind: "K0smotronControlPlane", Name: cluster.Name,
	}
	env.Create(t, cluster)
	controlPlane := &controlplanev1.K0smotronControlPlane{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: namespace, Name: cluster.Name, Labels: map[string]string{clusterv1.ClusterNameLabel: cluster.Name},
		},
		Spec: controlplanev1.K0smotronControlPlaneSpec{Version: "1.36.3+k0s.2"},
	}
	for _, override := range overrides {
		override(controlPlane)
	}
	testenv.OwnedBy(controlPlane, cluster, clusterv1.GroupVersion.WithKind("Cluster"))
	require.Eventually(t, func() bool {
		return env.Client.Create(t.Context(), controlPlane) == nil
	}, 20*time.Second, 100*time.Millisecond, "the webhook is not reachable")
	return controlPlane
}
