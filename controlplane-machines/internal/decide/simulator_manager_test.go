// SPDX-License-Identifier: Apache-2.0

package decide_test

import (
	"reflect"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// cacheDepth is the number of past snapshots that a stale cache can return.
const cacheDepth = 4

// management is a snapshot of the management cluster.
type management struct {
	cp    *controlplanev1.K0sControlPlane
	nodes []node
}

// updateCache adds the current snapshot to the cache.
func (sim *simulator) updateCache() {
	sim.newest = (sim.newest + 1) % cacheDepth
	slot := &sim.cache[sim.newest]
	slot.cp, slot.nodes = sim.cp, slot.nodes[:0]
	for _, n := range sim.nodes {
		slot.nodes = append(slot.nodes, *n)
	}
}

// reconcileFaults are the faults that affect one reconcile.
type reconcileFaults struct {
	// cacheAge is how many snapshots the cache lags behind.
	cacheAge int
	// unreachable makes the read of the workload cluster fail.
	unreachable bool
	// crash is the index of the write before which the manager crashes, or never.
	crash int
}

// objects returns the input for state.Build.
func (sim *simulator) objects(m management, workload *k0snode.Objects) state.Objects {
	o := state.Objects{
		Now: at(sim.now), JoinTimeout: state.DefaultJoinTimeout, ControlPlane: m.cp, Cluster: sim.cluster,
		HasCertificates: sim.certificates, Workers: sim.workers, ManagesEtcd: !sim.externalStorage, Workload: workload,
		Backups: sim.backups,
	}
	if sim.inPlace() && !sim.noChecksum {
		o.Checksums = map[string]state.Checksum{"amd64": {SHA256: "sum"}}
	}
	if sim.blocked {
		o.Blockers = []string{"the template is missing"}
	}
	for i := range m.nodes {
		n := &m.nodes[i]
		if n.machine != nil && state.IsOwned(n.machine, m.cp) {
			o.Machines = append(o.Machines, n.machine)
		}
		if n.config != nil {
			o.Configs = append(o.Configs, n.config)
		}
		if n.infra != nil {
			o.Infrastructure = append(o.Infrastructure, n.infra)
		}
	}
	o.Encryption = sim.decideKeys(o)
	return o
}

// readWorkload returns the k0s objects, or nil if the workload cluster is unreachable.
func (sim *simulator) readWorkload(r reconcileFaults) *k0snode.Objects {
	if r.unreachable || !sim.balancer || !sim.misrouted && !sim.serves() {
		sim.cover("unreachable")
		return nil
	}
	if sim.misrouted {
		if state.RecordedClusterUID(sim.cp, sim.cluster) != "" {
			return nil
		}
		return &k0snode.Objects{ClusterUID: "another", List: k0snode.MemberList{
			RequestedAt: at(sim.now), AsOf: at(sim.now), Peers: []k0snode.Peer{{Name: "foreign", Alive: true}},
		}}
	}
	objects := &k0snode.Objects{ClusterUID: sim.uid(), Autopilot: sim.readAutopilot()}
	var machines []*clusterv1.Machine
	for _, n := range sim.nodes {
		if n.machine != nil {
			machines = append(machines, n.machine)
		}
		if n.member != nil {
			objects.Members = append(objects.Members, *n.member)
		}
		if n.controlNode {
			objects.ControlNodes = append(objects.ControlNodes, k0snode.ControlNode{
				Name: n.name, Version: n.k0s.running, Arch: "amd64", Signal: n.k0s.observedSignal(),
			})
		}
		if n.renewed != never {
			lease := k0snode.Lease{Name: "k0s-ctrl-" + n.name, Holder: n.name, Renewed: at(n.renewed)}
			if n.stopping != never {
				lease.Holder = ""
			}
			objects.Leases = append(objects.Leases, lease)
		}
	}
	if sim.ghost {
		objects.Members = append(objects.Members, k0snode.EtcdMember{Name: ghost, Joined: k0snode.JoinedUnknown, Leave: true})
	}
	if state.NeedsMemberList(machines, objects.Members) {
		objects.List = sim.list
	}
	return objects
}

// reconcile simulates one reconcile: it reads from a possibly stale cache, records state and decides. Like the real
// controller, it repeats the decision with live objects before any action except reserving a name.
func (sim *simulator) reconcile(r reconcileFaults) decide.Action {
	if r.cacheAge > 0 {
		sim.cover("stale read")
	}
	if !sim.authorize() {
		return decide.Action{}
	}
	workload := sim.readWorkload(r)
	before := sim.history
	if workload == nil || r.cacheAge > 0 || sim.now-sim.watchedAt > 2*tick || reflect.ValueOf(before).IsZero() {
		sim.watchingSince = sim.now
	}
	sim.watchedAt = sim.now
	cached := sim.cache[(sim.newest-r.cacheAge+cacheDepth)%cacheDepth]
	s, next := state.Build(sim.objects(cached, workload), before)
	sim.history = next
	writes := &writer{simulator: sim, left: r.crash}
	defer sim.updateCache()
	if sim.reconcileKeys(cached, workload, writes) ||
		sim.recordState(&s, workload, writes) || sim.reconcileRestore(&s, workload, before, writes) {
		return decide.Action{}
	}
	action := sim.chain.Decide(&s)
	if action.ReservesName() && cached.cp != sim.cp {
		return decide.Action{} // The API server would return a conflict.
	}
	if action.Mutates() && !action.ReservesName() {
		s = *sim.liveState(workload, before)
		again := sim.chain.Decide(&s)
		if again.Kind != action.Kind || again.Machine != action.Machine || again.Role != action.Role {
			return decide.Action{}
		}
		action = again
	}
	sim.cover(string(action.Kind) + " " + action.Reason)
	sim.log("decides %s %s %s: %s", action.Kind, action.Machine, action.Reason, action.Message)
	for i := range s.Machines {
		if m := &s.Machines[i]; m.IsDeleting() && !m.IsPartial() {
			step := decide.DeletionStep(&s, m)
			sim.cover(string(step.Kind) + " " + step.Reason)
			sim.log("%s: %s", m.Name, step.Message)
			if n := sim.node(m.Name); n != nil { // The cache may contain a deleted Machine.
				n.waitMessage = step.Message
			}
		}
	}
	if !sim.executeUpdate(&s, action, writes) {
		sim.execute(action, writes)
	}
	sim.attributeRestarts(action)
	return action
}

func (sim *simulator) liveState(workload *k0snode.Objects, history state.History) *state.State {
	live := management{cp: sim.cp}
	for _, n := range sim.nodes {
		live.nodes = append(live.nodes, *n)
	}
	s, _ := state.Build(sim.objects(live, workload), history)
	return &s
}

// writer performs writes and crashes before a selected one. A crash clears the manager's memory.
type writer struct {
	simulator *simulator
	left      int
	dead      bool
}

func (c *writer) write(name func(), format string, args ...any) {
	if c.dead {
		return
	}
	if c.left == 0 {
		c.dead, c.simulator.history = true, state.History{}
		c.simulator.cover("crash")
		c.simulator.log("the manager crashes before it "+format, args...)
		return
	}
	c.left--
	name()
	c.simulator.changed(format, args...)
}

// recordState persists the state that later reconciles rely on. It returns true if the reconcile should end.
func (sim *simulator) recordState(s *state.State, workload *k0snode.Objects, writes *writer) bool {
	changed := false
	for i := range s.Machines {
		m := &s.Machines[i]
		n := sim.node(m.Name)
		if m.IsPartial() || n == nil || n.machine == nil {
			continue
		}
		record := map[state.Membership]string{
			state.Voting: contract.MemberJoined, state.Left: contract.MemberLeft,
		}[m.Membership]
		if s.Reachable && record != "" && contract.MemberOf(n.machine).Membership != record {
			writes.write(func() { n.record(func(c *records.Controller) { c.Membership = record }) },
				"records that %s has %s", m.Name, record)
			changed = true
		}
		if records.ControlPlane.Get(sim.cp).NextMachine == m.Name {
			writes.write(func() { sim.recordName("") }, "clears the name %s", m.Name)
			changed = true
		}
	}
	if !s.HasClusterUID && s.IsIdentityConfirmed() {
		writes.write(func() {
			sim.initialized = true // Users may have written data from now on.
			sim.recordStorage(string(workload.ClusterUID))
		}, "records the cluster UID")
	}
	if changed || s.Initialized || !s.WasInitialized() && !slices.ContainsFunc(s.Machines, func(m state.Machine) bool {
		n := sim.node(m.Name)
		return m.IsHealthy() && !m.IsDeleting() && n != nil && n.isActive()
	}) {
		return changed
	}
	writes.write(func() {
		sim.initialized = true
		sim.edit(func(cp *controlplanev1.K0sControlPlane) {
			cp.Status.Initialization.ControlPlaneInitialized = new(true)
		})
	}, "records that the cluster is initialized")
	return true
}

func (sim *simulator) recordName(name string) {
	sim.edit(func(cp *controlplanev1.K0sControlPlane) { records.SetNextMachine(cp, name) })
}

// record writes an annotation of the control plane, or removes it.
func (sim *simulator) record(key, value string) {
	sim.edit(func(cp *controlplanev1.K0sControlPlane) {
		cp.Annotations[key] = value
		if value == "" {
			delete(cp.Annotations, key)
		}
	})
}

func (sim *simulator) recordRemediation(remediation records.Remediation) {
	sim.edit(func(cp *controlplanev1.K0sControlPlane) { records.SetRemediation(cp, remediation) })
}

func (n *node) record(edit func(*records.Controller)) {
	n.change(func(m *clusterv1.Machine) { records.EditMachine(m, edit) })
}

// execute performs an action.
func (sim *simulator) execute(action decide.Action, writes *writer) {
	if action.Machine == ghost {
		sim.executeForGhost(action, writes)
		return
	}
	n := sim.node(action.Machine)
	if n == nil && action.Mutates() && action.Kind != decide.Create {
		sim.violate("%s %s: there is no such machine", action.Kind, action.Machine)
		return
	}
	switch action.Kind {
	case decide.Create:
		sim.create(action, writes)
		return
	case decide.Delete:
		if remediation := action.Remediation; remediation.Machine != "" {
			writes.write(func() { sim.recordRemediation(remediation) }, "records the remediation of %s", n.name)
		}
		sim.delete(n, writes)
		return
	case decide.Wait, decide.Nothing:
		return
	case decide.Release:
		sim.checkRelease(n)
		writes.write(func() { sim.unhook(n) }, "releases %s", n.name)
		return
	default:
	}
	if !sim.reachable() {
		return
	}
	switch action.Kind {
	case decide.RequestLeave:
		writes.write(func() {
			n.leaveRequestedAt = sim.now
			n.updateMember(func(m *k0snode.EtcdMember) { m.Leave = true })
		}, "requests the removal of member %s", n.name)
	case decide.Evict:
		writes.write(func() { n.updateMember(func(m *k0snode.EtcdMember) { m.Invocation = "" }) }, "evicts %s", n.name)
	case decide.RevokeToken:
		writes.write(func() { n.revoked = true }, "revokes the token of %s", n.name)
		writes.write(func() {
			n.record(func(c *records.Controller) { c.TokenRevokedAt = at(sim.now) })
		}, "records that the token of %s is revoked", n.name)
	case decide.QueryEtcd:
		writes.write(func() {
			n.leaveRequestedAt = sim.now
			sim.list.RequestedAt, sim.list.RemoveAddress = at(sim.now), action.Address
		}, "requests the member list and the removal of %q", action.Address)
	case decide.RemoveObjects:
		writes.write(func() { n.controlNode, n.renewed = false, never }, "removes ControlNode %s", n.name)
		writes.write(func() { n.member = nil }, "removes EtcdMember %s", n.name)
	default:
		sim.violate("unknown action %s", action.Kind)
	}
}

func (sim *simulator) create(action decide.Action, writes *writer) {
	if action.ReservesName() {
		name := sim.newName()
		writes.write(func() { sim.recordName(name) }, "records the name %s", name)
		return
	}
	n := sim.node(action.Machine)
	if n == nil {
		n = sim.addNode(action.Machine)
	}
	sim.checkCreate(n, action)
	for _, edit := range n.missing(sim, action) {
		writes.write(edit.do, "%s, %s", edit.description, action.Role)
	}
	sim.nodes = slices.DeleteFunc(sim.nodes, func(o *node) bool { return o == n && !n.exists() })
}

func (sim *simulator) delete(n *node, writes *writer) {
	if records.ControlPlane.Get(sim.cp).NextMachine == n.name {
		writes.write(func() { sim.recordName("") }, "clears the name %s", n.name)
	}
	if n.machine == nil {
		writes.write(func() { n.config = nil }, "removes config %s", n.name)
		writes.write(func() { n.infra, n.gone = nil, true }, "removes infrastructure %s", n.name)
		return
	}
	sim.checkDelete(n)
	writes.write(func() { sim.deleteMachine(n) }, "deletes Machine %s", n.name)
}

// deleteMachine simulates kubectl delete machine.
func (sim *simulator) deleteMachine(n *node) {
	if !n.deleting() {
		n.change(func(m *clusterv1.Machine) { m.DeletionTimestamp = new(metav1.NewTime(at(sim.now))) })
	}
}

// unhook removes the pre-terminate hook.
func (sim *simulator) unhook(n *node) {
	n.released = sim.now
	n.change(func(m *clusterv1.Machine) { delete(m.Annotations, contract.LeaveHookAnnotation) })
}
