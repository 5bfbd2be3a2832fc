// SPDX-License-Identifier: Apache-2.0

package etcd_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
)

// Simulated durations, in seconds.
const (
	tick = 10
	// detectionDelay is the maximum time until a pod's status reflects a failure.
	detectionDelay = 50
	// The cluster has converged when nothing changes for stablePeriod, which must happen within deadline.
	stablePeriod, deadline = 1800, 12 * 3600
)

var epoch = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

func at(seconds int) time.Time { return epoch.Add(time.Duration(seconds) * time.Second) }

// settings represents a pod template. A pod with bad settings never starts.
type settings struct {
	generation int
	bad        bool
}

// replica is the actual state of a member's StatefulSet, pod and volume.
type replica struct {
	ordinal                  int
	exists, leaving          bool
	stopped, forceNewCluster bool
	// abandoned is true if a quorum recovery has completed without this replica.
	abandoned         bool
	settings, desired settings
	// node is true if the node is up, and volume if the volume exists. index is the last stored Raft entry, or -1 if empty.
	node, volume bool
	index        int
	// deleted is true if the PVC was deleted: the current pod keeps running, but a new pod cannot mount the volume.
	// blocked is true if a deleted PVC or a quota prevents the pod from starting.
	deleted, blocked bool
	// startsAt is when the pod finishes starting. changed is when responsive last changed.
	startsAt, changed, diedAt int
	responsive                bool
}

// member is an entry in etcd's member list.
type member struct {
	id               uint64
	replica          *replica
	learner, started bool
}

// simulator models the environment of the membership decisions: nodes, volumes, etcd, users, and a manager that can crash
// between any two writes. It checks the safety invariants independently of the code under test.
type simulator struct {
	random          *rand.Rand
	now             int
	desired         int
	desiredSettings settings
	replicas        []*replica
	members         []*member
	leader          *member
	nextID          uint64
	// acknowledged is the last Raft entry that was acknowledged to a client.
	acknowledged   int
	changes        int
	volumesCreated int
	violation      string
	trace          func(string)
	seen           map[string]bool
	knownGood      map[settings]bool
	// survivor is the ordinal that the user selected for quorum recovery, or -1. remains maps the ordinal of a deleted
	// replica to the time when its objects disappear; a pod on an unreachable node delays the deletion of its volume.
	survivor int
	remains  map[int]int
	// quota is true while a resource quota prevents new volumes.
	quota bool
}

func newSimulator(seed uint64, trace func(string)) *simulator {
	sim := &simulator{
		random:    rand.New(rand.NewPCG(seed, 1)),
		trace:     trace,
		nextID:    1,
		seen:      map[string]bool{},
		knownGood: map[settings]bool{}, survivor: -1, remains: map[int]int{},
	}
	sim.desired = []int{1, 3, 3, 5}[sim.random.IntN(4)]
	first := sim.replica(0)
	first.exists, first.volume, first.index = true, true, 0
	sim.members = []*member{{id: 1, replica: first, started: true}}
	for range 30 {
		sim.tick()
	}
	return sim
}

func (sim *simulator) replica(ordinal int) *replica {
	for _, p := range sim.replicas {
		if p.ordinal == ordinal {
			return p
		}
	}
	p := &replica{
		ordinal:  ordinal,
		node:     true,
		index:    -1,
		settings: sim.desiredSettings,
		desired:  sim.desiredSettings,
		startsAt: sim.now + tick,
		changed:  sim.now,
	}
	sim.replicas = append(sim.replicas, p)
	return p
}

func (sim *simulator) memberOf(p *replica) *member {
	for _, m := range sim.members {
		if m.replica == p {
			return m
		}
	}
	return nil
}

// runs reports whether a member responds to its peers. The check-data container blocks a member that lost its data.
func (sim *simulator) runs(m *member) bool {
	p := m.replica
	return p.exists && !p.blocked && !p.stopped && p.node && p.volume && !p.settings.bad && sim.now >= p.startsAt &&
		(p.index >= 0 || !m.started)
}

// restart recreates a member's pod.
func (sim *simulator) restart(p *replica, after int) {
	p.startsAt, p.blocked = sim.now+after, p.blocked || p.deleted
}

func (sim *simulator) votes() (voting, healthy int) {
	for _, m := range sim.members {
		if m.learner {
			continue
		}
		voting++
		if sim.runs(m) {
			healthy++
		}
	}
	return voting, healthy
}

func (sim *simulator) hasQuorum() bool {
	voting, healthy := sim.votes()
	return healthy >= voting/2+1
}

func (sim *simulator) tick() {
	sim.now += tick
	for _, p := range sim.replicas {
		if m := sim.memberOf(p); m != nil && p.forceNewCluster && p.startsAt == sim.now && sim.runs(m) {
			sim.members, m.learner = []*member{m}, false
			sim.acknowledged = p.index // By requesting the recovery, the user accepts the loss of later writes.
		}
		m := sim.memberOf(p)
		responds := m != nil && sim.runs(m)
		if responds != p.responsive {
			p.responsive, p.changed = responds, sim.now
		}
		if responds && !m.learner && sim.hasQuorum() {
			sim.knownGood[p.settings] = true
		}
	}
	if !sim.hasQuorum() {
		sim.leader = nil
		return
	}
	if sim.leader == nil || !sim.runs(sim.leader) || !slices.Contains(sim.members, sim.leader) {
		sim.elect()
	}
	sim.write()
}

func (sim *simulator) elect() {
	sim.leader = nil
	for _, m := range sim.members {
		if !m.learner && sim.runs(m) && (sim.leader == nil || m.replica.index > sim.leader.replica.index) {
			sim.leader = m
		}
	}
	if sim.leader.replica.index < sim.acknowledged {
		sim.violate("acknowledged writes are lost: the new leader has %d of %d", sim.leader.replica.index, sim.acknowledged)
	}
}

// write commits a few entries on a majority. The remaining members lag behind.
func (sim *simulator) write() {
	voting, _ := sim.votes()
	sim.acknowledged += 5
	sim.leader.replica.index = sim.acknowledged
	needed := voting / 2
	for _, at := range sim.random.Perm(len(sim.members)) {
		m := sim.members[at]
		if m == sim.leader || !sim.runs(m) {
			continue
		}
		m.started = true
		switch {
		case m.learner:
			m.replica.index = min(max(m.replica.index, 0)+sim.acknowledged/4+1, sim.acknowledged)
		case needed > 0:
			needed--
			m.replica.index = sim.acknowledged
		default:
			m.replica.index = max(m.replica.index, sim.acknowledged-5)
		}
	}
}

// lostReason returns the manager's view of why a member's data is permanently lost.
func (sim *simulator) lostReason(p *replica, m *member) string {
	switch {
	case !p.node && sim.now-p.diedAt > 300:
		return "is on an unreachable node"
	case p.deleted:
		return "has a PersistentVolumeClaim that was deleted"
	case m.started && p.exists && p.node && (!p.volume || p.index < 0):
		return "has lost its volume"
	default:
		return ""
	}
}

// observe returns the manager's view of the cluster, which may be stale.
func (sim *simulator) observe() *etcd.Cluster {
	c := &etcd.Cluster{Now: at(sim.now), Replicas: sim.desired, Listed: sim.hasQuorum()}
	for _, p := range sim.replicas {
		observed := etcd.MemberState{
			Ordinal:  p.ordinal,
			Exists:   p.exists,
			Leaving:  p.leaving,
			Outdated: p.desired != sim.desiredSettings,
			Healthy:  p.responsive && sim.hasQuorum(),
			PodGone: p.node ||
				sim.now-p.diedAt > 300,
			Survivor:        p.ordinal == sim.survivor,
			Stopped:         p.stopped,
			ForceNewCluster: p.forceNewCluster,
			Abandoned:       p.abandoned,
			Empty:           p.exists && p.node && !p.stopped && (!p.volume || p.index < 0) && sim.now >= p.startsAt,
		}
		if sim.now-p.changed < detectionDelay && sim.random.IntN(2) == 0 {
			observed.Healthy = !p.responsive // The pod status is stale.
		}
		if !observed.Healthy && (!p.blocked || p.deleted) {
			observed.DownSince = at(p.changed)
		}
		observed.KnownGood = sim.knownGood[p.desired]
		if m := sim.memberOf(p); m != nil && c.Listed {
			observed.ID, observed.Learner, observed.Started, observed.Leader = m.id, m.learner, m.started, m == sim.leader
			observed.Healthy = observed.Healthy && !m.learner // Learners are never ready.
			observed.LostReason = sim.lostReason(p, m)
		}
		c.Members = append(c.Members, observed)
	}
	slices.SortFunc(c.Members, func(a, b etcd.MemberState) int { return a.Ordinal - b.Ordinal })
	for sim.remains[c.NextOrdinal] > sim.now || slices.ContainsFunc(c.Members, func(s etcd.MemberState) bool { return s.Ordinal == c.NextOrdinal }) {
		c.NextOrdinal++
	}
	return c
}

// reconcile runs one reconcile. The manager crashes before the write with index crash; -1 means no crash.
func (sim *simulator) reconcile(crash int) {
	writes := 0
	write := func(event string, do func()) {
		if writes == crash {
			sim.cover("crash")
			crash = -2 // Skip all remaining writes.
		}
		if crash == -2 {
			return
		}
		writes++
		do()
		sim.changes++
		sim.log("writes: %s", event)
	}
	c := sim.observe()
	if c.Listed {
		for _, m := range sim.members {
			if p := m.replica; !p.exists && !m.started {
				write(fmt.Sprintf("creates StatefulSet %d", p.ordinal), func() {
					p.exists, p.volume, p.index, p.startsAt, p.changed = true, true, -1, sim.now+2*tick, sim.now
					p.settings, p.desired = sim.leader.replica.desired, sim.leader.replica.desired // Use a known-good template.
					p.blocked = sim.quota
					sim.volumesCreated++
				})
			}
		}
	}
	step := c.Next()
	sim.cover(string(step.Kind))
	sim.log("%s: %s", step.Kind, step.Message)
	sim.do(step, write)
}

func (sim *simulator) do(step etcd.Step, write func(string, func())) {
	if step.Kind == etcd.None || step.Kind == etcd.Wait {
		return
	}
	if step.Kind == etcd.Add {
		write("adds a learner", func() { sim.add(step.Ordinal) })
		return
	}
	p := sim.replica(step.Ordinal)
	m := sim.memberOf(p)
	switch step.Kind {
	case etcd.Promote:
		if sim.hasQuorum() && m.replica.index >= sim.acknowledged*9/10 {
			write("promotes", func() { m.learner = false; p.responsive, p.changed = sim.runs(m), sim.now })
		}
	case etcd.TransferLeadership:
		write("moves the leadership", func() {
			for _, o := range sim.members {
				if o != m && !o.learner && sim.runs(o) {
					o.replica.index = sim.acknowledged
					sim.leader = o
				}
			}
		})
	case etcd.Remove:
		write("marks the member for removal", func() { p.leaving = true })
		write("removes the member", func() { sim.remove(m) })
	case etcd.CancelRemoval:
		write("cancels the removal", func() { p.leaving = false })
	case etcd.DeleteResources:
		write("deletes the volume", func() {
			if sim.memberOf(p) != nil {
				sim.violate("the volume of member %d is deleted", p.ordinal)
			}
			if !p.node {
				sim.remains[p.ordinal] = sim.now + 100*tick
			}
			sim.replicas = slices.DeleteFunc(sim.replicas, func(o *replica) bool { return o == p })
		})
	case etcd.Stop:
		write("stops the member", func() { p.stopped, p.forceNewCluster = true, false })
	case etcd.ForceNewCluster:
		write("forces a new cluster", func() {
			if slices.ContainsFunc(
				sim.members,
				func(o *member) bool { return o != m && o.replica.exists && !o.replica.stopped },
			) {
				sim.violate("a new cluster was forced before all other members were stopped")
			}
			p.stopped, p.forceNewCluster = false, true
			sim.restart(p, 2*tick)
		})
	case etcd.StartNormally:
		for _, o := range sim.replicas {
			if sim.hasQuorum() && o.stopped && !o.abandoned && sim.memberOf(o) == nil {
				write("abandons a member", func() { o.abandoned = true })
			}
		}
		write("starts the member normally", func() {
			if p.abandoned && sim.memberOf(p) == nil {
				sim.violate("abandoned member %d was restarted", p.ordinal)
			}
			if p.stopped || p.forceNewCluster {
				sim.restart(p, 2*tick)
			}
			p.stopped, p.forceNewCluster = false, false
		})
		write("clears the recovery request", func() { sim.survivor = -1 })
	case etcd.Roll:
		hadQuorum := sim.hasQuorum()
		write("updates the pod template", func() {
			p.desired, p.settings = sim.desiredSettings, sim.desiredSettings
			sim.restart(p, tick)
		})
		if voting, _ := sim.votes(); hadQuorum && voting > 1 && !sim.hasQuorum() && !sim.hasUndetectedFailure(p) {
			sim.violate("updating member %d broke quorum", p.ordinal)
		}
	default:
		sim.violate("unknown step %s", step.Kind)
	}
}

// add models etcd's MemberAdd, which fails while a voter is down or the learner limit is reached.
func (sim *simulator) add(ordinal int) {
	if voting, healthy := sim.votes(); healthy < voting || len(sim.members)-voting >= etcd.MaxMembers-1 {
		sim.cover("etcd rejects a change")
		return
	}
	if sim.remains[ordinal] > sim.now {
		sim.violate("ordinal %d was reused while objects of its previous member exist", ordinal)
	}
	sim.nextID++
	sim.members = append(sim.members, &member{id: sim.nextID, replica: sim.replica(ordinal), learner: true})
}

// remove models etcd's MemberRemove, which fails if the remaining reachable members would not have quorum.
func (sim *simulator) remove(m *member) {
	voting, healthy := sim.votes()
	if m == nil || !sim.hasQuorum() || !m.learner && sim.runs(m) && healthy-1 < (voting-1)/2+1 {
		sim.cover("etcd rejects a change")
		return
	}
	sim.members = slices.DeleteFunc(sim.members, func(o *member) bool { return o == m })
	if len(sim.members) == 0 || !sim.hasQuorum() && !sim.hasUndetectedFailure(m.replica) {
		sim.violate("etcd has no quorum after member %d was removed", m.replica.ordinal)
	}
}

// hasUndetectedFailure reports whether another voter failed too recently for the manager to have noticed.
func (sim *simulator) hasUndetectedFailure(except *replica) bool {
	return slices.ContainsFunc(sim.members, func(m *member) bool {
		return m.replica != except && !m.learner && !sim.runs(m) &&
			(m.replica.responsive || sim.now-m.replica.changed <= detectionDelay+tick)
	})
}

// requestRecovery models a user who recovers from the member with the newest data. It returns false if none has data.
func (sim *simulator) requestRecovery() bool {
	var newest *replica
	for _, m := range sim.members {
		p := m.replica
		if p.exists && p.node && p.volume && p.index >= 0 && (newest == nil || p.index > newest.index) {
			newest = p
		}
	}
	if newest == nil {
		return false
	}
	sim.survivor = newest.ordinal
	newest.deleted, newest.blocked, newest.startsAt = false, false, sim.now+2*tick // The user rebinds the volume.
	sim.recordEvent("user requests recovery", newest)
	return true
}

// requestAndCancelRecovery models a user who requests a recovery from a random member and cancels it when the nodes return.
func (sim *simulator) requestAndCancelRecovery() {
	selected := sim.replicas[sim.random.IntN(len(sim.replicas))]
	if !selected.exists {
		return
	}
	sim.survivor = selected.ordinal
	sim.recordEvent("user requests recovery prematurely", selected)
	for range sim.random.IntN(8) {
		sim.reconcile(sim.random.IntN(12) - 8)
		sim.tick()
	}
	sim.survivor = -1
	for _, p := range sim.replicas {
		if !p.node {
			p.node = true
			sim.restart(p, 2*tick)
		}
	}
	sim.recordEvent("user cancels recovery", sim.replicas[0])
	sim.runUntilStable()
	for _, p := range sim.replicas {
		recoveryStarted := slices.ContainsFunc(
			sim.replicas,
			func(o *replica) bool { return o.forceNewCluster && o.volume && o.index >= 0 },
		)
		if p.stopped && !p.abandoned && !recoveryStarted {
			sim.violate("member %d is still stopped after the recovery was canceled", p.ordinal)
		}
	}
}

// deleteOrphans models a user who deletes the objects of members that are reported as not in the member list.
func (sim *simulator) deleteOrphans() {
	sim.replicas = slices.DeleteFunc(sim.replicas, func(p *replica) bool { return sim.memberOf(p) == nil })
}

func (sim *simulator) cover(event string) { sim.seen[event] = true }

func (sim *simulator) log(format string, args ...any) {
	if sim.trace != nil {
		sim.trace(fmt.Sprintf("%6ds  ", sim.now) + fmt.Sprintf(format, args...))
	}
}

func (sim *simulator) violate(format string, args ...any) {
	if sim.violation == "" {
		sim.violation = fmt.Sprintf(format, args...)
		sim.log("VIOLATION: %s", sim.violation)
	}
}
