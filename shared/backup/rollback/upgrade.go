// SPDX-License-Identifier: Apache-2.0

package rollback

import (
	"cmp"
	"fmt"
	"time"

	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

// SkipBackupAnnotation on a control plane lets the upgrade to one minor version, such as "v1.36", start without a backup.
const SkipBackupAnnotation = "k0smotron.io/skip-upgrade-backup"

// WaitingForBackupReason is the condition reason for the result of [Upgrade.Blocker].
const WaitingForBackupReason = "WaitingForBackup"

// Upgrade describes the versions of a control plane. The zero value waits for nothing.
type Upgrade struct {
	// Location is the name of spec.backup, or "".
	Location string
	// Deployed is the highest Kubernetes minor version whose rollout has started, or 0 for a new cluster.
	Deployed int
	// Version is spec.version, and Annotations are those of the control plane.
	Version     string
	Annotations map[string]string
}

// Requirement returns the backup that must precede the upgrade, or the zero value.
func (u Upgrade) Requirement() catalog.Requirement {
	version, _ := k0sversion.Parse(u.Version) // An invalid version is never rolled out.
	if u.Location == "" || u.Deployed == 0 || version.Minor() != u.Deployed+1 ||
		u.Annotations[SkipBackupAnnotation] == u.next() {
		return catalog.Requirement{}
	}
	return catalog.Requirement{Purpose: snapshots.BeforeUpgrade, Minor: u.Deployed}
}

func (u Upgrade) next() string { return fmt.Sprint("v1.", u.Deployed+1) }

// Blocker explains why the upgrade must not start yet, or returns "".
func (u Upgrade) Blocker(c *catalog.Catalog, now time.Time) string {
	required := u.Requirement()
	attempt := c.Attempt(required, now)
	if required.Purpose == "" || attempt.Verified() && c.Destination.Location == u.Location {
		return ""
	}
	message := "The upgrade to " + u.Version + " is waiting for a verified backup"
	if problem := cmp.Or(attempt.Failure, c.Run.Problem, c.Check.Problem, c.Waiting); problem != "" {
		message += ": " + problem
	}
	return message + ". To upgrade without a backup, which cannot be undone, set the annotation " +
		SkipBackupAnnotation + "=" + u.next()
}
