// SPDX-License-Identifier: Apache-2.0

package catalog

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
)

const (
	// freshFor is how long after its verification a backup permits an operation to start.
	freshFor = 15 * time.Minute
	// requiredRetryInterval applies after a required backup has failed.
	requiredRetryInterval = 5 * time.Minute
)

// Requirement describes the backup that a rollback or an upgrade waits for. The zero value requires none. The control
// plane controller and the backup controller derive it separately, so no request has to be stored.
type Requirement struct {
	Purpose snapshots.Purpose
	// Minor, if set, is the Kubernetes minor version of the data.
	Minor int
	// Since, if set, is the earliest start of the backup.
	Since time.Time
}

// Generated reports whether the provider creates the backup object of the run.
func (r Run) Generated() bool { return r.Scheduled || r.Label.Purpose != "" }

// RecordFinished must follow the result of the current run.
func (c *Catalog) RecordFinished(now time.Time) {
	if entry, found := c.Find(c.Run.Backup); found && c.Run.Label.Purpose != "" {
		entry.Label, entry.Finished = c.Run.Label, metav1.NewTime(now)
		c.put(entry)
	}
}

// Attempt returns the fresh result for a requirement, or the zero value. The operation may start if it is verified.
func (c *Catalog) Attempt(r Requirement, now time.Time) Entry {
	// A later backup for another purpose means that the data may have been replaced.
	e := c.Latest(func(e Entry) bool { return e.Label.Purpose != "" })
	if e.Label.Purpose != r.Purpose || r.Minor != 0 && e.Label.Minor != r.Minor ||
		e.Time.Unix() < r.Since.Unix() || now.Sub(e.Finished.Time) > freshFor {
		return Entry{}
	}
	return e
}

// RequiredDue reports whether a backup must start for a requirement.
func (c *Catalog) RequiredDue(r Requirement, now time.Time) bool {
	e := c.Attempt(r, now)
	return r.Purpose != "" && !e.Verified() && now.Sub(e.Finished.Time) >= requiredRetryInterval
}
