// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package hosted

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/e2e/demo/progress"
	"github.com/k0smotron/k0smotron/e2e/framework"
)

// TestFullDatabase checks that a full etcd is reported, and accepts writes again after objects are deleted.
func TestFullDatabase(t *testing.T) {
	lab.Parallel(t, 90*time.Second)
	cluster := lab.Create(t, "full", fastStart(), withoutWorkers(),
		framework.Patch("K0smotronControlPlane", `{spec: {storage: {etcd: {persistence: {size: 1Gi}}}}}`))
	available := framework.Condition{Kind: controlPlane, Name: cluster.Name, Type: "Available", Status: "True"}
	cluster.WaitForCondition(t, available, 5*time.Minute)
	healthy := framework.Condition{Kind: controlPlane, Name: cluster.Name, Type: "EtcdClusterHealthy"}
	workload := cluster.Workload(t)
	write := func(name string) error {
		return workload.Create(t.Context(), &corev1.ConfigMap{
			ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: name},
			Data:       map[string]string{"ballast": strings.Repeat("x", 1<<19)},
		})
	}
	// Keep writing after the first rejection, because defragmentation frees some space.
	const full = "database is full"
	reportsFull := func() bool { // Match the message, because load alone can briefly make etcd unhealthy.
		now, _ := progress.Condition(cluster.Get(t, controlPlane, cluster.Name), healthy.Type)
		return strings.Contains(now.Message, full)
	}
	const exceeded = "database space exceeded"
	var err error
	var ballast []string
	rejected := func() bool { return err != nil && strings.Contains(err.Error(), exceeded) } // A write can also time out.
	for i := 0; i < 1000 && (!rejected() || !reportsFull()); i++ {
		ballast = append(ballast, fmt.Sprintf("ballast-%d", i))
		if err = write(ballast[i]); err != nil {
			time.Sleep(time.Second)
		}
	}
	require.ErrorContains(t, err, exceeded)
	cluster.WaitForMessage(t, healthy.With("False"), full, 40*time.Second)

	deadline := time.Now().Add(time.Minute)
	for _, name := range ballast { // DeleteAllOf would read all objects first and time out.
		object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: name}}
		framework.Eventually(t, time.Until(deadline), func() error {
			return client.IgnoreNotFound(workload.Delete(t.Context(), object))
		})
	}
	cluster.WaitForCondition(t, healthy.With("True"), time.Minute)
	require.NoError(t, write("more"))
	cluster.WaitForCondition(t, available, time.Minute)
}
