// SPDX-License-Identifier: Apache-2.0

package etcd

import (
	"slices"

	"github.com/k0smotron/k0smotron/shared/etcddb"
)

// Usage is the disk usage of a member's database.
type Usage = etcddb.Usage

// Report is the database and membership status that a member's sidecar serves. The zero value means unknown.
type Report struct {
	// Alarm is etcddb.AlarmNoSpace, etcddb.AlarmCorrupt or empty.
	Alarm string `json:"alarm,omitempty"`
	// FullPercent is the result of [Usage.FullPercent].
	FullPercent int `json:"full,omitempty"`
	// Usage changes with every write, so the manager exports it as metrics and omits it from probe results.
	Usage Usage `json:"usage,omitzero"`
	// Members is etcd's member list. It is empty if etcd has no quorum or is unreachable.
	Members []Member `json:"members,omitempty"`
	// Index is the member's Raft index. It is set only if etcd has no quorum.
	Index uint64 `json:"index,omitempty"`
	// Newest is the address of the member with the highest Raft index if etcd has no quorum. The manager computes it.
	Newest string `json:"-"`
}

// HasLearner reports whether a member is still joining.
func (r Report) HasLearner() bool {
	return slices.ContainsFunc(r.Members, func(m Member) bool { return m.Learner })
}
