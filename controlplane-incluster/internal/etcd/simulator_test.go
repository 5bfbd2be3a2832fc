// SPDX-License-Identifier: Apache-2.0

package etcd_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
)

// The world is a model of everything around the decisions about members: pods on nodes that die, volumes, what etcd does, a
// manager that is killed between any two writes, and people. It observes by itself what must never happen. Times are seconds.
const (
	tick = 10
	// detection is within what time a death is seen in the management cluster.
	detection = 50
	// rest is how long nothing has to change for the world to have come to rest, and deadline within what time it has to.
	rest, deadline = 1800, 12 * 3600
)

var epoch = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

func at(seconds int) time.Time { return epoch.Add(time.Duration(seconds) * time.Second) }

// settings are what a pod of etcd is started with. With bad ones it does not start.
type settings struct {
	generation int
	bad        bool
}

// place is a seat as it really is.
type place struct {
	number          int
	exists, leaving bool
	stopped, alone  bool
	// givenUp tells that etcd has gone on without it.
	givenUp          bool
	settings, wanted settings
	// node tells that its node runs, volume that its volume exists, index is the last entry on it; -1: it is empty.
	node, volume bool
	index        int
	// deleted tells that somebody has deleted its claim: its pod runs on, and the next one does not get the volume. refused tells that
	// there is no pod for that, or because of a quota.
	deleted, refused bool
	// startsAt is when its pod has started, after it was made or restarted; changed is when it last began or ended to answer.
	startsAt, changed, diedAt int
	answered                  bool
}

// member is one in etcd's own list.
type member struct {
	id               uint64
	place            *place
	learner, started bool
}

type world struct {
	random  *rand.Rand
	now     int
	wanted  int
	wish    settings
	places  []*place
	members []*member
	leader  *member
	nextID  uint64
	// acknowledged is the last entry that a client was told of.
	acknowledged int
	changes      int
	made         int
	violation    string
	trace        func(string)
	seen         map[string]bool
	proven       map[settings]bool
	// survivor is the seat that a person wants etcd to go on from; -1: none. remains has until when something is left of a seat
	// that was cleared: a pod on a node that does not answer holds its volume.
	survivor int
	remains  map[int]int
	// quota tells that no more volumes may be made.
	quota bool
}

func newWorld(seed uint64, trace func(string)) *world {
	w := &world{
		random: rand.New(rand.NewPCG(seed, 1)),
		trace:  trace,
		nextID: 1,
		seen:   map[string]bool{},
		proven: map[settings]bool{}, survivor: -1, remains: map[int]int{},
	}
	w.wanted = []int{1, 3, 3, 5}[w.random.IntN(4)]
	first := w.place(0)
	first.exists, first.volume, first.index = true, true, 0
	w.members = []*member{{id: 1, place: first, started: true}}
	for range 30 {
		w.tick()
	}
	return w
}

func (w *world) place(number int) *place {
	for _, p := range w.places {
		if p.number == number {
			return p
		}
	}
	p := &place{
		number:   number,
		node:     true,
		index:    -1,
		settings: w.wish,
		wanted:   w.wish,
		startsAt: w.now + tick,
		changed:  w.now,
	}
	w.places = append(w.places, p)
	return p
}

func (w *world) memberOf(p *place) *member {
	for _, m := range w.members {
		if m.place == p {
			return m
		}
	}
	return nil
}

// runs tells that the etcd of a member answers the others. The guard keeps one from starting that had data and has none.
func (w *world) runs(m *member) bool {
	p := m.place
	return p.exists && !p.refused && !p.stopped && p.node && p.volume && !p.settings.bad && w.now >= p.startsAt &&
		(p.index >= 0 || !m.started)
}

// restart makes the pod of a member anew.
func (w *world) restart(p *place, after int) {
	p.startsAt, p.refused = w.now+after, p.refused || p.deleted
}

func (w *world) votes() (voting, working int) {
	for _, m := range w.members {
		if m.learner {
			continue
		}
		voting++
		if w.runs(m) {
			working++
		}
	}
	return voting, working
}

func (w *world) holds() bool {
	voting, working := w.votes()
	return working >= voting/2+1
}

func (w *world) tick() {
	w.now += tick
	for _, p := range w.places {
		if m := w.memberOf(p); m != nil && p.alone && p.startsAt == w.now && w.runs(m) {
			w.members, m.learner = []*member{m}, false
			w.acknowledged = p.index // A person wants that.
		}
		m := w.memberOf(p)
		answers := m != nil && w.runs(m)
		if answers != p.answered {
			p.answered, p.changed = answers, w.now
		}
		if answers && !m.learner && w.holds() {
			w.proven[p.settings] = true
		}
	}
	if !w.holds() {
		w.leader = nil
		return
	}
	if w.leader == nil || !w.runs(w.leader) || !slices.Contains(w.members, w.leader) {
		w.elect()
	}
	w.write()
}

func (w *world) elect() {
	w.leader = nil
	for _, m := range w.members {
		if !m.learner && w.runs(m) && (w.leader == nil || m.place.index > w.leader.place.index) {
			w.leader = m
		}
	}
	if w.leader.place.index < w.acknowledged {
		w.violate("acknowledged writes are lost: the new leader has %d of %d", w.leader.place.index, w.acknowledged)
	}
}

// write takes a few entries. The slowest members of a majority get them later.
func (w *world) write() {
	voting, _ := w.votes()
	w.acknowledged += 5
	w.leader.place.index = w.acknowledged
	needed := voting / 2
	for _, at := range w.random.Perm(len(w.members)) {
		m := w.members[at]
		if m == w.leader || !w.runs(m) {
			continue
		}
		m.started = true
		switch {
		case m.learner:
			m.place.index = min(max(m.place.index, 0)+w.acknowledged/4+1, w.acknowledged)
		case needed > 0:
			needed--
			m.place.index = w.acknowledged
		default:
			m.place.index = max(m.place.index, w.acknowledged-5)
		}
	}
}

// lost is why the data of a member are gone for good, as the manager sees it.
func (w *world) lost(p *place, m *member) string {
	switch {
	case !p.node && w.now-p.diedAt > 300:
		return "is on a node that does not answer"
	case p.deleted:
		return "has a PersistentVolumeClaim that was deleted"
	case m.started && p.exists && p.node && (!p.volume || p.index < 0):
		return "has lost its volume"
	default:
		return ""
	}
}

// picture is what the manager sees.
func (w *world) picture() *etcd.Cluster {
	c := &etcd.Cluster{Now: at(w.now), Replicas: w.wanted, Listed: w.holds()}
	for _, p := range w.places {
		seat := etcd.MemberState{
			Ordinal: p.number, Exists: p.exists, Leaving: p.leaving, Outdated: p.wanted != w.wish, Healthy: p.answered && w.holds(),
			PodGone: p.node || w.now-p.diedAt > 300, Survivor: p.number == w.survivor, Stopped: p.stopped, ForceNewCluster: p.alone,
			Abandoned: p.givenUp, Empty: p.exists && p.node && !p.stopped && (!p.volume || p.index < 0) && w.now >= p.startsAt,
		}
		if w.now-p.changed < detection && w.random.IntN(2) == 0 {
			seat.Healthy = !p.answered // Not seen yet.
		}
		if !seat.Healthy && (!p.refused || p.deleted) {
			seat.DownSince = at(p.changed)
		}
		seat.KnownGood = w.proven[p.wanted]
		if m := w.memberOf(p); m != nil && c.Listed {
			seat.ID, seat.Learner, seat.Started, seat.Leader = m.id, m.learner, m.started, m == w.leader
			seat.Healthy = seat.Healthy && !m.learner // It is not ready before it votes.
			seat.LostReason = w.lost(p, m)
		}
		c.Members = append(c.Members, seat)
	}
	slices.SortFunc(c.Members, func(a, b etcd.MemberState) int { return a.Ordinal - b.Ordinal })
	for w.remains[c.NextOrdinal] > w.now || slices.ContainsFunc(c.Members, func(s etcd.MemberState) bool { return s.Ordinal == c.NextOrdinal }) {
		c.NextOrdinal++
	}
	return c
}

// pass is one pass of the manager. crash is before which of its writes it dies; -1 lets it live.
func (w *world) pass(crash int) {
	writes := 0
	write := func(what string, do func()) {
		if writes == crash {
			w.saw("crash")
			crash = -2 // All others are left out, too.
		}
		if crash == -2 {
			return
		}
		writes++
		do()
		w.changes++
		w.log("writes: %s", what)
	}
	c := w.picture()
	if c.Listed {
		for _, m := range w.members {
			if p := m.place; !p.exists && !m.started {
				write(fmt.Sprintf("makes seat %d", p.number), func() {
					p.exists, p.volume, p.index, p.startsAt, p.changed = true, true, -1, w.now+2*tick, w.now
					p.settings, p.wanted = w.leader.place.wanted, w.leader.place.wanted // What works elsewhere.
					p.refused = w.quota
					w.made++
				})
			}
		}
	}
	step := c.Next()
	w.saw(string(step.Kind))
	w.log("%s: %s", step.Kind, step.Message)
	w.do(step, write)
}

func (w *world) do(step etcd.Step, write func(string, func())) {
	if step.Kind == etcd.None || step.Kind == etcd.Wait {
		return
	}
	if step.Kind == etcd.Add {
		write("adds a learner", func() { w.add(step.Ordinal) })
		return
	}
	p := w.place(step.Ordinal)
	m := w.memberOf(p)
	switch step.Kind {
	case etcd.Promote:
		if w.holds() && m.place.index >= w.acknowledged*9/10 {
			write("promotes", func() { m.learner = false; p.answered, p.changed = w.runs(m), w.now })
		}
	case etcd.TransferLeadership:
		write("moves the leadership", func() {
			for _, o := range w.members {
				if o != m && !o.learner && w.runs(o) {
					o.place.index = w.acknowledged
					w.leader = o
				}
			}
		})
	case etcd.Remove:
		write("records that it leaves", func() { p.leaving = true })
		write("removes the member", func() { w.remove(m) })
	case etcd.CancelRemoval:
		write("records that it stays", func() { p.leaving = false })
	case etcd.DeleteResources:
		write("deletes the volume", func() {
			if w.memberOf(p) != nil {
				w.violate("the volume of member %d is deleted", p.number)
			}
			if !p.node {
				w.remains[p.number] = w.now + 100*tick
			}
			w.places = slices.DeleteFunc(w.places, func(o *place) bool { return o == p })
		})
	case etcd.Stop:
		write("stops it", func() { p.stopped, p.alone = true, false })
	case etcd.ForceNewCluster:
		write("starts it alone", func() {
			if slices.ContainsFunc(w.members, func(o *member) bool { return o != m && o.place.exists && !o.place.stopped }) {
				w.violate("members may come back that were given up")
			}
			p.stopped, p.alone = false, true
			w.restart(p, 2*tick)
		})
	case etcd.StartNormally:
		for _, o := range w.places {
			if w.holds() && o.stopped && !o.givenUp && w.memberOf(o) == nil {
				write("gives it up for good", func() { o.givenUp = true })
			}
		}
		write("starts it as usual", func() {
			if p.givenUp && w.memberOf(p) == nil {
				w.violate("member %d comes back that was given up", p.number)
			}
			if p.stopped || p.alone {
				w.restart(p, 2*tick)
			}
			p.stopped, p.alone = false, false
		})
		write("takes the wish back", func() { w.survivor = -1 })
	case etcd.Roll:
		held := w.holds()
		write("gives it new settings", func() {
			p.wanted, p.settings = w.wish, w.wish
			w.restart(p, tick)
		})
		if voting, _ := w.votes(); held && voting > 1 && !w.holds() && !w.excused(p) {
			w.violate("etcd has no quorum while member %d gets new settings", p.number)
		}
	default:
		w.violate("nobody knows how to do %s", step.Kind)
	}
}

// add is what etcd does: it takes nobody as long as one that votes is down, and not more learners than its flags say.
func (w *world) add(number int) {
	if voting, working := w.votes(); working < voting || len(w.members)-voting >= etcd.MaxMembers-1 {
		w.saw("etcd refuses")
		return
	}
	if w.remains[number] > w.now {
		w.violate("seat %d is taken, and something is left of another one with its number", number)
	}
	w.nextID++
	w.members = append(w.members, &member{id: w.nextID, place: w.place(number), learner: true})
}

// remove is what etcd does: it refuses what would cost the quorum of the members that it reaches.
func (w *world) remove(m *member) {
	voting, working := w.votes()
	if m == nil || !w.holds() || !m.learner && w.runs(m) && working-1 < (voting-1)/2+1 {
		w.saw("etcd refuses")
		return
	}
	w.members = slices.DeleteFunc(w.members, func(o *member) bool { return o == m })
	if len(w.members) == 0 || !w.holds() && !w.excused(m.place) {
		w.violate("etcd has no quorum after member %d was removed", m.place.number)
	}
}

// excused: another one has died too shortly before for anybody to know.
func (w *world) excused(but *place) bool {
	return slices.ContainsFunc(w.members, func(m *member) bool {
		return m.place != but && !m.learner && !w.runs(m) && (m.place.answered || w.now-m.place.changed <= detection+tick)
	})
}

// goesOn is what a person does when etcd has lost its quorum for good: it goes on from the newest data.
func (w *world) goesOn() bool {
	var newest *place
	for _, m := range w.members {
		p := m.place
		if p.exists && p.node && p.volume && p.index >= 0 && (newest == nil || p.index > newest.index) {
			newest = p
		}
	}
	if newest == nil {
		return false
	}
	w.survivor = newest.number
	newest.deleted, newest.refused, newest.startsAt = false, false, w.now+2*tick // The volume gets another claim.
	w.happened("goes on from one member", newest)
	return true
}

// hesitates is what a person does who gives members up too early: another one is named, until the nodes are back.
func (w *world) hesitates() {
	named := w.places[w.random.IntN(len(w.places))]
	if !named.exists {
		return
	}
	w.survivor = named.number
	w.happened("gives members up too early", named)
	for range w.random.IntN(8) {
		w.pass(w.random.IntN(12) - 8)
		w.tick()
	}
	w.survivor = -1
	for _, p := range w.places {
		if !p.node {
			p.node = true
			w.restart(p, 2*tick)
		}
	}
	w.happened("gives no member up", w.places[0])
	w.rest()
	for _, p := range w.places {
		begun := slices.ContainsFunc(w.places, func(o *place) bool { return o.alone && o.volume && o.index >= 0 })
		if p.stopped && !p.givenUp && !begun {
			w.violate("member %d stays stopped, and nobody has given it up", p.number)
		}
	}
}

// tidies is what a person does who reads that a seat is none of this etcd.
func (w *world) tidies() {
	w.places = slices.DeleteFunc(w.places, func(p *place) bool { return w.memberOf(p) == nil })
}

func (w *world) saw(what string) { w.seen[what] = true }

func (w *world) log(format string, args ...any) {
	if w.trace != nil {
		w.trace(fmt.Sprintf("%6ds  ", w.now) + fmt.Sprintf(format, args...))
	}
}

func (w *world) violate(format string, args ...any) {
	if w.violation == "" {
		w.violation = fmt.Sprintf(format, args...)
		w.log("VIOLATION: %s", w.violation)
	}
}
