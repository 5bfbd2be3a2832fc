// SPDX-License-Identifier: Apache-2.0

package state

import (
	"time"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

// Role specifies whether a controller initializes or joins the cluster. It is immutable in the K0sControllerConfig.
type Role string

const (
	// First initializes the cluster.
	First Role = "First"
	// Joining joins an existing cluster.
	Joining Role = "Joining"
	// Restoring starts the cluster from a snapshot.
	Restoring Role = "Restoring"
)

// Membership is the etcd membership status of a Machine.
type Membership string

const (
	// NotMember means that the Machine has no bootstrap data and cannot have joined. The zero value is equivalent.
	NotMember Membership = "NotMember"
	// Unregistered means that the Machine has bootstrap data but no joined EtcdMember. It may still be a learner or a
	// voter, which only etcd's member list shows.
	Unregistered Membership = "Unregistered"
	// Voting means that the Joined condition of the EtcdMember is True.
	Voting Membership = "Voting"
	// Left means that the Joined condition of the EtcdMember is False.
	Left Membership = "Left"
	// Unknown means that the membership cannot be determined. The Machine counts as an unhealthy voter.
	Unknown Membership = "Unknown"
)

// Health is the health of a controller, including its API server and etcd member, as derived from its lease.
type Health string

const (
	// Healthy means that the lease is being renewed. No other value counts toward quorum.
	Healthy Health = "Healthy"
	// Unhealthy means that the lease is no longer being renewed.
	Unhealthy Health = "Unhealthy"
	// HealthUnknown means that the health cannot be determined.
	HealthUnknown Health = "Unknown"
)

// Machine is the observed state of one control plane machine. It also represents partially created machines, and
// orphaned etcd members, for which Parts and Bootstrap are empty.
type Machine struct {
	// Name is shared by the Machine, its config, its infrastructure machine and its etcd member.
	Name string
	// Object is the Cluster API Machine, or nil if it does not exist.
	Object *clusterv1.Machine
	// Parts records which objects exist.
	Parts Parts
	// Created is when the Machine was created.
	Created time.Time
	// DeletingSince is the deletion timestamp. It is zero if the machine is not being deleted.
	DeletingSince time.Time
	// FailureDomain is empty if the infrastructure has no failure domains.
	FailureDomain string
	// HasDeleteAnnotation is true if the Machine has the annotation cluster.x-k8s.io/delete-machine.
	HasDeleteAnnotation bool
	// HealthCheckFailure is the reason why a MachineHealthCheck requests remediation. It is empty if none does.
	HealthCheckFailure string
	// HealthCheckFailedAt is when the health check started to fail.
	HealthCheckFailedAt time.Time
	// Replacements is the number of consecutive remediations that led to the creation of this Machine.
	Replacements int32
	// HasRemediateAnnotation is true if the Machine has the annotation cluster.x-k8s.io/remediate-machine.
	HasRemediateAnnotation bool
	// Outdated describes the differences from the spec. It is empty if the Machine is up to date.
	Outdated []string
	// InPlace is true if the Machine is outdated and is updated in place. ReplacementReason is why an outdated Machine
	// is replaced although the strategy is InPlace.
	InPlace           bool
	ReplacementReason string
	// OutdatedError is set if the Machine could not be compared with the spec.
	OutdatedError error
	// Role is the role in the config. It is empty if there is no config.
	Role Role
	// Bootstrap is the state of the bootstrap data.
	Bootstrap BootstrapData
	// Address is the actual or expected etcd peer address. It is empty if none is reported.
	Address string
	// RunsKubelet is true if the Machine has or will have a Node. HasNode is true once the Node exists. NodeUnhealthy is
	// true if the Machine has a NodeHealthy condition that is not True.
	RunsKubelet, HasNode, NodeUnhealthy bool

	// Membership is the etcd membership status.
	Membership Membership
	// UnverifiedSince is set for an orphaned member that must be looked up in a member list from that time or later.
	UnverifiedSince time.Time
	// WasMember and HasLeft are true if the Machine was last observed as a voter, or as having left etcd. They are stored
	// in an annotation, so that a member whose EtcdMember is deleted is not mistaken for one that never joined.
	WasMember, HasLeft bool
	// Health is the health observed in this reconcile. Decisions use this value.
	Health Health
	// RenewsLease is true if the controller renews its lease. That implies a vote in etcd, even without an EtcdMember.
	RenewsLease bool
	// ReportedHealth is the health shown in conditions. It keeps its last value for a grace period while Health cannot be
	// observed. HealthMessage explains any value other than Healthy.
	ReportedHealth Health
	HealthMessage  string
	// Version is the running k0s version. It is zero if unknown.
	Version k0sversion.Version

	// Leave is the progress of the removal from etcd.
	Leave LeaveProgress
	// Update is the progress of the in-place update.
	Update Update
}

// Parts are the objects that a Machine consists of, in the order in which they are created.
type Parts struct {
	Infrastructure bool
	Config         bool
	Machine        bool
}

// BootstrapData is the state of the bootstrap data of a Machine.
type BootstrapData struct {
	// Written is true once the data Secret exists. From then on, the controller may join at any time.
	Written bool
	// ConsumedAt is when the infrastructure was provisioned with the data. It is zero until then.
	ConsumedAt time.Time
}

// LeaveProgress tracks the removal of a Machine from etcd.
type LeaveProgress struct {
	// RequestedByAddress is true if the removal was requested by peer address instead of through the EtcdMember.
	RequestedByAddress bool
	// HasHook is true if this provider's pre-terminate hook is set. Without it, a deleted Machine is terminated.
	HasHook bool
	// Drained is true once Cluster API has drained the Node, if necessary, and waits for pre-terminate hooks.
	Drained bool
	// OtherHooks lists the pre-terminate hooks of other controllers. They must finish before the member leaves.
	OtherHooks []string
	// TokenRevoked is when the join token was revoked, or zero.
	TokenRevoked time.Time
	// Requested is true if spec.leave is set on the EtcdMember. Message is k0s's status message for that request.
	Requested bool
	Message   string
	// Graceful is true if k0s would wait five minutes for a failed member to leave on its own.
	Graceful bool
	// RemovingItself is true if k0s has just shut down cleanly on the machine and is about to remove its member.
	RemovingItself bool
	// Objects are the k0s objects to delete after the member has left.
	Objects K0sObjectNames
}

// K0sObjectNames names the objects that k0s creates for a controller in the workload cluster and never deletes. A name
// is empty if the object does not exist.
type K0sObjectNames struct{ EtcdMember, ControlNode, Lease string }

// IsFullyJoined reports whether the Machine is a voter and has its Node, if it runs a kubelet. The Node matters
// because k0s exits and restarts if its kubelet cannot start.
func (m *Machine) IsFullyJoined() bool { return m.IsVoting() && (m.HasNode || !m.RunsKubelet) }

// IsPartial reports whether only the config or the infrastructure machine exists. Such a machine has never run,
// because providers ignore objects that no Machine owns.
func (m *Machine) IsPartial() bool { return !m.Parts.Machine }

// IsDeleting reports whether the machine is being deleted.
func (m *Machine) IsDeleting() bool { return !m.DeletingSince.IsZero() }

// IsOutdated reports whether the machine differs from the spec.
func (m *Machine) IsOutdated() bool { return len(m.Outdated) > 0 }

// IsVoting reports whether the machine is a voting etcd member.
func (m *Machine) IsVoting() bool { return m.Membership == Voting }

// IsHealthy reports whether the machine is a healthy voter that is neither leaving etcd nor being terminated.
func (m *Machine) IsHealthy() bool {
	return m.IsVoting() && m.Health == Healthy && !m.Leave.Requested && !m.Leave.RequestedByAddress &&
		(!m.IsDeleting() || m.Leave.HasHook)
}

// IsNotJoined reports whether the machine was never observed as a member, or has left etcd.
func (m *Machine) IsNotJoined() bool {
	switch m.Membership {
	case NotMember, Unregistered, "":
		return !m.WasMember
	case Left:
		return true
	default:
		return false
	}
}

// MayVote reports whether etcd may count the machine as a voter, regardless of its health.
func (m *Machine) MayVote() bool {
	switch m.Membership {
	case Voting, Unknown:
		return true
	case Left:
		return false
	default:
		return !m.HasLeft && (m.WasMember || m.Bootstrap.Written)
	}
}
