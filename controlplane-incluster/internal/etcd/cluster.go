// SPDX-License-Identifier: Apache-2.0

package etcd

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/k0smotron/k0smotron/shared/quorum"
)

// MostMembers is the largest size of a cluster. More members make each write slower, and none safer.
const MaxMembers = 5

// patience is how long a member may be down before another one takes its place, while others work with the same settings.
const patience = 5 * time.Minute

// doubt is how long a pod must not have been ready for its member to count as down.
const doubt = time.Minute

// Seat is a place for a member: a StatefulSet of one pod with a volume of its own, and what etcd says of it. A seat is used
// once: whoever comes after a member that is lost gets another number.
type MemberState struct {
	// Number tells the seats of a cluster apart.
	Ordinal int
	// Exists tells that there is a StatefulSet or a volume for it.
	Exists bool
	// ID is that of its member in etcd's own list; 0 when that has none.
	ID uint64
	// Learner tells that the member does not vote yet, Started that its etcd has run once, Leads that it is the leader.
	Learner, Started, Leader bool
	// Works tells that the member votes and answers, by what the management cluster says of its pod.
	Healthy bool
	// DownSince is since when its pod is not ready, or, before it votes, since when its etcd does not run; zero when that is not
	// known.
	DownSince time.Time
	// Lost is why its data are gone for good; empty while they may come back.
	LostReason string
	// Leaving tells that it is recorded that the member leaves: what is left of it afterwards can go, once it Rests. A pod on a node
	// that is silent never does, and others must not wait for it.
	Leaving, PodGone bool
	// Outdated tells that its pod has other settings than are wanted, Proven that a member has worked with those it has.
	Outdated, KnownGood bool
	// Survives tells that a person has given up all others. Stopped tells that its pod is kept from running for that, and Alone
	// that its etcd is started as the only member, whomever it remembers. GivenUp tells that etcd has gone on without it.
	Survivor, Stopped, ForceNewCluster, Abandoned bool
	// Empty tells that its pod has found no data where there should be some.
	Empty bool
}

// votes tells that a majority counts with the member.
func (s *MemberState) votes() bool { return s.ID != 0 && !s.Learner }

// Cluster is what is known of the members of one etcd.
type Cluster struct {
	// Now is the time of the pass.
	Now time.Time
	// Members is how many are wanted.
	Replicas int
	// Listed tells that etcd has just listed its members, which only a quorum can.
	Listed bool
	// Seats are all that exist or that etcd lists, by number.
	Members []MemberState
	// Free is the number of the next new seat. Nothing is left of one that had it before.
	NextOrdinal int
}

// Kind is what a Step does.
type Kind string

// The kinds.
const (
	// Rest does nothing, because all is as wanted.
	None Kind = "None"
	// Wait does nothing, because something must happen first.
	Wait Kind = "Wait"
	// Add makes a member of a seat that is new: it learns before it votes.
	Add Kind = "Add"
	// Promote lets a learner vote. etcd refuses that as long as it has not caught up.
	Promote Kind = "Promote"
	// Yield lets another member lead.
	TransferLeadership Kind = "TransferLeadership"
	// Remove removes a member, after that was recorded.
	Remove Kind = "Remove"
	// Keep takes that record back, because the member stays.
	CancelRemoval Kind = "CancelRemoval"
	// Clear deletes what is left of a seat whose member was removed, its volume included.
	DeleteResources Kind = "DeleteResources"
	// Roll gives a pod the settings that are wanted.
	Roll Kind = "Roll"
	// Stop keeps a member that is given up from running.
	Stop Kind = "Stop"
	// Isolate starts the one that is left as the only member.
	ForceNewCluster Kind = "ForceNewCluster"
	// Settle starts it as usual again.
	StartNormally Kind = "StartNormally"
)

// Step is the one thing that is done next.
type Step struct {
	Kind Kind
	// Seat is the number of the seat that it is done to.
	Ordinal int
	// Message says why, for people.
	Message string
}

// Next decides what is done next about the members of an etcd. One thing is changed at a time, and nothing while etcd does
// not answer: silence is no evidence. Whoever still works is replaced before it goes.
func (c *Cluster) Next() Step {
	if !c.Listed || c.awaitsSurvivor() {
		for _, check := range []func() (Step, bool){c.goOn, c.mend, c.takeBack} {
			if next, decided := check(); decided {
				return next
			}
		}
		return Step{
			Kind:    Wait,
			Message: "etcd has not told who its members are: none is added, replaced or changed until it does",
		}
	}
	for _, check := range []func() (Step, bool){
		c.settle, c.clear, c.bury, c.promote, c.learn, c.grow, c.replace, c.shrink, c.keep, c.roll, c.strangers,
	} {
		if next, decided := check(); decided {
			return next
		}
	}
	return Step{Kind: None}
}

// awaitsSurvivor tells that a person has given up all members but one, and no quorum of those that are listed works yet: then the
// list is an old one.
func (c *Cluster) awaitsSurvivor() bool {
	return slices.ContainsFunc(c.Members, func(s MemberState) bool { return s.Survivor }) && !c.without(&MemberState{Ordinal: -1}).HasQuorum()
}

// goOn starts etcd from one member when a person has given up the others. They are stopped first: if they came back, they would
// be a quorum of their own.
func (c *Cluster) goOn() (Step, bool) {
	at := slices.IndexFunc(c.Members, func(s MemberState) bool { return s.Survivor })
	if at < 0 {
		return Step{}, false
	}
	if c.ready().HasQuorum() {
		return Step{
			Kind:    Wait,
			Message: "most members work, so none is given up, although the manager does not reach them",
		}, true
	}
	for i := range c.Members {
		switch s := &c.Members[i]; {
		case i == at, s.Stopped:
		case s.Exists:
			return step(Stop, s, fmt.Sprintf("is given up and stopped, so that etcd goes on from member %d", c.Members[at].Ordinal))
		case s.ID != 0 && !s.Started: // This very pass makes its StatefulSet.
			return step(Wait, s, "has just been added, and is stopped as soon as it exists")
		}
	}
	if survivor := &c.Members[at]; !survivor.ForceNewCluster || survivor.Stopped {
		return step(ForceNewCluster, survivor, "goes on as the only one")
	}
	if c.Members[at].Empty {
		return step(Wait, &c.Members[at], "has no data to go on from: name another one, or none, and the others start again")
	}
	return step(Wait, &c.Members[at], "is starting as the only one")
}

// takeBack starts the members again that were stopped for one that nobody names any more. Not beside one that has begun alone: it may
// have written since, and they would be a quorum of their own.
func (c *Cluster) takeBack() (Step, bool) {
	var last *MemberState
	for i := range c.Members {
		switch s := &c.Members[i]; {
		case s.ForceNewCluster && !s.Empty:
			return step(
				Wait,
				s,
				"was started as the only one, and may have the newest data: bring it back, or name one to go on from",
			)
		case s.Stopped && !s.Abandoned, s.ForceNewCluster && last == nil:
			last = s
		}
	}
	if last == nil {
		return Step{}, false
	}
	return step(StartNormally, last, "is started as usual again, because no member is given up any more")
}

// ready counts the members by their pods alone.
func (c *Cluster) ready() quorum.Votes {
	votes := quorum.Votes{}
	for i := range c.Members {
		if s := &c.Members[i]; s.Exists {
			votes.Voting++
			if s.Healthy {
				votes.Healthy++
			}
		}
	}
	return votes
}

// settle ends that: as soon as etcd answers, it has a quorum. Before a member is added the survivor must be started as usual, or
// its next start would forget that one.
func (c *Cluster) settle() (Step, bool) {
	for i := range c.Members {
		if s := &c.Members[i]; s.Survivor || s.ForceNewCluster || s.Stopped && s.ID != 0 {
			return step(StartNormally, s, "is started as usual again, because etcd answers")
		}
	}
	return Step{}, false
}

// mend gives new settings to a member that has not worked with those that it has: they may be why etcd does not answer. All
// others keep what has worked.
func (c *Cluster) mend() (Step, bool) {
	for i := range c.Members {
		if s := &c.Members[i]; s.Exists && s.Outdated && !s.KnownGood && c.isDown(s) {
			return step(Roll, s, "does not work, and gets new settings")
		}
	}
	return Step{}, false
}

// isDown tells that a member has not worked for so long that it is no error of what we see.
func (c *Cluster) isDown(s *MemberState) bool {
	return !s.Healthy && !s.DownSince.IsZero() && c.Now.Sub(s.DownSince) >= doubt
}

// clear ends what is left of members that were removed. What etcd has gone on without stays: it may hold the newest data.
func (c *Cluster) clear() (Step, bool) {
	for i := range c.Members {
		if s := &c.Members[i]; s.Leaving && s.ID == 0 && s.PodGone && !s.Abandoned {
			return step(DeleteResources, s, "has left etcd: its volume is deleted")
		}
	}
	return Step{}, false
}

// bury removes members that are lost and do not answer. etcd takes no new member as long as one that votes is down.
func (c *Cluster) bury() (Step, bool) {
	for i := range c.Members {
		if s := &c.Members[i]; s.votes() && !s.Healthy && c.lost(s) != "" {
			return c.remove(s, c.lost(s))
		}
	}
	return Step{}, false
}

// promote lets learners vote as soon as more members may fail then, and at once where no voter stays. With an even number of votes
// no more may fail than with one less. Nobody waits for a learner that never starts, and what is too many goes instead.
func (c *Cluster) promote() (Step, bool) {
	voters, ready := 0, []*MemberState(nil)
	for i := range c.Members {
		switch s := &c.Members[i]; {
		case c.lost(s) != "":
		case s.votes():
			voters++
		case s.ID != 0 && s.Started:
			ready = append(ready, s)
		}
	}
	now, then := quorum.Votes{Voting: voters}, quorum.Votes{Voting: voters + len(ready)}
	if then.FaultTolerance() == now.FaultTolerance() || c.staying() > c.Replicas {
		return Step{}, false
	}
	return step(Promote, ready[0], "has started, and votes as soon as it has caught up")
}

// learn waits for the start of a member that was added. One that cannot start makes room for another, and goes when nobody wants it
// any more.
func (c *Cluster) learn() (Step, bool) {
	for i := range c.Members {
		s := &c.Members[i]
		if s.ID == 0 || !s.Learner {
			continue
		}
		if why := c.lost(s); why != "" {
			return c.remove(s, why)
		}
		if c.staying() > c.Replicas {
			return c.remove(s, "is not needed any more")
		}
		if !s.Started {
			return step(Wait, s, "is starting")
		}
	}
	return Step{}, false
}

// staying counts the members that are not lost.
func (c *Cluster) staying() int {
	stay := 0
	for i := range c.Members {
		if s := &c.Members[i]; s.ID != 0 && c.lost(s) == "" {
			stay++
		}
	}
	return stay
}

// grow adds learners for all places that no member fills who stays. While a voter is down etcd refuses that, and others come
// first: new settings may mend it.
func (c *Cluster) grow() (Step, bool) {
	stay := c.staying()
	if stay >= c.Replicas || slices.ContainsFunc(c.Members, func(s MemberState) bool { return s.votes() && !s.Healthy }) {
		return Step{}, false
	}
	return Step{
		Kind:    Add,
		Ordinal: c.NextOrdinal,
		Message: fmt.Sprintf("%d of %d members exist: another one is added", stay, c.Replicas),
	}, true
}

// replace removes members that work and are lost all the same. By now their successors vote.
func (c *Cluster) replace() (Step, bool) {
	for i := range c.Members {
		if s := &c.Members[i]; s.votes() && c.lost(s) != "" {
			return c.remove(s, c.lost(s))
		}
	}
	return Step{}, false
}

// shrink removes what is too many: first what does not work, then what is outdated, the leader last.
func (c *Cluster) shrink() (Step, bool) {
	var voters []*MemberState
	for i := range c.Members {
		if s := &c.Members[i]; s.votes() {
			voters = append(voters, s)
		}
	}
	if len(voters) <= c.Replicas {
		return Step{}, false
	}
	return c.remove(
		slices.MinFunc(voters, byUse),
		fmt.Sprintf("is one of %d members, and %d are wanted", len(voters), c.Replicas),
	)
}

// keep is for members that were to leave, and did not before others went.
func (c *Cluster) keep() (Step, bool) {
	for i := range c.Members {
		if s := &c.Members[i]; s.Leaving && s.ID != 0 {
			return step(CancelRemoval, s, "stays")
		}
	}
	return Step{}, false
}

// byUse puts first what can be done without most easily.
func byUse(a, b *MemberState) int {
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

// roll brings new settings to one member after the other, first to one that does not work: it may be the settings. The next
// one follows when that works.
func (c *Cluster) roll() (Step, bool) {
	var outdated, down []*MemberState
	for i := range c.Members {
		s := &c.Members[i]
		if !s.votes() {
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
			return step(Wait, down[0], "does not work")
		}
		return Step{}, false
	}
	s := slices.MinFunc(outdated, byUse)
	votes := c.without(s)
	switch {
	case c.isDown(s):
	case len(down) > 0:
		return step(Wait, down[0], "does not work, and the others keep their settings until it does")
	case s.Leader && votes.Healthy > 0:
		return step(TransferLeadership, s, "leads, and gets new settings after another member has taken over")
	}
	return step(Roll, s, "gets new settings")
}

// strangers are left alone: what they hold may be the only copy of something, as after a restore.
func (c *Cluster) strangers() (Step, bool) {
	for i := range c.Members {
		if s := &c.Members[i]; s.Exists && s.ID == 0 && (!s.Leaving || s.Abandoned) {
			return step(
				Wait,
				s,
				"is none of this etcd. If nobody needs its data, delete its StatefulSet, and then its PersistentVolumeClaim",
			)
		}
	}
	return Step{}, false
}

// lost tells why a member does not come back; empty while it may. One that is down with settings that work elsewhere has lost
// its node or its data.
func (c *Cluster) lost(s *MemberState) string {
	switch {
	case s.LostReason != "":
		return s.LostReason
	case !s.Exists && s.Started:
		return "has no StatefulSet and no volume any more"
	case !s.Healthy && s.KnownGood && !s.DownSince.IsZero() && c.Now.Sub(s.DownSince) >= patience:
		return fmt.Sprintf("has been down for %s with settings that have worked", patience)
	default:
		return ""
	}
}

// remove removes a member if the others can do without it.
func (c *Cluster) remove(s *MemberState, why string) (Step, bool) {
	switch votes := c.without(s); {
	case s.votes() && !votes.HasQuorum():
		return step(Wait, s, fmt.Sprintf("%s, and stays: %d of the %d others work, and %d must", why, votes.Healthy,
			votes.Voting, votes.Needed()))
	case s.Leader:
		return step(TransferLeadership, s, why+", and leads: another member takes over first")
	}
	return step(Remove, s, why+": it is removed")
}

// without are the votes of all other members.
func (c *Cluster) without(s *MemberState) quorum.Votes {
	votes := quorum.Votes{}
	for i := range c.Members {
		if other := &c.Members[i]; other.Ordinal != s.Ordinal && other.votes() {
			votes.Voting++
			if other.Healthy {
				votes.Healthy++
			}
		}
	}
	return votes
}

func step(kind Kind, s *MemberState, what string) (Step, bool) {
	return Step{Kind: kind, Ordinal: s.Ordinal, Message: fmt.Sprintf("member %d %s", s.Ordinal, what)}, true
}
