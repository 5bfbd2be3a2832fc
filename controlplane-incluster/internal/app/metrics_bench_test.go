// SPDX-License-Identifier: Apache-2.0

package app_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/app"
	"github.com/k0smotron/k0smotron/shared/metrics"
	"github.com/k0smotron/k0smotron/shared/testenv/program"
)

// BenchmarkScrape scrapes the manager binary and parses the response. The control planes are paused and have a
// prepared status, so every API request during the measurement is caused by the scrapes.
func BenchmarkScrape(b *testing.B) {
	const size, conditions = 500, 14
	provider, err := app.Provider()
	require.NoError(b, err)
	manager := program.New(b, env, provider, "--pod-image=example.org/manager:v1")
	manager.Start(b, "../..")
	now := metav1.Now()
	snapshot := controlplanev1.SnapshotStatus{Name: "1.db", Time: now}
	status := controlplanev1.K0smotronControlPlaneStatus{
		CertificatesExpiryDate: now, Backup: controlplanev1.BackupStatus{LastSnapshot: snapshot, LastVerified: snapshot},
	}
	for i := range conditions {
		status.Conditions = append(status.Conditions, metav1.Condition{
			Type: fmt.Sprint("Condition", i), Status: metav1.ConditionTrue, Reason: "Healthy", LastTransitionTime: now,
		})
	}
	for range size {
		controlPlane := createCluster(b, env.Namespace(b), func(c *controlplanev1.K0smotronControlPlane) {
			c.Annotations = map[string]string{clusterv1.PausedAnnotation: ""}
		})
		patch := client.MergeFrom(controlPlane.DeepCopy())
		status.DeepCopyInto(&controlPlane.Status)
		require.NoError(b, env.Client.Status().Patch(b.Context(), controlPlane, patch))
	}
	requests := func() (total float64) {
		for _, metric := range manager.Metrics(b)["rest_client_requests_total"].GetMetric() {
			total += metric.GetCounter().GetValue()
		}
		return total
	}
	var before float64
	require.Eventually(b, func() bool {
		previous := before
		before = requests()
		return before > 0 && before == previous
	}, 2*time.Minute, 5*time.Second, "the manager did not become idle")
	for b.Loop() {
		require.GreaterOrEqual(b, len(manager.Metrics(b)[string(metrics.Condition)].GetMetric()), size*conditions)
	}
	sent := requests() - before
	b.ReportMetric(sent, "API-requests")
	assert.Zero(b, sent)
	assert.Less(b, b.Elapsed()/time.Duration(b.N), time.Second)
}
