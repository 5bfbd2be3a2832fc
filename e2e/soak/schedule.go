// SPDX-License-Identifier: Apache-2.0

package soak

import (
	"math/rand/v2"
	"time"
)

// Kind is a type of fault.
type Kind string

// Fault types.
const (
	// Drain drains a node, and uncordons it after the fault's duration.
	Drain Kind = "Drain"
	// PowerCut powers a node off without closing its connections.
	PowerCut Kind = "PowerCut"
	// Partition separates a node from its peers, while clients and managers still reach it.
	Partition Kind = "Partition"
	// Isolation drops all traffic of a node.
	Isolation Kind = "Isolation"
	// VolumeLoss erases the data of one etcd member.
	VolumeLoss Kind = "VolumeLoss"
	// ManagerKill kills the control plane provider's manager.
	ManagerKill Kind = "ManagerKill"
	// Rollout replaces all pods or Machines.
	Rollout Kind = "Rollout"
	// Backup takes a backup.
	Backup Kind = "Backup"
)

// Fault is an entry of the schedule.
type Fault struct {
	Kind Kind
	// Start is relative to the start of the round.
	Start time.Duration
	// Duration is the time until the fault is reverted, if its kind can be reverted.
	Duration time.Duration
	// Target selects a node or member, modulo the number of candidates.
	Target int
}

// Round returns one fault of each kind, sorted by start. Faults overlap and can interrupt quorum. Only VolumeLoss
// destroys data, so a majority of the data survives if each round starts with three healthy members.
func Round(seed, number uint64) []Fault {
	random := rand.New(rand.NewPCG(seed, number)) //nolint:gosec // The schedule must be reproducible.
	seconds := func(low, high int) time.Duration { return time.Duration(low+random.IntN(high-low+1)) * time.Second }
	kinds := []Kind{Drain, PowerCut, Partition, Isolation, VolumeLoss, ManagerKill, Rollout, Backup}
	faults := make([]Fault, 0, len(kinds))
	var start time.Duration
	for _, i := range random.Perm(len(kinds)) {
		start += seconds(10, 50)
		// The durations lie on both sides of the minute after which Kubernetes evicts pods from an unreachable node.
		faults = append(faults, Fault{Kind: kinds[i], Start: start, Duration: seconds(20, 90), Target: random.IntN(60)})
	}
	return faults
}
