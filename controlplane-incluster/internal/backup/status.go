// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"time"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	backupv1 "github.com/k0smotron/k0smotron/shared/backup/api"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/runs"
	"github.com/k0smotron/k0smotron/shared/conditions"
)

// Kind is the kind of backup requests.
const Kind = "K0smotronBackup"

func summary(s *state.State) *runs.Summary {
	r := catalog.Report{Catalog: s.Backup.Catalog, Now: s.Now, Kind: Kind}
	if s.Cluster != nil {
		r.Blocker, r.Paused, r.Stopped = blocker(s), len(s.Cluster.PauseCauses) > 0, s.ScaledToZero()
	}
	return &runs.Summary{Report: r, Settings: s.ControlPlane.Spec.Backup, CatalogErr: s.Backup.CatalogErr}
}

// Status returns status.backup.
func Status(s *state.State) backupv1.BackupStatus { return summary(s).Status() }

// RecheckAfter returns the delay after which BackedUp can change without a change to any object, or 0.
func RecheckAfter(s *state.State) time.Duration { return summary(s).RecheckAfter() }

// BackedUp evaluates the BackedUp condition. It also accepts the partial state of a paused control plane.
func BackedUp(s *state.State) conditions.Result { return summary(s).BackedUp() }
