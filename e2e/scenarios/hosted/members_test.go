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

// maxMemberOutage is the longest acceptable write outage when one of three etcd members fails.
const maxMemberOutage = 5 * time.Second

// TestEtcdMembership scales etcd and deletes each member's pod and volume while a client writes. It runs alone, because CPU
// contention with other scenarios would distort the measured outages.
func TestEtcdMembership(t *testing.T) {
	cluster := lab.Create(t, "members", withoutWorkers())
	cluster.WaitForCondition(
		t,
		framework.Condition{Kind: controlPlane, Name: cluster.Name, Type: "Available", Status: "True"},
		5*time.Minute,
	)
	during := func(name string, do func()) {
		t.Helper()
		writer, start := cluster.StartWriter(t), time.Now()
		time.Sleep(2 * time.Second) // Let the writer complete some writes first.
		do()
		longest := writer.Stop(t)
		t.Logf("%s: %.0f s, longest write outage %.1f s", name, time.Since(start).Seconds(), longest.Seconds())
		assert.LessOrEqual(t, longest, maxMemberOutage, "%s", name)
	}
	during("1 to 3", func() { scaleEtcd(t, cluster, 3) })
	during("upgrade of k0s and etcd", func() { upgradeBoth(t, cluster) })
	for _, pod := range etcdObjects(t, cluster, "pods") {
		during(pod+" killed", func() {
			lab.Kubectl(t, "delete", pod, "--grace-period=0", "--force")
			scaleEtcd(t, cluster, 3)
		})
	}
	for i, claim := range etcdObjects(t, cluster, "persistentvolumeclaims") {
		verifyEvents := cluster.ExpectEvents(t, controlPlane,
			"EtcdMemberAdded", "EtcdMemberPromoted", "EtcdMemberRemoved", "VolumeReleased", "StatefulSetDeleted")
		during(claim+" deleted", func() {
			lab.Kubectl(t, "delete", claim, "--wait=false")
			if i > 0 { // The first member runs until it is replaced. The others are killed and cannot restart.
				pod := strings.Replace(claim, "persistentvolumeclaim/data-", "pod/", 1)
				lab.Kubectl(t, "delete", pod, "--grace-period=0", "--force")
			}
			framework.Eventually(t, 5*time.Minute, func() error {
				if strings.Contains(strings.Join(etcdObjects(t, cluster, "persistentvolumeclaims"), " "), claim) {
					return fmt.Errorf("%s is still there", claim)
				}
				return nil
			})
			scaleEtcd(t, cluster, 3)
		})
		verifyEvents()
	}
	recoverQuorum(t, cluster)
	for _, count := range []int{5, 3, 1} {
		during(fmt.Sprintf("to %d", count), func() { scaleEtcd(t, cluster, count) })
	}
}

// upgradeBoth changes the k0s and etcd images. The lab has only one etcd release, so it is retagged as a newer patch.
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
		return cluster.CheckCondition(
			t,
			framework.Condition{Kind: controlPlane, Name: cluster.Name, Type: "RollingOut", Status: "False"},
		)
	})
	scaleEtcd(t, cluster, 3)
}

// recoverQuorum deletes the volumes of two of three members and recovers from the third.
func recoverQuorum(t *testing.T, cluster framework.Cluster) {
	t.Helper()
	writer := cluster.StartWriter(t)
	sets := loseQuorum(t, cluster)
	lab.Kubectl(t, "annotate", "k0smotroncontrolplane", cluster.Name, "k0smotron.io/etcd-recover-from="+sets[2]+"-0")
	cluster.WaitForCondition(t, etcdHealthy(cluster).With("True"), 3*time.Minute)
	deleteAbandonedMembers(t, cluster)
	scaleEtcd(t, cluster, 3)
	t.Logf("longest write outage %.1f s", writer.Stop(t).Seconds())
}

// loseQuorum deletes the volumes of the first two of three members and returns the names of all three StatefulSets.
func loseQuorum(t *testing.T, cluster framework.Cluster) (sets []string) {
	t.Helper()
	claims := etcdObjects(t, cluster, "persistentvolumeclaims")
	require.Len(t, claims, 3)
	for _, claim := range claims {
		sets = append(sets, strings.TrimSuffix(strings.TrimPrefix(claim, "persistentvolumeclaim/data-"), "-0"))
	}
	lab.Kubectl(t, "delete", claims[0], claims[1], "--wait=false")
	for _, set := range sets[:2] { // Delete them sequentially, so that the third member has every committed write.
		lab.Kubectl(t, "delete", "pod", set+"-0", "--grace-period=0", "--force")
	}
	cluster.WaitForMessage(t, etcdHealthy(cluster).With("False"), "#etcd-quorum-lost", 2*time.Minute)
	return sets
}

// deleteAbandonedMembers deletes the StatefulSets and PVCs that a recovery has abandoned, as the condition advises.
func deleteAbandonedMembers(t *testing.T, cluster framework.Cluster) {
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

// scaleEtcd sets the number of members and waits until exactly that many are ready and no other PVCs remain.
func scaleEtcd(t *testing.T, cluster framework.Cluster, count int) {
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
