// SPDX-License-Identifier: Apache-2.0

package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/clusterconfig"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/encryption"
	"github.com/k0smotron/k0smotron/shared/health"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

// rules returns the rule for each condition. Available comes last because it summarizes other conditions.
func rules() []conditions.Rule[Input] {
	return []conditions.Rule[Input]{
		{Type: controlplanev1.BootstrapProviderReadyCondition, Evaluate: Input.bootstrapProviderReady},
		{Type: controlplanev1.EndpointReadyCondition, Evaluate: Input.endpointReady},
		{Type: controlplanev1.CertificatesAvailableCondition, Evaluate: Input.certificatesAvailable},
		{Type: controlplanev1.CertificatesCurrentCondition, Evaluate: Input.certificatesCurrent},
		{Type: controlplanev1.ConfigurationAppliedCondition, Evaluate: Input.configurationApplied},
		{Type: controlplanev1.InitializedCondition, Evaluate: Input.initialized},
		{Type: controlplanev1.KonnectivityReachableCondition, Evaluate: Input.konnectivityReachable},
		{Type: controlplanev1.EtcdClusterHealthyCondition, Evaluate: Input.etcdClusterHealthy},
		{Type: controlplanev1.ControlPlaneComponentsHealthyCondition, Evaluate: Input.componentsHealthy},
		{Type: controlplanev1.MachinesReadyCondition, Evaluate: Input.machinesReady},
		{Type: controlplanev1.MachinesUpToDateCondition, Evaluate: Input.machinesUpToDate},
		{Type: encryption.SecretsEncryptedCondition, Evaluate: Input.secretsEncrypted},
		{Type: controlplanev1.RollingOutCondition, Evaluate: Input.rollingOut},
		{Type: controlplanev1.ScalingUpCondition, Evaluate: Input.scalingUp},
		{Type: controlplanev1.ScalingDownCondition, Evaluate: Input.scalingDown},
		{Type: controlplanev1.DeletingCondition, Evaluate: Input.deleting},
		{Type: controlplanev1.AvailableCondition, Evaluate: Input.available},
	}
}

func (in Input) secretsEncrypted() conditions.Result { return in.Encryption.Condition(in.Rewrite) }

// expiryWarningPeriod is how long before its expiry a certificate is reported.
const expiryWarningPeriod = 90 * 24 * time.Hour

// inputCondition returns False if there is a problem, and True otherwise. During deletion it leaves the condition
// unchanged.
func (in Input) inputCondition(problem Problem, reason string) conditions.Result {
	switch {
	case in.State.Deletion.Requested:
		return conditions.Unchanged()
	case !problem.IsZero():
		return conditions.False(problem.Reason, problem.Message)
	default:
		return conditions.True(reason, "")
	}
}

func (in Input) bootstrapProviderReady() conditions.Result {
	return in.inputCondition(in.Bootstrap, controlplanev1.AvailableReason)
}

func (in Input) endpointReady() conditions.Result {
	problem := in.Endpoint
	if problem.IsZero() && in.ProbeFailure != "" && in.State.Reachable {
		problem = Problem{
			Reason:  controlplanev1.EndpointUnreachableReason,
			Message: in.unreachableMessage("check the load balancer, its DNS name and the firewalls"),
		}
	}
	return in.inputCondition(cmp.Or(problem, in.EndpointChanged, in.EndpointConflict), controlplanev1.EndpointKnownReason)
}

// unreachableMessage explains why new connections to the endpoint fail.
func (in Input) unreachableMessage(advice string) string {
	if strings.Contains(in.ProbeFailure, "has expired") {
		advice = restartK0sAdvice
	}
	return "New connections to " + in.Cluster.Spec.ControlPlaneEndpoint.String() + " fail (" + in.ProbeFailure + "); " +
		advice
}

// restartK0sAdvice applies when certificates have expired, because a replacement Machine can no longer join.
const restartK0sAdvice = "run systemctl restart k0scontroller on one controller at a time to renew the certificates"

func (in Input) certificatesAvailable() conditions.Result {
	if in.Pairs == nil && in.Certificates.IsZero() {
		return conditions.Unchanged() // The reconcile ended before it read the certificates.
	}
	return in.inputCondition(in.Certificates, controlplanev1.AvailableReason)
}

// configurationApplied reports invalid settings, and otherwise k0s's status for the cluster-wide configuration. A
// missing template is reported here only before initialization; afterward it only blocks new Machines.
func (in Input) configurationApplied() conditions.Result {
	initialized := in.ControlPlane.Initialized()
	switch {
	case !in.Configuration.IsZero():
		return in.inputCondition(in.Configuration, "")
	case !in.Template.IsZero() && !initialized:
		return in.inputCondition(in.Template, "")
	case in.State.Deletion.Requested:
		return conditions.Unchanged()
	case !initialized:
		return conditions.Unknown(controlplanev1.WaitingReason, "Waiting for the cluster to be initialized")
	}
	switch in.ConfigStatus.Outcome {
	case clusterconfig.OutcomeReconciled:
		return conditions.True(controlplanev1.ReconciledReason, "")
	case clusterconfig.OutcomeRejected:
		return conditions.False(
			controlplanev1.NotReconciledReason,
			"k0s rejected the cluster-wide part of spec.k0sConfigSpec.k0s: "+in.ConfigStatus.Message,
		)
	default:
		return conditions.Unknown(controlplanev1.ReconciliationUnknownReason,
			cmp.Or(in.ConfigStatus.Message, "Waiting for k0s to apply the configuration"))
	}
}

func (in Input) initialized() conditions.Result {
	switch {
	case in.ControlPlane.Initialized():
		return conditions.True(controlplanev1.InitializedReason, "")
	case in.State.Deletion.Requested:
		return conditions.Unchanged()
	case in.Action.AwaitsRestore(),
		in.Action.Reason == decide.ReasonWaitingForInitialization && in.Action.RequeueAfter <= 0: // The join timeout has expired.
		return conditions.False(controlplanev1.NotInitializedReason, in.Action.Message)
	default:
		return conditions.False(
			controlplanev1.NotInitializedReason,
			cmp.Or(in.InitializationMessage, "Waiting for a healthy controller"),
		)
	}
}

// konnectivityReachable reports whether workers can connect to the konnectivity servers.
func (in Input) konnectivityReachable() conditions.Result {
	switch agents := in.Components.Agents; agents {
	case health.AgentsDisabled:
		return conditions.True(controlplanev1.NotUsedReason, "")
	case health.AgentsConnected:
		return conditions.True(controlplanev1.ConnectedReason, "")
	case health.AgentsWaiting:
		return conditions.Unknown(controlplanev1.WaitingReason, agents.Message(in.AgentAddress))
	case health.AgentsDisconnected:
		return conditions.False(controlplanev1.NotConnectedReason, agents.Message(in.AgentAddress))
	default:
		return conditions.Unchanged()
	}
}

func (in Input) paused() conditions.Result {
	if len(in.Paused) == 0 {
		return conditions.False(clusterv1.NotPausedReason, "")
	}
	return conditions.True(clusterv1.PausedReason, strings.Join(in.Paused, ", "))
}

// etcdClusterHealthy covers all etcd members, including orphaned ones. External storage counts as healthy if an API
// server responds.
func (in Input) etcdClusterHealthy() conditions.Result {
	if !in.State.Etcd.Managed {
		if in.State.Reachable || slices.ContainsFunc(in.machines(), in.isHealthy) {
			return conditions.True(controlplanev1.HealthyReason, "")
		}
		return conditions.Unknown(
			controlplanev1.HealthUnknownReason,
			"Datastore health is unknown because no API server is healthy",
		)
	}
	var found findings
	for _, m := range in.machines() {
		found.add(m, condition(in.State, m, "EtcdMemberHealthy", etcdMemberCondition(in.State, m)))
	}
	for i := range in.State.OrphanedMembers {
		found.addOrphanedMember(&in.State.OrphanedMembers[i])
	}
	if in.Backups != nil {
		return in.Backups.WithDatabase(found.summarizeHealth(in))
	}
	return found.summarizeHealth(in)
}

// componentsHealthy covers k0s and the API server on every Machine, and the leading scheduler and controller manager.
func (in Input) componentsHealthy() conditions.Result {
	switch {
	case in.Components.Failure != "":
		return conditions.False(controlplanev1.ComponentFailedReason, in.Components.Message(
			"run journalctl -u k0scontroller on a controller, and revert any invalid flag in spec.k0sConfigSpec"))
	case !in.Components.Verified && in.reportsComponentFailure(): // The manager has restarted.
		return conditions.Unchanged()
	}
	var found findings
	for _, m := range in.machines() {
		found.add(m, healthConditions(in.State, m)[:2]...)
	}
	return found.summarizeHealth(in)
}

func (in Input) reportsComponentFailure() bool {
	reported := conditions.Get(in.ControlPlane, controlplanev1.ControlPlaneComponentsHealthyCondition)
	return reported != nil && reported.Reason == controlplanev1.ComponentFailedReason
}

// noNodeMessage explains a Ready condition that would otherwise look stuck.
const noNodeMessage = "Controllers without a kubelet have no Node, so the Ready condition of their Machines " +
	"remains Unknown. This does not affect the control plane"

// machinesReady summarizes controller health and the progress of deletions. It ignores the Ready condition of the
// Machines.
func (in Input) machinesReady() conditions.Result {
	if in.Action.AwaitsRestore() {
		return conditions.False(controlplanev1.NotReadyReason, bulletList(append(in.deletionSteps(), in.Action.Message)))
	}
	machines := in.machines()
	if len(machines) == 0 {
		return conditions.True(controlplanev1.NoReplicasReason, "")
	}
	var found findings
	for _, m := range machines {
		found.add(m, healthConditions(in.State, m)...)
	}
	result := found.summarize(controlplanev1.ReadyReason, controlplanev1.NotReadyReason, controlplanev1.ReadyUnknownReason)
	lines := slices.Concat(found.failures, found.unknown, in.deletionSteps())
	// Include Node health: Cluster API refreshes the Cluster's Machine summary only when the control plane changes.
	for _, m := range machines {
		if message := m.ForeignSignalMessage(); message != "" {
			lines = append(lines, message)
		}
		if m.RunsKubelet && m.NodeUnhealthy && isHealthy(in.State, m) {
			lines = append(lines, "Machine "+m.Name+": k0s is healthy, but the Node is not; see the "+
				"NodeHealthy condition")
		}
	}
	if in.Failure != "" {
		lines = append(lines, failedMessage+in.Failure)
	}
	if slices.ContainsFunc(machines, func(m *state.Machine) bool { return !m.RunsKubelet }) {
		lines = append(lines, noNodeMessage)
	}
	result.Message = bulletList(lines)
	return result
}

// machinesUpToDate lists the Machines that do not match the spec.
func (in Input) machinesUpToDate() conditions.Result {
	machines := in.machines()
	if len(machines) == 0 {
		return conditions.True(controlplanev1.NoReplicasReason, "")
	}
	found := findings{unknown: slices.Clone(in.State.Blockers), failures: outdated(machines)}
	for _, m := range machines {
		if m.OutdatedError != nil {
			found.unknown = append(found.unknown, "Machine "+m.Name+": "+m.OutdatedError.Error())
		}
		found.failures = append(found.failures, in.deviations(m)...)
	}
	return found.summarize(controlplanev1.UpToDateReason, controlplanev1.NotUpToDateReason,
		controlplanev1.UpToDateUnknownReason)
}

// deviations returns the differences between a Machine and the spec that do not start a rollout.
func (in Input) deviations(m *state.Machine) []string {
	if m.IsOutdated() || m.IsDeleting() {
		return nil
	}
	var found []string
	target, err := k0sversion.Parse(in.ControlPlane.Spec.Version)
	if err == nil && !m.Version.IsZero() && !m.Version.SameKubernetes(target) {
		found = append(found, fmt.Sprintf("Machine %s runs k0s %s instead of %s. Set spec.version to the running version, "+
			"or correct the machine image or downloadURL", m.Name, m.Version, target))
	}
	if changed := in.Content.ChangedSince(m.Object, in.Pairs); len(changed) > 0 {
		found = append(found, "Machine "+m.Name+" has the previous content of "+strings.Join(changed, ", ")+
			". To replace the Machines, set spec.rollout.after to the current time")
	}
	return found
}

// rollingOut lists the outdated Machines and the next step of the rollout.
func (in Input) rollingOut() conditions.Result {
	lines := outdated(in.machines())
	if len(lines) == 0 {
		return conditions.False(controlplanev1.NotRollingOutReason, "")
	}
	return conditions.True(controlplanev1.RollingOutReason, in.withNextSteps(
		fmt.Sprintf("%d of %d Machines are not up to date\n%s", len(lines), len(in.machines()), bulletList(lines))))
}

func (in Input) scalingUp() conditions.Result {
	if current, desiredReplicas := len(in.machines()), in.desiredReplicas(); current < desiredReplicas {
		return conditions.True(
			controlplanev1.ScalingUpReason,
			in.withNextSteps(fmt.Sprintf("Scaling up from %d to %d replicas", current, desiredReplicas)),
		)
	}
	return conditions.False(controlplanev1.NotScalingUpReason, "")
}

func (in Input) scalingDown() conditions.Result {
	if current, desiredReplicas := len(in.machines()), in.desiredReplicas(); current > desiredReplicas {
		counts := fmt.Sprintf("Scaling down from %d to %d replicas", current, desiredReplicas)
		return conditions.True(controlplanev1.ScalingDownReason, in.withNextSteps(counts))
	}
	return conditions.False(controlplanev1.NotScalingDownReason, "")
}

// deleting is True while the control plane is being deleted.
func (in Input) deleting() conditions.Result {
	result := conditions.True("", in.nextSteps())
	switch {
	case !in.State.Deletion.Requested:
		return conditions.False(controlplanev1.NotDeletingReason, "")
	case in.State.Deletion.Workers > 0:
		result.Reason = controlplanev1.WaitingForWorkersDeletionReason
	case len(in.machines()) > 0:
		result.Reason = controlplanev1.WaitingForMachineDeletionReason
	default:
		result.Reason = controlplanev1.DeletionCompletedReason
	}
	return result
}
