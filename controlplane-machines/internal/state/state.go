// SPDX-License-Identifier: Apache-2.0

// Package state makes one picture of a control plane and its cluster from all that a pass has read. Decisions are made from
// it, and conditions tell it. It reads and writes nothing.
//
// # Names
//
// Bootstrap data fixes them: the member of etcd and the ControlNode are called like the Machine. Host names and addresses
// are never compared: they repeat, change and lie.
//
// # Members
//
// k0s adds a member to etcd as a learner, promotes it when it has caught up, and writes its EtcdMember only when its API
// server serves. So a machine that was given its bootstrap data counts as a member until etcd itself says that it is none:
// see [Etcd.Lists].
//
// # What is shown and what is decided on
//
// Verdicts about controllers are shown for a while after the evidence for them has gone, so that conditions do not flap when
// the workload cluster is silent for a moment or the manager is restarted. Nothing is decided on such a verdict.
package state

import (
	"iter"
	"slices"
	"time"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/shared/quorum"
)

// State is the picture that a pass decides from. It has no pointers to anything that changes during the pass.
type State struct {
	// Now is the one time of the pass.
	Now time.Time
	// JoinTimeout is how long a Machine may take from consuming its bootstrap data to being a member.
	JoinTimeout time.Duration
	// Replicas is how many Machines are wanted. Admission refuses even numbers with managed etcd, and 0; the decisions
	// are safe with any number.
	Replicas int
	// Strategy is how outdated Machines are replaced. The zero value is Recreate.
	Strategy Strategy
	// Deletion tells whether the control plane is being deleted.
	Deletion Deletion
	// Initialized is status.initialization.controlPlaneInitialized: the API server has been reachable once. It must be
	// recorded only while a healthy Machine exists that is not being deleted, read live; otherwise a first controller that
	// is being replaced could leave behind a cluster that counts as initialised and has no member.
	Initialized bool
	// Known tells that it is recorded which cluster this is, so that an answer is its own.
	Known bool
	// Certificates tells that all CAs exist.
	Certificates bool
	// Obstacles are why no Machine can be made or replaced: something that it is made from is missing or refused.
	Obstacles []string
	// CertificatesLife is how long the certificates live that k0s issues on a controller when it starts.
	CertificatesLife time.Duration
	// Endpoint tells that the address of the API server is known, as it is baked into what a Machine is made of.
	Endpoint bool
	// FailureDomains are the names of the Cluster's failure domains that control planes may use. None: infrastructure has
	// no failure domains.
	FailureDomains []string
	// Remediation is how Machines that do not work were and may be replaced.
	Remediation Remediation
	// NextMachine is the recorded name of the next Machine. The reconciler clears it when it has seen the Machine, at the
	// latest before it deletes the Machine or lets it go, so that no name is used twice.
	NextMachine string
	// Machines are the Machines of this control plane, oldest first, and then whatever else bears the name of one (see
	// [Machine.HalfMade]).
	Machines []Machine
	// Strays are the members of etcd without a Machine.
	Strays []Machine
	// Current tells that the API of the workload cluster has answered in this pass. Otherwise what is known of members is
	// what was seen last: good to be shown, and nothing is decided on it.
	Current bool
	// Answered is when the API of the workload cluster last answered this manager; zero when it never did.
	Answered time.Time
	// Since is from when on it has answered all the time; zero while it does not.
	Since time.Time
	// LookAgain is when to look again so that verdicts are made and stay current.
	LookAgain time.Duration
	// Etcd is what is known of etcd as a whole.
	Etcd Etcd
}

// Strategy is the order in which outdated Machines are replaced.
type Strategy string

const (
	// Recreate adds a Machine, at most one more than replicas, and then removes an outdated one.
	Recreate Strategy = "Recreate"
	// RecreateDeleteFirst removes an outdated Machine and then adds one, so that there are never more than replicas. It
	// asks for three replicas: with less, etcd would lose its quorum or its data.
	RecreateDeleteFirst Strategy = "RecreateDeleteFirst"
)

// DefaultJoinTimeout is how long a Machine may take to become a member where nothing else is set.
const DefaultJoinTimeout = 15 * time.Minute

// Remediation is the last replacement of a Machine that did not work, and what bounds the next one.
type Remediation struct {
	Last Remedy
	// MaxRetry is how many retries there may be in a row; negative: without a limit.
	MaxRetry int32
	// RetryPeriod is the pause before each of them; negative: one that grows.
	RetryPeriod time.Duration
	// MinHealthyPeriod is how long a replacement must have worked to end the row.
	MinHealthyPeriod time.Duration
}

// Remedy is the replacement of a Machine that did not work. Nothing: there was none.
type Remedy struct {
	Machine string
	Time    time.Time
	// Retries counts the replacements in a row before this one.
	Retries int32
}

// Deletion is the deletion of the control plane itself.
type Deletion struct {
	// Requested tells that the object is being deleted.
	Requested bool
	// Workers counts the other Machines and MachinePools of the Cluster. They are drained and deleted through the API
	// server, which therefore goes last.
	Workers int
}

// Etcd is what is known of etcd as a whole.
type Etcd struct {
	// Managed tells that k0s runs etcd on the Machines. Otherwise the state of the cluster lies elsewhere (kine, external
	// etcd): there are no members, [Voting] means that the controller of the Machine has been seen at work, and quorums do
	// not matter.
	Managed bool
	// List is what etcd itself says about its members, as far as it was asked: learners and members that never served are
	// in it, too.
	List k0snode.MemberList
}

// Listed finds a Machine in etcd's own list, and says at which address. A member that has not started has no name yet. It is that
// of a Machine unless another one has its address, or may have it: a machine can have several, and infrastructure names one.
func (s *State) Listed(m *Machine) (string, bool) {
	for _, peer := range s.Etcd.List.Peers {
		if peer.Name == m.Name || peer.Name == "" && (m.Address == peer.Address || !s.isAnothers(peer, m)) {
			return peer.Address, true
		}
	}
	return "", false
}

// isOurs tells that a Machine is in a list. Whoever is missing in that of another cluster may well be a member of ours.
func (s *State) isOurs(list k0snode.MemberList) bool {
	return slices.ContainsFunc(list.Peers, func(peer k0snode.Peer) bool { return s.exists(peer.Name) })
}

func (s *State) isAnothers(peer k0snode.Peer, m *Machine) bool {
	return slices.ContainsFunc(s.Machines, func(other Machine) bool {
		joins := other.Address == "" && other.Data.Written && !other.IsDeleting()
		return other.Name != m.Name && (other.Address == peer.Address || joins)
	})
}

// aliveFor is how long it counts that a member of etcd has answered.
const aliveFor = 2 * time.Minute

// IsDispensable tells of a Machine whose controller does not work that etcd can do without its member: enough others have just
// answered at their peer addresses, whether their API servers work or not. What nobody could be asked about proves nothing. A
// member that has not started is a learner, which has no vote.
func (s *State) IsDispensable(m *Machine) bool {
	if m.IsHealthy() || m.Serves || s.Now.Sub(s.Etcd.List.Answered) > aliveFor {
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
		if other.Name != m.Name && !s.Etcd.awaits(other) {
			seen++
		}
	}
	return quorum.Votes{Voting: max(listed, seen), Healthy: alive}.HasQuorum()
}

// awaits tells that etcd lists a Machine as a member that has not started.
func (e *Etcd) awaits(m *Machine) bool {
	return m.Address != "" && slices.ContainsFunc(e.List.Peers, func(peer k0snode.Peer) bool {
		return peer.Name == "" && peer.Address == m.Address
	})
}

// HasBegun tells whether this cluster was ever initialised. The record which cluster it is, a Machine that joins, or that is or was a
// member, or a second Machine proves it as well as the status does, and survives that the status is lost (a move, a restore).
func (s *State) HasBegun() bool {
	if s.Initialized || s.Known {
		return true
	}
	machines := 0
	for i := range s.Machines {
		m := &s.Machines[i]
		if m.HalfMade() {
			continue
		}
		if machines++; machines > 1 || m.Role == Joining || m.Membership == Voting || m.WasMember {
			return true
		}
	}
	return false
}

// WasInitialized tells from what survives the loss of the status, by a move or a restore, that it once said so. Machines alone do not
// prove it: they may go, and nothing would tell then that users were given a cluster.
func (s *State) WasInitialized() bool {
	return s.Initialized ||
		s.Known && len(s.Machines) > 1 && slices.ContainsFunc(s.Machines, func(m Machine) bool { return m.WasMember })
}

// IsRecognized tells that a Machine of ours works in the cluster that answers: so it is ours.
func (s *State) IsRecognized() bool {
	return s.Current && slices.ContainsFunc(s.Machines, func(m Machine) bool { return m.IsHealthy() })
}

// afterSilence is how long a Machine has at least to join once the workload cluster answers again: before that it could not.
const afterSilence = 2 * time.Minute

// JoinTimeLeft is how long a Machine may still take to become a member, negative when it is overdue. It is the full time
// until its bootstrap data are consumed.
func (s *State) JoinTimeLeft(m *Machine) time.Duration {
	if m.Data.Consumed.IsZero() {
		return s.JoinTimeout
	}
	return max(s.JoinTimeout-s.Now.Sub(m.Data.Consumed), afterSilence-s.Now.Sub(s.Since))
}

// Machine is the Machine of that name; nil when there is none.
func (s *State) Machine(name string) *Machine {
	for i := range s.Machines {
		if s.Machines[i].Name == name {
			return &s.Machines[i]
		}
	}
	return nil
}

// QuorumWithout counts the members as they will be once the one of that name has left. What is not known counts as a member
// that does not answer. It means nothing where etcd is not managed.
func (s *State) QuorumWithout(name string) quorum.Votes {
	var votes quorum.Votes
	for m := range s.Members() {
		if m.Name == name {
			continue
		}
		votes.Voting++
		if m.IsHealthy() || m.Membership == NotSeen && m.Serves {
			votes.Healthy++
		}
	}
	return votes
}

// Members are all that etcd may count on, with a Machine or without one.
func (s *State) Members() iter.Seq[*Machine] {
	return func(yield func(*Machine) bool) {
		for _, list := range [][]Machine{s.Machines, s.Strays} {
			for i := range list {
				if list[i].MayVote() && !yield(&list[i]) {
					return
				}
			}
		}
	}
}
