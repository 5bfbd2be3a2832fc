// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"time"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
)

// Defects are chains with a mistake that has cost a cluster before, by what it did.
func Defects() map[string]Chain {
	return map[string]Chain{
		"ARestartedManagerLetsGo": mistaken("NothingToLeave", func(p *plan, m *state.Machine) *Action {
			if p.Current || !p.Answered.IsZero() {
				return nothingToLeave(p, m)
			}
			return release(m, ReasonNoMembers, "the API has never answered")
		}),
		"SilenceLetsGo": mistaken("NothingToLeave", func(p *plan, m *state.Machine) *Action {
			if p.Current || p.Answered.IsZero() || p.Now.Sub(p.Answered) < 10*time.Minute {
				return nothingToLeave(p, m)
			}
			return release(m, ReasonNoMembers, "the API has not answered for 10 minutes")
		}),
		"SilenceLetsGoWithoutEtcd": mistaken("NothingToLeave", func(p *plan, m *state.Machine) *Action {
			if p.Current || p.Etcd.Managed {
				return nothingToLeave(p, m)
			}
			return release(m, ReasonNoMembers, "the data are not on it")
		}),
		"TheOnlyOneGoes": mistaken("Successor", func(p *plan, m *state.Machine) *Action {
			if p.healthyBeside(m) == 0 {
				return release(m, ReasonNoMembers, "there is no other member that it could leave")
			}
			return successor(p, m)
		}),
		"TheFirstDeletedGoesFirst": mistaken("Requested", func(p *plan, m *state.Machine) *Action {
			for i := range p.Machines {
				if other := &p.Machines[i]; other.IsDeleting() && other.DeletingSince.Before(m.DeletingSince) {
					return hold(m, ReasonWaitingForTurn, other.Name+" was deleted before")
				}
			}
			return requested(p, m)
		}),
		"NoMemberWithoutItsObject": mistaken("NotSeen", func(p *plan, m *state.Machine) *Action {
			if m.Membership == state.NotSeen && p.isOverdue(m) {
				return release(m, ReasonNeverJoined, "it did not become a member in time")
			}
			return notSeen(p, m)
		}),
		"ReplacedWithoutEnd": mistakenly("Remediation", func(p *plan) *Action {
			p.Remediation.Last.Time = time.Time{}
			return remediation(p)
		}),
	}
}

func mistaken(name string, leaves func(*plan, *state.Machine) *Action) Chain {
	return replaced(name, func(check *Check) { check.leaves = leaves })
}

func mistakenly(name string, changes func(*plan) *Action) Chain {
	return replaced(name, func(check *Check) { check.changes = changes })
}

func replaced(name string, change func(*Check)) Chain {
	chain := Checks()
	for i := range chain {
		if chain[i].Name == name {
			change(&chain[i])
			return chain
		}
	}
	panic("no check is named " + name)
}
