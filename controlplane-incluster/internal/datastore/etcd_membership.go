// SPDX-License-Identifier: Apache-2.0

package datastore

import (
	"time"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/stored"
)

// This file adds, replaces and removes etcd members and deletes their volumes. etcd.Cluster.Next selects one step per
// reconcile, and planMembershipStep converts the step to writes.
//
// A member is replaced if its claim is deleted, its Node is unreachable or its volume is empty
// (state.Member.LostReason), if both its StatefulSet and its claim are gone, or if it has been down for five minutes
// with a pod template that is known to work. The steps are:
//
//   - Add, Promote: the replacement joins as a learner with a new ordinal and becomes a voter. If the old member is
//     down, this happens after Remove, because etcd accepts no new member while a voter is down.
//   - Remove: the old member is marked as leaving and removed from etcd, but only if the others keep quorum. Its
//     StatefulSet is then scaled to zero.
//   - DeleteResources: once etcd no longer lists the member and its pod is gone, its claim and StatefulSet are deleted.
//
// A quorum recovery (Stop, ForceNewCluster, StartNormally) never deletes a volume.

// membershipRetryInterval is the delay before checking the result of a membership change, which etcd may postpone.
const membershipRetryInterval = 2 * time.Second

func (e managedEtcd) nextMembershipStep(p *plan.Plan, members []*state.Member) etcd.Step {
	cluster := e.EtcdCluster(members)
	cluster.Replicas = e.replicas()
	for i, m := range members {
		cluster.Members[i].Outdated = m.StatefulSet != nil && !desired.SameTemplate(m.StatefulSet, p.EtcdStatefulSets[i])
		p.Requeue(m.EvictionTimeLeft(e.Now))
		p.Requeue(cluster.Members[i].NextTimeout(e.Now))
	}
	return cluster.Next()
}

func (e managedEtcd) planMembershipStep(p *plan.Plan, members []*state.Member) {
	step := p.EtcdStep
	m := memberAt(members, step.Ordinal)
	change := func(reason, format string, args ...any) {
		action := plan.MemberChange{Kind: step.Kind, PeerURL: e.peerURL(m.Ordinal)}
		if m.Entry != nil {
			action.ID, action.Successor = m.Entry.ID, successor(m, members)
		}
		p.AddWithEvent(condition, plan.Eventf(reason, format, args...), action)
		p.Requeue(membershipRetryInterval)
	}
	switch name := e.Names().EtcdMember(m.Ordinal); step.Kind {
	case etcd.Add:
		change(plan.EtcdMemberAdded, "Added %s as a learner to reach %d etcd members", name, e.replicas())
	case etcd.Promote:
		change(plan.EtcdMemberPromoted, "Promoted %s to a voting member: it has caught up with the leader", name)
	case etcd.TransferLeadership:
		change(plan.EtcdLeadershipTransferred, "%s (pod %s)", step.Message, name)
	case etcd.Remove:
		// Record the intent first. The volume of an unlisted member without this mark is never deleted.
		if m.StatefulSet != nil {
			p.Add(condition, recordMembership(m, stored.MembershipRecord{Start: m.Membership().Start, Leaving: true}))
		}
		change(plan.EtcdMemberRemoved, "%s (pod %s)", step.Message, name)
	case etcd.CancelRemoval:
		p.Add(condition, recordMembership(m, stored.MembershipRecord{Start: m.Membership().Start}))
	case etcd.DeleteResources:
		e.deleteRemovedMember(p, m)
	case etcd.Stop:
		p.AddWithEvent(condition, plan.Event{Reason: plan.EtcdMemberStopped, Message: step.Message, Warning: true},
			transition(m, state.VolumeStopped, stored.Stopped)...)
	case etcd.ForceNewCluster:
		p.AddWithEvent(condition, plan.Event{Reason: plan.EtcdNewClusterForced, Message: step.Message, Warning: true},
			transition(m, state.VolumeSurvivor, stored.ForceNewCluster)...)
	case etcd.StartNormally:
		e.finishRecovery(p, m)
	case etcd.None, etcd.Wait, etcd.Roll: // planStatefulSets performs Roll.
	}
}

// successor returns the ID of another ready voter, or 0. A leadership transfer to a member that is down blocks writes.
func successor(leader *state.Member, members []*state.Member) uint64 {
	var id uint64
	for _, m := range members {
		if m != leader && m.Ready() && m.Entry != nil && !m.Entry.Learner && (id == 0 || m.LostReason() == "") {
			id = m.Entry.ID
		}
	}
	return id
}

// deleteRemovedMember deletes the StatefulSet last, because it carries the mark that permits deleting the volume.
func (e managedEtcd) deleteRemovedMember(p *plan.Plan, m *state.Member) {
	cause := "member " + e.Names().EtcdMember(m.Ordinal) + " was removed from etcd"
	p.DeleteVolume(condition, m.Volume, cause)
	p.Delete(condition, m.StatefulSet, cause)
}

// finishRecovery returns a member to normal operation after a completed or canceled quorum recovery.
func (e managedEtcd) finishRecovery(p *plan.Plan, m *state.Member) {
	for _, other := range e.Etcd.Members {
		// Members that etcd has dropped must never start again, because they could form a second cluster.
		if e.MembersListed() && other.StoppedForRecovery() && other.Entry == nil {
			message := "etcd has recovered without " + e.Names().EtcdMember(other.Ordinal) +
				"; the member remains stopped and its volume is retained"
			p.AddWithEvent(condition, plan.Event{Reason: plan.EtcdMemberAbandoned, Message: message, Warning: true},
				transition(other, state.VolumeAbandoned, stored.Abandoned)...)
		}
	}
	p.AddWithEvent(condition, plan.Event{Reason: plan.EtcdMemberResumed, Message: p.EtcdStep.Message},
		transition(m, state.VolumeActive, "")...)
	// Remove the annotation last: without it, a single-member etcd gets no further membership steps.
	if e.HasAnnotation(controlplanev1.RecoverFromAnnotation) {
		p.Add(condition, plan.PatchMetadata{Object: e.ControlPlane, RemoveAnnotation: controlplanev1.RecoverFromAnnotation})
	}
	p.Requeue(membershipRetryInterval)
}

// transition records the state of a member's volume, and then the matching start mode on its StatefulSet. It does not
// change a volume in the state Restoring, which only a completed restore may do.
func transition(m *state.Member, next state.VolumeState, start stored.StartMode) []plan.Action {
	var actions []plan.Action
	if v := m.Volume; v.State != next && v.State != state.VolumeMissing && v.State != state.VolumeRestoring {
		actions = append(actions, plan.PatchMetadata{Object: v.Claim, SetAnnotations: v.Annotations(next)})
	}
	if m.StatefulSet == nil {
		return actions
	}
	return append(actions, recordMembership(m, stored.MembershipRecord{Start: start, Leaving: m.Leaving()}))
}

// recordMembership replaces the record of a member. The write fails if the StatefulSet changed after it was observed.
func recordMembership(m *state.Member, next stored.MembershipRecord) plan.PatchMetadata {
	if next == (stored.MembershipRecord{}) {
		return plan.PatchMetadata{Object: m.StatefulSet, RemoveAnnotation: stored.Membership.Key}
	}
	return plan.PatchMetadata{
		Object: m.StatefulSet, SetAnnotations: map[string]string{stored.Membership.Key: stored.Membership.Encode(next)},
	}
}

// memberAt returns the member with an ordinal, or a new member without any objects.
func memberAt(members []*state.Member, ordinal int) *state.Member {
	for _, m := range members {
		if m.Ordinal == ordinal {
			return m
		}
	}
	return &state.Member{Ordinal: ordinal}
}
