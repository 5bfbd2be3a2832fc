// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package hosted

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/framework"
)

// maxFailoverOutage is the longest acceptable write outage during a move or after losing the node of the only k0s pod.
const maxFailoverOutage = 90 * time.Second

// TestCrossClusterMove moves a cluster to a second management cluster, cuts the power of each node there, and moves it back
// during more power cuts. A client writes and a workload runs throughout. The test mostly waits for Kubernetes timeouts and
// needs exclusive use of the lab.
func TestCrossClusterMove(t *testing.T) {
	if !framework.LongRun() {
		t.Skip("skipped: it takes a quarter of an hour; LONG=1 runs it")
	}
	lab.RequireRealK0s(t)
	secondary := lab.CreateSecondary(t)
	secondary.AddDisks(t, secondary.Nodes...)
	f := newFaultFixture(
		t,
		"moving",
		framework.Patch("K0smotronControlPlane", `{spec: {backup: {bucket: `+lab.StartBucket(t)+`}}}`),
	)
	lab.Kubectl(t, "label", "secret", "snapshots", "clusterctl.cluster.x-k8s.io/move=")
	address := lab.Kubectl(t, "get", "k0smotroncontrolplane", f.Name, "-o", "jsonpath={.spec.controlPlaneEndpoint.host}")
	move := moveFixture{faultFixture: f, secondary: secondary}

	move.requestMove(t)
	move.moveTo(t, secondary.Lab)
	releaseAddress := secondary.TakeOverAddress(t, address)
	move.waitForRecovery(t, "moved", maxFailoverOutage)

	move.powerCycleSingleMember(t)
	move.powerCycleEachMember(t)
	move.failNodePermanently(t)

	move.requestMove(t)
	time.Sleep(randomDelay(t, 25*time.Second))
	secondary.PowerCut(t, append([]string{secondary.ManagerNode}, secondary.Nodes...)...)()
	move.interruptMove(t)
	move.moveTo(t, lab)
	releaseAddress()
	time.Sleep(randomDelay(t, 8*time.Second))
	lab.KillManager(t, framework.ControlPlaneManager)
	own := "--selector=cluster.x-k8s.io/cluster-name=" + f.Name
	lab.Kubectl(t, "delete", "pods", own, "--grace-period=0", "--force")
	move.waitForRecovery(t, "moved back, with power cuts before, during and after clusterctl", 15*time.Minute)
	assert.Empty(
		t,
		secondary.Kubectl(t, "get", "deployments,statefulsets", own, "-o", "name"),
		"no second copy may remain",
	)
	f.writer.Stop(t)
}

// moveFixture is a faultFixture with a second management cluster.
type moveFixture struct {
	*faultFixture

	secondary framework.SecondaryLab
}

func randomDelay(t *testing.T, limit time.Duration) time.Duration {
	t.Helper()
	after := rand.N(limit)
	t.Logf("the power is cut after %.1f s", after.Seconds())
	return after
}

func (m moveFixture) requestMove(t *testing.T) {
	t.Helper()
	m.Lab().Kubectl(t, "annotate", "k0smotroncontrolplane", m.Name, "k0smotron.io/move=")
}

func (m moveFixture) waitForFinalSnapshot(t *testing.T) {
	t.Helper()
	m.Lab().Kubectl(t, "wait", "k0smotroncontrolplane", m.Name, "--timeout=15m",
		`--for=jsonpath={.metadata.annotations.k0smotron\.io/moved-data}`)
}

func (m moveFixture) clusterctl(ctx context.Context, to *framework.Lab) error {
	_, err := m.Lab().Clusterctl(ctx, "move", "--namespace="+framework.Namespace, "--to-kubeconfig="+to.Paths.Kubeconfig())
	return err
}

func (m moveFixture) moveTo(t *testing.T, to *framework.Lab) {
	t.Helper()
	m.waitForFinalSnapshot(t)
	require.NoError(t, m.clusterctl(t.Context(), to))
	m.Cluster = m.In(to)
}

// interruptMove kills clusterctl while the control plane exists in both management clusters.
func (m moveFixture) interruptMove(t *testing.T) {
	t.Helper()
	m.waitForFinalSnapshot(t)
	ctx, kill := context.WithCancel(t.Context())
	defer kill()
	done := make(chan error, 1)
	go func() { done <- m.clusterctl(ctx, lab) }()
	lab.Kubectl(t, "wait", "k0smotroncontrolplane", m.Name, "--for=create", "--timeout=3m")
	kill()
	require.Error(t, <-done)
	m.Unpause(t) // The documented step after an interrupted move.
}

// waitForRecovery waits until the cluster is healthy and records the write outage.
func (m moveFixture) waitForRecovery(t *testing.T, name string, limit time.Duration) {
	t.Helper()
	took := framework.Eventually(t, 2*recoveryTimeout, func() error { return m.checkRecovered(t, nil) })
	assert.Equal(t, m.process, m.workloadProcess(t), "the workload must not restart")
	m.recordResult(t, fault{name: name, maxOutage: limit}, took)
	m.seen = nil
}

// runK0sOn reschedules the k0s pod to a node without pinning it there.
func (m moveFixture) runK0sOn(t *testing.T, node string) {
	t.Helper()
	others := "--selector=kubernetes.io/hostname!=" + node
	m.secondary.Kubectl(t, "cordon", others)
	m.secondary.Kubectl(t, "delete", "pods", "--selector="+podsOf(m.Cluster))
	m.waitForRecovery(t, "k0s pod deleted", maxFailoverOutage)
	m.secondary.Kubectl(t, "uncordon", others)
}

func (m moveFixture) nodesOfEtcd(t *testing.T) []string {
	t.Helper()
	return strings.Fields(m.secondary.Kubectl(t, "get", "pods", "--selector", etcdOf(m.Cluster), "-o",
		"jsonpath={.items[*].spec.nodeName}"))
}

func (m moveFixture) powerCycleSingleMember(t *testing.T) {
	t.Helper()
	node := m.nodesOfEtcd(t)[0]
	switchOn := m.secondary.PowerCut(t, node)
	m.WaitForCondition(t, available(m.Cluster).With("False"), maxFailoverOutage)
	m.WaitForMessage(t, etcdHealthy(m.Cluster).With("False"), node, maxFailoverOutage)
	switchOn()
	m.waitForRecovery(t, "node of the only etcd member power-cycled", 0)
}

func (m moveFixture) powerCycleEachMember(t *testing.T) {
	t.Helper()
	scaleEtcd(t, m.Cluster, 3)
	m.waitForRecovery(t, "three members", maxMemberOutage)
	m.runK0sOn(t, m.secondary.ManagerNode)
	for i, node := range m.nodesOfEtcd(t) {
		if i > 0 {
			time.Sleep(30 * time.Second) // Wait out the previous member's DNS TTL to avoid two simultaneous failures.
		}
		switchOn := m.secondary.PowerCut(t, node)
		m.WaitForMessage(t, etcdHealthy(m.Cluster).With("True"), node, maxFailoverOutage)
		switchOn()
		scaleEtcd(t, m.Cluster, 3)
		m.waitForRecovery(t, "node of one of three etcd members power-cycled", maxMemberOutage)
	}
}

// failNodePermanently checks that an etcd member and the k0s pod on a lost node are replaced automatically.
func (m moveFixture) failNodePermanently(t *testing.T) {
	t.Helper()
	node := m.secondary.Nodes[0]
	m.runK0sOn(t, node)
	m.secondary.AddDisks(t, m.secondary.ManagerNode)
	switchOn := m.secondary.PowerCut(t, node)
	framework.Eventually(t, 10*time.Minute, func() error {
		if !slices.Contains(m.nodesOfEtcd(t), m.secondary.ManagerNode) {
			return errors.Join(errors.New("there is no new member"), m.checkConditions(t))
		}
		return nil
	})
	m.secondary.Kubectl(
		t,
		"taint",
		"node",
		node,
		"node.kubernetes.io/out-of-service=:NoExecute",
	) // Releases its pods and PVCs.
	scaleEtcd(t, m.Cluster, 3)
	switchOn()
	m.waitForRecovery(t, "node with an etcd member and the k0s pod lost", maxFailoverOutage)
}
