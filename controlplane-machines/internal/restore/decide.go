// SPDX-License-Identifier: Apache-2.0

// Package restore decides how a control plane on Machines returns to a snapshot. It performs no I/O.
//
// A restore checks the snapshot, backs up working data, deletes all controllers, and creates one Machine that starts from
// the snapshot. Until that Machine exists, [Decide] takes the place of package decide, which then scales up as usual. A
// restore that cannot continue safely ends, and another confirmed request starts over from any state.
package restore

import (
	"cmp"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/labels"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/rollback"
	"github.com/k0smotron/k0smotron/shared/backup/staged"
	"github.com/k0smotron/k0smotron/shared/backup/steps"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/docs"
	"github.com/k0smotron/k0smotron/shared/limits"
)

// preparationTimeout limits how long a request suspends scaling before it deletes a Machine.
const preparationTimeout = steps.RestoreTimeout + steps.BackupTimeout

// maxURLAge leaves time for the new Machine to boot, because temporary bucket credentials often expire after an hour.
const maxURLAge = 15 * time.Minute

// Input contains the observations of one reconcile.
type Input struct {
	desired.Params
	Record

	State    *state.State
	Requests []controlplanev1.K0sRestore
	Job      JobStatus
	Backups  catalog.Catalog
	// Infrastructure names all infrastructure machines of controllers, including those that are being deleted.
	Infrastructure []string
	// Inventory has Nodes only if the cluster is reachable.
	Inventory rollback.Inventory
	// NodesErr is set if the Nodes could not be listed.
	NodesErr error
	// NewKey and NewMachine are random values for a restore that starts.
	NewKey     staged.Key
	NewMachine string
}

// JobStatus is the state of the Job that prepares the snapshot.
type JobStatus struct {
	Exists, Failed bool
	// Problem explains a failure, or why the Job is not making progress.
	Problem string
	// Report is set once the Job has succeeded.
	Report staged.Report
}

// Kind is the type of a Step.
type Kind string

const (
	// Proceed leaves the decision to package decide.
	Proceed Kind = ""
	// Wait suspends all changes to Machines.
	Wait Kind = "Wait"
	// Store writes Step.Record.
	Store Kind = "Store"
	// CreateJob creates the Job that prepares the snapshot.
	CreateJob Kind = "CreateJob"
	// Fence deletes the Machines in [Operation.Old], and then applies [Release] to them.
	Fence Kind = "Fence"
	// Execute executes Step.Action.
	Execute Kind = "Execute"
	// CleanUp deletes the Job and the prepared copy, and then writes Step.Record.
	CleanUp Kind = "CleanUp"
)

// Step is the decision of one reconcile.
type Step struct {
	Kind Kind
	// Message describes the progress or the result.
	Message string
	// Result is a reason of the Restored condition if the step ends a restore.
	Result string
	Record Record
	Action decide.Action
}

// Mutates reports whether the step writes. It must then be decided again from live objects.
func (s Step) Mutates() bool { return s.Kind != Proceed && s.Kind != Wait }

// NeedsNodes reports whether the next step depends on the Nodes in the Inventory.
func (in Input) NeedsNodes() bool {
	return in.Current.Phase == Starting ||
		in.Current.Active() && !in.Current.Replacing() && in.Current.Minor < in.runningMinor()
}

// Decide returns the next step.
func Decide(in Input) Step {
	switch request := in.confirmedRequest(); {
	case in.State.Deletion.Requested:
		return Step{}
	case in.Current.Phase == CleaningUp:
		return Step{Kind: CleanUp, Record: Record{Results: in.Results}, Message: "Deleting the prepared copy of the snapshot"}
	case request != nil:
		return in.evaluate(request)
	case in.Current.Phase == Starting:
		return in.awaitController()
	case in.Current.Phase == Creating && slices.Contains(in.machines(), in.Current.Machine):
		return in.enter(Starting, "Machine "+in.Current.Machine+" is restoring the snapshot")
	case in.Current.Active():
		return in.advance()
	case in.startsFromSnapshot():
		return in.startNewCluster()
	}
	return in.deleteAbandoned()
}

// deleteAbandoned deletes a Machine that can no longer receive bootstrap data, because its restore has ended.
func (in Input) deleteAbandoned() Step {
	name := cmp.Or(in.names(func(m *state.Machine) bool {
		return m.Role == state.Restoring && !m.Bootstrap.Written && !m.WasMember && !m.IsDeleting()
	})...)
	if name == "" {
		return Step{}
	}
	return execute(decide.Action{
		Kind:    decide.Delete,
		Machine: name,
		Message: "Deleting Machine " + name + ", whose restore ended before it could start",
	})
}

func (in Input) advance() Step {
	switch cause := in.cancelCause(); {
	case cause != "":
		return in.cancel(cause)
	case in.Report.URL == "":
		return in.awaitJob()
	case in.Current.Phase == Checking || in.Current.Phase == BackingUp:
		return in.prepare()
	case len(in.unreleased()) > 0:
		return in.fence()
	}
	return in.create()
}

const retryAdvice = "; if the cluster is not running, create another K0sRestore with mode ControllersLost"

func (in Input) cancel(cause string) Step {
	if in.committed() {
		return in.end(controlplanev1.RestoreFailedReason, cause+retryAdvice)
	}
	return in.end(controlplanev1.RestoreSkippedReason, cause)
}

// cancelCause explains why the restore must not continue, or returns "".
func (in Input) cancelCause() string {
	switch op, age := in.Current, in.State.Now.Sub(in.Current.Started); {
	case op.Secret != in.UID:
		return "the Cluster was moved or restored during the restore"
	case slices.ContainsFunc(in.machines(), func(name string) bool { return !slices.Contains(op.Old, name) }):
		return "a control plane Machine appeared that the request did not cover"
	case op.Mode == "":
		if !in.startsFromSnapshot() || op.From != in.ControlPlane.Spec.RestoreFrom ||
			op.Minor != in.State.DesiredVersion.Minor() {
			return "the spec changed, or the cluster already exists"
		}
	case op.Mode == controlplanev1.RestoreModeControllersLost && in.State.Reachable &&
		(!in.committed() || len(in.unreleased()) > 0):
		return clusterResponds
	case in.committed():
	case !slices.ContainsFunc(in.Requests, func(r controlplanev1.K0sRestore) bool {
		return r.UID == in.Results.Active().UID && r.DeletionTimestamp.IsZero()
	}):
		return "the K0sRestore was deleted before any controller was terminated"
	case age > preparationTimeout:
		return "the restore could not start within " + preparationTimeout.String()
	}
	return ""
}

// committed reports whether the restore has released a Machine for termination.
func (in Input) committed() bool {
	return in.Current.Replacing() &&
		slices.ContainsFunc(in.Current.Old, func(name string) bool { return !slices.Contains(in.unreleased(), name) })
}

// machines returns the names of the existing Machines.
func (in Input) machines() []string { return in.names(func(*state.Machine) bool { return true }) }

// unreleased returns the Machines that may still be drained or that wait for the leave hook.
func (in Input) unreleased() []string {
	return in.names(func(m *state.Machine) bool { return !m.IsDeleting() || m.Leave.HasHook })
}

func (in Input) names(matches func(*state.Machine) bool) (names []string) {
	for i := range in.State.Machines {
		if m := &in.State.Machines[i]; !m.IsPartial() && matches(m) {
			names = append(names, m.Name)
		}
	}
	return names
}

func (in Input) awaitJob() Step {
	checking := "Checking snapshot " + in.Current.From.Snapshot
	job := in.Job
	if host := localHost(job.Report.URL); host != "" {
		job = JobStatus{Failed: true, Problem: "machines cannot download from " + host + "; use an endpoint in the bucket " +
			"URL that is reachable from outside the management cluster"}
	}
	switch {
	case job.Report.URL != "":
		in.Report, in.Current.Staged = job.Report, records.Timestamp(in.State.Now)
		return in.enter(in.Current.Phase, "Snapshot "+in.Current.From.Snapshot+" passed the integrity and identity checks")
	case job.Failed && in.Current.Mode != "" && !in.Current.Replacing():
		return in.end(controlplanev1.RestoreFailedReason, job.Problem+". Nothing was changed")
	case job.Problem != "":
		return wait(checking + ": " + job.Problem) // A failed Job is created again after it expires.
	case !job.Exists:
		return Step{Kind: CreateJob, Message: checking}
	}
	return wait(checking)
}

// localHost returns the host of a URL if only the management cluster can reach it, or "".
func localHost(text string) string {
	parsed, err := url.Parse(text)
	if err != nil {
		return ""
	}
	host := strings.TrimSuffix(parsed.Hostname(), ".")
	if host == "localhost" || net.ParseIP(host).IsLoopback() ||
		strings.HasSuffix(strings.TrimSuffix(host, ".cluster.local"), ".svc") {
		return host
	}
	return ""
}

func (in Input) urlIsOld() bool { return in.State.Now.Sub(in.Current.Staged) > maxURLAge }

func (in Input) stageAgain() Step {
	in.Report.URL = ""
	return in.enter(in.Current.Phase, "Preparing the snapshot again, because its URL may expire")
}

// blocker explains why the new Machine could not be created or would not be the only controller, or returns "".
func (in Input) blocker() string {
	switch s := in.State; {
	case s.DesiredVersion.Minor() != in.Current.Minor:
		return fmt.Sprintf("Waiting until spec.version of the control plane is a v1.%d release", in.Current.Minor)
	case !s.HasCertificates || !s.HasEndpoint:
		return "Waiting for the CAs and the endpoint of the cluster"
	case len(s.Blockers) > 0:
		return "Cannot create the new controller: " + strings.Join(s.Blockers, "; ")
	case len(s.Unclaimed) > 0 || s.Reachable && len(s.OrphanedMembers) > 0:
		return "Some controllers have no Machine, so they cannot be deleted; see " + docs.MachinesMissing
	}
	return ""
}

// prepare performs the last checks before the controllers are deleted.
func (in Input) prepare() Step {
	if err := in.Inventory.CheckDowngrade(in.Current.Minor); err != nil && in.Current.Minor < in.runningMinor() {
		return in.end(controlplanev1.RestoreSkippedReason, err.Error())
	}
	switch backup := in.backup(); {
	case in.blocker() != "":
		return wait(in.blocker())
	case in.NodesErr != nil:
		return in.end(
			controlplanev1.RestoreFailedReason,
			"cannot check the versions of the workers: "+limits.Line(in.NodesErr.Error()),
		)
	case in.Current.Mode != controlplanev1.RestoreModeRollback:
		return in.enter(Fencing, "Replacing any existing controllers")
	case in.Current.Phase == Checking:
		return in.requestBackup()
	case backup.Verified():
		result := in.Results.Active()
		result.Undo = backup.Snapshot
		in.Results = in.Results.With(result)
		return in.enter(Fencing, "Replacing the controllers; their data is in snapshot "+backup.Snapshot)
	case backup.Failure != "":
		return in.end(controlplanev1.RestoreFailedReason, "the current data could not be backed up: "+backup.Failure)
	case !in.State.Reachable:
		return wait("Waiting for the cluster to respond, so that it can be backed up; see " + docs.MachinesRestore)
	}
	return wait("Waiting for a verified backup of the current data; see the BackedUp condition of the control plane")
}

func (in Input) backup() catalog.Entry { return in.Backups.Attempt(in.Current.backup(), in.State.Now) }

func (in Input) requestBackup() Step {
	in.Current.BackupSince = records.Timestamp(in.State.Now)
	return in.enter(BackingUp, "Backing up the current data")
}

// fence repeats the preparation if the restore was interrupted while the old controllers could accept writes.
func (in Input) fence() Step {
	mayHaveQuorum := in.State.Reachable || 2*len(in.unreleased()) > len(in.Current.Old)
	switch {
	case in.Current.Mode == controlplanev1.RestoreModeRollback && mayHaveQuorum && !in.backup().Verified():
		return in.requestBackup()
	case !in.committed() && in.blocker() != "":
		return wait(in.blocker())
	case !in.committed() && in.urlIsOld():
		return in.stageAgain()
	}
	return Step{Kind: Fence, Message: "Deleting Machines " + strings.Join(in.unreleased(), ", ")}
}

// Release lets Cluster API terminate a deleted Machine without the workload cluster. Other hooks remain.
func Release(machine *clusterv1.Machine) {
	machine.Annotations = labels.Merge(machine.Annotations, map[string]string{
		clusterv1.ExcludeNodeDrainingAnnotation: "", clusterv1.ExcludeWaitForNodeVolumeDetachAnnotation: "",
	})
	delete(machine.Annotations, contract.LeaveHookAnnotation)
}

// create creates the new Machine once no old controller can be running.
func (in Input) create() Step {
	name := in.Current.Machine
	for _, m := range in.State.Machines {
		if m.IsPartial() && !m.IsDeleting() && (m.Name != name || m.IsOutdated()) {
			return execute(
				decide.Action{Kind: decide.Delete, Machine: m.Name, Message: "Deleting partially created Machine " + m.Name},
			)
		}
	}
	remaining := slices.DeleteFunc(slices.Concat(in.machines(), in.Infrastructure), func(other string) bool {
		m := in.State.Machine(other)
		return other == name && (m == nil || !m.IsDeleting())
	})
	switch slices.Sort(remaining); {
	case len(remaining) > 0:
		return wait("Waiting for the infrastructure provider to delete " + strings.Join(slices.Compact(remaining), ", "))
	case in.State.Reachable:
		return wait("The old controllers still respond although they have no Machines; see " + docs.MachinesFencing)
	case in.blocker() != "":
		return wait(in.blocker())
	case in.urlIsOld():
		return in.stageAgain()
	case in.Current.Phase != Creating:
		return in.enter(Creating, "No old controller remains")
	}
	return execute(decide.Action{
		Kind: decide.Create, Machine: name, Role: state.Restoring, FailureDomain: in.Current.FailureDomain,
		Message: "Creating Machine " + name + " to restore snapshot " + in.Current.From.Snapshot,
	})
}

func (in Input) awaitController() Step {
	switch name, m := in.Current.Machine, in.State.Machine(in.Current.Machine); {
	case m == nil || m.IsPartial():
		return in.end(
			controlplanev1.RestoreFailedReason,
			"Machine "+name+" was deleted before it served the snapshot"+retryAdvice,
		)
	case in.State.Reachable && m.IsHealthy() && in.NodesErr != nil:
		return in.end(
			controlplanev1.RestoredReason,
			"Cannot compare the Machines with the Nodes: "+limits.Line(in.NodesErr.Error()),
		)
	case in.State.Reachable && m.IsHealthy():
		return in.end(controlplanev1.RestoredReason, in.Inventory.Mismatches())
	case in.State.JoinTimeLeft(m) <= 0:
		return Step{Message: "Machine " + name + " has not started the cluster in time. Check the load balancer and " +
			"/var/log/k0smotron-bootstrap.log on the machine; see " + docs.MachinesRestore}
	default:
		return Step{Message: "Machine " + name + " is restoring the snapshot"}
	}
}

func wait(message string) Step { return Step{Kind: Wait, Message: message} }

func execute(action decide.Action) Step {
	action.Reason = decide.ReasonRestoring
	return Step{Kind: Execute, Action: action, Message: action.Message}
}

func (in Input) enter(phase Phase, message string) Step {
	in.Current.Phase = phase
	return Step{Kind: Store, Record: in.Record, Message: message}
}

func (in Input) end(reason, cause string) Step {
	result := in.Results.Active()
	result.Snapshot, result.Result, result.Cause = in.Current.From.Snapshot, reason, cause
	if in.Current.Mode != "" {
		in.Results = in.Results.With(result)
	} else {
		result.Cause = strings.TrimSuffix(cause, retryAdvice) // spec.restoreFrom is retried automatically.
	}
	step := in.enter(CleaningUp, describe(result))
	step.Result = reason
	return step
}
