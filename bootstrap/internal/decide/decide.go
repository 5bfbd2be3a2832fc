// SPDX-License-Identifier: Apache-2.0

// Package decide selects the next action for a bootstrap config. It performs no I/O and does not modify the state.
//
//	decide.go       the lifecycle of the init lock, the join token and the bootstrap data
//	preflight.go    the checks that must pass before bootstrap data is created
//	join_status.go  the checks that explain why a machine with bootstrap data has not joined
//
// The bootstrap data of a Machine is never updated, because the machine may already have booted with it. The data of a
// MachinePool is updated when its inputs change or its token is rotated.
package decide

import (
	"bytes"
	"errors"
	"slices"
	"time"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/desired"
	"github.com/k0smotron/k0smotron/bootstrap/internal/state"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/jointoken"
)

// PoolTokenTTL is the validity of a MachinePool's join token. The token is rotated at half of this time, so the data that
// an infrastructure provider reads is valid for at least another day.
const PoolTokenTTL = 48 * time.Hour

// Action is the write that a reconcile performs before it updates the status.
type Action string

const (
	// None writes nothing.
	None Action = ""
	// AcquireInitLock creates the init lock for the config's Machine.
	AcquireInitLock Action = "AcquireInitLock"
	// DeleteStaleInitLock deletes an init lock whose holder no longer exists.
	DeleteStaleInitLock Action = "DeleteStaleInitLock"
	// GenerateToken records a new join token in the management cluster.
	GenerateToken Action = "GenerateToken"
	// WriteData activates the join token, if one is needed, and writes the bootstrap data Secret.
	WriteData Action = "WriteData"
	// RefreshToken keeps the join token valid in the workload cluster.
	RefreshToken Action = "RefreshToken"
	// RotateToken deletes the record of a MachinePool's token. The token remains valid for instances that are booting.
	RotateToken Action = "RotateToken"
	// RevokeToken deletes the join token from both clusters.
	RevokeToken Action = "RevokeToken"
)

// CreatesOrDeletes reports whether the action can create or delete an object in the management cluster.
func (a Action) CreatesOrDeletes() bool { return a != None && a != RefreshToken }

// IsPreparatory reports whether the action is an intermediate step toward WriteData. Its write triggers the next reconcile.
func (a Action) IsPreparatory() bool {
	return slices.Contains([]Action{AcquireInitLock, DeleteStaleInitLock, GenerateToken, RotateToken}, a)
}

// Blocker is a reason why a machine cannot boot or join, or why its token cannot be revoked.
type Blocker struct {
	// Condition is the type of the condition that reports the blocker. If it is empty, the blocker only causes a retry.
	Condition string
	// Err is a [conditions.WaitError] if the user or another controller has to act.
	Err error
}

const (
	dataCondition         = bootstrapv1.DataSecretAvailableCondition
	certificatesCondition = bootstrapv1.CertificatesAvailableCondition
	joinableCondition     = bootstrapv1.ControlPlaneJoinableCondition
)

// Decision is the next action and the current blockers.
type Decision struct {
	Action   Action
	Blockers []Blocker
}

// Err joins the errors of the blockers that should be retried with backoff, such as failed reads.
func (d Decision) Err() error {
	var errs []error
	for _, blocker := range d.Blockers {
		if _, ok := errors.AsType[*conditions.WaitError](blocker.Err); !ok {
			errs = append(errs, blocker.Err)
		}
	}
	return errors.Join(errs...)
}

// RequeueAfter returns the time until a blocker or the join status must be checked again. Zero means that watches suffice.
func (d Decision) RequeueAfter(s *state.State) time.Duration {
	remaining, _ := untilJoinTimeout(s)
	after := Earliest(joinPollDelay(s), remaining)
	for _, blocker := range d.Blockers {
		if wait, ok := errors.AsType[*conditions.WaitError](blocker.Err); ok {
			after = Earliest(after, wait.After)
		}
	}
	return after
}

// Earliest returns the shorter of two requeue delays. It ignores a delay that is not positive, and returns zero if neither is.
func Earliest(a, b time.Duration) time.Duration {
	if a > 0 && b > 0 {
		return min(a, b)
	}
	return max(a, b, 0)
}

// Next returns the decision for a config.
func Next(s *state.State) Decision {
	switch {
	case s.PausedBy() != "":
		return Decision{}
	case s.Cluster.Value == nil:
		return Decision{Blockers: checkPrerequisites(s)}
	case s.JoinedOrDeleting():
		d := revokeToken(s)
		d.Blockers = append(d.Blockers, checkJoinStatus(s)...)
		return d
	case s.CheckRecords() != nil:
		return Decision{Blockers: []Blocker{{dataCondition, s.CheckRecords()}}}
	case dataUpToDate(s) && !rotationDue(s):
		return maintainToken(s)
	}
	if blockers := preflight(s); len(blockers) > 0 {
		d := Decision{Blockers: blockers}
		if s.PoolDataHasToken() && s.WorkloadErr == nil {
			d.Action = RefreshToken // New instances continue to boot with the existing data.
		}
		return d
	}
	return Decision{Action: nextCreationStep(s)}
}

// revokeToken revokes a token that is no longer needed. While the workload cluster is unreachable, the revocation is
// retried until the token expires.
func revokeToken(s *state.State) Decision {
	token := s.Token.Value
	if token == nil || s.WorkloadErr != nil && !s.Now.Before(token.Expires) {
		return Decision{}
	}
	if s.WorkloadErr != nil {
		return Decision{Blockers: []Blocker{{Err: s.WorkloadErr}}}
	}
	return Decision{Action: RevokeToken}
}

// maintainToken keeps the token in existing bootstrap data valid. Other failed checks are reported but do not prevent this.
func maintainToken(s *state.State) Decision {
	d := Decision{}
	if err := checkCertificates(s); err != nil {
		d.Blockers = append(d.Blockers, Blocker{certificatesCondition, err})
	}
	if s.Owner.Value.IsPool() {
		if err := checkUserData(s); err != nil {
			d.Blockers = append(d.Blockers, Blocker{dataCondition, err})
		}
	}
	d.Blockers = append(d.Blockers, checkJoinStatus(s)...)
	switch {
	case !s.NeedsToken():
	case s.Token.Err != nil:
		d.Blockers = append(d.Blockers, Blocker{joinableCondition, s.Token.Err})
	case s.Token.Value == nil:
		// A new token would not help, because the machine uses the token in its bootstrap data.
		d.Blockers = append(d.Blockers, Blocker{joinableCondition, conditions.Waiting(bootstrapv1.JoinTokenMissingReason,
			"the join token cannot be extended because Secret "+jointoken.RecordName(s.Config.GetName())+
				" was deleted; if the machine does not join, delete the Machine", 0)})
	case s.WorkloadErr != nil:
		d.Blockers = append(d.Blockers, Blocker{joinableCondition, s.WorkloadErr})
	default:
		d.Action = RefreshToken
	}
	return d
}

// nextCreationStep returns the next action toward bootstrap data. All preflight checks must have passed.
func nextCreationStep(s *state.State) Action {
	switch {
	case s.IsFirstController() && s.InitLock.Value == nil:
		return AcquireInitLock
	case s.IsFirstController() && !s.HoldsInitLock():
		return DeleteStaleInitLock
	case s.NeedsToken() && s.Token.Value == nil:
		return GenerateToken
	case rotationDue(s):
		return RotateToken
	}
	return WriteData
}

// rotationDue reports whether a MachinePool's token must be replaced. A Machine's token is extended instead.
func rotationDue(s *state.State) bool {
	return s.Owner.Value.IsPool() && s.Token.Value != nil && s.Token.Value.Expires.Sub(s.Now) <= PoolTokenTTL/2
}

// dataUpToDate reports whether the bootstrap data exists and needs no update. A MachinePool keeps its existing data while
// new data cannot be rendered.
func dataUpToDate(s *state.State) bool {
	if !s.Owner.Value.IsPool() {
		return s.HasData()
	}
	if !s.PoolDataHasToken() {
		return false
	}
	if !PrerequisitesMet(s) || checkCertificates(s) != nil || s.Inputs.Err != nil {
		return true
	}
	userData, err := desired.UserData(s)
	return err != nil || !s.SpecChanged() && bytes.Equal(userData, s.Secret.Value.Data[desired.UserDataKey])
}
