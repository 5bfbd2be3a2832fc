// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"cmp"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/api/resource"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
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

// ReportBackup sets the status of target. It returns the value for [catalog.ResultAnnotation], or "".
func ReportBackup(target *controlplanev1.K0smotronBackup, b *state.Backups, c catalog.Catalog) string {
	if err := cmp.Or(b.CatalogErr, catalog.ResultsFormat().Check(target)); err != nil {
		conditions.Set(target, controlplanev1.VerifiedCondition, unreadable(err))
		return ""
	}
	entry, finished := c.Find(target.Name)
	target.Status.Location, target.Status.Snapshot = entry.Destination.Location, snapshotStatus(entry)
	report := catalog.Report{Catalog: c, Kind: backupKind, Blocker: b.Inactive}
	if b.Hosted != nil && !finished {
		report.Blocker = cmp.Or(blocker(b.Hosted), locationProblem(b))
	}
	conditions.Set(target, controlplanev1.VerifiedCondition, report.Verified(target.Name))
	if !finished || entry.Generated {
		return ""
	}
	return catalog.ResultsFormat().Encode(catalog.Results{Backup: entry})
}

// ReportRestore sets the status of target. It returns the value for [catalog.ResultAnnotation], or "".
func ReportRestore(target *controlplanev1.K0smotronRestore, b *state.Backups) string {
	if err := catalog.ResultsFormat().Check(target); err != nil {
		conditions.Set(target, controlplanev1.RestoredCondition, unreadable(err))
		return ""
	}
	record, known := b.Restores.Find(target, target.Spec.Snapshot)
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
	return catalog.ResultsFormat().Encode(catalog.Results{Restores: catalog.Restores{record}})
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
