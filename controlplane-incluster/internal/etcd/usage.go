// SPDX-License-Identifier: Apache-2.0

package etcd

import "slices"

// Usage is how much room the database of a member takes, in bytes.
type Usage struct {
	// File is the size of its file. It only shrinks when it is defragmented, and etcd takes no writes when it reaches Quota.
	File int64
	// InUse is how much of the file holds data. The rest is used again, but not given back.
	InUse int64
	// Quota is the largest size of the file.
	Quota int64
}

// Fragmented tells whether a defragmentation pays, for which the member stands still for some seconds: it halves a file that
// is worth it, or keeps one from reaching the quota.
func (u Usage) Fragmented() bool {
	const small = 100 << 20
	free := u.File - u.InUse
	return (u.File > small && free > u.File/2) || (u.File > u.Quota/10*8 && free > u.Quota/10)
}

// HasRoom tells whether a member that takes no writes any more may take them again, and will for a while.
func (u Usage) HasFreeSpace() bool { return u.File < u.Quota/10*9 }

// Full is how full the database is: 90 or 80 percent, or 0 when that is nobody's concern. before is the last answer: it only
// goes down when 5 percent are free again, or a database at a limit would be told up and down all the time.
func (u Usage) FullPercent(before int) int {
	percent := int(u.InUse / max(u.Quota/100, 1))
	for _, level := range []int{90, 80} {
		if percent >= level || (before >= level && percent >= level-5) {
			return level
		}
	}
	return 0
}

// Alarms of etcd.
const (
	// AlarmNoSpace is raised when the database has reached its quota. Only deletions are taken.
	AlarmNoSpace = "NOSPACE"
	// AlarmCorrupt is raised when the data of a member is damaged. Nothing is served.
	AlarmCorrupt = "CORRUPT"
)

// Report is what there is to tell about the database of a member. It is empty when all is well, or nothing is known.
type Report struct {
	// Alarm is one of the alarms above.
	Alarm string `json:"alarm,omitempty"`
	// Full is as in [Usage.Full].
	FullPercent int `json:"full,omitempty"`
	// Members are those that etcd lists. None: it has no quorum, or could not be asked.
	Members []Member `json:"members,omitempty"`
	// Index is how far the log of a member goes that has no quorum.
	Index uint64 `json:"index,omitempty"`
	// Newest is where the member answers whose log goes furthest, when there is no quorum. Nobody sends it.
	Newest string `json:"-"`
}

// Changing tells that a member is on its way in.
func (r Report) HasLearner() bool {
	return slices.ContainsFunc(r.Members, func(m Member) bool { return m.Learner })
}
