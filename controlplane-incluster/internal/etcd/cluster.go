// SPDX-License-Identifier: Apache-2.0

package etcd

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/k0smotron/k0smotron/shared/quorum"
)

// MaxMembers is the maximum size of an etcd cluster. More members would slow down every write for little benefit.
const MaxMembers = 5

// memberReplaceTimeout is how long a member with a known-good pod template may be down before it is replaced.
const memberReplaceTimeout = 5 * time.Minute

// memberDownGracePeriod is how long a pod must be unready before its member counts as down.
const memberDownGracePeriod = time.Minute

// recoverFromAnnotation repeats controlplanev1.RecoverFromAnnotation. Importing that package would link a Kubernetes client
// into the sidecar binary.
const recoverFromAnnotation = "k0smotron.io/etcd-recover-from"

// MemberState combines the Kubernetes objects of one member (a single-pod StatefulSet and its PVC) with its entry in
// etcd's member list. A replacement member always gets new objects.
type MemberState struct {
	// Ordinal is the number in the names of the member's objects.
	Ordinal int
	// Exists is true if the member has a StatefulSet or a PVC.
	Exists bool
	// ID is the etcd member ID, or 0 if the member is not in etcd's member list.
	ID uint64
	// Learner is true if the member does not vote yet.
	Learner bool
	// Started is true if the member's etcd process has run at least once.
	Started bool
	// Leader is true if the member is the etcd leader.
	Leader bool
	// Healthy is true if the member votes and its pod is ready.
	Healthy bool
	// DownSince is when the pod became unready or, for a learner, when etcd stopped running. It is zero if unknown.
	DownSince time.Time
	// LostReason explains why the member's data is permanently lost, as a phrase that follows "etcd member N". It is
	// empty if the member may still recover.
	LostReason string
	// Leaving is true if the intent to remove the member has been recorded.
	Leaving bool
	// PodGone is true if the member's pod has terminated, so that its PVC can be deleted. A pod on an unreachable node
	// never terminates, which must not block changes to other members.
	PodGone bool
	// Outdated is true if the member's pod template differs from the desired template.
	Outdated bool
	// KnownGood is true if any member has been ready with this member's pod template.
	KnownGood bool
	// Survivor is true if the user has requested a quorum recovery from this member.
	Survivor bool
	// Stopped is true if the member is scaled to zero for a quorum recovery from another member.
	Stopped bool
	// ForceNewCluster is true if the member starts as a single-member cluster, discarding its stored member list.
	ForceNewCluster bool
	// Abandoned is true if a quorum recovery has completed without this member.
	Abandoned bool
	// Empty is true if the member's pod found an empty volume where data was expected.
	Empty bool
}

// isVoter reports whether the member counts toward quorum.
func (s *MemberState) isVoter() bool { return s.ID != 0 && !s.Learner }

// NextTimeout returns the time until an unready member counts as down or is replaced, or 0. No watch reports either.
func (s *MemberState) NextTimeout(now time.Time) time.Duration {
	for _, timeout := range []time.Duration{memberDownGracePeriod, memberReplaceTimeout} {
		if left := s.DownSince.Add(timeout).Sub(now); left > 0 {
			return left
		}
	}
	return 0
}

// Cluster is the observed membership of one etcd cluster.
type Cluster struct {
	// Now is the time of the observation.
	Now time.Time
	// Replicas is the desired number of members.
	Replicas int
	// Listed is true if etcd has just returned its member list, which requires quorum.
	Listed bool
	// Members contains every member that has objects or is in etcd's member list, sorted by ordinal.
	Members []MemberState
	// NextOrdinal is the ordinal for the next new member. No existing object uses it.
	NextOrdinal int
}

// Kind is the operation that a Step performs.
type Kind string

// Step kinds.
const (
	// None means that the membership matches the desired state.
	None Kind = "None"
	// Wait means that no change is possible yet. The message gives the cause.
	Wait Kind = "Wait"
	// Add adds a new member as a learner.
	Add Kind = "Add"
	// Promote turns a learner into a voter. etcd rejects the request until the learner has caught up.
	Promote Kind = "Promote"
	// TransferLeadership moves the leadership from this member to another one.
	TransferLeadership Kind = "TransferLeadership"
	// Remove records the intent to remove a member, then removes it from etcd.
	Remove Kind = "Remove"
	// CancelRemoval clears the recorded intent to remove a member.
	CancelRemoval Kind = "CancelRemoval"
	// DeleteResources deletes the StatefulSet and PVC of a member that has been removed from etcd.
	DeleteResources Kind = "DeleteResources"
	// Roll restarts a member with the desired pod template.
	Roll Kind = "Roll"
	// Stop scales a member to zero during a quorum recovery.
	Stop Kind = "Stop"
	// ForceNewCluster restarts the survivor of a quorum recovery as a single-member cluster.
	ForceNewCluster Kind = "ForceNewCluster"
	// StartNormally reverts Stop or ForceNewCluster.
	StartNormally Kind = "StartNormally"
)

// Step is a single membership change.
type Step struct {
	Kind Kind
	// Ordinal identifies the affected member.
	Ordinal int
	// Message explains the step to the user.
	Message string
}

// Next returns the next membership change. It changes one member at a time, and replaces a healthy member before
// removing it. While etcd does not respond, no member is added or removed, because unreachable members may be alive.
func (c *Cluster) Next() Step {
	if !c.Listed || c.recoveryPending() {
		for _, check := range []func() (Step, bool){c.recoverFromSurvivor, c.rollMisconfiguredMember, c.cancelRecovery} {
			if next, decided := check(); decided {
				return next
			}
		}
		return Step{
			Kind:    Wait,
			Message: "cannot list etcd members; membership changes are paused until etcd responds",
		}
	}
	for _, check := range []func() (Step, bool){
		c.finishRecovery, c.deleteRemovedMember, c.removeFailedMember, c.promoteLearner, c.checkLearners, c.addMember, c.removeReplacedMember, c.scaleDown, c.cancelRemoval, c.rollMember, c.reportOrphanedMember,
	} {
		if next, decided := check(); decided {
			return next
		}
	}
	return Step{Kind: None}
}

// recoveryPending reports whether the user has requested a quorum recovery and the listed members have no healthy
// majority yet. In that case the member list is stale.
func (c *Cluster) recoveryPending() bool {
	return slices.ContainsFunc(c.Members, func(s MemberState) bool { return s.Survivor }) &&
		!c.Quorum().HasQuorum()
}

// recoverFromSurvivor restarts etcd from the member that the user selected. The other members are stopped first,
// because they could come back and form a second quorum.
func (c *Cluster) recoverFromSurvivor() (Step, bool) {
	index := slices.IndexFunc(c.Members, func(s MemberState) bool { return s.Survivor })
	if index < 0 {
		return Step{}, false
	}
	if c.quorumIgnoringList().HasQuorum() {
		if survivor := &c.Members[index]; survivor.ForceNewCluster && survivor.Healthy {
			return step(Wait, survivor, "is running as a single-member cluster; waiting for its member list")
		}
		return Step{
			Kind:    Wait,
			Message: "skipping the requested quorum recovery: a majority of etcd pods is ready, although the manager cannot reach them",
		}, true
	}
	for i := range c.Members {
		switch s := &c.Members[i]; {
		case i == index, s.Stopped:
		case s.Exists:
			return step(Stop, s, fmt.Sprintf("is being stopped to recover quorum from member %d", c.Members[index].Ordinal))
		case s.ID != 0 && !s.Started: // The current reconcile creates its StatefulSet.
			return step(Wait, s, "was just added and will be stopped as soon as its StatefulSet exists")
		}
	}
	if survivor := &c.Members[index]; !survivor.ForceNewCluster || survivor.Stopped {
		return step(ForceNewCluster, survivor, "is being restarted as a single-member cluster to recover quorum")
	}
	if c.Members[index].Empty {
		return step(
			Wait,
			&c.Members[index],
			"cannot be used for quorum recovery because its volume is empty; set annotation "+
				recoverFromAnnotation+" to another pod, or remove it to restart the stopped members",
		)
	}
	return step(Wait, &c.Members[index], "is starting as a single-member cluster")
}

// cancelRecovery restarts the stopped members after the user withdraws a recovery request. They remain stopped if the
// survivor was already started on its own: it may have accepted writes, and they would form a second quorum.
func (c *Cluster) cancelRecovery() (Step, bool) {
	var last *MemberState
	for i := range c.Members {
		switch s := &c.Members[i]; {
		case s.ForceNewCluster && !s.Empty:
			return step(
				Wait,
				s,
				"was started as a single-member cluster and may have the newest data; get its pod running again, or set annotation "+
					recoverFromAnnotation+" to the pod to recover from",
			)
		case s.Stopped && !s.Abandoned, s.ForceNewCluster && last == nil:
			last = s
		}
	}
	if last == nil {
		return Step{}, false
	}
	return step(StartNormally, last, "is being restarted normally because the quorum recovery was canceled")
}

// finishRecovery completes a quorum recovery once etcd responds. The survivor must be restarted normally before a member
// is added, or its next restart would discard the new member.
func (c *Cluster) finishRecovery() (Step, bool) {
	for i := range c.Members {
		// The target of an unfinished restore does not exist yet. It must not block the restart of stopped members.
		if s := &c.Members[i]; s.Survivor || s.ForceNewCluster && s.Exists || s.Stopped && s.ID != 0 {
			return step(StartNormally, s, "is being restarted normally because etcd has quorum again")
		}
	}
	return Step{}, false
}

// rollMisconfiguredMember updates a member that is down with a pod template that has never worked, because that
// template may be why etcd does not respond. Members with a known-good template are not touched.
func (c *Cluster) rollMisconfiguredMember() (Step, bool) {
	for i := range c.Members {
		if s := &c.Members[i]; s.Exists && s.Outdated && !s.KnownGood && c.isDown(s) {
			return step(Roll, s, "is down and is being restarted with the updated configuration")
		}
	}
	return Step{}, false
}

// isDown reports whether a member has been unhealthy for long enough to rule out a stale observation.
func (c *Cluster) isDown(s *MemberState) bool {
	return !s.Healthy && !s.DownSince.IsZero() && c.Now.Sub(s.DownSince) >= memberDownGracePeriod
}

// deleteRemovedMember deletes the objects of a member that was removed from etcd. Members abandoned in a quorum
// recovery are retained, because they may have the newest data.
func (c *Cluster) deleteRemovedMember() (Step, bool) {
	for i := range c.Members {
		if s := &c.Members[i]; s.Leaving && s.ID == 0 && s.PodGone && !s.Abandoned {
			return step(DeleteResources, s, "has been removed; deleting its volume")
		}
	}
	return Step{}, false
}

// removeFailedMember removes a voter that is lost and unhealthy. This precedes the replacement, because etcd rejects
// new members while a voter is down.
func (c *Cluster) removeFailedMember() (Step, bool) {
	for i := range c.Members {
		if s := &c.Members[i]; s.isVoter() && !s.Healthy && c.lostReason(s) != "" {
			return c.remove(s, c.lostReason(s))
		}
	}
	return Step{}, false
}

// promoteLearner promotes a started learner if promoting all started learners would increase the fault tolerance, or if
// all voters are lost. An even number of voters tolerates no more failures than one voter fewer. Learners that have not
// started do not delay the promotion, and no learner is promoted while there are too many members.
func (c *Cluster) promoteLearner() (Step, bool) {
	voters, ready := 0, []*MemberState(nil)
	for i := range c.Members {
		switch s := &c.Members[i]; {
		case c.lostReason(s) != "":
		case s.isVoter():
			voters++
		case s.ID != 0 && s.Started:
			ready = append(ready, s)
		}
	}
	now, promoted := quorum.Votes{Voting: voters}, quorum.Votes{Voting: voters + len(ready)}
	if promoted.FaultTolerance() == now.FaultTolerance() || c.viableMembers() > c.Replicas {
		return Step{}, false
	}
	return step(Promote, ready[0], "has started and will be promoted to a voter once it has caught up")
}

// checkLearners removes learners that are lost or no longer needed, and waits for the others to start.
func (c *Cluster) checkLearners() (Step, bool) {
	for i := range c.Members {
		s := &c.Members[i]
		if s.ID == 0 || !s.Learner {
			continue
		}
		if reason := c.lostReason(s); reason != "" {
			return c.remove(s, reason)
		}
		if c.viableMembers() > c.Replicas {
			return c.remove(s, "is no longer needed")
		}
		if !s.Started {
			return step(Wait, s, "is starting")
		}
	}
	return Step{}, false
}

// viableMembers counts the listed members that are not lost.
func (c *Cluster) viableMembers() int {
	viable := 0
	for i := range c.Members {
		if s := &c.Members[i]; s.ID != 0 && c.lostReason(s) == "" {
			viable++
		}
	}
	return viable
}

// addMember adds a learner if there are too few viable members. etcd rejects new members while a voter is down, so in
// that case the later checks run instead: an updated pod template may fix the voter.
func (c *Cluster) addMember() (Step, bool) {
	viable := c.viableMembers()
	if viable >= c.Replicas ||
		slices.ContainsFunc(c.Members, func(s MemberState) bool { return s.isVoter() && !s.Healthy }) {
		return Step{}, false
	}
	return Step{
		Kind:    Add,
		Ordinal: c.NextOrdinal,
		Message: fmt.Sprintf("%d of %d etcd members exist; adding a member", viable, c.Replicas),
	}, true
}

// removeReplacedMember removes a voter that is still healthy but lost, for example because its PVC was deleted. The
// earlier checks have already added and promoted its replacement.
func (c *Cluster) removeReplacedMember() (Step, bool) {
	for i := range c.Members {
		if s := &c.Members[i]; s.isVoter() && c.lostReason(s) != "" {
			return c.remove(s, c.lostReason(s))
		}
	}
	return Step{}, false
}

// scaleDown removes a surplus voter, in the order of byDisruption.
func (c *Cluster) scaleDown() (Step, bool) {
	var voters []*MemberState
	for i := range c.Members {
		if s := &c.Members[i]; s.isVoter() {
			voters = append(voters, s)
		}
	}
	if len(voters) <= c.Replicas {
		return Step{}, false
	}
	return c.remove(
		slices.MinFunc(voters, byDisruption),
		fmt.Sprintf("is no longer needed (%d members, %d desired)", len(voters), c.Replicas),
	)
}

// cancelRemoval retains a member that was marked for removal but is needed again.
func (c *Cluster) cancelRemoval() (Step, bool) {
	for i := range c.Members {
		if s := &c.Members[i]; s.Leaving && s.ID != 0 {
			return step(CancelRemoval, s, "is needed again; canceling its removal")
		}
	}
	return Step{}, false
}

// byDisruption sorts members by the impact of stopping them: unhealthy before healthy, followers before the leader,
// outdated before up to date, and then by descending ordinal.
func byDisruption(a, b *MemberState) int {
	return cmp.Or(
		compareBool(a.Healthy, b.Healthy), compareBool(a.Leader, b.Leader), compareBool(!a.Outdated, !b.Outdated),
		cmp.Compare(b.Ordinal, a.Ordinal),
	)
}

func compareBool(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	default:
		return 1
	}
}

// rollMember updates outdated members one at a time, waiting for each to become healthy. A member that is down is
// updated first, because its pod template may be the cause.
func (c *Cluster) rollMember() (Step, bool) {
	var outdated, down []*MemberState
	for i := range c.Members {
		s := &c.Members[i]
		if !s.isVoter() {
			continue
		}
		if s.Outdated {
			outdated = append(outdated, s)
		}
		if !s.Healthy {
			down = append(down, s)
		}
	}
	if len(outdated) == 0 {
		if len(down) > 0 {
			return step(Wait, down[0], "is not healthy")
		}
		return Step{}, false
	}
	s := slices.MinFunc(outdated, byDisruption)
	votes := c.quorumWithout(s)
	switch {
	case c.isDown(s):
	case len(down) > 0:
		return step(Wait, down[0], "is not healthy; the rollout is paused until it recovers")
	case s.Leader && votes.Healthy > 0:
		return step(TransferLeadership, s, "is the leader; transferring leadership before restarting it")
	}
	return step(Roll, s, "is being restarted with the updated configuration")
}

// reportOrphanedMember reports objects that belong to no listed member. They are never deleted automatically, because
// the volume may contain the only copy of some data, for example after a restore.
func (c *Cluster) reportOrphanedMember() (Step, bool) {
	for i := range c.Members {
		if s := &c.Members[i]; s.Exists && s.ID == 0 && (!s.Leaving || s.Abandoned) {
			return step(
				Wait,
				s,
				"is not in the etcd member list; if its data is not needed, delete its StatefulSet, then its PersistentVolumeClaim",
			)
		}
	}
	return Step{}, false
}

// lostReason returns why a member must be replaced, or "" if it may recover. A member that stays down with a known-good
// pod template is assumed to have lost its node or its data.
func (c *Cluster) lostReason(s *MemberState) string {
	switch {
	case s.LostReason != "":
		return s.LostReason
	case !s.Exists && s.Started:
		return "has lost its StatefulSet and its volume"
	case !s.Healthy && s.KnownGood && !s.DownSince.IsZero() && c.Now.Sub(s.DownSince) >= memberReplaceTimeout:
		return fmt.Sprintf("has been down for %s with a known-good configuration", memberReplaceTimeout)
	default:
		return ""
	}
}

// remove removes a member if the remaining members keep quorum. A leader transfers its leadership first.
func (c *Cluster) remove(s *MemberState, reason string) (Step, bool) {
	switch votes := c.quorumWithout(s); {
	case s.isVoter() && !votes.HasQuorum():
		return step(
			Wait,
			s,
			fmt.Sprintf(
				"%s, but removing it would break quorum (%d of %d other members healthy, %d required)",
				reason,
				votes.Healthy,
				votes.Voting,
				votes.Needed(),
			),
		)
	case s.Leader:
		return step(TransferLeadership, s, reason+"; transferring leadership before removing it")
	}
	return step(Remove, s, reason+"; removing it")
}

func step(kind Kind, s *MemberState, detail string) (Step, bool) {
	return Step{Kind: kind, Ordinal: s.Ordinal, Message: fmt.Sprintf("etcd member %d %s", s.Ordinal, detail)}, true
}
