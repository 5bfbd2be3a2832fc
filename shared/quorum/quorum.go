// SPDX-License-Identifier: Apache-2.0

// Package quorum is the arithmetic of etcd for all who add and remove its members.
package quorum

// Votes are the members of an etcd that vote, and those of them that are known to work.
type Votes struct{ Voting, Healthy int }

// Hold tells that more than half of the votes are given: only then etcd takes a write, and changes its members.
func (v Votes) HasQuorum() bool { return v.Healthy >= v.Needed() }

// Needed is how many votes a write takes.
func (v Votes) Needed() int { return v.Voting/2 + 1 }

// Spare is how many members may fail; negative where there is none.
func (v Votes) FaultTolerance() int { return v.Voting - v.Needed() }
