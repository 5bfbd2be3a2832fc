// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package upgrades

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/demo/progress"
	"github.com/k0smotron/k0smotron/e2e/demo/tour"
	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/framework/page"
	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/download"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/lab/machines"
)

const (
	labMirror     = "http://" + machines.DownloadAddress + "/"
	exitingBinary = "#!/bin/sh\nexit 1\n"
)

// failingUpgrade injects faults into one minor upgrade.
type failingUpgrade struct {
	from, to framework.Release
	// mirror serves /broken and /stalled.
	mirror string
}

// An in-place upgrade resumes after each fault, or stops with a message whose advice works.
func TestMachinesInPlaceFailures(t *testing.T) {
	from, to := releases(t, 20*time.Minute)
	upgrade := failingUpgrade{from: from, to: to, mirror: startFaultyMirror(t)}
	cluster := createInPlaceCluster(t, "faults", from, 1)
	before, writer := uidsByMachine(t, cluster), cluster.StartWriter(t)

	// After these steps, all controllers still run the old version.
	cluster.Step(t, "ForeignPlan", upgrade.foreignPlan)
	cluster.Step(t, "WrongChecksum", upgrade.wrongChecksum)
	cluster.Step(t, "StalledDownload", upgrade.stalledDownload)
	cluster.Step(t, "BlockedDrain", upgrade.blockedDrain)
	cluster.Step(t, "RepairBrokenBinary", upgrade.repairBrokenBinary)
	assert.Equal(t, before, uidsByMachine(t, cluster), "no Machine may be replaced")

	// Each of these steps upgrades one Machine.
	cluster.Step(t, "ReplaceBrokenBinary", upgrade.replaceBrokenBinary)
	cluster.Step(t, "PowerCut", upgrade.powerCut)
	before = uidsByMachine(t, cluster)
	cluster.Step(t, "KilledManager", upgrade.killedManager)
	cluster.Step(t, "WorkerPowerCut", upgrade.workerPowerCut)
	assert.Equal(t, before, uidsByMachine(t, cluster), "no Machine may be replaced")
	writer.Stop(t)
}

func (u failingUpgrade) foreignPlan(t *testing.T, cluster framework.Cluster) {
	applyInWorkload(t, cluster, `{apiVersion: autopilot.k0sproject.io/v1beta2, kind: Plan, metadata: {name: autopilot},
  spec: {id: foreign, timestamp: now,
    commands: [{k0supdate: {version: `+u.from.Version+`, platforms: {}, targets: {}}}]}}`)
	setBinary(t, cluster, u.to, u.mirror+"/missing")
	waitForRollout(t, cluster, "another autopilot Plan exists")
	assert.Equal(t, "foreign", inWorkload(t, cluster, "kubectl get plan autopilot -o jsonpath={.spec.id}"))
	inWorkload(t, cluster, advisedCommand(t, cluster))
	u.expectFailedDownload(t, cluster, "404 Not Found")
}

func (u failingUpgrade) wrongChecksum(t *testing.T, cluster framework.Cluster) {
	setBinary(t, cluster, framework.Release{Version: u.to.Version, Checksum: u.from.Checksum}, mirrorURL(u.to))
	u.expectFailedDownload(t, cluster, "hash mismatch")
}

func (u failingUpgrade) stalledDownload(t *testing.T, cluster framework.Cluster) {
	setBinary(t, cluster, u.to, u.mirror+"/stalled")
	u.expectFailedDownload(t, cluster, "/stalled")
}

// expectFailedDownload checks that the guide's command shows the cause, and reverts the spec.
func (u failingUpgrade) expectFailedDownload(t *testing.T, cluster framework.Cluster, cause string) {
	waitForRollout(t, cluster, "the download failed or its checksum did not match")
	machine := affectedMachine(t, cluster)
	log, err := lab.Exec(t, machine, "sh", "-ec", recoveryCommands(t, "The download fails"))
	require.NoError(t, err)
	t.Log(log)
	assert.Contains(t, log, cause)
	assert.True(t, hasBinary(t, machine, u.from))
	u.revert(t, cluster)
}

func (u failingUpgrade) revert(t *testing.T, cluster framework.Cluster) {
	setBinary(t, cluster, u.from, mirrorURL(u.from))
	verifyUpdated(t, cluster, u.from)
}

// blockedDrain ends with the swap to a broken binary, which the next step repairs.
func (u failingUpgrade) blockedDrain(t *testing.T, cluster framework.Cluster) {
	applyInWorkload(t, cluster, `{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: guarded},
  spec: {minAvailable: 3, selector: {matchLabels: {app: guarded}}}}`)
	for _, name := range cluster.ControllerNames(t) {
		applyInWorkload(t, cluster, fmt.Sprintf(`{apiVersion: v1, kind: Pod, metadata: {name: %[1]s, labels: {app: guarded}},
  spec: {nodeName: %[1]s, terminationGracePeriodSeconds: 1,
    containers: [{name: app, image: %q}]}}`, name, tour.HelloImage))
	}
	inWorkload(t, cluster, "kubectl wait pods --all --for=condition=Ready")
	u.setBrokenBinary(t, cluster)
	waitForRollout(t, cluster, "stage Cordoning")
	expireStage(t, cluster, "kubectl get pdb -A. The next attempt")
	retry := advisedCommand(t, cluster)
	assert.NotContains(t, inWorkload(t, cluster, "kubectl get nodes"), "SchedulingDisabled")
	assert.True(t, hasBinary(t, affectedMachine(t, cluster), u.from))
	budgets := inWorkload(t, cluster, recoveryCommands(t, "The drain is blocked"))
	t.Log(budgets)
	assert.Regexp(t, `guarded +3 +N/A +0`, budgets)

	inWorkload(t, cluster, "kubectl delete pdb guarded --ignore-not-found")
	resetStageTimeout(t, cluster)
	lab.Kubectl(t, strings.Fields(retry)[1:]...)
	waitForRollout(t, cluster, "stage Restart")
}

func (u failingUpgrade) setBrokenBinary(t *testing.T, cluster framework.Cluster) {
	checksum := fmt.Sprintf("%x", sha256.Sum256([]byte(exitingBinary)))
	setBinary(t, cluster, framework.Release{Version: u.to.Version, Checksum: checksum}, u.mirror+"/broken")
}

// breakController returns the name of the Machine on which the upgrade has stopped.
func (u failingUpgrade) breakController(t *testing.T, cluster framework.Cluster) string {
	u.setBrokenBinary(t, cluster)
	waitForRollout(t, cluster, "stage Restart")
	broken := affectedMachine(t, cluster)
	cluster.WaitForCondition(t,
		framework.Condition{Kind: "Machine", Name: broken, Type: "K0sControllerHealthy", Status: "False"}, rolloutTimeout)
	expireStage(t, cluster, "did not become healthy")
	for _, name := range cluster.ControllerNames(t) {
		assert.Equal(t, name != broken, hasBinary(t, name, u.from), name)
	}
	assert.Equal(t, u.from.Version, statusVersion(t, "k0scontrolplane", cluster))
	return broken
}

func (u failingUpgrade) repairBrokenBinary(t *testing.T, cluster framework.Cluster) {
	broken := u.breakController(t, cluster)
	setBinary(t, cluster, u.from, mirrorURL(u.from))
	output, err := lab.Exec(t, broken, "env", "URL="+mirrorURL(u.from), "SHA256="+u.from.Checksum, "UNIT=k0scontroller",
		"sh", "-ec", recoveryCommands(t, "Repair the machine"))
	require.NoError(t, err)
	t.Log(output)
	u.revert(t, cluster)
}

func (u failingUpgrade) replaceBrokenBinary(t *testing.T, cluster framework.Cluster) {
	u.breakController(t, cluster)
	advice := advisedCommand(t, cluster)
	require.Contains(t, advice, "kubectl delete machine")
	resetStageTimeout(t, cluster)
	setBinary(t, cluster, u.to, mirrorURL(u.to))
	lab.Kubectl(t, append(strings.Fields(advice)[1:], "--timeout=15m")...)
}

func (u failingUpgrade) powerCut(t *testing.T, cluster framework.Cluster) {
	machine := u.cutPowerDuringSwap(t, cluster, func() { setBinary(t, cluster, u.to, mirrorURL(u.to)) })
	lab.Kubectl(t, "wait", "machine", machine, "--timeout=10m", "--for=jsonpath={.spec.version}="+u.to.Version)
}

// killedManager kills the manager in every stage that it reports.
func (u failingUpgrade) killedManager(t *testing.T, cluster framework.Cluster) {
	setBinary(t, cluster, u.to, mirrorURL(u.to))
	pattern, killed := regexp.MustCompile(`stage \w+`), map[string]bool{}
	framework.Eventually(t, rolloutTimeout, func() error {
		if stage := pattern.FindString(rolloutMessage(t, cluster)); stage != "" && !killed[stage] {
			t.Log(stage)
			killed[stage] = true
			lab.KillManager(t, framework.MachinesManager)
		}
		return checkControllers(t, cluster, u.to)
	})
	assert.NotEmpty(t, killed)
	cluster.WaitForStable(t, 3, rolloutTimeout)
}

func (u failingUpgrade) workerPowerCut(t *testing.T, cluster framework.Cluster) {
	u.cutPowerDuringSwap(t, cluster, func() { cluster.SetWorkerRelease(t, u.to) })
	cluster.WaitForRelease(t, u.to, 4, rolloutTimeout)
	verifyUpdated(t, cluster, u.to)
}

// cutPowerDuringSwap restarts a machine after k0s has replaced its binary, but before k0s has recorded that. An
// admission policy extends that interval. It returns the name of the Machine.
func (u failingUpgrade) cutPowerDuringSwap(t *testing.T, cluster framework.Cluster, start func()) (machine string) {
	applyInWorkload(t, cluster, `{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicy,
  metadata: {name: delay-restart}, spec: {
    matchConstraints: {resourceRules: [
      {apiGroups: ["*"], apiVersions: ["*"], operations: [UPDATE], resources: [controlnodes, nodes]}]},
    validations: [{expression:
      "!object.metadata.?annotations[?'k0sproject.io/autopilot-signal-data'].orValue('').contains('Restart')"}]}}
---
{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicyBinding,
  metadata: {name: delay-restart}, spec: {policyName: delay-restart, validationActions: [Deny]}}`)
	start()
	pattern := regexp.MustCompile(`(?m)^(\S+) .*"ApplyingUpdate"`)
	framework.Eventually(t, rolloutTimeout, func() error {
		match := pattern.FindStringSubmatch(inWorkload(t, cluster, recoveryCommands(t, "Check the stage")))
		if match == nil || !hasBinary(t, match[1], u.to) {
			return errors.New("no binary has been replaced")
		}
		machine = match[1]
		return nil
	})
	require.NoError(t, lab.Agent.PowerCut(t.Context(), machine))
	t.Logf("cut the power of %s", machine)
	inWorkload(t, cluster, "kubectl delete validatingadmissionpolicybinding delay-restart --ignore-not-found")
	require.NoError(t, lab.Agent.Start(t.Context(), machine))
	return machine
}

// startFaultyMirror returns the URL of a server that the machines can reach.
func startFaultyMirror(t *testing.T) string {
	mux := http.NewServeMux()
	mux.HandleFunc("/broken", func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, exitingBinary) })
	mux.HandleFunc("/stalled", func(w http.ResponseWriter, r *http.Request) {
		_, _ = w.Write(make([]byte, 1<<20))
		<-r.Context().Done()
	})
	listener, err := net.Listen("tcp", layout.HostIP+":0")
	require.NoError(t, err)
	server := &http.Server{Handler: mux}
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(func() { assert.NoError(t, server.Close()) })
	return "http://" + listener.Addr().String()
}

func mirrorURL(release framework.Release) string {
	return labMirror + download.FileName(release.Version, layout.Arch())
}

func setBinary(t *testing.T, cluster framework.Cluster, release framework.Release, url string) {
	cluster.PatchControlPlane(t, fmt.Sprintf(`{"spec":{"version":%q,"k0sConfigSpec":{"downloadURL":%q,
		"downloadOptions":{"checksums":[{"arch":%q,"sha256":%q}]}}}}`, release.Version, url, layout.Arch(), release.Checksum))
}

// hasBinary reports whether the binary on a machine's disk is the release.
func hasBinary(t *testing.T, machine string, release framework.Release) bool {
	version, err := lab.Exec(t, machine, "k0s", "version")
	return err == nil && strings.TrimSpace(version) == release.Version
}

// expireStage shortens the stage timeout until the end of the step, and waits for a message.
func expireStage(t *testing.T, cluster framework.Cluster, message string) {
	cluster.PatchControlPlane(t, `{"spec":{"inPlaceUpdate":{"stageTimeoutSeconds":30}}}`)
	t.Cleanup(func() { resetStageTimeout(t, cluster) })
	waitForRollout(t, cluster, message)
}

func resetStageTimeout(t *testing.T, cluster framework.Cluster) {
	cluster.PatchControlPlane(t, `{"spec":{"inPlaceUpdate":null}}`)
}

func rolloutMessage(t *testing.T, cluster framework.Cluster) string {
	status, _ := progress.Condition(cluster.Get(t, "K0sControlPlane", cluster.Name), "RollingOut")
	return status.Message
}

// advisedCommand returns the last kubectl command in the RollingOut condition.
func advisedCommand(t *testing.T, cluster framework.Cluster) string {
	return findInRollout(t, cluster, `.*(kubectl .*)`)
}

func affectedMachine(t *testing.T, cluster framework.Cluster) string {
	return findInRollout(t, cluster, `Machine (`+cluster.Name+`-\w+) (?:failed|in place)`)
}

func findInRollout(t *testing.T, cluster framework.Cluster, pattern string) string {
	message := rolloutMessage(t, cluster)
	match := regexp.MustCompile(pattern).FindStringSubmatch(message)
	require.NotNil(t, match, message)
	return match[1]
}

func recoveryCommands(t *testing.T, heading string) string {
	return page.Commands(t, filepath.Join(lab.Paths.Repo, "docs", "troubleshooting", "in-place.md"), heading)
}

func applyInWorkload(t *testing.T, cluster framework.Cluster, manifests string) {
	inWorkload(t, cluster, "kubectl apply --server-side --validate=false -f - <<'END'\n---\n"+manifests+"\nEND")
}

// inWorkload runs a script with the kubeconfig of the workload cluster. It retries, because controllers restart.
func inWorkload(t *testing.T, cluster framework.Cluster, script string) (output string) {
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	content := lab.Kubectl(t, "get", "secret", cluster.Name+"-kubeconfig", "--template={{base64decode .data.value}}")
	require.NoError(t, os.WriteFile(kubeconfig, []byte(content), 0o600))
	framework.Eventually(t, 3*time.Minute, func() (err error) {
		output, err = command.Output(t.Context(), "env", "KUBECONFIG="+kubeconfig, "KUBECACHEDIR="+filepath.Dir(kubeconfig),
			"PATH="+filepath.Dir(lab.Paths.Kubernetes("kubectl"))+":"+os.Getenv("PATH"), "sh", "-ec", script)
		return err
	})
	return output
}
