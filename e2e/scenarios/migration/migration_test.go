// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package migration

import (
	"bufio"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/lab/machines"
	"github.com/k0smotron/k0smotron/e2e/lab/mgmt"
)

const timeout = 10 * time.Minute

// TestMigration follows docs/migrate.md twice: with one etcd member and a rollback, and then with three members.
func TestMigration(t *testing.T) {
	if os.Getenv("UPSTREAM_COMPONENTS") == "" || os.Getenv("UPSTREAM_IMAGES") == "" {
		t.Skip("skipped: UPSTREAM_COMPONENTS and UPSTREAM_IMAGES are not set")
	}
	lab.RequireRealK0s(t)
	f := newFixture(t)
	step := func(name string, run func(*testing.T)) { require.True(t, t.Run(name, run)) }
	step("InstallClusterAPI", f.installClusterAPI)
	step("InstallUpstream", f.installUpstream)
	step("CreateClusters", f.createClusters)
	step("CreateKine", func(sub *testing.T) { f.createKine(sub, lab.StartPostgres(t, "")) })
	step("PrepareCommand", f.prepareCommand)
	step("MigrateOneMember", func(t *testing.T) { f.migrate(t, "--dir=first") })
	step("RollBack", f.rollBack)
	step("ScaleUnderUpstream", f.scaleUnderUpstream)
	step("MigrateThreeMembers", func(t *testing.T) { f.migrate(t, "--dir=second") })
	step("CleanUp", f.cleanUp)
	step("ScaleAndRollOutHosted", f.changeHosted)
	step("UpgradeAdoptedInPlace", f.upgradeInPlace)
	step("ScaleAndRemediateAdopted", f.remediate)
	step("RollOutMachines", f.rollOutMachines)
}

// kubeconfig returns the path of the kubeconfig that upstream issued, which must keep working.
func (f fixture) kubeconfig(c framework.Cluster) string {
	return filepath.Join(f.dir, c.Name+".kubeconfig")
}

func (f fixture) saveKubeconfig(t *testing.T, c framework.Cluster) {
	kubeconfig, err := f.Clusterctl(t.Context(), "get", "kubeconfig", c.Name)
	require.NoError(t, err)
	require.NoError(t, layout.Write(f.kubeconfig(c), []byte(kubeconfig), 0o600))
}

// workload runs kubectl in a workload cluster until it succeeds.
func (f fixture) workload(t *testing.T, c framework.Cluster, args ...string) (output string) {
	paths := f.Paths
	paths.SecondKubeconfig = f.kubeconfig(c)
	framework.Eventually(t, timeout, func() (err error) {
		output, err = mgmt.Kubectl(t.Context(), paths, args...)
		return err
	})
	return output
}

func (f fixture) waitFor(t *testing.T, object, condition string) {
	f.Kubectl(t, "wait", object, "--for="+condition, "--timeout="+timeout.String())
}

func (f fixture) createClusters(t *testing.T) {
	require.NoError(t, mgmt.Apply(t.Context(), f.Paths, f.upstreamManifests(t)))
	for _, c := range f.clusters() {
		f.waitFor(t, "machinedeployment/"+c.Name+"-workers", "jsonpath={.status.readyReplicas}=1")
		f.saveKubeconfig(t, c)
		f.workload(t, c, "apply", "--filename=../hosted/testdata/workload.yaml")
		f.workload(t, c, "rollout", "status", "deployment/hello", "--timeout=1m")
	}
}

// identities returns the UIDs, keys, containers and processes that a migration must not change.
func (f fixture) identities(t *testing.T) []string {
	process, err := f.Exec(t, f.machines.ControllerNames(t)[0], "systemctl", "show", "k0scontroller", "-p", "InvocationID")
	require.NoError(t, err)
	found := []string{
		process, f.Kubectl(t, "get", "machines", "-o", "jsonpath={.items[*].metadata['uid','deletionTimestamp']}"),
		f.Kubectl(t, "get", "service/kmc-old-hosted-lb", "service/kmc-old-kine-nodeport",
			"pvc/etcd-data-kmc-old-hosted-etcd-0", "-o", "jsonpath={.items[*].metadata.uid} {..loadBalancer} {..nodePort}"),
	}
	for _, c := range f.clusters() {
		f.workload(t, c, "logs", "deployment/hello")
		found = append(found, f.Kubectl(t, "get", "secret", c.Name+"-ca", "-o", `jsonpath={.data.tls\.crt}`),
			f.workload(t, c, "get", "pods", "--selector=app=hello", "-o", "jsonpath={..containerID} {..restartCount}"))
	}
	return found
}

// checkWorkers verifies that the kubelets receive new pods, which also means that the status of other pods is current.
func (f fixture) checkWorkers(t *testing.T) {
	for _, c := range f.clusters() {
		name := fmt.Sprint("check-", time.Now().Unix())
		f.workload(t, c, "run", name, "--image=lab.k0smotron.io/hello:v1")
		f.workload(t, c, "wait", "pod/"+name, "--for=condition=Ready")
		f.workload(t, c, "delete", "pod/"+name, "--wait=false")
	}
}

func (f fixture) migrate(t *testing.T, dir string) {
	framework.Eventually(t, timeout, func() error { return f.command(t, "plan", components).Run() })
	before := f.identities(t)
	hosted, kine, onMachines := f.hosted.StartWriter(t), f.kine.StartWriter(t), f.machines.StartWriter(t)

	killed := f.command(t, "apply", components, dir)
	killed.Stdout = nil
	output, err := killed.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, killed.Start())
	for lines := bufio.NewScanner(output); lines.Scan(); {
		if t.Log(lines.Text()); strings.Contains(lines.Text(), "] Install the new") {
			require.NoError(t, killed.Process.Kill())
		}
	}
	require.ErrorContains(t, killed.Wait(), "killed")
	require.NoError(t, f.command(t, "apply", dir).Run())

	f.machines.WaitForStable(t, 1, timeout)
	f.checkWorkers(t)
	t.Logf("API downtime: etcd %s, kine %s, on Machines %s", hosted.Stop(t), kine.Stop(t), onMachines.Stop(t))
	assert.Equal(t, before, f.identities(t))
}

func (f fixture) rollBack(t *testing.T) {
	uids := func() string {
		return f.Kubectl(t, "get", "machines", "-o", "jsonpath={.items[*].metadata.uid}") +
			f.workload(t, f.hosted, "get", "deployment/hello", "-o", "jsonpath={.metadata.uid}")
	}
	before, kine, onMachines := uids(), framework.StartWriterWith(t, f.kubeconfig(f.kine)), f.machines.StartWriter(t)
	require.Error(t, f.command(t, "rollback", "--dir=first").Run(), "losing writes requires a confirmation")
	require.NoError(t, f.command(t, "rollback", "--dir=first", "--discard-writes=default/old-hosted").Run())
	worker := f.hosted.Machine(t)
	require.NoError(t, f.Agent.PowerCut(t.Context(), worker))
	require.NoError(t, f.Agent.Start(t.Context(), worker))
	f.checkWorkers(t)
	t.Logf("API downtime: kine %s, on Machines %s", kine.Stop(t), onMachines.Stop(t))
	assert.Equal(t, before, uids())
}

// scaleUnderUpstream also shows that upstream manages the cluster again. Two replicas have three etcd members.
func (f fixture) scaleUnderUpstream(t *testing.T) {
	f.Kubectl(t, "patch", "k0smotroncontrolplane/old-hosted", "--type=merge", `--patch={"spec":{"replicas":2}}`)
	f.waitFor(t, "statefulset/kmc-old-hosted-etcd", "jsonpath={.status.readyReplicas}=3")
	f.waitFor(t, "statefulset/kmc-old-hosted", "jsonpath={.status.readyReplicas}=2")
}

// cleanUp runs the commands in the guide, and applies the converted manifests.
func (f fixture) cleanUp(t *testing.T) {
	before := f.identities(t)
	f.Kubectl(t, "delete", "crd", "clusters.k0smotron.io", "--ignore-not-found")
	f.Kubectl(t, "delete", "--namespace=k0smotron",
		"deployments,services,certificates,issuers,serviceaccounts,roles,rolebindings,clusterroles,clusterrolebindings",
		"--selector=cluster.x-k8s.io/provider in (bootstrap-"+upstream+",control-plane-"+upstream+")")
	f.waitFor(t, "statefulset/kmc-old-hosted-etcd", "delete")

	convert := f.command(t, "convert")
	convert.Stdin, convert.Stdout = strings.NewReader(f.upstreamManifests(t)), nil
	converted, err := convert.Output()
	require.NoError(t, err)
	require.NoError(t, mgmt.Apply(t.Context(), f.Paths, string(converted)))
	f.machines.WaitForStable(t, 1, timeout)
	assert.Equal(t, before, f.identities(t))

	plan, err := f.Clusterctl(t.Context(), "upgrade", "plan")
	require.NoError(t, err)
	assert.Contains(t, plan, "control-plane-k0smotron-machines")
	f.kine.Delete(t)
}

func (f fixture) changeHosted(t *testing.T) {
	writer := f.hosted.StartWriter(t)
	pods := f.Kubectl(t, "get", "pods", "--selector=k0smotron.io/role=controlplane", "-o", "name")
	require.NotEmpty(t, pods)
	f.Kubectl(t, "patch", "k0smotroncontrolplane/old-hosted", "--type=merge",
		`--patch={"spec":{"replicas":1,"rollout":{"after":"`+time.Now().UTC().Format(time.RFC3339)+`"}}}`)
	f.Kubectl(t, "scale", "machinedeployment/old-hosted-workers", "--replicas=2")
	for pod := range strings.FieldsSeq(pods) {
		f.waitFor(t, pod, "delete")
	}
	f.waitFor(t, "machinedeployment/old-hosted-workers", "jsonpath={.status.readyReplicas}=2")
	for _, condition := range []string{"RollingOut=False", "EtcdClusterHealthy", "Available"} {
		f.waitFor(t, "k0smotroncontrolplane/old-hosted", "condition="+condition)
	}
	writer.Stop(t)
	f.hosted.Delete(t)
	f.Kubectl(t, "get", "pvc/etcd-data-kmc-old-hosted-etcd-0", "pvc/old-hosted-migration")
}

func (f fixture) upgradeInPlace(t *testing.T) {
	writer, adopted := f.machines.StartWriter(t), f.machines.ControllerNames(t)
	version, sum := lab.UpgradeTarget(t)
	f.machines.PatchControlPlane(t, fmt.Sprintf(`{"spec":{"version":%q,"k0sConfigSpec":{
		"downloadURL":"http://%s/k0s-{version}-{arch}","downloadOptions":{"checksums":[{"arch":%q,"sha256":%q}]}}}}`,
		version, machines.DownloadAddress, layout.Arch(), sum))
	f.machines.WaitForStable(t, 1, timeout)
	require.Equal(t, adopted, f.machines.ControllerNames(t))
	status, err := f.Exec(t, adopted[0], "k0s", "status")
	require.NoError(t, err)
	assert.Contains(t, status, version)
	writer.Stop(t)
}

// remediate adds two controllers to the adopted one, and then powers it off.
func (f fixture) remediate(t *testing.T) {
	writer, adopted := f.machines.StartWriter(t), f.machines.ControllerNames(t)[0]
	f.machines.Scale(t, 3)
	f.machines.WaitForStable(t, 3, timeout)
	require.Contains(t, f.machines.ControllerNames(t), adopted)

	f.Apply(t, `---
{apiVersion: cluster.x-k8s.io/v1beta2, kind: MachineHealthCheck, metadata: {name: old-machines, namespace: default}, spec: {
  clusterName: old-machines, selector: {matchLabels: {cluster.x-k8s.io/control-plane: ""}}, checks: {nodeStartupTimeoutSeconds: 0,
    unhealthyMachineConditions: [{type: APIServerHealthy, status: "False", timeoutSeconds: 60}]}}}`)
	require.NoError(t, f.Agent.PowerCut(t.Context(), adopted))
	f.waitFor(t, "machine/"+adopted, "delete")
	f.Kubectl(t, "delete", "machinehealthcheck/old-machines")
	f.machines.WaitForStable(t, 3, timeout)
	writer.Stop(t)
}

// rollOutMachines also scales down, so that only one controller is created.
func (f fixture) rollOutMachines(t *testing.T) {
	writer, before := f.machines.StartWriter(t), f.machines.ControllerNames(t)
	f.machines.Scale(t, 1)
	f.machines.StartRollout(t, "old-machines-next")
	f.machines.WaitForStable(t, 1, 2*timeout)
	assert.NotContains(t, before, f.machines.ControllerNames(t)[0])
	f.workload(t, f.machines, "logs", "deployment/hello")
	writer.Stop(t)
}
