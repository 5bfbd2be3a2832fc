// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"cmp"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/api/resource"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/catalog"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// isGenerated reports whether the provider created the object. Such an object only displays a catalog entry, and never
// starts a backup.
func isGenerated(object *controlplanev1.K0smotronBackup) bool {
	return object.Labels[contract.RoleLabel] == string(desired.RoleBackup)
}

func hasObject(b *state.Backups, name string) bool {
	return slices.ContainsFunc(b.Objects, func(object controlplanev1.K0smotronBackup) bool { return object.Name == name })
}

// GeneratedObjects returns the K0smotronBackups to create and delete for the scheduled and discovered snapshots.
func GeneratedObjects(b *state.Backups, c catalog.Catalog) (missing, obsolete []*controlplanev1.K0smotronBackup) {
	names := map[string]bool{c.Run.Backup: c.Run.Scheduled}
	for _, entry := range c.Entries {
		names[entry.Name] = entry.Generated
	}
	for i := range b.Objects {
		if object := &b.Objects[i]; isGenerated(object) && !names[object.Name] {
			obsolete = append(obsolete, object)
		}
		delete(names, b.Objects[i].Name)
	}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		if names[name] {
			object := &controlplanev1.K0smotronBackup{Spec: controlplanev1.K0smotronBackupSpec{ClusterName: b.Names.Cluster}}
			object.Namespace, object.Name, object.Labels = b.Names.Namespace, name, b.Names.Selector(desired.RoleBackup)
			missing = append(missing, object)
		}
	}
	return missing, obsolete
}

// ReportBackup sets the status of target. It returns the value for [contract.ResultAnnotation], or "".
func ReportBackup(target *controlplanev1.K0smotronBackup, b *state.Backups, c catalog.Catalog) string {
	entry, finished := c.Find(target.Name)
	target.Status.Location, target.Status.Snapshot = entry.Destination.Location, snapshotStatus(entry)
	result := entryResult(entry)
	switch {
	case c.Run.Backup == target.Name:
		result = conditions.Unknown(controlplanev1.RunningReason, "Taking and verifying the snapshot"+suffix(c.Run.Problem))
	case !finished && b.Hosted == nil:
		result = conditions.Unknown(controlplanev1.WaitingReason, "Waiting to start: "+b.Inactive)
	case !finished:
		result = conditions.Unknown(controlplanev1.WaitingReason,
			"Waiting to start: "+cmp.Or(blocker(b.Hosted), c.Check.Problem, "another Job of this cluster is running"))
	case !entry.Verified():
	case entry.Destination != c.Destination:
		result = conditions.Unknown(controlplanev1.NotTrackedReason,
			"The snapshot was verified, but it is no longer checked or pruned because the cluster does not use its directory")
	case c.Check.Problem != "":
		result = conditions.Unknown(controlplanev1.LocationUnavailableReason, "Cannot check the snapshot: "+c.Check.Problem)
	}
	conditions.Set(target, controlplanev1.VerifiedCondition, result)
	if !finished || entry.Generated {
		return ""
	}
	return catalog.Encode(entry)
}

// ReportRestore sets the status of target. It returns the value for [contract.ResultAnnotation], or "".
func ReportRestore(target *controlplanev1.K0smotronRestore, b *state.Backups) string {
	record, known := catalog.ReadRestores(b.CatalogSecret).Find(target)
	result := conditions.True(controlplanev1.RestoredReason, "")
	switch {
	case !known:
		cause := b.Inactive
		if b.Hosted != nil && b.Hosted.ControlPlane.Spec.Backup.Name() == "" {
			cause = blocker(b.Hosted)
		}
		conditions.Set(target, controlplanev1.RestoredCondition,
			conditions.Unknown(controlplanev1.WaitingReason, "Waiting for the control plane"+suffix(cause)))
		return ""
	case record.Active():
		result = conditions.Unknown(controlplanev1.RestoringReason,
			"Accepted; the EtcdClusterHealthy condition of the control plane reports progress and errors")
	case record.Result != controlplanev1.RestoredReason:
		result = conditions.False(controlplanev1.SkippedReason, "This request will never run: "+record.Cause+
			". If etcd has lost its data, create a K0smotronRestore with another name")
	}
	conditions.Set(target, controlplanev1.RestoredCondition, result)
	return catalog.Encode(record)
}

func entryResult(e catalog.Entry) conditions.Result {
	switch snapshot := "Snapshot " + e.Snapshot; e.Result {
	case controlplanev1.SnapshotVerifiedReason:
		return conditions.True(e.Result, "")
	case controlplanev1.ExpiredReason:
		return conditions.False(e.Result, snapshot+" was deleted according to spec.backup.keep and keepDays")
	case controlplanev1.SnapshotMissingReason:
		return conditions.False(e.Result, snapshot+" no longer exists in "+e.Destination.Location+
			"; create a new K0smotronBackup, and check for lifecycle rules or tools that delete snapshots")
	case controlplanev1.SnapshotUnreadableReason:
		return conditions.False(e.Result, snapshot+" is damaged or is encrypted with another key; add any previous key to "+
			desired.KeyEncryption+" on a separate line, or create a new K0smotronBackup")
	case controlplanev1.SnapshotNotVerifiedReason:
		return conditions.False(e.Result, snapshot+" was taken but could not be verified: "+e.Failure)
	}
	return conditions.False(controlplanev1.NoSnapshotReason, "Cannot take a snapshot: "+e.Failure)
}

// snapshotStatus rounds the size up to MiB, for readable kubectl output.
func snapshotStatus(e catalog.Entry) controlplanev1.SnapshotStatus {
	const mebibyte = 1 << 20
	if e.Snapshot == "" {
		return controlplanev1.SnapshotStatus{}
	}
	size := resource.NewQuantity((e.Size+mebibyte-1)/mebibyte*mebibyte, resource.BinarySI)
	return controlplanev1.SnapshotStatus{Name: e.Snapshot, Time: e.Time, Size: *size}
}

func suffix(cause string) string {
	if cause == "" {
		return ""
	}
	return ": " + cause
}
