// SPDX-License-Identifier: Apache-2.0

package decide_test

import (
	"slices"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
)

// maxLearners is etcd's limit of learners.
const maxLearners = 5

// etcd simulates etcd's membership and its acknowledged writes.
type etcd struct {
	simulator *simulator
	members   []*peer
	// acknowledged is the index of the last write acknowledged to a client.
	acknowledged int
	leader       *peer
}

// peer is a member of the simulated etcd.
type peer struct {
	node *node
	// voter is false for a learner. started is true once the member's etcd has run.
	voter, started bool
	// index is the last log entry on the member's disk.
	index int
}

// alive reports whether the member responds. If its API server cannot start, k0s restarts etcd every two minutes.
func (v *peer) alive() bool {
	return v.started && v.node.running && (!v.node.revision.badConfig || v.node.serving || v.node.simulator.now%120 != 0)
}

func (e *etcd) addEstablished(n *node) {
	if !e.simulator.externalStorage {
		n.peer = &peer{node: n, voter: true, started: true}
		e.members = append(e.members, n.peer)
	}
	n.votedSince = e.simulator.now
	n.joinRequestedAt = e.simulator.now
	e.simulator.serve(n)
}

// count returns how many members vote, and how many of those are alive.
func (e *etcd) count() (int, int) {
	total, alive := 0, 0
	for _, v := range e.members {
		if v.voter {
			total++
			if v.alive() {
				alive++
			}
		}
	}
	return total, alive
}

func (e *etcd) hasQuorum() bool {
	total, alive := e.count()
	return total > 0 && alive >= total/2+1
}

// initialize starts a new cluster on a first controller.
func (e *etcd) initialize(n *node) {
	if e.simulator.initialized && !e.simulator.forceDeleted || e.simulator.restores != nil {
		e.simulator.violate("%s starts a second, empty cluster", n.name)
	}
	e.members = nil
	n.joinRequestedAt, n.votedSince = e.simulator.now, e.simulator.now
	n.peer = &peer{node: n, voter: true, started: true}
	e.members = append(e.members, n.peer)
	e.simulator.changed("%s starts the cluster", n.name)
}

// requestJoin simulates a join request, which k0s retries until it succeeds. etcd adds no member while a voter is
// down.
func (e *etcd) requestJoin(n *node) {
	sim := e.simulator
	total, alive := e.count()
	if total != alive || n.revoked || !sim.serves() || !sim.balancer || !e.canAdd(n.address) {
		return
	}
	n.joinRequestedAt = sim.now
	n.peer = &peer{node: n}
	e.members = append(e.members, n.peer)
	sim.changed("etcd adds %s as a learner", n.name)
	if n.behavior.diesAfter {
		sim.cover("died while joining")
		sim.lose(n, "between its join call and its first start")
	}
}

// canAdd reports whether the address is unused and the learner limit allows another member.
func (e *etcd) canAdd(address string) bool {
	learners := 0
	for _, v := range e.members {
		if v.node.address == address {
			return false
		}
		if !v.voter {
			learners++
		}
	}
	return learners < maxLearners
}

// tick simulates the etcd and k0s leaders.
func (e *etcd) tick() {
	if e.simulator.externalStorage || !e.hasQuorum() {
		return
	}
	e.elect()
	e.promote()
	e.write()
	if !e.simulator.serves() {
		return
	}
	for _, v := range slices.Clone(e.members) {
		if v.node.member != nil && v.node.member.Leave {
			e.processLeave(v)
		}
	}
	for _, n := range e.simulator.nodes {
		if n.member != nil && n.peer == nil && n.member.Joined == k0snode.JoinedTrue {
			n.updateMember(func(m *k0snode.EtcdMember) { m.Joined = k0snode.JoinedFalse })
		}
	}
}

// updateMember modifies the node's EtcdMember, if it exists.
func (n *node) updateMember(do func(*k0snode.EtcdMember)) {
	if n.member == nil {
		return
	}
	member := *n.member
	do(&member)
	n.member = &member
}

// elect keeps the current leader, or elects the live voter with the longest log.
func (e *etcd) elect() {
	if e.leader != nil && e.leader.alive() && slices.Contains(e.members, e.leader) {
		return
	}
	e.leader = nil
	for _, v := range e.members {
		if v.voter && v.alive() && (e.leader == nil || v.index > e.leader.index) {
			e.leader = v
		}
	}
	if e.leader.index < e.acknowledged && !e.simulator.forceDeleted {
		e.simulator.violate("acknowledged writes are lost: the new leader %s has %d of %d", e.leader.node.name,
			e.leader.index, e.acknowledged)
	}
}

// promote promotes one learner that has caught up.
func (e *etcd) promote() {
	for _, v := range e.members {
		if !v.voter && v.alive() {
			v.voter, v.index, v.node.votedSince = true, e.acknowledged, e.simulator.now
			e.simulator.cover("learner")
			e.simulator.changed("%s votes", v.node.name)
			return
		}
	}
}

// write simulates a client write. One voter may lag behind.
func (e *etcd) write() {
	if !e.simulator.initialized || !e.simulator.serves() {
		return
	}
	total, alive := e.count()
	lag := never
	if alive > total/2+1 {
		lag = e.simulator.now / tick % len(e.members)
	}
	e.acknowledged++
	for i, v := range e.members {
		if v.voter && v.alive() && (i != lag || v == e.leader) {
			v.index = e.acknowledged
		}
	}
}

// processLeave simulates how k0s handles a leave request. A running member removes itself, unless it is the only
// healthy one. The leader removes a failed member after a timeout, or immediately if its EtcdMember has no invocation
// label.
func (e *etcd) processLeave(v *peer) {
	sim, n := e.simulator, v.node
	others := sim.anyNode(func(o *node) bool { return o != n && o.isHealthy() })
	switch {
	case !others:
	case v.alive() && n.serving && n.stopping == never && n.member.Invocation != "":
		n.stopping = sim.now
	case v.alive() && n.serving && n.stopping != never && sim.now < n.stopping+2*tick:
		if n.member.Invocation == "" {
			sim.violate("%s is evicted while it removes itself, which blocks the k0s leader forever", n.name)
		}
	case !v.alive() && n.member.Invocation != "" && sim.now < n.renewed+evictionTimeout:
	default:
		if v == e.leader {
			e.leader = nil
		}
		e.remove(v)
	}
}

// remove commits the removal. A running member first replicates its log to another voter.
func (e *etcd) remove(v *peer) {
	sim, n := e.simulator, v.node
	hadQuorum := e.hasQuorum()
	e.members = slices.DeleteFunc(e.members, func(o *peer) bool { return o == v })
	n.peer, n.serving = nil, false
	if mostCurrent := e.mostCurrent(); mostCurrent != nil && v.alive() {
		mostCurrent.index = e.acknowledged
	}
	sim.changed("%s has left etcd", n.name)
	if hadQuorum && !e.hasQuorum() && !e.lossWasUnavoidable(n) {
		total, alive := e.count()
		sim.violate("etcd loses its quorum because %s has left: %d of %d members are alive", n.name, alive, total)
	}
}

func (e *etcd) mostCurrent() *peer {
	var mostCurrent *peer
	for _, v := range e.members {
		if v.voter && v.alive() && (mostCurrent == nil || v.index > mostCurrent.index) {
			mostCurrent = v
		}
	}
	return mostCurrent
}

// lossWasUnavoidable reports whether another member failed after the leave request for n, or too shortly before it to
// be detected.
func (e *etcd) lossWasUnavoidable(n *node) bool {
	return slices.ContainsFunc(e.members, func(v *peer) bool {
		return v.voter && !v.alive() && v.node.downSince > n.leaveRequestedAt-detectionDelay
	})
}

// checkDiskLoss verifies that terminating a machine loses neither quorum nor data.
func (e *etcd) checkDiskLoss(n *node, hadQuorum bool) {
	sim := e.simulator
	switch {
	case n.peer == nil || !sim.cluster.DeletionTimestamp.IsZero():
	case !sim.initialized:
		// The cluster was never reported as initialized, so another first controller may start over.
		e.members, e.leader, n.peer, n.member = nil, nil, nil, nil
	case sim.forceDeleted, n.fenced:
	case n.peer.voter && hadQuorum && !e.hasQuorum():
		sim.violate("etcd loses its quorum because %s is gone", n.name)
	case n.peer.voter && !hadQuorum:
		sim.violate("%s is gone while etcd has no quorum: its copy of the data may have been the last", n.name)
	}
}
