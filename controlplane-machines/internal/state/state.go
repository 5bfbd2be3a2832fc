// SPDX-License-Identifier: Apache-2.0

// Package state builds a snapshot of a control plane from the objects that one reconcile has read. The decide and
// report packages use the snapshot. This package performs no I/O.
//
// # Names
//
// The bootstrap data gives the etcd member and the ControlNode the name of the Machine, and objects are matched by
// that name. Hostnames and addresses are unreliable, because they can change or be reused.
//
// # Members
//
// k0s adds an etcd member as a learner and promotes it when it has caught up, but creates the EtcdMember only once the
// API server is running. A Machine with bootstrap data therefore counts as a member until etcd's member list shows
// otherwise. See [State.FindPeer].
//
// # Observed and reported health
//
// Conditions keep the last known health for a grace period, so that they do not flap during a short outage or a
// manager restart. Decisions use only the health observed in the current reconcile.
package state

import (
	"iter"
	"slices"
	"time"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
	"github.com/k0smotron/k0smotron/shared/quorum"
)

// State is the snapshot from which one reconcile makes its decision.
type State struct {
	// Now is the time at which the reconcile started.
	Now time.Time
	// JoinTimeout is how long a Machine may take from consuming its bootstrap data to being a member.
	JoinTimeout time.Duration
	// Replicas is the desired number of Machines. Admission rejects 0, and even numbers with managed etcd, but decisions
	// are safe for any value.
	Replicas int
	// Strategy is how outdated Machines are replaced. The zero value is Recreate.
	Strategy Strategy
	// Deletion describes the deletion of the control plane.
	Deletion Deletion
	// Initialized is status.initialization.controlPlaneInitialized. The controller sets it only after a live read shows a
	// healthy Machine that is not being deleted. Otherwise, replacing the first controller could leave an initialized
	// cluster without members.
	Initialized bool
	// HasClusterUID is true once the cluster UID is recorded, so that responses from other clusters are rejected.
	HasClusterUID bool
	// Restored is true if the control plane or a Machine comes from a backup or a move.
	Restored bool
	// DesiredVersion is spec.version, or zero if that is malformed.
	DesiredVersion k0sversion.Version
	// VersionSkew is the reason why spec.version cannot be rolled out, or "".
	VersionSkew string
	// UpgradeBlocker is set while a minor upgrade is waiting for its backup.
	UpgradeBlocker string
	// HasCertificates is true if all CAs exist and are valid.
	HasCertificates bool
	// Blockers are the reasons why no Machine can be created or replaced, such as a missing template.
	Blockers []string
	// ComponentFailure is set if the scheduler or the controller manager is not running.
	ComponentFailure string
	// CertificateValidity is the validity period of the certificates that k0s issues at startup.
	CertificateValidity time.Duration
	// HasEndpoint is true if the Cluster has a control plane endpoint.
	HasEndpoint bool
	// FailureDomains lists the failure domains that are suitable for control planes. It may be empty.
	FailureDomains []string
	// Remediation contains the last remediation and the retry limits.
	Remediation Remediation
	// NextMachine is the name reserved for the next Machine. The controller clears it once the Machine exists, and always
	// before deleting that Machine, so that no name is used twice.
	NextMachine string
	// Machines lists the Machines, oldest first, followed by partially created machines (see [Machine.IsPartial]).
	Machines []Machine
	// OrphanedMembers are the etcd members that have no Machine.
	OrphanedMembers []Machine
	// Unclaimed lists the objects whose Machine is missing, by name.
	Unclaimed []Unclaimed
	// SurplusLeases is the number of controllers that are running without a Machine. It is set only with external
	// storage, which has no EtcdMembers. SurplusLeasesPending is true while the number may be too low.
	SurplusLeases        int
	SurplusLeasesPending bool
	// Reachable is true if the workload cluster responded in this reconcile. If it is false, member information is stale
	// and is used for reporting only.
	Reachable bool
	// LastReachable is when the workload cluster last responded to this manager, or zero.
	LastReachable time.Time
	// ReachableSince is when the last outage ended. It is zero while the workload cluster is unreachable.
	ReachableSince time.Time
	// RequeueAfter is the delay until the leases must be checked again.
	RequeueAfter time.Duration
	// Etcd is the state of the etcd cluster.
	Etcd Etcd
	// Updates contains the inputs of in-place updates.
	Updates Updates
}

// Strategy is how outdated Machines are updated.
type Strategy string

const (
	// Recreate adds a Machine, at most one more than replicas, and then removes an outdated one.
	Recreate Strategy = "Recreate"
	// RecreateDeleteFirst deletes an outdated Machine before creating its replacement. It requires three replicas, because
	// a smaller etcd cluster would lose quorum or data.
	RecreateDeleteFirst Strategy = "RecreateDeleteFirst"
	// InPlace updates k0s on the existing Machines. Other changes replace Machines as Recreate does.
	InPlace Strategy = "InPlace"
)

// DefaultJoinTimeout is the default time limit for a Machine to become a member.
const DefaultJoinTimeout = 15 * time.Minute

// Remediation contains the last remediation and the retry limits.
type Remediation struct {
	Last records.Remediation
	// MaxRetry is the maximum number of consecutive retries. A negative value means unlimited.
	MaxRetry int32
	// RetryPeriod is the delay before each retry. A negative value selects exponential backoff.
	RetryPeriod time.Duration
	// MinHealthyPeriod is how long a replacement must be healthy to reset the retry count.
	MinHealthyPeriod time.Duration
}

// Deletion is the deletion of the control plane itself.
type Deletion struct {
	// Requested is true if the K0sControlPlane is being deleted.
	Requested bool
	// Workers is the number of worker Machines or MachinePools. Draining them requires the API server, so the control
	// plane is deleted last.
	Workers int
}

// Etcd is the state of the etcd cluster.
type Etcd struct {
	// Managed is true if k0s runs etcd on the Machines. With kine or an external etcd, quorum does not apply and [Voting]
	// means that the controller has been observed running.
	Managed bool
	// List is etcd's member list from the last request. It includes members that have no EtcdMember, such as learners.
	List k0snode.MemberList
}

// FindPeer looks up a Machine in etcd's member list and returns its peer address. A member that has not started has no
// name. It is attributed to m unless it may belong to another Machine, because a machine can have addresses that its
// infrastructure does not report.
func (s *State) FindPeer(m *Machine) (string, bool) {
	for _, peer := range s.Etcd.List.Peers {
		if peer.Name == m.Name || peer.Name == "" && (m.Address == peer.Address || !s.belongsToOtherMachine(peer, m)) {
			return peer.Address, true
		}
	}
	return "", false
}

// listsOwnMachine reports whether the list contains a Machine of this control plane. If not, it may come from a
// different cluster and must not be used to rule out membership.
func (s *State) listsOwnMachine(list k0snode.MemberList) bool {
	return slices.ContainsFunc(list.Peers, func(peer k0snode.Peer) bool { return s.exists(peer.Name) })
}

func (s *State) belongsToOtherMachine(peer k0snode.Peer, m *Machine) bool {
	return slices.ContainsFunc(s.Machines, func(other Machine) bool {
		joins := other.Address == "" && other.Bootstrap.Written && !other.IsDeleting()
		return other.Name != m.Name && (other.Address == peer.Address || joins)
	})
}

// memberListMaxAge is how long the liveness information in a member list is trusted.
const memberListMaxAge = 2 * time.Minute

// IsDispensable reports whether m is unhealthy and etcd keeps quorum without it, according to a recent member list.
// Other members count as alive if they responded at their peer address, even if their API server is down. Members that
// have not started are learners and have no vote.
func (s *State) IsDispensable(m *Machine) bool {
	if m.IsHealthy() || m.RenewsLease || s.Now.Sub(s.Etcd.List.AsOf) > memberListMaxAge {
		return false
	}
	listed, alive := 0, 0
	for _, peer := range s.Etcd.List.Peers {
		if peer.Name == m.Name || peer.Name == "" {
			continue
		}
		listed++
		if peer.Alive {
			alive++
		}
	}
	seen := 0
	for other := range s.Members() {
		if other.Name != m.Name && !s.Etcd.isUnstartedMember(other) {
			seen++
		}
	}
	return quorum.Votes{Voting: max(listed, seen), Healthy: alive}.HasQuorum()
}

// isUnstartedMember reports whether etcd lists the Machine as a member that has not started.
func (e *Etcd) isUnstartedMember(m *Machine) bool {
	return m.Address != "" && slices.ContainsFunc(e.List.Peers, func(peer k0snode.Peer) bool {
		return peer.Name == "" && peer.Address == m.Address
	})
}

// MayBeInitialized reports whether there is any sign that the cluster was initialized. The status is lost in a move or
// restore, so a recorded cluster UID, a joining Machine, a current or former member and a second Machine also count.
// So does a restore itself, because the cluster may have been initialized after the backup.
func (s *State) MayBeInitialized() bool {
	if s.Initialized || s.HasClusterUID || s.Restored {
		return true
	}
	machines := 0
	for i := range s.Machines {
		m := &s.Machines[i]
		if m.IsPartial() {
			continue
		}
		if machines++; machines > 1 || m.Role == Joining || m.Membership == Voting || m.WasMember {
			return true
		}
	}
	return false
}

// WasInitialized reports whether the status has certainly reported the cluster as initialized, even if a move or
// restore has since cleared it. Machines alone are not sufficient: they can be deleted, so the cluster UID must be
// recorded as well.
func (s *State) WasInitialized() bool {
	return s.Initialized ||
		s.HasClusterUID && len(s.Machines) > 1 && slices.ContainsFunc(s.Machines, func(m Machine) bool { return m.WasMember })
}

// IsIdentityConfirmed reports whether a Machine of this control plane is a healthy member of the responding cluster.
func (s *State) IsIdentityConfirmed() bool {
	return s.Reachable && slices.ContainsFunc(s.Machines, func(m Machine) bool { return m.IsHealthy() })
}

// outageGracePeriod is the minimum time that a Machine gets to join after an outage of the workload cluster.
const outageGracePeriod = 2 * time.Minute

// JoinTimeLeft returns the time left for a Machine to become a member, or a negative value if it is overdue. The
// timeout starts when the bootstrap data is consumed.
func (s *State) JoinTimeLeft(m *Machine) time.Duration {
	if m.Bootstrap.ConsumedAt.IsZero() {
		return s.JoinTimeout
	}
	return max(s.JoinTimeout-s.Now.Sub(m.Bootstrap.ConsumedAt), outageGracePeriod-s.Now.Sub(s.ReachableSince))
}

// Machine returns the machine with the given name, or nil.
func (s *State) Machine(name string) *Machine {
	for i := range s.Machines {
		if s.Machines[i].Name == name {
			return &s.Machines[i]
		}
	}
	return nil
}

// QuorumWithout counts the votes that remain after the named member leaves. Members in an unknown state count as
// unhealthy voters. The result is meaningful only for managed etcd.
func (s *State) QuorumWithout(name string) quorum.Votes {
	var votes quorum.Votes
	for m := range s.Members() {
		if m.Name == name {
			continue
		}
		votes.Voting++
		if m.IsStable() || m.Membership == Unregistered && m.RenewsLease && !m.MayRestart() {
			votes.Healthy++
		}
	}
	return votes
}

// Members iterates over all possible voters, including orphaned members.
func (s *State) Members() iter.Seq[*Machine] {
	return func(yield func(*Machine) bool) {
		for _, list := range [][]Machine{s.Machines, s.OrphanedMembers} {
			for i := range list {
				if list[i].MayVote() && !yield(&list[i]) {
					return
				}
			}
		}
	}
}
