// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package soak

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/lab/machine"
	"github.com/k0smotron/k0smotron/e2e/soak"
)

const (
	hostedKind = "K0smotronControlPlane"
	// poolLabel marks the three nodes that run the control plane.
	poolLabel = "lab.k0smotron.io/pool"
)

type hosted struct {
	framework.Cluster

	secondary  framework.SecondaryLab
	management kubectl
}

func TestHosted(t *testing.T) {
	lab.RequireRealK0s(t)
	secondary := lab.CreateSecondary(t)
	h := hosted{secondary: secondary, management: kubectl(secondary.Paths.Kubeconfig())}
	for i, node := range secondary.Nodes {
		secondary.Kubectl(t, "label", "--overwrite", "node", node, poolLabel+"=soak",
			fmt.Sprintf("%s=zone-%c", corev1.LabelTopologyZone, 'a'+i))
	}
	secondary.AddDisks(t, slices.Repeat(secondary.Nodes, 4)...)
	// kube-proxy on the managers' node serves as the load balancer.
	balancer, err := lab.Agent.Get(t.Context(), secondary.ManagerNode)
	require.NoError(t, err)
	h.Cluster = secondary.Create(t, "soak", framework.Remove("MachineDeployment"), framework.Patch(hostedKind,
		fmt.Sprintf(`{spec: {replicas: 3, resources: null, storage: null, nodeSelector: {%s: soak}, backup: {bucket: %s},
			externalAddress: %s, service: {type: NodePort, apiPort: 30443, konnectivityPort: 30132}}}`,
			poolLabel, secondary.StartBucket(t), balancer.Address)))
	h.waitForReplicas(t, 3)
	require.ElementsMatch(t, secondary.Nodes, nodesOf(h.pods(t, "etcd")), "each zone must have one member")

	step := func(name string, run func(*testing.T)) {
		h.Step(t, name, func(t *testing.T, _ framework.Cluster) { run(t) })
	}
	step("DrainInTurn", h.drainInTurn)
	step("DrainAtOnce", h.drainAtOnce)
	step("Rebalance", h.rebalance)
	step("Faults", func(t *testing.T) { runFaults(t, h.Cluster, h) })
	step("DrainSingleReplica", h.drainSingleReplica)
}

func (h hosted) pods(t *testing.T, role string) []corev1.Pod {
	list := &corev1.PodList{}
	framework.Eventually(t, recoveryTimeout, func() error {
		return h.secondary.Client.List(t.Context(), list, client.InNamespace(framework.Namespace),
			client.MatchingLabels{"cluster.x-k8s.io/cluster-name": h.Name, "k0smotron.io/role": role})
	})
	return list.Items
}

func nodesOf(pods []corev1.Pod) []string {
	var nodes []string
	for _, pod := range pods {
		nodes = append(nodes, pod.Spec.NodeName)
	}
	return nodes
}

func isReady(pod corev1.Pod) bool {
	return pod.DeletionTimestamp == nil && slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}

func (h hosted) condition(name, status string) framework.Condition {
	return framework.Condition{Kind: hostedKind, Name: h.Name, Type: name, Status: status}
}

func (h hosted) patch(t *testing.T, spec string) {
	h.management.retry(t, "patch", hostedKind, h.Name, "--type=merge", `--patch={"spec":`+spec+`}`)
}

func (h hosted) waitForRecovery(t *testing.T) {
	h.waitForReplicas(t, 3)
	time.Sleep(time.Minute) // The status may predate the last fault.
	h.waitForReplicas(t, 3)
	h.secondary.Kubectl(t, "wait", "poddisruptionbudgets", h.Name+"-etcd", h.Name+"-controlplane", "--timeout=5m",
		"--for=jsonpath={.status.disruptionsAllowed}=1")
	h.secondary.AddDisks(t, h.secondary.Nodes...) // For the next round. The nodes have no provisioner.
	t.Logf("etcd runs on %v", nodesOf(h.pods(t, "etcd")))
}

// waitForReplicas waits for a healthy control plane with exactly count ready and up-to-date pods of k0s and of etcd.
func (h hosted) waitForReplicas(t *testing.T, count int) {
	rollout := h.management.retry(
		t,
		"get",
		hostedKind,
		h.Name,
		"--output=jsonpath={.spec.podMetadata.annotations.rollout}",
	)
	framework.Eventually(t, recoveryTimeout, func() error {
		time.Sleep(2 * time.Second)
		for _, role := range []string{"etcd", "controlplane"} {
			pods := h.pods(t, role)
			if len(pods) != count {
				return fmt.Errorf("found %d %s pods, want %d", len(pods), role, count)
			}
			for _, pod := range pods {
				if !isReady(pod) || pod.Annotations["rollout"] != rollout {
					return fmt.Errorf("pod %s is outdated or not ready", pod.Name)
				}
			}
		}
		return errors.Join(
			h.CheckCondition(t, h.condition("Available", "True")),
			h.CheckCondition(t, h.condition("EtcdClusterHealthy", "True")),
			h.CheckCondition(t, h.condition("RollingOut", "False")),
		)
	})
}

func (h hosted) inject(t *testing.T, fault soak.Fault) {
	unique := strconv.FormatInt(time.Now().Unix(), 10)
	switch fault.Kind {
	case soak.Drain:
		h.management.drainTemporarily(t, fault, h.secondary.Nodes)
	case soak.VolumeLoss:
		h.loseVolume(t, fault)
	case soak.ManagerKill:
		h.secondary.KillManager(t, framework.ControlPlaneManager)
		// Replace the pod, because the kubelet would double the restart delay in every round.
		h.management.retry(t, "delete", "pods", "--namespace="+framework.ControlPlaneManager, "--all", "--wait=false")
	case soak.Rollout:
		h.patch(t, `{"podMetadata":{"annotations":{"rollout":"`+unique+`"}}}`)
	case soak.Backup:
		h.backUp(t, unique)
	default:
		disruptMachine(t, fault, func(*testing.T) []string { return h.secondary.Nodes })
	}
}

// backUp requests backups until one is verified. Other faults may fail a backup, but must not leave it pending.
func (h hosted) backUp(t *testing.T, prefix string) {
	attempt := 1
	backup := h.RequestBackup(t, prefix)
	framework.Eventually(t, recoveryTimeout, func() error {
		time.Sleep(2 * time.Second)
		err := h.CheckCondition(t, backup.With("True"))
		if err != nil && h.CheckCondition(t, backup.With("False")) == nil {
			logf(t, "%v", err)
			attempt++
			backup = h.RequestBackup(t, fmt.Sprintf("%s-%d", prefix, attempt))
		}
		return err
	})
}

// loseVolume erases a volume without notice: its PersistentVolumeClaim remains bound.
func (h hosted) loseVolume(t *testing.T, fault soak.Fault) {
	volumes := strings.Fields(h.management.retry(t, "get", "persistentvolumeclaims", "--selector=k0smotron.io/role=etcd",
		"--output=jsonpath={.items[*].spec.volumeName}"))
	require.NotEmpty(t, volumes)
	volume := &corev1.PersistentVolume{}
	require.NoError(
		t,
		h.secondary.Client.Get(t.Context(), client.ObjectKey{Name: volumes[fault.Target%len(volumes)]}, volume),
	)
	node := volume.Spec.NodeAffinity.Required.NodeSelectorTerms[0].MatchExpressions[0].Values[0]
	logf(t, "Erasing %s on %s", volume.Spec.ClaimRef.Name, node)
	signal := func(name string) {
		_, err := lab.Agent.Signal(t.Context(), node, machine.Signal{Name: name, Process: "etcd"})
		if !errors.Is(err, machine.ErrNotFound) { // Another fault may have stopped etcd.
			require.NoError(t, err)
		}
	}
	signal("STOP")
	defer signal("KILL")
	require.NoError(t, erase(filepath.Join(diskOf(node), strings.TrimPrefix(volume.Spec.Local.Path, "/var/lib"))))
}
