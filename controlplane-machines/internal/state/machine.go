// SPDX-License-Identifier: Apache-2.0

package state

import (
	"time"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

// Role is the part that a controller plays when it starts. It is fixed in its K0sControllerConfig.
type Role string

const (
	// First starts the cluster.
	First Role = "First"
	// Joining joins it.
	Joining Role = "Joining"
)

// Membership is what a Machine is in etcd.
type Membership string

const (
	// NotMember has not been given the data to join with, or there are no members. The zero value is the same.
	NotMember Membership = "NotMember"
	// NotSeen has been given its data and has no EtcdMember. It may be a learner or a voter: only etcd itself can tell.
	NotSeen Membership = "NotSeen"
	// Voting has an EtcdMember that is Joined.
	Voting Membership = "Voting"
	// Left has an EtcdMember that is Joined no more.
	Left Membership = "Left"
	// Unknown is what cannot be told. It is taken for a voter that does not answer.
	Unknown Membership = "Unknown"
)

// Health is whether a member works: its API server and its etcd, as the lease proves that it renews through both.
type Health string

const (
	// Healthy renews its lease. Everything else, the zero value too, counts as unhealthy.
	Healthy Health = "Healthy"
	// Unhealthy renews it no more.
	Unhealthy Health = "Unhealthy"
	// HealthUnknown is what cannot be told.
	HealthUnknown Health = "Unknown"
)

// Machine is everything that is known about one machine of the control plane, from the first object of its name to the
// last. A member of etcd without a Machine is one with neither parts nor data.
type Machine struct {
	// Name is the name of all its objects, and of its member of etcd.
	Name string
	// Object is the Machine as it was read; nil where there is none.
	Object *clusterv1.Machine
	// Parts tells which objects exist.
	Parts Parts
	// Created is when the Machine was created.
	Created time.Time
	// DeletingSince is when the deletion of the Machine, or of what there is of a half-made one, was requested; zero when
	// it was not.
	DeletingSince time.Time
	// FailureDomain is where it runs; empty without failure domains.
	FailureDomain string
	// DeleteMark tells that a user wants it to go first: the annotation cluster.x-k8s.io/delete-machine.
	DeleteMark bool
	// Condemned is why a MachineHealthCheck wants it replaced; empty when none does.
	Condemned string
	// CondemnedSince is since when.
	CondemnedSince time.Time
	// Replacements is how many Machines in a row did not work before it took their place.
	Replacements int32
	// RemedyMark tells that a user wants it to be remediated first: the annotation cluster.x-k8s.io/remediate-machine.
	RemedyMark bool
	// Outdated is why it differs from what the control plane wants, for people; empty when it does not.
	Outdated []string
	// OutdatedError is why that cannot be told.
	OutdatedError error
	// Role is the role in its config; empty without config.
	Role Role
	// Data is its bootstrap data.
	Data Data
	// Address is where it is, or may become, a member of etcd; empty when it has reported none.
	Address string
	// Kubelet tells that it has a Node, or gets one; Node that it has one; NodeAmiss that Cluster API finds no healthy one.
	Kubelet, Node, NodeAmiss bool

	// Membership is what it is in etcd.
	Membership Membership
	// WasMember tells that it has been seen voting before, HasLeft that it has been seen to leave after that. Both are
	// recorded on the Machine, so that a member whose EtcdMember is lost is not mistaken for one that never joined.
	WasMember, HasLeft bool
	// Health is whether it works, by what was seen in this pass.
	Health Health
	// Serves tells that its k0s renews its lease, which takes a vote in etcd, whatever its EtcdMember says.
	Serves bool
	// Shown is what people are told: a verdict stands for a while when there is no new evidence. HealthMessage says why it
	// does not work.
	Shown         Health
	HealthMessage string
	// Version is the k0s release that runs; zero when it is not known.
	Version k0sversion.Version

	// Leave is how far it has come on its way out.
	Leave Leave
}

// Parts are the objects that a Machine consists of, in the order in which they are created.
type Parts struct {
	Infrastructure bool
	Config         bool
	Machine        bool
}

// Data is the bootstrap data of a Machine.
type Data struct {
	// Written tells that its Secret exists: from then on the controller may join at any time.
	Written bool
	// Consumed is when infrastructure took it: since when the controller should be starting. Zero: not yet.
	Consumed time.Time
}

// Leave is how far a Machine has come on its way out.
type Leave struct {
	// Removed tells that etcd was asked to remove it by its address, which nothing else about it says.
	Removed bool
	// Hook tells that our hook is on the Machine: without it, it is being terminated.
	Hook bool
	// Drained tells that Cluster API has come to the hooks: the Node is drained, or needs no draining.
	Drained bool
	// OtherHooks are the names of hooks of others on it. With ours the machine ends, so they come first.
	OtherHooks []string
	// TokenRevoked is when its join token was revoked; zero when it was not.
	TokenRevoked time.Time
	// Asked tells that its member was asked to leave etcd, Answer what k0s says about that.
	Asked  bool
	Answer string
	// Guarded tells that k0s gives a member that is down five minutes to leave by itself.
	Guarded bool
	// Itself tells that k0s has just stopped for that on the machine, in good order, and is about to remove the member.
	Itself bool
	// Remains are what k0s has written about the controller.
	Remains Remains
}

// Remains are the names of the objects that k0s writes about a controller in the workload cluster, and never removes.
// Empty ones are not there.
type Remains struct{ EtcdMember, ControlNode, Lease string }

// HasArrived tells that nothing of it is awaited any more: k0s ends, and starts again, when its kubelet cannot start.
func (m *Machine) HasArrived() bool { return m.IsVoting() && (m.Node || !m.Kubelet) }

// HalfMade tells that objects of this name exist without their Machine. Nothing of it has ever run: infrastructure and
// bootstrap data are made for Machines alone.
func (m *Machine) HalfMade() bool { return !m.Parts.Machine }

// IsDeleting tells that it is on its way out.
func (m *Machine) IsDeleting() bool { return !m.DeletingSince.IsZero() }

// IsOutdated tells that it differs from what is wanted.
func (m *Machine) IsOutdated() bool { return len(m.Outdated) > 0 }

// IsVoting tells that it is a full member.
func (m *Machine) IsVoting() bool { return m.Membership == Voting }

// IsHealthy tells that it is a full member that works and stays: it was neither asked to leave nor is its machine being
// terminated.
func (m *Machine) IsHealthy() bool {
	return m.IsVoting() && m.Health == Healthy && !m.Leave.Asked && !m.Leave.Removed && (!m.IsDeleting() || m.Leave.Hook)
}

// NeverJoined tells that it was never seen as a member, or has left.
func (m *Machine) NeverJoined() bool {
	switch m.Membership {
	case NotMember, NotSeen, "":
		return !m.WasMember
	case Left:
		return true
	default:
		return false
	}
}

// MayVote tells that etcd may count on its vote, alive or not.
func (m *Machine) MayVote() bool {
	switch m.Membership {
	case Voting, Unknown:
		return true
	case Left:
		return false
	default:
		return !m.HasLeft && (m.WasMember || m.Data.Written)
	}
}
