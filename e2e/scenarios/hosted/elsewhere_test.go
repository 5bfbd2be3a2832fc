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

// away is how long nothing can be written in a move, or when the node of the only pod of k0s is lost.
const away = 90 * time.Second

// TestElsewhere: a cluster moves to a second management cluster, lives there while one node after the other loses its power, and comes
// back under power cuts. A client writes all the time, and the workload runs on. Most of it waits for the clocks of Kubernetes, and all
// of it wants the lab for itself.
func TestElsewhere(t *testing.T) {
	if !framework.LongRun() {
		t.Skip("skipped: it takes a quarter of an hour; LONG=1 runs it")
	}
	lab.RequireRealK0s(t)
	there := lab.CreateSecondary(t)
	there.AddDisks(t, there.Nodes...)
	o := newOrdeal(
		t,
		"travels",
		framework.Patch("K0smotronControlPlane", `{spec: {backup: {bucket: `+lab.StartBucket(t)+`}}}`),
	)
	lab.Kubectl(t, "label", "secret", "snapshots", "clusterctl.cluster.x-k8s.io/move=")
	address := lab.Kubectl(t, "get", "k0smotroncontrolplane", o.Name, "-o", "jsonpath={.spec.controlPlaneEndpoint.host}")
	visit := visit{ordeal: o, there: there}

	visit.announce(t)
	visit.moveTo(t, there.Lab)
	giveBack := there.TakeOverAddress(t, address)
	visit.isBack(t, "moved", away)

	visit.onlyMemberLosesItsNode(t)
	visit.membersLoseTheirNodes(t)
	visit.nodeIsLostForGood(t)

	visit.announce(t)
	time.Sleep(byChance(t, 25*time.Second))
	there.PowerCut(t, append([]string{there.ManagerNode}, there.Nodes...)...)()
	visit.cutOffMove(t)
	visit.moveTo(t, lab)
	giveBack()
	time.Sleep(byChance(t, 8*time.Second))
	lab.KillManager(t, framework.ControlPlaneManager)
	own := "--selector=cluster.x-k8s.io/cluster-name=" + o.Name
	lab.Kubectl(t, "delete", "pods", own, "--grace-period=0", "--force")
	visit.isBack(t, "moved back, with power cuts before, in and after clusterctl", 15*time.Minute)
	assert.Empty(t, there.Kubectl(t, "get", "deployments,statefulsets", own, "-o", "name"), "what could serve beside it")
	o.writer.Stop(t)
}

// visit is the ordeal of a cluster in another management cluster.
type visit struct {
	*ordeal

	there framework.SecondaryLab
}

func byChance(t *testing.T, most time.Duration) time.Duration {
	t.Helper()
	after := rand.N(most)
	t.Logf("the power is cut after %.1f s", after.Seconds())
	return after
}

func (v visit) announce(t *testing.T) {
	t.Helper()
	v.Lab().Kubectl(t, "annotate", "k0smotroncontrolplane", v.Name, "k0smotron.io/move=")
}

func (v visit) awaitData(t *testing.T) {
	t.Helper()
	v.Lab().Kubectl(t, "wait", "k0smotroncontrolplane", v.Name, "--timeout=15m",
		`--for=jsonpath={.metadata.annotations.k0smotron\.io/moved-data}`)
}

func (v visit) clusterctl(ctx context.Context, to *framework.Lab) error {
	_, err := v.Lab().Clusterctl(ctx, "move", "--namespace="+framework.Namespace, "--to-kubeconfig="+to.Paths.Kubeconfig())
	return err
}

func (v visit) moveTo(t *testing.T, to *framework.Lab) {
	t.Helper()
	v.awaitData(t)
	require.NoError(t, v.clusterctl(t.Context(), to))
	v.Cluster = v.In(to)
}

// cutOffMove kills clusterctl when the control plane is in both management clusters.
func (v visit) cutOffMove(t *testing.T) {
	t.Helper()
	v.awaitData(t)
	ctx, kill := context.WithCancel(t.Context())
	defer kill()
	ended := make(chan error, 1)
	go func() { ended <- v.clusterctl(ctx, lab) }()
	lab.Kubectl(t, "wait", "k0smotroncontrolplane", v.Name, "--for=create", "--timeout=3m")
	kill()
	require.Error(t, <-ended)
	v.Unpause(t) // As docs/move.md says.
}

// isBack waits until all is well, and takes down how long nothing could be written.
func (v visit) isBack(t *testing.T, what string, most time.Duration) {
	t.Helper()
	took := framework.Eventually(t, 2*recovery, func() error { return v.asBefore(t, nil) })
	assert.Equal(t, v.process, v.hello(t), "the process of the workload, and when it started")
	v.takeDown(t, happening{what: what, most: most}, took)
	v.seen = nil
}

// runK0sOn moves the pod of k0s to a node, where nothing holds it afterwards.
func (v visit) runK0sOn(t *testing.T, node string) {
	t.Helper()
	others := "--selector=kubernetes.io/hostname!=" + node
	v.there.Kubectl(t, "cordon", others)
	v.there.Kubectl(t, "delete", "pods", "--selector="+podsOf(v.Cluster))
	v.isBack(t, "the pod of k0s deleted", away)
	v.there.Kubectl(t, "uncordon", others)
}

func (v visit) nodesOfEtcd(t *testing.T) []string {
	t.Helper()
	return strings.Fields(v.there.Kubectl(t, "get", "pods", "--selector", etcdOf(v.Cluster), "-o",
		"jsonpath={.items[*].spec.nodeName}"))
}

func (v visit) onlyMemberLosesItsNode(t *testing.T) {
	t.Helper()
	node := v.nodesOfEtcd(t)[0]
	switchOn := v.there.PowerCut(t, node)
	v.WaitForCondition(t, available(v.Cluster).With("False"), away)
	v.WaitForMessage(t, etcdHealthy(v.Cluster).With("False"), node, away)
	switchOn()
	v.isBack(t, "the node of the only member without power, and switched on again", 0)
}

func (v visit) membersLoseTheirNodes(t *testing.T) {
	t.Helper()
	etcdHas(t, v.Cluster, 3)
	v.isBack(t, "three members", memberGone)
	v.runK0sOn(t, v.there.ManagerNode)
	for i, node := range v.nodesOfEtcd(t) {
		if i > 0 {
			time.Sleep(30 * time.Second) // So long DNS has the old address of the member before: that would be two failures.
		}
		switchOn := v.there.PowerCut(t, node)
		v.WaitForMessage(t, etcdHealthy(v.Cluster).With("True"), node, away)
		switchOn()
		etcdHas(t, v.Cluster, 3)
		v.isBack(t, "the node of one of three members without power, and switched on again", memberGone)
	}
}

// nodeIsLostForGood with a member and the pod of k0s: both are replaced before anybody does anything.
func (v visit) nodeIsLostForGood(t *testing.T) {
	t.Helper()
	node := v.there.Nodes[0]
	v.runK0sOn(t, node)
	v.there.AddDisks(t, v.there.ManagerNode)
	switchOn := v.there.PowerCut(t, node)
	framework.Eventually(t, 10*time.Minute, func() error {
		if !slices.Contains(v.nodesOfEtcd(t), v.there.ManagerNode) {
			return errors.Join(errors.New("there is no new member"), v.look(t))
		}
		return nil
	})
	v.there.Kubectl(t, "taint", "node", node, "node.kubernetes.io/out-of-service=:NoExecute") // Its pods and claims go.
	etcdHas(t, v.Cluster, 3)
	switchOn()
	v.isBack(t, "the node of a member and of k0s lost until both are replaced", away)
}
