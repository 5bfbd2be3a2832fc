// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"time"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
)

// Defects returns chains that each reintroduce a past bug, keyed by a description of the bug.
func Defects() map[string]Chain {
	return map[string]Chain{
		"ReleasesAfterManagerRestart": withDeletionCheck("NonMember", func(p *plan, m *state.Machine) *Action {
			if p.Reachable || !p.LastReachable.IsZero() {
				return releaseNonMember(p, m)
			}
			return release(m, ReasonNoMembers, "the API was never reachable")
		}),
		"ReleasesWhileUnreachable": withDeletionCheck("NonMember", func(p *plan, m *state.Machine) *Action {
			if p.Reachable || p.LastReachable.IsZero() || p.Now.Sub(p.LastReachable) < 10*time.Minute {
				return releaseNonMember(p, m)
			}
			return release(m, ReasonNoMembers, "the API has been unreachable for 10 minutes")
		}),
		"ReleasesWhileUnreachableWithoutEtcd": withDeletionCheck("NonMember", func(p *plan, m *state.Machine) *Action {
			if p.Reachable || p.Etcd.Managed {
				return releaseNonMember(p, m)
			}
			return release(m, ReasonNoMembers, "the machine stores no data")
		}),
		"ReleasesLastMember": withDeletionCheck("Replacement", func(p *plan, m *state.Machine) *Action {
			if p.countOtherHealthy(m) == 0 {
				return release(m, ReasonNoMembers, "it is the only member")
			}
			return requireReplacement(p, m)
		}),
		"RemovesInDeletionOrder": withDeletionCheck("LeaveInProgress", func(p *plan, m *state.Machine) *Action {
			for i := range p.Machines {
				if other := &p.Machines[i]; other.IsDeleting() && other.DeletingSince.Before(m.DeletingSince) {
					return blockDeletion(m, ReasonWaitingForOtherMember, other.Name+" was deleted before")
				}
			}
			return waitForLeave(p, m)
		}),
		"IgnoresUnregisteredMember": withDeletionCheck("Unregistered", func(p *plan, m *state.Machine) *Action {
			if m.Membership == state.Unregistered && p.isOverdue(m) {
				return release(m, ReasonNeverJoined, "it did not become a member in time")
			}
			return resolveUnregistered(p, m)
		}),
		"TrustsBackupFromBeforeInitialization": withCheck("Certificates", func(p *plan) *Action {
			p.Restored = false
			return requireCertificates(p)
		}),
		"DeletesRestoredInfrastructure": withCheck("PartiallyCreated", func(p *plan) *Action {
			if len(p.Unclaimed) > 0 {
				return deleteAction(p.Unclaimed[0].Name, ReasonPartiallyCreated, "it has no Machine")
			}
			return deletePartial(p)
		}),
		"RetriesWithoutBackoff": withCheck("Remediation", func(p *plan) *Action {
			p.Remediation.Last.Time = time.Time{}
			return remediate(p)
		}),
	}
}

// WithoutCancellation returns a chain that never cancels an in-place update.
func WithoutCancellation() Chain {
	return withCheck("UpdateProgress", func(p *plan) *Action {
		if action := advanceUpdates(p); action != nil && action.Reason != ReasonUpdateCanceled {
			return action
		}
		return nil
	})
}

func withDeletionCheck(name string, forDeleted func(*plan, *state.Machine) *Action) Chain {
	return replaceCheck(name, func(check *Check) { check.forDeleted = forDeleted })
}

func withCheck(name string, run func(*plan) *Action) Chain {
	return replaceCheck(name, func(check *Check) { check.run = run })
}

func replaceCheck(name string, change func(*Check)) Chain {
	chain := Checks()
	for i := range chain {
		if chain[i].Name == name {
			change(&chain[i])
			return chain
		}
	}
	panic("no check is named " + name)
}
