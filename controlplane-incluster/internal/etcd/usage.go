// SPDX-License-Identifier: Apache-2.0

package etcd

import "slices"

// Usage is the disk usage of a member's database, in bytes.
type Usage struct {
	// File is the size of the database file. Only defragmentation shrinks it.
	File int64 `json:"file"`
	// InUse is the part of the file that contains data. etcd reuses the remainder but does not release it.
	InUse int64 `json:"inUse"`
	// Quota is the file size at which etcd starts to reject writes.
	Quota int64 `json:"quota"`
}

// Fragmented reports whether defragmentation is worth blocking the member for a few seconds: it would either halve a
// large file or keep the file from reaching the quota.
func (u Usage) Fragmented() bool {
	const small = 100 << 20
	free := u.File - u.InUse
	return (u.File > small && free > u.File/2) || (u.File > u.Quota/10*8 && free > u.Quota/10)
}

// HasFreeSpace reports whether the file is far enough below the quota to clear a NOSPACE alarm.
func (u Usage) HasFreeSpace() bool { return u.File < u.Quota/10*9 }

// FullPercent returns the warning threshold that the database has reached: 90, 80 or 0 (percent of the quota). before is
// the previous result. To prevent flapping, a threshold is cleared only when usage drops 5 points below it.
func (u Usage) FullPercent(before int) int {
	percent := int(u.InUse / max(u.Quota/100, 1))
	for _, level := range []int{90, 80} {
		if percent >= level || (before >= level && percent >= level-5) {
			return level
		}
	}
	return 0
}

// etcd alarms.
const (
	// AlarmNoSpace is raised when the database reaches its quota. etcd then accepts only reads and deletions.
	AlarmNoSpace = "NOSPACE"
	// AlarmCorrupt is raised when a member's data is corrupted. etcd then rejects all requests.
	AlarmCorrupt = "CORRUPT"
)

// Report is the database and membership status that a member's sidecar serves. The zero value means unknown.
type Report struct {
	// Alarm is AlarmNoSpace, AlarmCorrupt or empty.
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
