// SPDX-License-Identifier: Apache-2.0

package restore

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/types"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/rollback"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

const (
	// requestTTL limits the time until a request is evaluated. After a longer pause, it may describe an earlier incident.
	requestTTL = 10 * time.Minute

	clusterResponds = "the cluster responds, so its controllers are not lost; use mode Rollback to replace working data"
)

func modeOf(object *controlplanev1.K0sRestore) controlplanev1.RestoreMode {
	return cmp.Or(object.Spec.Mode, controlplanev1.RestoreModeRollback)
}

// request binds the confirmation to the mode, the oldest Machine, and the Secret that counts the used confirmations.
func (in Input) request(object *controlplanev1.K0sRestore) rollback.Request {
	return rollback.Request{
		Snapshot: object.Spec.Snapshot, Version: object.Spec.Version, Confirmation: object.Spec.Confirmation,
		Cluster: in.Cluster.UID, Source: types.UID(fmt.Sprintln(modeOf(object), cmp.Or(in.machines()...), in.UID)),
		Used: in.Results.Confirmations(), Running: in.runningMinor(), Workers: in.Inventory,
	}
}

// runningMinor returns the lowest minor version of the members, or that of the spec if there are none.
func (in Input) runningMinor() int {
	var minors []int
	for _, m := range in.State.Machines {
		if m.WasMember {
			version, _ := k0sversion.Parse(m.Object.Spec.Version) // The provider has set it.
			minors = append(minors, version.Minor())
		}
	}
	slices.Sort(minors)
	return cmp.Or(append(minors, in.State.DesiredVersion.Minor())...)
}

func (in Input) isConfirmed(object *controlplanev1.K0sRestore) bool {
	return in.UID != "" && object.DeletionTimestamp.IsZero() && in.request(object).CheckConfirmation() == nil
}

func (in Input) confirmedRequest() *controlplanev1.K0sRestore {
	for i := range in.Requests {
		if in.isConfirmed(&in.Requests[i]) {
			return &in.Requests[i]
		}
	}
	return nil
}

// skipCause explains why a request cannot run even if it is confirmed, or returns "".
func (in Input) skipCause(object *controlplanev1.K0sRestore) string {
	switch created, err := object.CreationTimestamp, in.request(object).CheckVersion(); {
	// The controller from spec.restoreFrom can fail after it has started, but before the cluster UID is recorded.
	case !in.State.HasClusterUID &&
		(!in.State.MayBeInitialized() || object.Spec.Snapshot != in.ControlPlane.Spec.RestoreFrom.Snapshot):
		return "the cluster is not initialized; a new cluster is restored with spec.restoreFrom"
	case in.ControlPlane.Spec.Backup.Bucket.URL == "" || !in.State.Etcd.Managed:
		return "spec.backup of the control plane does not specify the bucket with the snapshot"
	case in.UID == "":
		return "the Secret that records restores does not exist yet; check the conditions of the control plane"
	case !created.IsZero() && in.State.Now.Sub(created.Time) > requestTTL:
		return "the control plane was not reconciled within " + requestTTL.String() + " of the request"
	case modeOf(object) == controlplanev1.RestoreModeControllersLost && in.State.Reachable:
		return clusterResponds
	case modeOf(object) == controlplanev1.RestoreModeRollback && in.committed():
		return "another restore is replacing the controllers, so there is no data to back up"
	case err != nil:
		return err.Error()
	}
	return ""
}

// evaluate uses up the confirmation of a request, whether it starts or is skipped.
func (in Input) evaluate(object *controlplanev1.K0sRestore) Step {
	result := catalog.Restore{
		Name: object.Name, Snapshot: object.Spec.Snapshot, UID: object.UID, Result: controlplanev1.RestoringReason,
		Confirmations: in.Results.Confirmations() + 1,
	}
	switch cause := in.skipCause(object); {
	case in.Current.Active() && (cause == "" || in.Results.Active().Name == object.Name):
		return in.end(in.cancel("").Result, "K0sRestore "+object.Name+" replaced the request")
	case cause != "":
		result = result.Skipped(cause)
		in.Results = in.Results.With(result)
		return Step{Kind: Store, Record: in.Record, Result: result.Result, Message: describe(result)}
	}
	in.Results = in.Results.With(result)
	return in.start(
		Operation{Mode: modeOf(object), Minor: in.request(object).Minor(), From: controlplanev1.RestoreFromSpec{
			SnapshotLocation: in.ControlPlane.Spec.Backup.SnapshotLocation, Snapshot: object.Spec.Snapshot,
		}},
	)
}

func (in Input) start(op Operation) Step {
	op.Secret, op.Started, op.Old, op.Machine = in.UID, records.Timestamp(in.State.Now), in.machines(), in.NewMachine
	op.FailureDomain = in.failureDomain()
	in.Record = Record{Results: in.Results, Current: op, Key: in.NewKey}
	return in.enter(Checking, "Starting to restore snapshot "+op.From.Snapshot)
}

// failureDomain prefers the domain of a healthy controller, and then one without a lost controller. The choice among the
// remaining domains varies, so that another attempt can avoid a failed one.
func (in Input) failureDomain() string {
	candidates := slices.Clone(in.State.FailureDomains)
	for _, m := range in.State.Machines {
		if in.State.Reachable && m.IsHealthy() && slices.Contains(in.State.FailureDomains, m.FailureDomain) {
			return m.FailureDomain
		}
		candidates = slices.DeleteFunc(candidates, func(domain string) bool { return domain == m.FailureDomain })
	}
	if len(candidates) == 0 {
		return cmp.Or(in.State.FailureDomains...)
	}
	return candidates[int64(crc32.ChecksumIEEE([]byte(in.NewMachine)))%int64(len(candidates))]
}

// startsFromSnapshot reports whether spec.restoreFrom applies, so that no empty cluster may be created.
func (in Input) startsFromSnapshot() bool {
	return in.ControlPlane.Spec.RestoreFrom.Snapshot != "" && !in.State.MayBeInitialized() && len(in.machines()) == 0
}

func (in Input) startNewCluster() Step {
	from, minor := in.ControlPlane.Spec.RestoreFrom, in.State.DesiredVersion.Minor()
	if err := checkVersion(from.Snapshot, minor); err != nil {
		return wait("Cannot use spec.restoreFrom: " + err.Error())
	}
	if in.UID == "" {
		return wait("Waiting for the Secret that records the restore")
	}
	return in.start(Operation{From: from, Minor: minor})
}

// checkVersion returns an error if a new cluster with a Kubernetes minor version cannot start from a snapshot.
func checkVersion(snapshot string, minor int) error {
	if taken := snapshots.LabelOf(snapshot).Minor; taken != 0 && minor != taken && minor != taken+1 {
		return fmt.Errorf("the snapshot is from Kubernetes v1.%d; set spec.version to a v1.%[1]d release", taken)
	}
	return nil
}

// Preview returns the warnings of a dry run, including the confirmation.
func (in Input) Preview(object *controlplanev1.K0sRestore) []string {
	if cause := in.skipCause(object); cause != "" {
		return []string{"This request would be skipped: " + cause}
	}
	backup := "Takes a backup first. Writes between its snapshot and the deletion of the controllers are in no backup"
	if modeOf(object) == controlplanev1.RestoreModeControllersLost {
		backup = "Takes no backup, and is skipped if the cluster responds. If the disk of any controller survives, recover from that disk instead"
	}
	risk := "The new controller needs openssl and must be able to reach the bucket, which cannot be checked in advance"
	if !slices.ContainsFunc(in.State.Machines, func(m state.Machine) bool { return m.WasMember && !m.IsOutdated() }) {
		risk += ". No existing controller has run with the current spec; revert any change that is failing first"
	}
	return in.request(object).Warnings(in.State.Now, backup, risk,
		"Deletes all controllers and their disks ("+cmp.Or(strings.Join(in.machines(), ", "), "no Machine is left")+
			"). The API is unavailable until a new controller has started")
}

// Condition returns the Restored condition of a request. progress is the message of the last step.
func (in Input) Condition(object *controlplanev1.K0sRestore, progress string) conditions.Result {
	switch result, known := in.Results.Find(object, object.Spec.Snapshot); {
	case in.isConfirmed(object):
		return conditions.Unknown(controlplanev1.RestoringReason, "Waiting to start")
	case object.Spec.Confirmation == "":
		return conditions.False(controlplanev1.RestoreSkippedReason,
			"spec.confirmation is not set; kubectl create --dry-run=server prints the value for a new K0sRestore")
	case !known:
		request := in.request(object)
		return conditions.False(
			controlplanev1.RestoreSkippedReason,
			cmp.Or(request.CheckConfirmation(), errNotEvaluated).Error(),
		)
	case result.Active():
		return conditions.Unknown(result.Result, progress)
	case result.Result == controlplanev1.RestoredReason:
		return conditions.True(result.Result, describe(result))
	default:
		return conditions.False(result.Result, describe(result))
	}
}

var errNotEvaluated = errors.New("the request was not evaluated")

func describe(result catalog.Restore) string {
	message, details := "Restored snapshot "+result.Snapshot, result.Cause
	if result.Result != controlplanev1.RestoredReason {
		message, details = "Snapshot "+result.Snapshot+" was not restored: "+result.Cause, ""
	}
	if result.Undo != "" && result.Result != controlplanev1.RestoreSkippedReason {
		message += ". To undo the rollback, restore " + result.Undo
	}
	return strings.TrimSuffix(message+". "+details, ". ")
}
