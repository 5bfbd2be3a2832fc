// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package machines

import (
	"fmt"
	"os"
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

// A single-controller cluster recovers from failed joins and bad configuration without losing an acknowledged write.
func TestOneController(t *testing.T) {
	runInParallel(t, 11*time.Minute)
	cluster := lab.CreateOnMachines(t, page.Cluster)
	cluster.WaitForAvailable(t, creationTimeout)
	cluster.WaitForStable(t, 1, conditionTimeout)
	cluster.Step(t, "PowerOffDuringJoin", powerOffDuringJoin)
	cluster.Step(t, "ReplaceOnlyController", replaceOnlyController)
	cluster.Step(t, "JoinedWithoutKeys", joinedWithoutKeys)
	cluster.Step(t, "RevertInvalidAPIServerFlag", revertInvalidAPIServerFlag)
	cluster.Step(t, "RevertFailingCommand", revertFailingCommand)
	cluster.Step(t, "DeleteWithUnreachableAPI", deleteWithUnreachableAPI)
}

// A machine that permanently loses power while joining is replaced and leaves no etcd member behind.
func powerOffDuringJoin(t *testing.T, cluster framework.Cluster) {
	first := cluster.ControllerNames(t)
	writer := cluster.StartWriter(t)
	cluster.StartRollout(t, cluster.Name+"-controllers-2")
	victim := waitForJoiningController(t, cluster, first)
	require.NoError(t, lab.Agent.PowerCut(t.Context(), victim))
	t.Logf("powered off %s", victim)
	cluster.WaitForNoWrites(t, 25*time.Second, 3*time.Minute)
	checkExampleOutput(t, cluster, first[0], victim)

	if !framework.LongRun() { // A long run waits for the join timeout instead.
		lab.Kubectl(t, "delete", "machine", victim, "--wait=false")
	}
	cluster.WaitForStable(t, 1, 40*time.Minute)
	controllers := cluster.ControllerNames(t)
	assert.NotContains(t, controllers, victim)
	members, err := lab.Exec(t, controllers[0], "k0s", "etcd", "member-list")
	require.NoError(t, err)
	assert.Equal(t, 1, strings.Count(members, ":2380"), members)
	writer.Stop(t)
}

// checkExampleOutput compares docs/machines/example-output.md with the current kubectl output.
func checkExampleOutput(t *testing.T, cluster framework.Cluster, before, joiner string) {
	t.Helper()
	// Machine names are random, so replace them and sort by age.
	replacer := strings.NewReplacer(before, cluster.Name+"-x7k2p", joiner, cluster.Name+"-9qd4m",
		"within 6 minutes", "within 15 minutes") // The lab shortens the default join timeout.
	kubectl := func(arguments ...string) string { return replacer.Replace(lab.Kubectl(t, arguments...)) }
	selector := "--selector=cluster.x-k8s.io/control-plane,cluster.x-k8s.io/cluster-name=" + cluster.Name
	const oldest = "--sort-by=.metadata.creationTimestamp"
	docs := filepath.Join(lab.Paths.Repo, "docs", "machines")
	page.Check(t, filepath.Join(docs, "example-output.md"), "testdata/example-output.md.tmpl", map[string]string{
		"ControlPlanes": page.NormalizeTables(kubectl("get", "k0scontrolplane", cluster.Name, "-o", "wide")),
		"Machines":      page.NormalizeTables(kubectl("get", "machine", "-o", "wide", selector, oldest)),
		"Configs": page.NormalizeTables(kubectl("get", "k0scontrollerconfig", "-o", "wide", oldest,
			"--selector=cluster.x-k8s.io/cluster-name="+cluster.Name)),
		"ControlPlane": page.NormalizeDescribe(kubectl("describe", "--show-events=false", "k0scontrolplane", cluster.Name)),
		"Old":          page.NormalizeDescribe(kubectl("describe", "--show-events=false", "machine", before)),
		"New":          page.NormalizeDescribe(kubectl("describe", "--show-events=false", "machine", joiner)),
	})
}

// waitForJoiningController waits until a new controller starts to join, and returns its name.
func waitForJoiningController(t *testing.T, cluster framework.Cluster, before []string) string {
	t.Helper()
	var name string
	framework.Eventually(t, 6*time.Minute, func() error {
		for _, controller := range cluster.ControllerNames(t) {
			log, err := os.ReadFile(filepath.Join(lab.Paths.State, "machines", controller,
				"upper", "var", "log", "k0smotron-bootstrap.log"))
			if err == nil && !slices.Contains(before, controller) && strings.Contains(string(log), "join: started") {
				name = controller
				return nil
			}
		}
		return fmt.Errorf("no new controller has started to join: %v", cluster.ControllerNames(t))
	})
	return name
}

// Deleting the only controller's Machine replaces the controller without data loss.
func replaceOnlyController(t *testing.T, cluster framework.Cluster) {
	before := cluster.ControllerNames(t)
	whileWriting(t, cluster, func() {
		lab.Kubectl(t, "delete", "machine", before[0], "--timeout=12m")
		cluster.WaitForStable(t, 1, 5*time.Minute)
	})
	assert.NotEqual(t, before, cluster.ControllerNames(t))
}

// joinedWithoutKeys checks a replacement controller: it uses the cluster's keys, but its user data contains none.
func joinedWithoutKeys(t *testing.T, cluster framework.Cluster) {
	controller := cluster.ControllerNames(t)[0]
	read := func(path string) string {
		content, err := lab.Exec(t, controller, "cat", path)
		require.NoError(t, err)
		return strings.TrimSpace(content)
	}
	assert.NotContains(t, read("/var/lib/cloud/seed/nocloud/user-data"), "PRIVATE KEY")
	for suffix, file := range map[string]string{"-ca": "ca.key", "-etcd": "etcd/ca.key", "-sa": "sa.key"} {
		secret := &corev1.Secret{}
		key := client.ObjectKey{Namespace: framework.Namespace, Name: cluster.Name + suffix}
		require.NoError(t, lab.Client.Get(t.Context(), key, secret))
		assert.Equal(t, strings.TrimSpace(string(secret.Data[corev1.TLSPrivateKeyKey])), read("/var/lib/k0s/pki/"+file))
	}
	trusted := &corev1.ConfigMap{}
	require.NoError(t, cluster.Workload(t).Get(t.Context(),
		client.ObjectKey{Namespace: metav1.NamespaceSystem, Name: "extension-apiserver-authentication"}, trusted))
	assert.Contains(t, trusted.Data["requestheader-client-ca-file"], read("/var/lib/k0s/pki/front-proxy-ca.crt"))
}

// With an unknown kube-apiserver flag, the new controller becomes an etcd voter but never serves the API. Reverting the
// flag must be sufficient to recover.
func revertInvalidAPIServerFlag(t *testing.T, cluster framework.Cluster) {
	before := cluster.ControllerNames(t)
	whileWriting(t, cluster, func() {
		api := func(value string) {
			cluster.PatchControlPlane(t, `{"spec":{"k0sConfigSpec":{"k0s":{"spec":{"api":`+value+`}}}}}`)
		}
		api(`{"extraArgs":{"no-such-flag":"1"}}`)
		framework.Eventually(t, 10*time.Minute, func() error {
			members, err := lab.Exec(t, before[0], "k0s", "etcd", "member-list")
			if err == nil && strings.Count(members, ":2380") < 2 {
				err = fmt.Errorf("no second member has joined: %s", members)
			}
			return err
		})
		if framework.LongRun() { // Wait for the join timeout before reverting.
			lab.Kubectl(t, "wait", "machine", waitForNewController(t, cluster, before), "--for=delete", "--timeout=25m")
		}
		api("null")
		cluster.WaitForStable(t, 1, 10*time.Minute)
	})
	assert.Equal(t, before, cluster.ControllerNames(t))
	// The removal relied on the etcd status that controllers publish, which must now list one live member.
	annotations := memberListObject(t, cluster).GetAnnotations()
	assert.Equal(t, 1, strings.Count(annotations["k0smotron-alive"], ":2380"), "%v", annotations)
}

// A new controller reports a failing command and is not replaced indefinitely. Reverting the command must be sufficient to
// recover.
func revertFailingCommand(t *testing.T, cluster framework.Cluster) {
	before := cluster.ControllerNames(t)
	whileWriting(t, cluster, func() {
		cluster.PatchControlPlane(
			t,
			`{"spec":{"remediation":{"maxRetry":0},"k0sConfigSpec":{"preK0sCommands":["ls /nowhere"]}}}`,
		)
		cluster.WaitForMessage(t, framework.Condition{
			Kind: "Machine", Name: waitForNewController(t, cluster, before), Type: "BootstrapConfigReady", Status: "False",
		}, "the machine reports", 4*time.Minute)
		if framework.LongRun() {
			cluster.WaitForMessage(
				t,
				framework.Condition{Kind: "K0sControlPlane", Name: cluster.Name, Type: "RollingOut", Status: "True"},
				"maxRetry is reached",
				40*time.Minute,
			)
		}
		cluster.PatchControlPlane(t, `{"spec":{"remediation":null,"k0sConfigSpec":{"preK0sCommands":null}}}`)
		cluster.WaitForStable(t, 1, 10*time.Minute)
	})
	assert.Equal(t, before, cluster.ControllerNames(t))
}

// waitForNewController returns the name of a control plane Machine that is not in before, once one exists.
func waitForNewController(t *testing.T, cluster framework.Cluster, before []string) string {
	t.Helper()
	var names []string
	framework.Eventually(t, 2*time.Minute, func() error {
		names = slices.DeleteFunc(cluster.ControllerNames(t), func(name string) bool { return slices.Contains(before, name) })
		if len(names) == 0 {
			return fmt.Errorf("no Machine was created in addition to %v", before)
		}
		return nil
	})
	return names[0]
}

// A cluster can be deleted while its only controller is powered off.
func deleteWithUnreachableAPI(t *testing.T, cluster framework.Cluster) {
	for _, controller := range cluster.ControllerNames(t) {
		require.NoError(t, lab.Agent.PowerCut(t.Context(), controller))
	}
	// The deletion includes Cluster API's failing attempts to drain the worker.
	lab.Kubectl(t, "delete", "cluster", cluster.Name, "--timeout=15m")
	cluster.WaitForCleanup(t)
}
