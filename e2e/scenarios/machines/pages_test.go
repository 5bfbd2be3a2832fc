// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package machines

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/framework/page"
)

// recognised is how soon the page "What to do" promises that Available tells of an API that does not answer.
const recognised = 2 * time.Minute

// What the page "What to do" says about an API that does not answer is seen, and its commands bring the cluster back.
func TestPagesAboutSilence(t *testing.T) {
	cluster := followed(t, "silent", `{spec: {replicas: 3}}`)
	cluster.WaitForStable(t, 3, 2*fromNothing)
	isKept := keep(t, cluster)
	cluster.Step(t, "OutOfReach", outOfReach)
	cluster.Step(t, "QuorumComesBack", quorumComesBack)
	cluster.Step(t, "QuorumLostForGood", quorumLostForGood)
	isKept()
}

// Certificates that have expired are told, and renewed by the command of the page; after that a rollout renews them in time.
func TestPagesAboutCertificates(t *testing.T) {
	const life = 15 * time.Minute // k0s dates them back by 5.
	cluster := followed(t, "expiring",
		fmt.Sprintf(`{spec: {k0sConfigSpec: {k0s: {spec: {api: {ca: {certificatesExpireAfter: %s}}}}}}}`, life))
	cluster.WaitForStable(t, 1, fromNothing)
	isKept, first := keep(t, cluster), cluster.ControllerNames(t)
	framework.Eventually(t, life, func() error {
		return availableSays(t, cluster, "the certificate of the API server is not accepted: it has expired")
	})
	_, err := lab.Exec(t, first[0], "sh", "-ec", toDo(t, "Certificates have expired"))
	require.NoError(t, err)
	cluster.WaitForCondition(t, available(cluster).With("True"), 3*time.Minute)

	cluster.PatchControlPlane(t, `{"spec":{"rollout":{"before":{"certificatesExpiryDays":90}}}}`)
	replaced(t, cluster, first)
	isKept()
}

// followed is a cluster without workers in which a page is followed.
func followed(t *testing.T, name, patch string) framework.Cluster {
	t.Helper()
	if !framework.LongRun() {
		t.Skip("skipped: it takes a quarter of an hour; LONG=1 runs it")
	}
	waits(t, 15*time.Minute)
	return lab.CreateOnMachines(t, name,
		framework.Patch("K0sControlPlane", patch), framework.Patch("MachineDeployment", `{spec: {replicas: 0}}`))
}

// toDo are the commands below a heading of the page.
func toDo(t *testing.T, heading string) string {
	t.Helper()
	return page.Commands(t, filepath.Join(lab.Paths.Repo, "docs", "troubleshooting", "machines.md"), heading)
}

// keep writes something, and returns the check that it is still there.
func keep(t *testing.T, cluster framework.Cluster) func() {
	t.Helper()
	kept := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "kept"}}
	require.NoError(t, cluster.Workload(t).Create(t.Context(), kept))
	return func() {
		assert.NoError(t, cluster.Workload(t).Get(t.Context(), client.ObjectKeyFromObject(kept), kept))
	}
}

func available(cluster framework.Cluster) framework.Condition {
	return framework.Condition{Kind: "K0sControlPlane", Name: cluster.Name, Type: "Available"}
}

// availableSays leaves the status open: it is False while old connections last, and Unknown when they do not.
func availableSays(t *testing.T, cluster framework.Cluster, text string) error {
	t.Helper()
	said := lab.Kubectl(t, "get", "k0scontrolplane", cluster.Name, "-o",
		`jsonpath={.status.conditions[?(@.type=="Available")]['status','message']}`)
	if strings.HasPrefix(said, "True") || !strings.Contains(said, text) {
		return fmt.Errorf("condition Available is %s, and does not say %q", said, text)
	}
	t.Log("Available=" + said)
	return nil
}

// outOfReach is a load balancer that fails: the endpoint does not answer, and a controller does.
func outOfReach(t *testing.T, cluster framework.Cluster) {
	before := cluster.ControllerNames(t)
	asks := strings.Split(strings.TrimSpace(toDo(t, "The API is out of reach")), "\n")
	severed(t, cluster, func() {
		cluster.WaitForMessage(t, available(cluster).With("Unknown"), "new connections to", recognised)
		// A kubeconfig of whoever runs the test is not on the machine.
		answer, err := lab.Exec(t, before[0], "env", "-u", "KUBECONFIG", "sh", "-ec", asks[len(asks)-1])
		require.NoError(t, err)
		assert.Equal(t, "ok", strings.TrimSpace(answer))
	})
	cluster.WaitForCondition(t, available(cluster).With("True"), time.Minute)
	assert.Equal(t, before, cluster.ControllerNames(t))
}

// loseQuorum cuts the power of two controllers of three. It returns the one that stays, and the commands of the page that follow
// the one by which the loss is told.
func loseQuorum(t *testing.T, cluster framework.Cluster) (stays string, lost []string, commands string) {
	t.Helper()
	names := cluster.ControllerNames(t)
	asks, commands, _ := strings.Cut(toDo(t, "etcd has lost its quorum"), "\n")
	_, err := lab.Exec(t, names[0], "sh", "-ec", asks)
	require.NoError(t, err, "with a quorum")
	for _, name := range names[1:] {
		require.NoError(t, lab.Agent.PowerCut(t.Context(), name))
	}
	cluster.WaitForCondition(t, available(cluster).With("Unknown"), recognised)
	_, err = lab.Exec(t, names[0], "sh", "-ec", asks)
	require.Error(t, err, "without a quorum")
	return names[0], names[1:], commands
}

func quorumComesBack(t *testing.T, cluster framework.Cluster) {
	before := cluster.ControllerNames(t)
	_, lost, _ := loseQuorum(t, cluster)
	for _, name := range lost {
		require.NoError(t, lab.Agent.Start(t.Context(), name))
	}
	cluster.WaitForCondition(t, available(cluster).With("True"), 5*time.Minute)
	cluster.WaitForStable(t, 3, 5*time.Minute)
	assert.Equal(t, before, cluster.ControllerNames(t))
}

func quorumLostForGood(t *testing.T, cluster framework.Cluster) {
	stays, lost, commands := loseQuorum(t, cluster)
	there, _, _ := strings.Cut(commands, "kubectl delete machine")
	out, err := lab.Exec(t, stays, "timeout", "5m", "sh", "-ec", there)
	require.NoError(t, err, out)
	require.NotContains(t, out, "do not go on")
	framework.Eventually(t, time.Minute, func() error {
		return cluster.Workload(t).List(t.Context(), &corev1.NamespaceList{})
	})
	lab.Kubectl(t, slices.Concat([]string{"delete", "machine", "--wait=false"}, lost)...)
	cluster.WaitForStable(t, 3, 15*time.Minute)
	assert.Contains(t, cluster.ControllerNames(t), stays)
}
