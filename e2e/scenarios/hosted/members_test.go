// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package hosted

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/lab/k0s"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

// memberGone is how long nothing can be written when one of three members of etcd goes.
const memberGone = 5 * time.Second

// etcd grows and shrinks while a client writes all the time. Of three members each may go, with its volume, and nobody has to do
// anything. It runs alone: beside others, what it measures is how long a pod waits for a processor.
func TestMembersOfEtcd(t *testing.T) {
	cluster := lab.Create(t, "members", withoutWorkers())
	cluster.WaitForCondition(t, framework.Condition{Kind: controlPlane, Name: cluster.Name, Type: "Available", Status: "True"},
		5*time.Minute)
	during := func(what string, do func()) {
		t.Helper()
		writer, began := cluster.StartWriter(t), time.Now()
		time.Sleep(2 * time.Second) // Something is written before.
		do()
		longest := writer.Stop(t)
		t.Logf("%s: %.0f s, nothing could be written for %.1f s", what, time.Since(began).Seconds(), longest.Seconds())
		assert.LessOrEqual(t, longest, memberGone, "%s", what)
	}
	during("1 to 3", func() { etcdHas(t, cluster, 3) })
	during("upgrade of k0s and etcd", func() { upgradeBoth(t, cluster) })
	for _, pod := range etcdObjects(t, cluster, "pods") {
		during(pod+" killed", func() {
			lab.Kubectl(t, "delete", pod, "--grace-period=0", "--force")
			etcdHas(t, cluster, 3)
		})
	}
	for i, claim := range etcdObjects(t, cluster, "persistentvolumeclaims") {
		during(claim+" deleted", func() {
			lab.Kubectl(t, "delete", claim, "--wait=false")
			if i > 0 { // The first goes on working until another one has its data; the others cannot start again.
				pod := strings.Replace(claim, "persistentvolumeclaim/data-", "pod/", 1)
				lab.Kubectl(t, "delete", pod, "--grace-period=0", "--force")
			}
			framework.Eventually(t, 5*time.Minute, func() error {
				if strings.Contains(strings.Join(etcdObjects(t, cluster, "persistentvolumeclaims"), " "), claim) {
					return fmt.Errorf("%s is still there", claim)
				}
				return nil
			})
			etcdHas(t, cluster, 3)
		})
	}
	mostMembersLost(t, cluster)
	for _, count := range []int{5, 3, 1} {
		during(fmt.Sprintf("to %d", count), func() { etcdHas(t, cluster, count) })
	}
}

// upgradeBoth asks for other images. The lab has one release of etcd, which stands for the next patch under its name.
func upgradeBoth(t *testing.T, cluster framework.Cluster) {
	t.Helper()
	const next = k0s.EtcdImageName + ":v3.6.99"
	images(t, "tag", "--force", k0s.EtcdImageName+":"+layout.EtcdVersion, next)
	version, _ := lab.UpgradeTarget(t)
	lab.Kubectl(t, "patch", "k0smotroncontrolplane", cluster.Name, "--type=merge", "--patch", fmt.Sprintf(
		`{"spec":{"image":"%s:%s","storage":{"etcd":{"image":%q}}}}`,
		k0s.ImageName,
		strings.ReplaceAll(version, "+", "-"),
		next,
	))
	framework.Eventually(t, 5*time.Minute, func() error {
		running := lab.Kubectl(
			t,
			"get",
			"pods",
			"--selector",
			etcdOf(cluster),
			"-o",
			"jsonpath={.items[*].spec.containers[0].image}",
		)
		if strings.Count(running, next) != 3 {
			return fmt.Errorf("members run %s", running)
		}
		return cluster.CheckCondition(t, framework.Condition{Kind: controlPlane, Name: cluster.Name, Type: "RollingOut", Status: "False"})
	})
	etcdHas(t, cluster, 3)
}

// mostMembersLost: two of three lose their volumes for good, and a person has etcd go on from the third.
func mostMembersLost(t *testing.T, cluster framework.Cluster) {
	t.Helper()
	writer := cluster.StartWriter(t)
	sets := loseQuorum(t, cluster)
	lab.Kubectl(t, "annotate", "k0smotroncontrolplane", cluster.Name, "k0smotron.io/etcd-recover-from="+sets[2]+"-0")
	cluster.WaitForCondition(t, etcdHealthy(cluster).With("True"), 3*time.Minute)
	clearGivenUp(t, cluster)
	etcdHas(t, cluster, 3)
	t.Logf("nothing could be written for %.1f s", writer.Stop(t).Seconds())
}

// loseQuorum takes their volumes from the first two of three members, and returns the names of all three StatefulSets.
func loseQuorum(t *testing.T, cluster framework.Cluster) (sets []string) {
	t.Helper()
	claims := etcdObjects(t, cluster, "persistentvolumeclaims")
	require.Len(t, claims, 3)
	for _, claim := range claims {
		sets = append(sets, strings.TrimSuffix(strings.TrimPrefix(claim, "persistentvolumeclaim/data-"), "-0"))
	}
	lab.Kubectl(t, "delete", claims[0], claims[1], "--wait=false")
	for _, set := range sets[:2] { // One after the other: the third has then agreed to all that was written.
		lab.Kubectl(t, "delete", "pod", set+"-0", "--grace-period=0", "--force")
	}
	cluster.WaitForMessage(t, etcdHealthy(cluster).With("False"), "When most members are gone", 2*time.Minute)
	return sets
}

// clearGivenUp deletes the members that etcd has gone on without, and what is left of their volumes, as the condition says.
func clearGivenUp(t *testing.T, cluster framework.Cluster) {
	t.Helper()
	sets := strings.Fields(lab.Kubectl(t, "get", "statefulsets", "--selector", etcdOf(cluster), "-o",
		`jsonpath={.items[?(@.spec.replicas==0)].metadata.name}`))
	require.GreaterOrEqual(t, len(sets), 2)
	lab.Kubectl(t, append([]string{"delete", "statefulset"}, sets...)...)
	for _, set := range sets {
		lab.Kubectl(t, "delete", "persistentvolumeclaim", "data-"+set+"-0", "--ignore-not-found", "--wait=false")
	}
}

func etcdHealthy(cluster framework.Cluster) framework.Condition {
	return framework.Condition{Kind: controlPlane, Name: cluster.Name, Type: "EtcdClusterHealthy"}
}

// etcdHas wishes for that many members and waits until they work and nothing is left of others.
func etcdHas(t *testing.T, cluster framework.Cluster, count int) {
	t.Helper()
	cluster.Lab().Kubectl(t, "patch", "k0smotroncontrolplane", cluster.Name, "--type=merge", "--patch",
		fmt.Sprintf(`{"spec":{"storage":{"etcd":{"replicas":%d}}}}`, count))
	framework.Eventually(t, 8*time.Minute, func() error {
		ready := cluster.Lab().Kubectl(
			t,
			"get",
			"statefulsets",
			"--selector",
			etcdOf(cluster),
			"-o",
			"jsonpath={.items[*].status.readyReplicas}",
		)
		claims := etcdObjects(t, cluster, "persistentvolumeclaims")
		if strings.Count(ready, "1") != count || len(claims) != count {
			return fmt.Errorf("members that are ready: %q, volumes: %v", ready, claims)
		}
		return cluster.CheckCondition(
			t,
			framework.Condition{Kind: controlPlane, Name: cluster.Name, Type: "EtcdClusterHealthy", Status: "True"},
		)
	})
}

func etcdObjects(t *testing.T, cluster framework.Cluster, kind string) []string {
	t.Helper()
	return strings.Fields(cluster.Lab().Kubectl(t, "get", kind, "--selector", etcdOf(cluster), "-o", "name"))
}

func etcdOf(cluster framework.Cluster) string {
	return "k0smotron.io/role=etcd,cluster.x-k8s.io/cluster-name=" + cluster.Name
}
