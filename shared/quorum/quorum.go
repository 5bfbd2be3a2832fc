// SPDX-License-Identifier: Apache-2.0

// Package quorum calculates etcd quorum for both control plane providers.
package quorum

// Votes counts the voting members of an etcd cluster, and how many of them are known to be healthy.
type Votes struct{ Voting, Healthy int }

// HasQuorum reports whether more than half of the voting members are healthy. etcd requires quorum for writes and
// membership changes.
func (v Votes) HasQuorum() bool { return v.Healthy >= v.Needed() }

// Needed returns the number of healthy members required for quorum.
func (v Votes) Needed() int { return v.Voting/2 + 1 }

// FaultTolerance returns how many of the voting members can fail without losing quorum, or -1 if there are no members.
func (v Votes) FaultTolerance() int { return v.Voting - v.Needed() }
