// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package soak

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/soak"
)

// healthCheck is the MachineHealthCheck of the operations guide, with two minutes instead of five to fit more rounds.
const healthCheck = `---
{apiVersion: cluster.x-k8s.io/v1beta2, kind: MachineHealthCheck, metadata: {name: soak, namespace: default}, spec: {
  clusterName: soak, selector: {matchLabels: {cluster.x-k8s.io/control-plane: ""}}, checks: {nodeStartupTimeoutSeconds: 0,
    unhealthyNodeConditions: [
      {type: Ready, status: Unknown, timeoutSeconds: 120}, {type: Ready, status: "False", timeoutSeconds: 120}],
    unhealthyMachineConditions: [
      {type: APIServerHealthy, status: "False", timeoutSeconds: 120},
      {type: EtcdMemberHealthy, status: "False", timeoutSeconds: 120}]}}}`

type onMachines struct {
	framework.Cluster

	management, workload kubectl
}

func TestMachines(t *testing.T) {
	lab.RequireRealK0s(t)
	// Every round destroys a Machine, so the default backoff between remediations would take up most of the test.
	cluster := lab.CreateOnMachines(t, "soak", framework.Remove("MachineDeployment"),
		framework.Patch("K0sControlPlane", `{spec: {replicas: 3, remediation: {retryPeriodSeconds: 30}}}`))
	cluster.WaitForStable(t, 3, recoveryTimeout)
	lab.Apply(t, healthCheck)
	runFaults(t, cluster, onMachines{cluster, kubectl(lab.Paths.Kubeconfig()), kubectl(kubeconfigOf(t, cluster))})
}

func (m onMachines) waitForRecovery(t *testing.T) {
	m.WaitForStable(t, 3, recoveryTimeout)
	time.Sleep(time.Minute) // The status may predate the last fault.
	m.WaitForStable(t, 3, recoveryTimeout)
}

// joined returns the controllers that have a Node, oldest first.
func (m onMachines) joined(t *testing.T) []string {
	names := strings.Fields(m.management.retry(t, "get", "machines", "--selector=cluster.x-k8s.io/cluster-name="+m.Name,
		"--sort-by=.metadata.creationTimestamp", "--output=jsonpath={.items[*].status.nodeRef.name}"))
	require.NotEmpty(t, names)
	return names
}

func (m onMachines) inject(t *testing.T, fault soak.Fault) {
	switch fault.Kind {
	case soak.Drain:
		m.workload.drainTemporarily(t, fault, m.joined(t))
	case soak.VolumeLoss:
		name := reserve(t, fault, m.joined)
		whilePoweredOff(t, name, func() {
			requireUnlessDeleted(t, name, erase(filepath.Join(diskOf(name), "etcd")))
			time.Sleep(fault.Duration)
		})
	case soak.ManagerKill:
		lab.KillManager(t, framework.MachinesManager)
	case soak.Rollout:
		m.management.retry(t, "patch", "k0scontrolplane", m.Name, "--type=merge",
			`--patch={"spec":{"rollout":{"after":"`+time.Now().UTC().Format(time.RFC3339)+`"}}}`)
	case soak.Backup: // The provider does not take backups.
		next := fault.Target
		framework.Eventually(t, recoveryTimeout, func() error {
			names := m.joined(t)
			next++
			_, err := lab.Exec(t, names[next%len(names)], "timeout", "60", "/usr/local/bin/k0s", "backup", "--save-path=/tmp")
			return err
		})
	default:
		disruptMachine(t, fault, m.ControllerNames)
	}
}
