// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/report"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/workloadclient"
)

const (
	// agentCheckInterval is the interval between checks of the konnectivity agents.
	agentCheckInterval = time.Minute
	// agentListLimit is the number of agents to check. One ready agent shows that the port is reachable.
	agentListLimit = 50
)

// observeAgents checks whether the konnectivity agents on workers are connected. If a load balancer forwards only the
// API port, Nodes are Ready but logs, exec and webhooks fail.
func observeAgents(ctx context.Context, o *observation) {
	ctx, cancel := context.WithTimeout(ctx, workloadclient.Timeout)
	defer cancel()
	agents, err := readAgents(ctx, o.connection.Live)
	if err != nil {
		ctrl.LoggerFrom(ctx).V(2).Info("Cannot check konnectivity agents", "error", err.Error())
		return
	}
	agents.Address = net.JoinHostPort(o.Cluster.Spec.ControlPlaneEndpoint.Host,
		strconv.Itoa(o.configuration.Ports.Konnectivity))
	o.Agents = agents
}

func readAgents(ctx context.Context, live client.Reader) (report.Agents, error) {
	workers, err := listNodes(ctx, live, "!="+controllerRole, client.Limit(1))
	agents := report.Agents{Observed: true}
	if err != nil || len(workers) == 0 {
		return agents, err
	}
	controllers, err := listNodes(ctx, live, "="+controllerRole)
	if err != nil {
		return agents, err
	}
	agents.NodeCreated = workers[0].CreationTimestamp.Time
	pods := &corev1.PodList{}
	err = live.List(ctx, pods, client.InNamespace(metav1.NamespaceSystem),
		client.MatchingLabels{"k8s-app": "konnectivity-agent"}, client.Limit(agentListLimit))
	if err != nil {
		return report.Agents{}, fmt.Errorf("listing konnectivity agents: %w", err)
	}
	agents.Connected = slices.ContainsFunc(pods.Items, func(pod corev1.Pod) bool {
		onController := slices.ContainsFunc(controllers, func(node metav1.PartialObjectMetadata) bool {
			return node.Name == pod.Spec.NodeName
		})
		return !onController && isReady(pod)
	})
	return agents, nil
}

// controllerRole is k0s's role label on controller Nodes. Their agents do not show whether workers can connect.
const controllerRole = "control-plane"

// listNodes lists Nodes by their k0s role label. role includes the selector operator, as in "!=control-plane".
func listNodes(
	ctx context.Context, live client.Reader, role string, options ...client.ListOption,
) ([]metav1.PartialObjectMetadata, error) {
	selector, err := labels.Parse("node.k0sproject.io/role" + role)
	if err != nil {
		return nil, fmt.Errorf("selecting Nodes: %w", err)
	}
	nodes := &metav1.PartialObjectMetadataList{}
	nodes.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("NodeList"))
	options = append(options, client.MatchingLabelsSelector{Selector: selector})
	if err := live.List(ctx, nodes, options...); err != nil {
		return nil, fmt.Errorf("listing Nodes: %w", err)
	}
	return nodes.Items, nil
}

// isReady reports whether a pod is ready. An agent is ready only while it is connected.
func isReady(pod corev1.Pod) bool {
	return slices.ContainsFunc(pod.Status.Conditions, func(condition corev1.PodCondition) bool {
		return condition.Type == corev1.PodReady && condition.Status == corev1.ConditionTrue
	})
}
