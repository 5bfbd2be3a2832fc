// SPDX-License-Identifier: Apache-2.0

package state

import (
	"cmp"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// Unclaimed is a config or infrastructure machine whose Machine is missing, as during a restore. It may describe a
// running controller, so it is never deleted or reused.
type Unclaimed struct {
	Kind, Name string
	// Provisioned is true if the object has a provider ID.
	Provisioned bool
}

// childrenWithoutMachine classifies the configs and infrastructure machines that have no Machine. A machine counts as
// partially created only if this very control plane object owns its parts, which shows that they never had a Machine.
func (o Objects) childrenWithoutMachine() (partial []string, unclaimed []Unclaimed) {
	inUse := map[string]bool{}
	for _, machine := range o.Machines {
		inUse[machine.Name] = true
	}
	classify := func(object metav1.Object, child Unclaimed) {
		switch {
		case inUse[child.Name]:
		case !child.Provisioned && o.isPartialChild(object):
			partial = append(partial, child.Name)
		case object.GetDeletionTimestamp().IsZero():
			unclaimed = append(unclaimed, child)
			inUse[child.Name] = true
		}
	}
	for _, object := range o.Infrastructure {
		id, _ := contract.ProviderID(object)
		classify(object, Unclaimed{Kind: object.GetKind(), Name: object.GetName(), Provisioned: id != ""})
	}
	for _, config := range o.Configs {
		classify(config, Unclaimed{Kind: "K0sControllerConfig", Name: config.Name})
	}
	slices.Sort(partial)
	slices.SortFunc(unclaimed, func(a, b Unclaimed) int { return strings.Compare(a.Name, b.Name) })
	return slices.DeleteFunc(slices.Compact(partial), func(name string) bool { return inUse[name] }), unclaimed
}

func (o Objects) isPartialChild(object metav1.Object) bool {
	return metav1.GetControllerOfNoCopy(object) == nil && slices.ContainsFunc(object.GetOwnerReferences(),
		func(owner metav1.OwnerReference) bool { return owner.UID == o.ControlPlane.UID })
}

// NeedsMemberList reports whether decisions require etcd's member list. Only etcd can confirm whether a deleted Machine
// or an EtcdMember without a status is a member, and which other members are alive.
func NeedsMemberList(machines []*clusterv1.Machine, members []k0snode.EtcdMember) bool {
	return slices.ContainsFunc(machines, func(m *clusterv1.Machine) bool { return !m.DeletionTimestamp.IsZero() }) ||
		slices.ContainsFunc(members, func(m k0snode.EtcdMember) bool { return m.Joined == k0snode.JoinedUnknown })
}

// evaluateOrphans collects the EtcdMembers that have no Machine, and returns when each was first observed.
func (e *evaluator) evaluateOrphans(history History) map[string]time.Time {
	s, observed := e.state, map[string]time.Time{}
	for _, member := range e.objects.Members {
		if s.exists(member.Name) {
			continue
		}
		// Requests for the member list have a resolution of one second.
		observed[member.Name] = cmp.Or(history.orphans[member.Name], s.Now.Truncate(time.Second))
		orphan := Machine{Name: member.Name}
		e.evaluateMachine(&orphan, History{})
		if since := e.leases[member.Lease].since; s.Now.Sub(since) < orphanGracePeriod && orphan.Health == Unhealthy {
			orphan.Health = HealthUnknown
		}
		if member.Joined == k0snode.JoinedUnknown {
			s.verifyMembership(&orphan, observed[member.Name])
		}
		if slices.ContainsFunc(e.objects.Members, func(other k0snode.EtcdMember) bool {
			return other.Name != member.Name && other.Lease == member.Lease
		}) {
			orphan.Leave.Objects.Lease = "" // Another controller has the same hostname.
		}
		s.OrphanedMembers = append(s.OrphanedMembers, orphan)
	}
	return observed
}

// verifyMembership looks up an EtcdMember without a status in etcd's member list. Restoring a backup of a workload
// cluster creates such objects, and k0s can neither update nor remove them.
func (s *State) verifyMembership(orphan *Machine, observed time.Time) {
	switch list := s.Etcd.List; {
	case list.AsOf.Before(observed) || !s.listsOwnMachine(list):
		orphan.UnverifiedSince = observed
	case !slices.ContainsFunc(list.Peers, func(peer k0snode.Peer) bool { return peer.Name == orphan.Name }):
		orphan.Membership = Left
	}
}

// countSurplusLeases returns how many more leases are renewed than there are Machines, and whether leases that have not
// been observed for long enough could raise that number.
func (e *evaluator) countSurplusLeases() (surplus int, pending bool) {
	held := map[Health]int{}
	for _, seen := range e.leases {
		if seen.lease.Holder != "" {
			held[seen.health(e.state.Now)]++
		}
	}
	machines, _ := e.controllers()
	surplus = held[Healthy] - machines
	return max(surplus, 0), held[HealthUnknown] > 0 && surplus+held[HealthUnknown] > 0
}
