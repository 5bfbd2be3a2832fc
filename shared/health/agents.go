// SPDX-License-Identifier: Apache-2.0

package health

import (
	"context"
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const (
	agentCheckInterval = time.Minute
	// agentConnectTimeout is how long a worker may be Ready without any connected agent. k0s restarts the agents
	// whenever the number of controllers changes.
	agentConnectTimeout = 2 * time.Minute
	// listLimit is the number of Nodes and agents to read. One ready agent shows that the port is reachable.
	listLimit = 50

	agentName = "konnectivity-agent"
)

// Agents is the state of the konnectivity agents on the workers. Without a connected agent, Nodes are Ready but logs,
// exec and webhooks fail.
type Agents string

const (
	// AgentsUnknown means that there is no result yet. A condition should remain unchanged.
	AgentsUnknown Agents = ""
	// AgentsDisabled means that k0s runs no konnectivity server.
	AgentsDisabled Agents = "Disabled"
	// AgentsWaiting means that no worker is Ready, or that the first one became Ready less than two minutes ago.
	AgentsWaiting Agents = "Waiting"
	// AgentsConnected means that the agent on at least one worker is connected.
	AgentsConnected Agents = "Connected"
	// AgentsDisconnected means that a worker is Ready, but no agent has been connected for two minutes.
	AgentsDisconnected Agents = "Disconnected"
)

// Message returns the condition message for the state. address is the host and port that agents connect to.
func (a Agents) Message(address string) string {
	switch a {
	case AgentsWaiting:
		return "Waiting for a konnectivity agent on a Ready worker"
	case AgentsDisconnected:
		return "No konnectivity agent is connected, so logs, exec and webhooks fail. Workers must reach " + address +
			"; check the load balancer, the firewalls and the pods of DaemonSet kube-system/" + agentName
	default:
		return ""
	}
}

type agentHistory struct {
	state                        Agents
	checkedAt, disconnectedSince time.Time
}

func (h *agentHistory) check(ctx context.Context, c client.Reader, now time.Time, target Target) error {
	if !target.Konnectivity {
		*h = agentHistory{state: AgentsDisabled}
		return nil
	}
	if now.Sub(h.checkedAt) < agentCheckInterval {
		return nil
	}
	h.checkedAt = now
	state, err := readAgents(ctx, c, target)
	switch {
	case err != nil:
		return err
	case state != AgentsDisconnected:
		h.state, h.disconnectedSince = state, time.Time{}
	case h.disconnectedSince.IsZero():
		h.disconnectedSince = now
	case now.Sub(h.disconnectedSince) >= agentConnectTimeout:
		h.state = state
	}
	return nil
}

// readAgents relies on the agent's readiness probe, which succeeds only while the agent is connected. It lists Nodes
// and pods only if the status of the DaemonSet is inconclusive.
func readAgents(ctx context.Context, c client.Reader, target Target) (Agents, error) {
	if !target.ControllerNodes {
		set := &appsv1.DaemonSet{}
		switch err := c.Get(ctx, client.ObjectKey{Namespace: metav1.NamespaceSystem, Name: agentName}, set); {
		case client.IgnoreNotFound(err) != nil:
			return AgentsUnknown, fmt.Errorf("getting DaemonSet %s: %w", agentName, err)
		case set.Status.NumberReady > 0:
			return AgentsConnected, nil
		case err == nil && set.Status.DesiredNumberScheduled == 0:
			return AgentsWaiting, nil
		}
	}
	return listAgents(ctx, c)
}

func listAgents(ctx context.Context, c client.Reader) (Agents, error) {
	nodes, pods := &corev1.NodeList{}, &corev1.PodList{}
	if err := c.List(ctx, nodes, client.Limit(listLimit)); err != nil {
		return AgentsUnknown, fmt.Errorf("listing Nodes: %w", err)
	}
	workers := slices.DeleteFunc(nodes.Items, func(node corev1.Node) bool { return !isReadyWorker(&node) })
	if len(workers) == 0 {
		return AgentsWaiting, nil
	}
	err := c.List(ctx, pods, client.InNamespace(metav1.NamespaceSystem), client.MatchingLabels{"k8s-app": agentName},
		client.Limit(listLimit))
	if err != nil {
		return AgentsUnknown, fmt.Errorf("listing konnectivity agents: %w", err)
	}
	ready := slices.DeleteFunc(pods.Items, func(pod corev1.Pod) bool { return !isReadyPod(&pod) })
	onWorker := func(pod corev1.Pod) bool {
		return slices.ContainsFunc(workers, func(node corev1.Node) bool { return node.Name == pod.Spec.NodeName })
	}
	// In a large cluster the two samples may not overlap, but half of a sample cannot be on controllers.
	if len(ready) >= listLimit/2 || slices.ContainsFunc(ready, onWorker) {
		return AgentsConnected, nil
	}
	return AgentsDisconnected, nil
}

func isReadyWorker(node *corev1.Node) bool {
	return node.Labels["node.k0sproject.io/role"] != "control-plane" &&
		slices.ContainsFunc(node.Status.Conditions, func(condition corev1.NodeCondition) bool {
			return condition.Type == corev1.NodeReady && condition.Status == corev1.ConditionTrue
		})
}

func isReadyPod(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Status.Conditions, func(condition corev1.PodCondition) bool {
		return condition.Type == corev1.PodReady && condition.Status == corev1.ConditionTrue
	})
}
