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

// What is done to a control plane of one machine. Nothing that was acknowledged is lost, and the control plane is whole again
// once people have done what they are told.
func TestOneController(t *testing.T) {
	waits(t, 11*time.Minute)
	cluster := lab.CreateOnMachines(t, page.Cluster)
	cluster.WaitForAvailable(t, fromNothing)
	cluster.WaitForStable(t, 1, requestPatience)
	cluster.Step(t, "PowerOffInAJoin", powerOffInAJoin)
	cluster.Step(t, "Deleted", onlyMachineDeleted)
	cluster.Step(t, "JoinedWithoutKeys", joinedWithoutKeys)
	cluster.Step(t, "FlagThatKeepsTheAPIServerFromStarting", flagThatKeepsTheAPIServerFromStarting)
	cluster.Step(t, "CommandThatFails", commandThatFails)
	cluster.Step(t, "GoneWithADeadAPI", goneWithADeadAPI)
}

// A machine that loses its power for good while it joins is replaced, and nothing of it stays in etcd. What a person sees
// meanwhile is on a page.
func powerOffInAJoin(t *testing.T, cluster framework.Cluster) {
	first := cluster.ControllerNames(t)
	writer := cluster.StartWriter(t)
	cluster.StartRollout(t, cluster.Name+"-controllers-2")
	victim := joining(t, cluster, first)
	require.NoError(t, lab.Agent.PowerCut(t.Context(), victim))
	t.Logf("%s has no power any more", victim)
	cluster.WaitForNoWrites(t, 25*time.Second, 3*time.Minute)
	whatYouSee(t, cluster, first[0], victim)

	if !framework.LongRun() { // Else nobody notices, and it is given up.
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

// whatYouSee keeps controlplane-machines/docs/what-you-see.md true.
func whatYouSee(t *testing.T, cluster framework.Cluster, before, joiner string) {
	t.Helper()
	// Which of the two names comes first is a matter of chance.
	named := strings.NewReplacer(before, cluster.Name+"-x7k2p", joiner, cluster.Name+"-9qd4m",
		"within 6 minutes", "within 15 minutes") // The lab gives up sooner than others.
	shown := func(arguments ...string) string { return named.Replace(lab.Kubectl(t, arguments...)) }
	own := "--selector=cluster.x-k8s.io/control-plane,cluster.x-k8s.io/cluster-name=" + cluster.Name
	const oldest = "--sort-by=.metadata.creationTimestamp"
	docs := filepath.Join(lab.Paths.Repo, "docs", "machines")
	page.Check(t, filepath.Join(docs, "example-output.md"), "testdata/what-you-see.md.tmpl", map[string]string{
		"ControlPlanes": page.NormalizeTables(shown("get", "k0scontrolplane", cluster.Name, "-o", "wide")),
		"Machines":      page.NormalizeTables(shown("get", "machine", "-o", "wide", own, oldest)),
		"Configs": page.NormalizeTables(shown("get", "k0scontrollerconfig", "-o", "wide", oldest,
			"--selector=cluster.x-k8s.io/cluster-name="+cluster.Name)),
		"ControlPlane": page.NormalizeDescribe(shown("describe", "--show-events=false", "k0scontrolplane", cluster.Name)),
		"Old":          page.NormalizeDescribe(shown("describe", "--show-events=false", "machine", before)),
		"New":          page.NormalizeDescribe(shown("describe", "--show-events=false", "machine", joiner)),
	})
}

// joining waits until a new controller begins to join, and returns its name.
func joining(t *testing.T, cluster framework.Cluster, before []string) string {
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
		return fmt.Errorf("no new controller joins: %v", cluster.ControllerNames(t))
	})
	return name
}

// The only controller is replaced like any other.
func onlyMachineDeleted(t *testing.T, cluster framework.Cluster) {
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

// A flag that kube-apiserver does not know makes a voter of etcd that never serves. Taking the flag back is enough.
func flagThatKeepsTheAPIServerFromStarting(t *testing.T, cluster framework.Cluster) {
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
		if framework.LongRun() { // Nobody notices before it is given up.
			lab.Kubectl(t, "wait", "machine", newOne(t, cluster, before), "--for=delete", "--timeout=25m")
		}
		api("null")
		cluster.WaitForStable(t, 1, 10*time.Minute)
	})
	assert.Equal(t, before, cluster.ControllerNames(t))
	// It was removed at etcd's own word, which also says who is alive.
	said := &corev1.ConfigMap{}
	require.NoError(t, cluster.Workload(t).Get(t.Context(),
		client.ObjectKey{Namespace: metav1.NamespaceSystem, Name: "k0smotron-etcd"}, said))
	assert.Equal(t, 1, strings.Count(said.Data["alive"], ":2380"), "%v", said.Data)
}

// A new controller says which command fails, and is not replaced without end. Taking the command back is enough.
func commandThatFails(t *testing.T, cluster framework.Cluster) {
	before := cluster.ControllerNames(t)
	whileWriting(t, cluster, func() {
		cluster.PatchControlPlane(t, `{"spec":{"remediation":{"maxRetry":0},"k0sConfigSpec":{"preK0sCommands":["ls /nowhere"]}}}`)
		cluster.WaitForMessage(t, framework.Condition{
			Kind: "Machine", Name: newOne(t, cluster, before), Type: "BootstrapConfigReady", Status: "False",
		}, "the machine reports", 4*time.Minute)
		if framework.LongRun() {
			cluster.WaitForMessage(t, framework.Condition{Kind: "K0sControlPlane", Name: cluster.Name, Type: "RollingOut", Status: "True"},
				"maxRetry allows no other", 40*time.Minute)
		}
		cluster.PatchControlPlane(t, `{"spec":{"remediation":null,"k0sConfigSpec":{"preK0sCommands":null}}}`)
		cluster.WaitForStable(t, 1, 10*time.Minute)
	})
	assert.Equal(t, before, cluster.ControllerNames(t))
}

// newOne waits for a Machine of the control plane that was not there before.
func newOne(t *testing.T, cluster framework.Cluster, before []string) string {
	t.Helper()
	var names []string
	framework.Eventually(t, 2*time.Minute, func() error {
		names = slices.DeleteFunc(cluster.ControllerNames(t), func(name string) bool { return slices.Contains(before, name) })
		if len(names) == 0 {
			return fmt.Errorf("there is no other Machine than %v", before)
		}
		return nil
	})
	return names[0]
}

// A cluster whose only controller has no power is deleted all the same.
func goneWithADeadAPI(t *testing.T, cluster framework.Cluster) {
	for _, controller := range cluster.ControllerNames(t) {
		require.NoError(t, lab.Agent.PowerCut(t.Context(), controller))
	}
	// Cluster API tries to drain the worker, and gives up.
	lab.Kubectl(t, "delete", "cluster", cluster.Name, "--timeout=15m")
	cluster.WaitForCleanup(t)
}
