// SPDX-License-Identifier: Apache-2.0

// Package report computes the status of a K0sControlPlane and the conditions of its Machines. It performs no I/O.
package report

import (
	"cmp"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/backup"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/clusterconfig"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/encryption"
	"github.com/k0smotron/k0smotron/shared/health"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// Problem is the reason and message for a missing or invalid input. The zero value means that there is no problem.
type Problem struct{ Reason, Message string }

// IsZero reports whether there is no problem.
func (p Problem) IsZero() bool { return p == Problem{} }

// Input contains the observations and the outcome of one reconcile. The status is computed from it alone.
type Input struct {
	// Params contains the control plane, whose status is updated, and its Cluster.
	desired.Params
	// Ownership is set if the control plane may not manage its cluster; see [decide.Authorize].
	Ownership Problem
	// Paused lists the reasons why reconciliation is paused.
	Paused []string
	// Bootstrap, Endpoint, Template, Certificates and Configuration are problems with the inputs for new Machines.
	Bootstrap, Endpoint, Template, Certificates, Configuration Problem
	// EndpointChanged is set if the Cluster's endpoint changed after initialization. The original endpoint remains in use.
	EndpointChanged Problem
	// EndpointConflict is set if a server with another CA responds before the cluster is known.
	EndpointConflict Problem
	// ProbeFailure is the reason why new connections to the endpoint fail. It is empty if they succeed.
	ProbeFailure string
	// CertificateValidities contains the certificate validity period of each outdated Machine, which may differ from the
	// spec.
	CertificateValidities map[string]time.Duration
	// Pairs are the CAs and the service account key of the cluster.
	Pairs map[pki.Purpose]pki.Pair
	// Rewrite is the progress of a key rotation in the workload cluster.
	Rewrite encryption.Workload
	// State is the snapshot of this reconcile. It is nil if a read failed.
	State *state.State
	// Components is the health of the scheduler, the controller manager and the konnectivity agents. AgentAddress is the
	// address that the agents connect to.
	Components   health.Status
	AgentAddress string
	// Content is the current content of the Secrets and ConfigMaps that the spec refers to.
	Content desired.Content
	// ConfigStatus is k0s's status for the cluster-wide configuration.
	ConfigStatus clusterconfig.Status
	// InitializationMessage explains why the cluster is not initialized yet.
	InitializationMessage string
	// Backups is nil if a read failed.
	Backups *backup.Source
	// Action is the decision of this reconcile. It is zero if the reconcile ended earlier.
	Action decide.Action
	// Failure is the error that ended the reconcile, if any.
	Failure string
}

// SetStatus sets the replica counts, versions, selector and conditions on the control plane. While it is paused, only
// the Paused condition and the backup status are updated, unless the control plane is a copy.
func (in Input) SetStatus() {
	if in.Cluster != nil {
		conditions.Set(in.ControlPlane, controlplanev1.PausedCondition, in.paused())
	}
	if in.Backups != nil {
		summary := in.Backups.Summary()
		in.ControlPlane.Status.Backup = summary.Status()
		conditions.Set(in.ControlPlane, controlplanev1.BackedUpCondition, summary.BackedUp())
	}
	if len(in.Paused) > 0 && in.Ownership.Reason != controlplanev1.CopiedReason {
		return
	}
	if !in.Ownership.IsZero() || in.State == nil {
		conditions.Set(in.ControlPlane, controlplanev1.AvailableCondition, in.availableWithoutState())
		if !in.Ownership.IsZero() && !in.ControlPlane.DeletionTimestamp.IsZero() {
			conditions.Set(in.ControlPlane, controlplanev1.DeletingCondition,
				conditions.True(in.Ownership.Reason, in.Ownership.Message))
		}
		return
	}
	in.setReplicaCounts()
	in.setVersions()
	in.ControlPlane.Status.LastRemediation = in.lastRemediation()
	if end := in.earliestExpiry(); !end.IsZero() {
		in.ControlPlane.Status.CertificatesExpiryDate = metav1.NewTime(end)
	}
	conditions.Evaluate(in.ControlPlane, in, rules()...)
}

func (in Input) lastRemediation() controlplanev1.LastRemediationStatus {
	last := records.ControlPlane.Get(in.ControlPlane).LastRemediation
	if last.Machine == "" {
		return controlplanev1.LastRemediationStatus{}
	}
	return controlplanev1.LastRemediationStatus{
		Machine: last.Machine, Time: metav1.NewTime(last.Time), RetryCount: &last.Retries,
	}
}

// machines returns the existing Machines, including those that are being deleted.
func (in Input) machines() []*state.Machine {
	machines := make([]*state.Machine, 0, len(in.State.Machines))
	for i := range in.State.Machines {
		if m := &in.State.Machines[i]; !m.IsPartial() {
			machines = append(machines, m)
		}
	}
	return machines
}

// setReplicaCounts sets the selector and all replica counts, including those that are zero.
func (in Input) setReplicaCounts() {
	var all, ready, available, upToDate int32
	for _, m := range in.machines() {
		all++
		if isHealthy(in.State, m) {
			ready++
			if !m.IsDeleting() {
				available++
			}
		}
		if !m.IsOutdated() && m.OutdatedError == nil {
			upToDate++
		}
	}
	status := &in.ControlPlane.Status
	status.Selector = desired.Selector(in.Params)
	status.Replicas, status.ReadyReplicas = new(all), new(ready)
	status.AvailableReplicas, status.UpToDateReplicas = new(available), new(upToDate)
}

// setVersions reports the running versions in the format of spec.version. If none is known, the previous status is
// kept, because it is more accurate than the spec.
func (in Input) setVersions() {
	spec, err := k0sversion.Parse(in.ControlPlane.Spec.Version)
	if err != nil {
		return
	}
	counts, running := map[string]int32{}, map[string]k0sversion.Version{}
	for _, m := range in.machines() {
		if !m.Version.IsZero() {
			text := k0sversion.Reported(spec, m.Version)
			counts[text]++
			running[text] = m.Version
		}
	}
	if len(counts) == 0 {
		return
	}
	status := &in.ControlPlane.Status
	status.Versions = nil
	for text, count := range counts {
		status.Versions = append(status.Versions, clusterv1.StatusVersion{Version: text, Replicas: count})
	}
	slices.SortFunc(status.Versions, func(a, b clusterv1.StatusVersion) int {
		return cmp.Or(running[a.Version].Compare(running[b.Version]), strings.Compare(a.Version, b.Version))
	})
	status.Version = status.Versions[0].Version
}

func (in Input) isHealthy(m *state.Machine) bool { return isHealthy(in.State, m) }

func outdated(machines []*state.Machine) []string {
	var lines []string
	for _, m := range machines {
		if m.IsOutdated() {
			lines = append(lines, "Machine "+m.Name+": "+strings.Join(differences(m), "; "))
		}
	}
	return lines
}

func (in Input) desiredReplicas() int {
	if in.State.Deletion.Requested {
		return 0
	}
	return in.State.Replicas
}

func (in Input) withNextSteps(head string) string {
	next := in.nextSteps()
	if next == "" {
		return head
	}
	return head + "\nNext:\n" + next
}

const failedMessage = "The last reconcile failed and will be retried: "

// nextSteps lists the next action, any blockers and the progress of deletions.
func (in Input) nextSteps() string {
	var parts []string
	target := in.State.Machine(in.Action.Machine)
	if in.Action.Kind != "" && in.Action.Kind != decide.Nothing && (target == nil || !target.IsDeleting()) {
		parts = append(parts, in.Action.Message)
	}
	if in.Failure != "" {
		parts = append(parts, failedMessage+in.Failure)
	}
	if in.Action.Reason != decide.ReasonCreationBlocked {
		for _, blocker := range in.State.Blockers {
			parts = append(parts, "Cannot create or replace Machines: "+blocker)
		}
	}
	return bulletList(append(parts, in.deletionSteps()...))
}

// deletionSteps returns the next step of each Machine that is being deleted.
func (in Input) deletionSteps() []string {
	var steps []string
	for _, m := range in.machines() {
		if m.IsDeleting() {
			steps = append(steps, "Machine "+m.Name+": "+decide.DeletionStep(in.State, m).Message)
		}
	}
	return steps
}
