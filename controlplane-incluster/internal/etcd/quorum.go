// SPDX-License-Identifier: Apache-2.0

package etcd

import (
	"slices"

	"github.com/k0smotron/k0smotron/shared/quorum"
)

// Quorum counts the voting members and those among them that are healthy. Membership changes, restores, moves and
// conditions all use this calculation.
//
// If the member list is available, it determines the voters. Otherwise every member that exists is assumed to vote,
// unless a quorum recovery has dropped it. A stopped member is dropped once the survivor forces a new cluster.
func (c *Cluster) Quorum() quorum.Votes {
	forced := slices.ContainsFunc(c.Members, func(m MemberState) bool { return m.Exists && m.ForceNewCluster })
	var votes quorum.Votes
	for i := range c.Members {
		m := &c.Members[i]
		dropped := m.Abandoned || m.Stopped && forced
		if c.Listed && m.isVoter() || !c.Listed && m.Exists && !dropped {
			votes.Voting++
			if m.Healthy {
				votes.Healthy++
			}
		}
	}
	return votes
}

// quorumWithout returns the quorum after the removal of a member.
func (c *Cluster) quorumWithout(removed *MemberState) quorum.Votes {
	others := slices.DeleteFunc(slices.Clone(c.Members), func(m MemberState) bool { return m.Ordinal == removed.Ordinal })
	return (&Cluster{Listed: c.Listed, Members: others}).Quorum()
}

// quorumIgnoringList returns the quorum for a caller that suspects the member list to be outdated.
func (c *Cluster) quorumIgnoringList() quorum.Votes { return (&Cluster{Members: c.Members}).Quorum() }
