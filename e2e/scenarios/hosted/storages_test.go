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

// TestDatabases: a control plane works with every database of kine, and keeps its data when its pod is gone.
func TestDatabases(t *testing.T) {
	framework.SkipIfCoreOnly(t)
	lab.RequireRealK0s(t)
	lab.Parallel(t, 3*time.Minute)
	withEveryDatabase(t, func(t *testing.T, cluster framework.Cluster, database *framework.Database) {
		writeOne(t, cluster)
		if cluster.Name == "postgres" { // That replaces the pod, too.
			t.Run("password changed", func(t *testing.T) { changePassword(t, cluster, database) })
		} else {
			lab.Kubectl(t, "delete", "pods", "--selector=cluster.x-k8s.io/cluster-name="+cluster.Name)
			cluster.WaitForCondition(t, available(cluster), 5*time.Minute)
		}
		assert.True(t, writeOne(t, cluster), "what was written is still there")
	})
}

// TestCostOfStorages prints the table of docs/storage.md, with the provider's own settings. Run it alone for that.
func TestCostOfStorages(t *testing.T) {
	if !framework.LongRun() {
		t.Skip("skipped: it only measures; LONG=1 runs it")
	}
	lab.RequireRealK0s(t)
	var rows []string
	t.Cleanup(func() {
		t.Log("\n| storage | pods | memory | a write takes |\n|---|---|---|---|\n" + strings.Join(rows, "\n"))
	})
	for _, members := range []int{1, 3} {
		t.Run(fmt.Sprintf("etcd %d", members), func(t *testing.T) {
			cluster := lab.Create(t, fmt.Sprintf("etcd%d", members), withoutWorkers(), framework.Patch("K0smotronControlPlane",
				fmt.Sprintf(`{spec: {storage: {etcd: {replicas: %d}}}}`, members)))
			cluster.WaitForCondition(t, available(cluster), 5*time.Minute)
			etcdHas(t, cluster, members)
			rows = append(rows, costs(t, cluster, fmt.Sprintf("etcd, %d members", members)))
		})
	}
	withEveryDatabase(t, func(t *testing.T, cluster framework.Cluster, _ *framework.Database) {
		rows = append(rows, costs(t, cluster, "kine, "+cluster.Name))
	})
}

// withEveryDatabase does something with a control plane that keeps its data there, and is named after it.
func withEveryDatabase(t *testing.T, do func(*testing.T, framework.Cluster, *framework.Database)) {
	t.Helper()
	if _, err := os.Stat(k0s.Kine(lab.Paths)); err != nil {
		t.Skip("skipped: databases; `make e2e` builds kine for them")
	}
	for name, start := range map[string]func(*testing.T) *framework.Database{
		"postgres": func(t *testing.T) *framework.Database { return lab.StartPostgres(t, caFile) },
		"mariadb":  lab.StartMariaDB,
		"nats":     lab.StartNATS,
	} {
		t.Run(name, func(t *testing.T) {
			database := start(t)
			secret := setSource(t, name, database)
			cluster := lab.Create(t, name, quick(), withoutWorkers(), framework.Patch("K0smotronControlPlane", fmt.Sprintf(
				`{spec: {storage: {type: kine, etcd: null, kine: {dataSourceSecretName: %s}}, mounts: [
					{path: /var/lib/k0s/kine-ca, secret: {secretName: %s, defaultMode: 420, items: [{key: ca.crt, path: ca.crt}]}}]}}`,
				secret, secret)))
			cluster.WaitForCondition(t, available(cluster), 5*time.Minute)
			do(t, cluster, database)
		})
	}
}

// TestSharedEtcd: two control planes have their data in one etcd, in which none can read the other's.
func TestSharedEtcd(t *testing.T) {
	framework.SkipIfCoreOnly(t)
	lab.Parallel(t, 2*time.Minute)
	users := []string{"share1", "share2"}
	etcd := lab.StartSharedEtcd(t, users...)
	var clusters []framework.Cluster
	for _, user := range users {
		secret := user + "-etcd-client"
		applySecret(t, secret, etcd.Certificate(t, user))
		cluster := lab.Create(t, user, quick(), withoutWorkers(), framework.Patch("K0smotronControlPlane", fmt.Sprintf(
			`{spec: {storage: {type: external, etcd: null, external: {endpoints: [%q], secretName: %s}}}}`,
			etcd.Endpoint, secret)))
		cluster.WaitForCondition(t, available(cluster), 5*time.Minute)
		assert.False(t, writeOne(t, cluster), "no other cluster is seen")
		clusters = append(clusters, cluster)
	}
	first := clusters[0]
	lab.Kubectl(t, "delete", "pods", "--selector=cluster.x-k8s.io/cluster-name="+first.Name)
	first.WaitForCondition(t, available(first), 5*time.Minute)
	assert.True(t, writeOne(t, first), "what was written is still there")
}

// setSource keeps the data source in a Secret, whose name it returns.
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

// changePassword is what a company asks for every some months.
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

// writeOne writes an object, always the same, and answers whether it was there already.
func writeOne(t *testing.T, cluster framework.Cluster) (existed bool) {
	t.Helper()
	object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: "before"}}
	framework.Eventually(t, time.Minute, func() error { // The condition is as old as the last look.
		err := cluster.Workload(t).Get(t.Context(), client.ObjectKeyFromObject(object), &corev1.ConfigMap{})
		existed = !apierrors.IsNotFound(err)
		return client.IgnoreNotFound(err)
	})
	framework.Eventually(t, time.Minute, func() error { // A write that has timed out may have been made.
		return client.IgnoreAlreadyExists(cluster.Workload(t).Create(t.Context(), object))
	})
	return existed
}

// costs measures what a control plane takes that has nothing to do, and how long a write takes.
func costs(t *testing.T, cluster framework.Cluster, storage string) string {
	t.Helper()
	const writes = 200
	workload, began := cluster.Workload(t), time.Now()
	for i := range writes {
		require.NoError(t, workload.Create(t.Context(), &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{
			Namespace: metav1.NamespaceDefault, Name: fmt.Sprintf("write-%d", i),
		}}))
	}
	took := time.Since(began) / writes
	time.Sleep(20 * time.Second) // The kubelet looks that often.
	pods, memory := 0, 0.0
	text := lab.Kubectl(t, "get", "--raw", "/api/v1/nodes/"+layout.NodeName+"/proxy/metrics/resource")
	ours := regexp.MustCompile(`(?m)^pod_memory_working_set_bytes\{.*pod="` + cluster.Name + `-.*\} (\S+)`)
	for _, found := range ours.FindAllStringSubmatch(text, -1) {
		bytes, err := strconv.ParseFloat(found[1], 64)
		require.NoError(t, err)
		pods, memory = pods+1, memory+bytes
	}
	return fmt.Sprintf("| %s | %d | %.0f MB | %.1f ms |", storage, pods, memory/1e6, float64(took.Microseconds())/1000)
}
