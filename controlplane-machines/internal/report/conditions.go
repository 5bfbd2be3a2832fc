// SPDX-License-Identifier: Apache-2.0

package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/clusterconfig"
	"github.com/k0smotron/k0smotron/shared/quorum"
)

// judge computes one condition. A verdict without a status leaves the condition as it is.
type judge struct {
	condition string
	of        func(Pass) verdict
}

// judges are all conditions of a control plane that is served, each after those that it sums up.
func judges() []judge {
	return []judge{
		{controlplanev1.BootstrapProviderReadyCondition, Pass.bootstrap},
		{controlplanev1.EndpointReadyCondition, Pass.endpoint},
		{controlplanev1.CertificatesAvailableCondition, Pass.certificates},
		{controlplanev1.CertificatesCurrentCondition, Pass.expiry},
		{controlplanev1.ConfigurationAppliedCondition, Pass.configuration},
		{controlplanev1.InitializedCondition, Pass.initialized},
		{controlplanev1.KonnectivityReachableCondition, Pass.konnectivity},
		{controlplanev1.EtcdClusterHealthyCondition, Pass.etcd},
		{controlplanev1.ControlPlaneComponentsHealthyCondition, Pass.components},
		{controlplanev1.MachinesReadyCondition, Pass.ready},
		{controlplanev1.MachinesUpToDateCondition, Pass.upToDate},
		{controlplanev1.RollingOutCondition, Pass.rollingOut},
		{controlplanev1.ScalingUpCondition, Pass.scalingUp},
		{controlplanev1.ScalingDownCondition, Pass.scalingDown},
		{controlplanev1.DeletingCondition, Pass.deleting},
		{controlplanev1.AvailableCondition, Pass.available},
	}
}

const (
	// agentsReturn is how long agents may take to come back after the cluster was out of reach.
	agentsReturn = 3 * time.Minute
	// expiryNotice is how long before their end people are told.
	expiryNotice = 90 * 24 * time.Hour
	// agentsPatience is how long a Node may exist before an agent must be connected.
	agentsPatience = 10 * time.Minute
)

// input is True while there is no problem. What a control plane that is being deleted is made from matters to nobody.
func (p Pass) input(problem Problem, reason string) verdict {
	switch {
	case p.State.Deletion.Requested:
		return verdict{}
	case !problem.IsZero():
		return no(problem)
	default:
		return yes(reason, "")
	}
}

func (p Pass) bootstrap() verdict { return p.input(p.Bootstrap, controlplanev1.AvailableReason) }

func (p Pass) endpoint() verdict {
	problem := p.Endpoint
	if problem.IsZero() && p.Unreachable != "" && p.State.Current {
		problem = Problem{
			Reason:  controlplanev1.NotReachableReason,
			Message: p.unreachable("look at the load balancer, at its name in DNS, and at firewalls"),
		}
	}
	return p.input(cmp.Or(problem, p.OtherEndpoint), controlplanev1.EndpointKnownReason)
}

// unreachable tells why new clients get nothing, and what to do.
func (p Pass) unreachable(advice string) string {
	if strings.Contains(p.Unreachable, "has expired") {
		advice = restartK0s
	}
	return "new connections to " + p.Cluster.Spec.ControlPlaneEndpoint.String() + " fail (" + p.Unreachable + "): " + advice
}

// restartK0s is the way out where no other machine can join any more.
const restartK0s = "run systemctl restart k0scontroller on one controller after the other, which renews its certificates"

func (p Pass) certificates() verdict {
	if p.Pairs == nil && p.Certificates.IsZero() {
		return verdict{} // The pass has not come to them.
	}
	return p.input(p.Certificates, controlplanev1.AvailableReason)
}

// configuration ends with k0s's own verdict about the cluster-wide part. A template that is missing matters until the cluster is
// up; later it only keeps Machines from being made.
func (p Pass) configuration() verdict {
	initialized := p.ControlPlane.Initialized()
	switch {
	case !p.Configuration.IsZero():
		return p.input(p.Configuration, "")
	case !p.Template.IsZero() && !initialized:
		return p.input(p.Template, "")
	case p.State.Deletion.Requested:
		return verdict{}
	case !initialized:
		return unsure(controlplanev1.WaitingReason, "waiting for the cluster to be initialized")
	}
	switch p.Opinion.Outcome {
	case clusterconfig.OutcomeReconciled:
		return yes(controlplanev1.ReconciledReason, "")
	case clusterconfig.OutcomeRejected:
		return no(Problem{
			controlplanev1.NotReconciledReason,
			"k0s refuses the cluster-wide part of spec.k0sConfigSpec.k0s: " + p.Opinion.Message,
		})
	default:
		return unsure(controlplanev1.ReconciliationUnknownReason,
			cmp.Or(p.Opinion.Message, "waiting for k0s to take the configuration"))
	}
}

func (p Pass) initialized() verdict {
	switch {
	case p.ControlPlane.Initialized():
		return yes(controlplanev1.InitializedReason, "")
	case p.State.Deletion.Requested:
		return verdict{}
	case p.Action.Reason == decide.ReasonWaitingForInitialization && p.Action.After <= 0: // It is late, and needs somebody.
		return no(Problem{controlplanev1.NotInitializedReason, p.Action.Message})
	default:
		return no(Problem{controlplanev1.NotInitializedReason, cmp.Or(p.Awaited, "waiting for a controller to work")})
	}
}

// konnectivity is about the way of the workers to the controllers.
func (p Pass) konnectivity() verdict {
	switch {
	case !p.Agents.Known:
		return verdict{}
	case p.Agents.Off:
		return yes(controlplanev1.NotUsedReason, "")
	case p.Agents.NodeSince.IsZero():
		return unsure(controlplanev1.WaitingReason, "there is no Node of a worker yet")
	case p.Agents.Connected:
		return yes(controlplanev1.ConnectedReason, "")
	case p.State.Now.Sub(p.Agents.NodeSince) > agentsPatience && p.State.Now.Sub(p.State.Since) > agentsReturn:
		return no(Problem{controlplanev1.NotConnectedReason, fmt.Sprintf(
			"no konnectivity agent of a Node works 10 minutes after the first Node: workers must reach %s, so the load "+
				"balancer of the endpoint must lead that port on to the controllers, beside the port of the API",
			p.Agents.Address)})
	default:
		return unsure(controlplanev1.WaitingReason, "waiting for the first agent")
	}
}

// expiry names what expires soon.
func (p Pass) expiry() verdict {
	soon := func(all []ending, notice time.Duration) []string {
		var names []string
		for _, certificate := range all {
			if certificate.at.Sub(p.State.Now) < notice {
				names = append(names, certificate.name)
			}
		}
		return names
	}
	var messages []string
	if names := soon(p.authorities(), expiryNotice); len(names) > 0 {
		messages = append(messages, "authorities expire within 90 days: Secrets "+strings.Join(names, ", "))
	}
	if names := p.olderThanTheirCA(); len(names) > 0 {
		messages = append(messages, "a CA was renewed, and machines have it as it was before: they are cut off when "+
			"that ends, so have them replaced with spec.rollout.after: "+strings.Join(names, ", "))
	}
	notice := min(expiryNotice, p.State.CertificatesLife/4)
	if names := soon(p.leaves(), notice); len(names) > 0 {
		messages = append(messages, "certificates that k0s issues when it starts, as far as it has not been started since, "+
			fmt.Sprintf("expire within %d days: ", int(notice.Hours()/24))+
			"set spec.rollout.before.certificatesExpiryDays, which replaces Machines in time, or replace "+
			"these one at a time with kubectl delete machine: "+strings.Join(names, ", ")+"; once they have expired, "+restartK0s)
	}
	switch {
	case len(messages) > 0:
		return no(Problem{controlplanev1.ExpiringReason, strings.Join(messages, "; ")})
	case p.Pairs == nil:
		return verdict{}
	default:
		return verdict{status: metav1.ConditionTrue, reason: controlplanev1.AvailableReason}
	}
}

func (p Pass) paused() verdict {
	if len(p.Paused) == 0 {
		return verdict{status: metav1.ConditionFalse, reason: clusterv1.NotPausedReason}
	}
	return yes(clusterv1.PausedReason, strings.Join(p.Paused, ", "))
}

// etcd is about the whole of etcd: its members, and those without a Machine. A database that k0s does not run is judged by
// the API servers, which answer only while they reach it.
func (p Pass) etcd() verdict {
	if !p.State.Etcd.Managed {
		if p.State.Current || slices.ContainsFunc(p.machines(), p.works) {
			return verdict{status: metav1.ConditionTrue, reason: controlplanev1.HealthyReason}
		}
		return verdict{
			metav1.ConditionUnknown, controlplanev1.HealthUnknownReason,
			"no API server works, and only they tell about the database",
		}
	}
	var found findings
	for _, m := range p.machines() {
		found.add(m, condition(p.State, m, "EtcdMemberHealthy", memberVerdict(p.State, m)))
	}
	for i := range p.State.Strays {
		found.stray(&p.State.Strays[i])
	}
	return found.healthVerdict(p)
}

// components is about k0s and the API servers.
func (p Pass) components() verdict {
	var found findings
	for _, m := range p.machines() {
		found.add(m, healthConditions(p.State, m)[:2]...)
	}
	return found.healthVerdict(p)
}

// noNodeMessage keeps people from waiting for what does not come.
const noNodeMessage = "no Node is expected of a controller without a kubelet: Cluster API's own Ready of its Machine " +
	"stays Unknown, and nothing here depends on it"

// ready sums up the health of the Machines, and tells of those that leave how far they have come. Cluster API's own Ready is
// not asked.
func (p Pass) ready() verdict {
	machines := p.machines()
	if len(machines) == 0 {
		return verdict{status: metav1.ConditionTrue, reason: controlplanev1.NoReplicasReason}
	}
	var found findings
	for _, m := range machines {
		found.add(m, healthConditions(p.State, m)...)
	}
	v := found.verdict(controlplanev1.ReadyReason, controlplanev1.NotReadyReason, controlplanev1.ReadyUnknownReason)
	lines := slices.Concat(found.against, found.unknown, p.leaving())
	for _, m := range machines { // Cluster API sums Machines up for the Cluster again only when the control plane changes.
		if m.Kubelet && m.NodeAmiss && works(p.State, m) {
			lines = append(lines, "Machine "+m.Name+": k0s works, but it has no healthy Node: see its NodeHealthy")
		}
	}
	if p.Failure != "" {
		lines = append(lines, failedMessage+p.Failure)
	}
	if slices.ContainsFunc(machines, func(m *state.Machine) bool { return !m.Kubelet }) {
		lines = append(lines, noNodeMessage)
	}
	v.message = list(lines)
	return v
}

// upToDate sums up which Machines are what the spec asks for.
func (p Pass) upToDate() verdict {
	machines := p.machines()
	if len(machines) == 0 {
		return verdict{status: metav1.ConditionTrue, reason: controlplanev1.NoReplicasReason}
	}
	found := findings{unknown: slices.Clone(p.State.Obstacles), against: outdated(machines)}
	for _, m := range machines {
		if m.OutdatedError != nil {
			found.unknown = append(found.unknown, "Machine "+m.Name+": "+m.OutdatedError.Error())
		}
	}
	return found.verdict(controlplanev1.UpToDateReason, controlplanev1.NotUpToDateReason,
		controlplanev1.UpToDateUnknownReason)
}

// rollingOut, scalingUp and scalingDown tell what is going on and what happens next, where something is.
func (p Pass) rollingOut() verdict {
	lines := outdated(p.machines())
	if len(lines) == 0 {
		return verdict{status: metav1.ConditionFalse, reason: controlplanev1.NotRollingOutReason}
	}
	return yes(controlplanev1.RollingOutReason, p.withNext(
		fmt.Sprintf("%d of %d Machines are not up to date\n%s", len(lines), len(p.machines()), list(lines))))
}

func (p Pass) scalingUp() verdict {
	if exist, wanted := len(p.machines()), p.wanted(); exist < wanted {
		return yes(controlplanev1.ScalingUpReason, p.withNext(fmt.Sprintf("%d of %d wanted Machines exist", exist, wanted)))
	}
	return verdict{status: metav1.ConditionFalse, reason: controlplanev1.NotScalingUpReason}
}

func (p Pass) scalingDown() verdict {
	if exist, wanted := len(p.machines()), p.wanted(); exist > wanted {
		counts := fmt.Sprintf("%d Machines exist, %d are wanted", exist, wanted)
		return yes(controlplanev1.ScalingDownReason, p.withNext(counts))
	}
	return verdict{status: metav1.ConditionFalse, reason: controlplanev1.NotScalingDownReason}
}

// deleting is True while the control plane is being deleted.
func (p Pass) deleting() verdict {
	v := verdict{status: metav1.ConditionTrue, message: p.next()}
	switch {
	case !p.State.Deletion.Requested:
		return verdict{status: metav1.ConditionFalse, reason: controlplanev1.NotDeletingReason}
	case p.State.Deletion.Workers > 0:
		v.reason = controlplanev1.WaitingForWorkersDeletionReason
	case len(p.machines()) > 0:
		v.reason = controlplanev1.WaitingForMachineDeletionReason
	default:
		v.reason = controlplanev1.DeletionCompletedReason
	}
	return v
}

// available sums up whether the control plane works. A part that fails without stopping the whole does not matter.
func (p Pass) available() verdict {
	if p.State.Deletion.Requested {
		return verdict{metav1.ConditionFalse, controlplanev1.NotAvailableReason, "the control plane is being deleted"}
	}
	var found findings
	for _, part := range p.neededParts() {
		found.part(p.ControlPlane, part)
	}
	p.majority(&found)
	if p.Unreachable != "" && !p.State.Current { // The last verdicts about the controllers are shown for longer.
		found.unknown = append(found.unknown, p.unreachable("look at the load balancer, and whether etcd has its quorum"))
	}
	return found.verdict(controlplanev1.AvailableReason, controlplanev1.NotAvailableReason,
		controlplanev1.HealthUnknownReason)
}

// neededParts are the conditions that count. What is needed to make Machines matters until the cluster is up: a change
// that is refused later leaves a control plane that works.
func (p Pass) neededParts() []string {
	if p.ControlPlane.Initialized() {
		parts := []string{controlplanev1.CertificatesAvailableCondition, controlplanev1.InitializedCondition}
		if p.Endpoint.Reason == controlplanev1.OtherClusterReason || p.Unreachable != "" {
			parts = append(parts, controlplanev1.EndpointReadyCondition)
		}
		return parts
	}
	return []string{
		controlplanev1.BootstrapProviderReadyCondition, controlplanev1.EndpointReadyCondition,
		controlplanev1.ConfigurationAppliedCondition, controlplanev1.CertificatesAvailableCondition,
		controlplanev1.InitializedCondition,
	}
}

// majority wants one controller that works, and of etcd more than half of the votes. Where it is not known of enough of
// them, an API server that has just answered from its database is enough.
func (p Pass) majority(found *findings) {
	machines := p.machines()
	working, sick, votes := 0, 0, 0
	for _, m := range machines {
		switch {
		case p.works(m):
			working++
		case m.Shown == state.Unhealthy:
			sick++
		}
		if p.works(m) || m.WasMember || m.Membership == state.Voting {
			votes++
		}
	}
	needed := 1
	if p.State.Etcd.Managed {
		needed = quorum.Votes{Voting: votes}.Needed()
	}
	line := fmt.Sprintf("%d of %d controllers are known to work; needed: %d", working, len(machines), needed)
	switch {
	case working >= needed:
	case len(machines)-sick < needed || len(machines) == 0:
		found.against = append(found.against, line)
	case !p.State.Current:
		found.unknown = append(found.unknown, line)
	}
}
