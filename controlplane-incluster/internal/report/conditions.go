// SPDX-License-Identifier: Apache-2.0

package report

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/gateway"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/clusterconfig"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/docs"
	"github.com/k0smotron/k0smotron/shared/health"
	"github.com/k0smotron/k0smotron/shared/podstatus"
)

// maxListedWorkers is the number of Machines or MachinePools that a message names.
const maxListedWorkers = 5

func notReconciled(s *state.State) conditions.Result {
	if s.Cluster == nil {
		return conditions.False(controlplanev1.WaitingReason, s.NoClusterMessage)
	}
	advice := "which takes over the cluster. Revert the reference, or delete this object; the data is retained"
	if !s.Cluster.SuccessorExists {
		advice = "which does not exist as a K0smotronControlPlane. Only that kind can use the existing data; create it, " +
			"or revert the reference"
	}
	return conditions.False(controlplanev1.WaitingReason, fmt.Sprintf(
		"This control plane is inactive: spec.controlPlaneRef of Cluster %s refers to %s, %s",
		s.Cluster.Name, s.Cluster.Successor, advice))
}

func copied(s *state.State) conditions.Result {
	return conditions.False(controlplanev1.CopiedReason, "This control plane is a copy of "+s.CopyOf+
		" and is not started, because it would use the endpoint and the data of the original. Copied Machines still "+
		"refer to the original's infrastructure; before you delete anything, see "+docs.CopiedNamespace)
}

func paused(s *state.State) conditions.Result {
	if len(s.Cluster.PauseCauses) == 0 {
		return conditions.False(clusterv1.NotPausedReason, "")
	}
	message := strings.Join(s.Cluster.PauseCauses, ", ")
	if s.HasAnnotation(contract.BlockMoveAnnotation) {
		message += ". If clusterctl move paused the Cluster, set its spec.paused to false and prepare the move first; see " +
			docs.HostedMove
	}
	return conditions.True(clusterv1.PausedReason, message)
}

// certificatesAvailable is True unless the plan has a blocker or a failure for it.
func certificatesAvailable(input) conditions.Result {
	return conditions.True(controlplanev1.AvailableReason, "")
}

func endpointReady(in input) conditions.Result {
	decision, probe := in.plan.Endpoint, in.Probe
	if probe.Conflict() {
		return conditions.False(controlplanev1.EndpointConflictReason, "The endpoint "+decision.Endpoint.URL()+
			" routes to another control plane with the same CA, such as the original of a restored cluster; give each "+
			"control plane its own address, see "+docs.EndpointConflict)
	}
	if probe.Route.Reason != "" && in.K0s.Ready() && !probe.Pending {
		return gateway.RouteProblem(in.State)
	}
	if in.Initialized() && in.K0s.Ready() && probe.Message != "" && !probe.OK() && !probe.Pending {
		return conditions.False(controlplanev1.EndpointUnreachableReason,
			"Control plane pods are ready, but the API server is not reachable at "+decision.Endpoint.URL()+": "+
				probe.Message+"; "+cmp.Or(decision.Hint, "check the load balancer, DNS and firewall"))
	}
	declared, used := in.Cluster.Endpoint, decision.Endpoint
	if declared.IsValid() && used.Host != "" && (declared.Host != used.Host || declared.Port != used.Port) {
		return conditions.True(controlplanev1.EndpointKnownReason, fmt.Sprintf(
			"Machines and the kubeconfig use %s, but the Cluster specifies %s; correct the Cluster's "+
				"spec.controlPlaneEndpoint and configure the infrastructure provider not to create an endpoint", used.URL(), declared))
	}
	return conditions.True(controlplanev1.EndpointKnownReason, decision.Note)
}

func configurationApplied(in input) conditions.Result {
	switch {
	case in.plan.Config == nil:
		return conditions.Unknown(controlplanev1.ReconciliationUnknownReason, "Waiting for the control plane to start")
	case in.plan.ConfigReconciled:
		return conditions.True(controlplanev1.ReconciledReason, "")
	case in.ConfigStatus.Outcome == clusterconfig.OutcomeRejected:
		return conditions.False(controlplanev1.NotReconciledReason,
			"k0s rejected the cluster-wide settings in spec.k0sConfig: "+in.ConfigStatus.Message)
	}
	return conditions.Unknown(controlplanev1.ReconciliationUnknownReason, "Waiting for k0s to reconcile the configuration")
}

func componentsHealthy(in input) conditions.Result {
	problems := deploymentProblems(in.plan.Deployment, in.K0s.Pods, in.K0s.LastTerminated)
	switch ready := state.CountReady(in.K0s.Pods); {
	case ready == 0:
		return conditions.False(controlplanev1.NotHealthyReason, "Waiting for a control plane pod to become ready"+problems)
	case in.Probe.Health.Failure != "":
		return conditions.False(controlplanev1.ComponentFailedReason,
			in.Probe.Health.Message("check the logs of the k0s container, and revert any invalid flag in spec.k0sConfig"))
	case !in.Probe.Health.Verified && reportsComponentFailure(in.ControlPlane):
		return conditions.Unchanged() // A restarted manager needs time to detect the failure again.
	case in.Probe.Restarting && in.Probe.OK():
		return conditions.False(controlplanev1.WaitingReason, "Waiting for the scheduler and the controller manager to start")
	case in.Probe.Pending && in.Initialized():
		return conditions.False(controlplanev1.WaitingReason, "Waiting for the endpoint to route traffic to the ready pod")
	case ready < in.K0sReplicas():
		return conditions.True(controlplanev1.HealthyReason,
			fmt.Sprintf("%d of %d control plane pods are ready%s", ready, in.K0sReplicas(), problems))
	}
	return conditions.True(controlplanev1.HealthyReason, "")
}

func reportsComponentFailure(controlPlane conditions.Getter) bool {
	condition := conditions.Get(controlPlane, controlplanev1.ControlPlaneComponentsHealthyCondition)
	return condition != nil && condition.Reason == controlplanev1.ComponentFailedReason
}

func konnectivityReachable(in input) conditions.Result {
	if in.ScaledToZero() {
		return conditions.Absent()
	}
	switch agents, endpoint := in.Probe.Health.Agents, in.plan.Endpoint.Endpoint; agents {
	case health.AgentsConnected, health.AgentsWaiting:
		return conditions.True(controlplanev1.ConnectedReason, "")
	case health.AgentsDisconnected:
		message := agents.Message(endpoint.KonnectivityAddress())
		if endpoint.BehindGateway() {
			message += "; also check DaemonSet kube-system/k0smotron-node-proxy and EndpointSlice default/kubernetes"
		}
		return conditions.False(controlplanev1.NotConnectedReason, message)
	case health.AgentsDisabled:
		return conditions.True(controlplanev1.NotUsedReason, "")
	default:
		return conditions.Unchanged()
	}
}

// deploymentProblems returns a message suffix that explains why pods are failing or cannot be created, or "".
func deploymentProblems(deployment *appsv1.Deployment, pods ...[]corev1.Pod) string {
	problems := state.PodProblems(pods...)
	for _, c := range cmp.Or(deployment, &appsv1.Deployment{}).Status.Conditions {
		if c.Type == appsv1.DeploymentReplicaFailure && c.Status == corev1.ConditionTrue {
			return problems + state.PodCreationProblem(c.Message)
		}
	}
	return problems
}

func initialized(in input) conditions.Result {
	switch {
	case in.Initialized():
		return conditions.True(controlplanev1.InitializedReason, "")
	case in.Deleting():
		return conditions.False(
			controlplanev1.NotInitializedReason,
			"The control plane was deleted before it was initialized",
		)
	}
	return conditions.False(
		controlplanev1.NotInitializedReason,
		"Waiting for a failed write to be retried; see the other conditions",
	)
}

func rollingOut(in input) conditions.Result {
	var changes []string
	if updated, outdated := in.K0s.PodsByRevision(in.plan.Deployment); len(outdated) > 0 {
		changes = append(
			changes,
			"k0s"+deploymentProblems(in.plan.Deployment, updated, in.K0s.LastTerminated)+surgeAdvice(updated),
		)
	}
	for _, set := range in.plan.EtcdStatefulSets {
		if desired.EtcdRollingOut(set) {
			changes = append(
				changes,
				etcdChange(set)+state.PodProblems(in.Etcd.Pods)+state.PodCreationProblem(in.Etcd.PodWarning),
			)
		}
	}
	for _, m := range in.Etcd.Members {
		if claim := m.Volume.Claim; claim != nil && desired.EtcdVolumeResizing(claim) {
			changes = append(changes, "an etcd volume expansion"+resizeProblem(claim))
		}
	}
	if canary := in.plan.EtcdCanary; canary != nil {
		changes = append(changes, "etcd (testing the change in a canary pod)"+deploymentProblems(canary, in.Etcd.CanaryPods))
	}
	if len(changes) > 0 {
		return conditions.True(controlplanev1.RollingOutReason, "Rolling out "+strings.Join(changes, "; "))
	}
	return conditions.False(controlplanev1.NotRollingOutReason, strings.Join(deferredRollouts(in), ". "))
}

// surgeAdvice explains how to complete a rollout whose new pod cannot share a node with an old pod, or returns "".
func surgeAdvice(updated []corev1.Pod) string {
	for _, pod := range updated {
		if strings.Contains(podstatus.Condition(&pod, corev1.PodScheduled).Message, "anti-affinity") &&
			pod.Spec.NodeName == "" {
			return " If the old pod occupies the only suitable node, add a node or see " + docs.OnePodPerNode
		}
	}
	return ""
}

func deferredRollouts(in input) []string {
	var messages []string
	if at := in.K0s.RestartAt; !at.IsZero() {
		messages = append(messages,
			"A restart is scheduled for "+at.UTC().Format(time.RFC3339)+", because control planes restart one at a time")
	}
	if components := strings.Join(in.plan.DeferredUpdates, " and "); components != "" {
		messages = append(messages, "This provider version has an updated pod template for "+components+
			", which is applied with the next spec change or at spec.rollout.after")
	}
	if sets := in.plan.EtcdStatefulSets; len(sets) > 0 {
		if _, image := desired.EtcdImages(sets[0]); etcd.MinorsAhead(image, etcd.Image) > 0 {
			advice := "set spec.storage.etcd.image or spec.rollout.after"
			if in.ControlPlane.Spec.Storage.Etcd.Image != "" || etcd.MinorsAhead(image, etcd.Image) > 1 {
				advice = "raise spec.storage.etcd.image by one minor version at a time"
			}
			messages = append(messages, "etcd runs "+image+"; to upgrade to the new default "+etcd.Image+", "+advice)
		}
	}
	return messages
}

// etcdChange names the images of a minor version upgrade, which cannot be reverted.
func etcdChange(set *appsv1.StatefulSet) string {
	if current, next := desired.EtcdImages(set); etcd.MinorsAhead(current, next) != 0 {
		return "an etcd upgrade from " + current + " to " + next
	}
	return "etcd"
}

func resizeProblem(claim *corev1.PersistentVolumeClaim) string {
	for _, c := range claim.Status.Conditions {
		failed := c.Type == corev1.PersistentVolumeClaimControllerResizeError ||
			c.Type == corev1.PersistentVolumeClaimNodeResizeError
		if failed && c.Status == corev1.ConditionTrue {
			return ": " + conditions.Stable(c.Message)
		}
	}
	return ""
}

func scalingUp(in input) conditions.Result {
	if from, to := len(in.K0s.Pods), int(in.K0sReplicas()); from < to {
		return conditions.True(controlplanev1.ScalingUpReason, fmt.Sprintf("Scaling up from %d to %d pods", from, to))
	}
	return conditions.False(controlplanev1.NotScalingUpReason, "")
}

// scalingDown only counts up-to-date pods, to ignore the surge pod of a rollout.
func scalingDown(in input) conditions.Result {
	if from, to := in.upToDatePods(), int(in.K0sReplicas()); from > to {
		return conditions.True(controlplanev1.ScalingDownReason, fmt.Sprintf("Scaling down from %d to %d pods", from, to))
	}
	return conditions.False(controlplanev1.NotScalingDownReason, "")
}

func deleting(in input) conditions.Result {
	workers := in.Cluster.Workers
	switch {
	case !in.Deleting():
		return conditions.False(controlplanev1.NotDeletingReason, "")
	case len(workers) == 0:
		return conditions.True(controlplanev1.DeletionCompletedReason, "")
	}
	names := strings.Join(workers[:min(len(workers), maxListedWorkers)], ", ")
	if more := len(workers) - maxListedWorkers; more > 0 {
		names += fmt.Sprintf(" and %d more", more)
	}
	return conditions.True(controlplanev1.WaitingForWorkersDeletionReason,
		"Waiting for "+in.Cluster.WorkerKind+"s to be deleted, because they need the API server: "+names)
}
