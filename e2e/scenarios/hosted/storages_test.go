// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package hosted

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/lab/k0s"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

// caFile is where kine finds the CA of PostgreSQL.
const caFile = "/var/lib/k0s/kine-ca/ca.crt"

// TestDatabases checks that a control plane works with each kine backend and keeps its data across a pod replacement.
func TestDatabases(t *testing.T) {
	framework.SkipIfCoreOnly(t)
	lab.RequireRealK0s(t)
	lab.Parallel(t, 3*time.Minute)
	withEveryDatabase(t, func(t *testing.T, cluster framework.Cluster, database *framework.Database) {
		writeMarker(t, cluster)
		if cluster.Name == "postgres" { // That replaces the pod, too.
			t.Run("password changed", func(t *testing.T) { changePassword(t, cluster, database) })
		} else {
			lab.Kubectl(t, "delete", "pods", "--selector=cluster.x-k8s.io/cluster-name="+cluster.Name)
			cluster.WaitForCondition(t, available(cluster), 5*time.Minute)
		}
		assert.True(t, writeMarker(t, cluster), "the marker must survive the pod replacement")
	})
}

// TestStorageCost prints the datastore comparison table for the documentation. Run it alone for accurate numbers.
func TestStorageCost(t *testing.T) {
	if !framework.LongRun() {
		t.Skip("skipped: it only measures; LONG=1 runs it")
	}
	lab.RequireRealK0s(t)
	var rows []string
	t.Cleanup(func() {
		t.Log("\n| storage | pods | memory | write latency |\n|---|---|---|---|\n" + strings.Join(rows, "\n"))
	})
	for _, members := range []int{1, 3} {
		t.Run(fmt.Sprintf("etcd %d", members), func(t *testing.T) {
			cluster := lab.Create(t, fmt.Sprintf("etcd%d", members), withoutWorkers(), framework.Patch("K0smotronControlPlane",
				fmt.Sprintf(`{spec: {storage: {etcd: {replicas: %d}}}}`, members)))
			cluster.WaitForCondition(t, available(cluster), 5*time.Minute)
			scaleEtcd(t, cluster, members)
			rows = append(rows, costs(t, cluster, fmt.Sprintf("etcd, %d members", members)))
		})
	}
	withEveryDatabase(t, func(t *testing.T, cluster framework.Cluster, _ *framework.Database) {
		rows = append(rows, costs(t, cluster, "kine, "+cluster.Name))
	})
}

func requireKine(t *testing.T) {
	if _, err := os.Stat(k0s.Kine(lab.Paths)); err != nil {
		t.Skip("skipped: databases; `make e2e` builds kine for them")
	}
}

// withEveryDatabase runs a subtest for each kine backend, with a cluster named after the backend.
func withEveryDatabase(t *testing.T, do func(*testing.T, framework.Cluster, *framework.Database)) {
	t.Helper()
	requireKine(t)
	for name, start := range map[string]func(*testing.T) *framework.Database{
		"postgres": func(t *testing.T) *framework.Database { return lab.StartPostgres(t, caFile) },
		"mariadb":  lab.StartMariaDB,
		"nats":     lab.StartNATS,
	} {
		t.Run(name, func(t *testing.T) {
			database := start(t)
			secret := setSource(t, name, database)
			cluster := lab.Create(t, name, fastStart(), withoutWorkers(), framework.Patch("K0smotronControlPlane", fmt.Sprintf(
				`{spec: {storage: {type: kine, etcd: null, kine: {dataSourceSecretName: %s}}, mounts: [
					{path: /var/lib/k0s/kine-ca, secret: {secretName: %s, defaultMode: 420, items: [{key: ca.crt, path: ca.crt}]}}]}}`,
				secret, secret)))
			cluster.WaitForCondition(t, available(cluster), 5*time.Minute)
			do(t, cluster, database)
		})
	}
}

// TestSharedEtcd checks that two control planes in one external etcd do not see each other's data.
func TestSharedEtcd(t *testing.T) {
	framework.SkipIfCoreOnly(t)
	lab.Parallel(t, 2*time.Minute)
	users := []string{"share1", "share2"}
	etcd := lab.StartSharedEtcd(t, users...)
	var clusters []framework.Cluster
	for _, user := range users {
		secret := user + "-etcd-client"
		applySecret(t, secret, etcd.Certificate(t, user))
		cluster := lab.Create(t, user, fastStart(), withoutWorkers(), framework.Patch("K0smotronControlPlane", fmt.Sprintf(
			`{spec: {storage: {type: external, etcd: null, external: {endpoints: [%q], secretName: %s}}}}`,
			etcd.Endpoint, secret)))
		cluster.WaitForCondition(t, available(cluster), 5*time.Minute)
		assert.False(t, writeMarker(t, cluster), "the other cluster's marker must not be visible")
		assert.Equal(t, "Healthy", conditions(cluster.Get(t, controlPlane, user))["EtcdClusterHealthy"].Reason)
		clusters = append(clusters, cluster)
	}
	first := clusters[0]
	lab.Kubectl(t, "delete", "pods", "--selector=cluster.x-k8s.io/cluster-name="+first.Name)
	first.WaitForCondition(t, available(first), 5*time.Minute)
	assert.True(t, writeMarker(t, first), "the marker must survive the pod replacement")
}

// setSource stores the data source in a Secret and returns its name.
func setSource(t *testing.T, cluster string, database *framework.Database) string {
	t.Helper()
	name := cluster + "-database"
	applySecret(
		t,
		name,
		map[string]string{"K0SMOTRON_KINE_DATASOURCE_URL": database.Source, "ca.crt": string(database.CA)},
	)
	return name
}

func applySecret(t *testing.T, name string, data map[string]string) {
	t.Helper()
	manifest, err := json.Marshal(&corev1.Secret{
		TypeMeta: metav1.TypeMeta{
			APIVersion: "v1",
			Kind:       "Secret",
		},
		ObjectMeta: metav1.ObjectMeta{Name: name},
		StringData: data,
	})
	require.NoError(t, err)
	lab.Apply(t, string(manifest))
}

// changePassword rotates the database password and waits for the resulting rollout.
func changePassword(t *testing.T, cluster framework.Cluster, database *framework.Database) {
	t.Helper()
	database.SetPassword(t, "second")
	database.Source = strings.Replace(database.Source, ":first@", ":second@", 1)
	before := lab.Kubectl(t, "get", "pods", "--selector=cluster.x-k8s.io/cluster-name="+cluster.Name, "-o", "name")
	setSource(t, cluster.Name, database)
	framework.Eventually(t, 3*time.Minute, func() error {
		now := lab.Kubectl(t, "get", "pods", "--selector=cluster.x-k8s.io/cluster-name="+cluster.Name, "-o", "name")
		if strings.Contains(now, strings.TrimSpace(before)) {
			return fmt.Errorf("the pod with the old password is still there: %s", now)
		}
		return nil
	})
	cluster.WaitForCondition(t, available(cluster), time.Minute)
}

// writeMarker creates a fixed ConfigMap and reports whether it already existed.
func writeMarker(t *testing.T, cluster framework.Cluster) (existed bool) {
	t.Helper()
	object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: "before"}}
	framework.Eventually(t, time.Minute, func() error { // The Available condition may be stale.
		err := cluster.Workload(t).Get(t.Context(), client.ObjectKeyFromObject(object), &corev1.ConfigMap{})
		existed = !apierrors.IsNotFound(err)
		return client.IgnoreNotFound(err)
	})
	framework.Eventually(t, time.Minute, func() error { // A write that has timed out may have succeeded.
		return client.IgnoreAlreadyExists(cluster.Workload(t).Create(t.Context(), object))
	})
	return existed
}

// costs measures idle memory and write latency, and returns them as a table row.
func costs(t *testing.T, cluster framework.Cluster, storage string) string {
	t.Helper()
	const writes = 200
	workload, start := cluster.Workload(t), time.Now()
	for i := range writes {
		require.NoError(t, workload.Create(t.Context(), &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{
			Namespace: metav1.NamespaceDefault, Name: fmt.Sprintf("write-%d", i),
		}}))
	}
	took := time.Since(start) / writes
	time.Sleep(20 * time.Second) // Wait for the kubelet to refresh its metrics.
	pods, memory := 0, 0.0
	text := lab.Kubectl(t, "get", "--raw", "/api/v1/nodes/"+layout.NodeName+"/proxy/metrics/resource")
	pattern := regexp.MustCompile(`(?m)^pod_memory_working_set_bytes\{.*pod="` + cluster.Name + `-.*\} (\S+)`)
	for _, found := range pattern.FindAllStringSubmatch(text, -1) {
		bytes, err := strconv.ParseFloat(found[1], 64)
		require.NoError(t, err)
		pods, memory = pods+1, memory+bytes
	}
	return fmt.Sprintf("| %s | %d | %.0f MB | %.1f ms |", storage, pods, memory/1e6, float64(took.Microseconds())/1000)
}
