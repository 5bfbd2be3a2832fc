// SPDX-License-Identifier: Apache-2.0

package runs

import (
	"cmp"
	"maps"
	"slices"

	backupv1 "github.com/k0smotron/k0smotron/shared/backup/api"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/steps"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
)

const verifiedCondition = "Verified"

func hasObject(b *State, name string) bool {
	return slices.ContainsFunc(b.Objects, func(object Object) bool { return object.GetName() == name })
}

// GeneratedObjects returns the objects to create and delete for the scheduled and discovered snapshots.
func GeneratedObjects(b *State, c catalog.Catalog) (missing []string, obsolete []Object) {
	names := map[string]bool{c.Run.Backup: c.Run.Generated()}
	for _, entry := range c.Entries {
		names[entry.Name] = entry.Generated
	}
	for _, object := range b.Objects {
		if isGenerated(object) && !names[object.GetName()] {
			obsolete = append(obsolete, object)
		}
		delete(names, object.GetName())
	}
	maps.DeleteFunc(names, func(_ string, generated bool) bool { return !generated })
	return slices.Sorted(maps.Keys(names)), obsolete
}

// isGenerated reports whether the provider created the object. Such an object only displays a catalog entry, and never
// starts a backup.
func isGenerated(object Object) bool {
	return object.GetLabels()[contract.RoleLabel] == Role
}

// ReportBackup sets the status of target. It returns the value for [catalog.ResultAnnotation], or "".
func ReportBackup(target Object, b *State, c catalog.Catalog) string {
	if err := cmp.Or(b.CatalogErr, catalog.ResultsFormat().Check(target)); err != nil {
		conditions.Set(target, verifiedCondition, Unreadable(err))
		return ""
	}
	entry, finished := c.Find(target.GetName())
	status := target.RequestStatus()
	status.Location, status.Snapshot = entry.Destination.Location, snapshotStatus(entry)
	report := catalog.Report{Catalog: c, Kind: b.Kind, Blocker: b.Inactive}
	if b.ControlPlane != nil && !finished {
		report.Blocker = cmp.Or(b.ControlPlane.Blocker, locationProblem(b))
	}
	conditions.Set(target, verifiedCondition, report.Verified(target.GetName()))
	if !finished || entry.Generated {
		return ""
	}
	return catalog.ResultsFormat().Encode(catalog.Results{Backup: entry})
}

// snapshotStatus rounds the size up to MiB, for readable kubectl output.
func snapshotStatus(e catalog.Entry) backupv1.SnapshotStatus {
	if e.Snapshot == "" {
		return backupv1.SnapshotStatus{}
	}
	return backupv1.SnapshotStatus{Name: e.Snapshot, Time: e.Time, Size: steps.BytesOf(e.Size)}
}

func suffix(cause string) string {
	if cause == "" {
		return ""
	}
	return ": " + cause
}
