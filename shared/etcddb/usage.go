// SPDX-License-Identifier: Apache-2.0

// Package etcddb evaluates the size of an etcd database. It performs no I/O.
package etcddb

import (
	"github.com/k0smotron/k0smotron/shared/record"
)

// Image is the default etcd image. Its version matches the etcd in k0s 1.35 and 1.36.
const Image = "quay.io/coreos/etcd:v3.6.14"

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

// Maintenance is the result of a Job that measures and defragments the members.
type Maintenance struct {
	// Usage belongs to the member with the largest file. It is zero if no member responded.
	Usage Usage `json:"usage,omitzero"`
	// Defragmented lists the Nodes whose member was defragmented.
	Defragmented []string `json:"defragmented,omitempty"`
	// Alarm is AlarmNoSpace, AlarmCorrupt or empty.
	Alarm string `json:"alarm,omitempty"`
	// Problem describes a failure.
	Problem string `json:"problem,omitempty"`
}

// MaintenanceFormat returns the format of the termination message.
func MaintenanceFormat() record.Format[Maintenance] {
	return record.Format[Maintenance]{Key: "maintenance", Version: 1}
}
