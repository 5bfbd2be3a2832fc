// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"errors"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/backup"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/datastore"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
)

// versionBlocker applies only while a revision can keep running. Without one, nothing could start or be backed up.
func versionBlocker(s *state.State) (reason, message string) {
	if trustedRevision(s) == nil {
		return "", ""
	}
	return backup.VersionBlocker(s)
}

// versionAwaitsRollback reports whether spec.version is for the restored data, and is not rolled out before that.
func versionAwaitsRollback(s *state.State) bool {
	if !s.Backup.Restores.PermitsVersion(s.ControlPlane.Spec.Version) {
		return false
	}
	_, message := versionBlocker(s)
	return message != ""
}

// checkRollbackSpec renders the revision that a rollback will start, because the running one cannot serve as a fallback.
func checkRollbackSpec(s *state.State, p *plan.Plan, store datastore.Datastore) {
	if !versionAwaitsRollback(s) {
		return
	}
	next, err := desiredRevision(s, new(*p), store.Connection())
	if p.RollbackSpecErr = err; err == nil && next.revision == nil {
		p.RollbackSpecErr = errors.New("its keys or its endpoint are unavailable; see its conditions")
	}
}
