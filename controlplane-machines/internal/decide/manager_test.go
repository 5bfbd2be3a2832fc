// SPDX-License-Identifier: Apache-2.0

package decide_test

import (
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// remembered is how many old states of the cache can still be read.
const remembered = 4

// management is a state of the management cluster.
type management struct {
	cp    *controlplanev1.K0sControlPlane
	nodes []node
}

// remember puts the state of the management cluster into the cache.
func (w *world) remember() {
	w.newest = (w.newest + 1) % remembered
	slot := &w.cache[w.newest]
	slot.cp, slot.nodes = w.cp, slot.nodes[:0]
	for _, n := range w.nodes {
		slot.nodes = append(slot.nodes, *n)
	}
}

// reading is how a pass of the manager goes.
type reading struct {
	// age is how many states old what it reads first is.
	age int
	// silent: the one look at the workload cluster fails.
	silent bool
	// crash is before which of its writes the manager dies; never lets it live.
	crash int
}

// objects are what a pass has read.
func (w *world) objects(m management, workload *k0snode.Objects) state.Objects {
	o := state.Objects{
		Now: at(w.now), JoinTimeout: state.DefaultJoinTimeout, ControlPlane: m.cp, Cluster: w.cluster,
		Certificates: w.certificates, Workers: w.workers, ManagesEtcd: !w.elsewhere, Workload: workload,
	}
	if w.obstacle {
		o.Obstacles = []string{"the template is missing"}
	}
	for i := range m.nodes {
		n := &m.nodes[i]
		if n.machine != nil && state.IsOurs(n.machine, m.cp) {
			o.Machines = append(o.Machines, n.machine)
		}
		if n.config != nil {
			o.Configs = append(o.Configs, n.config)
		}
		if n.infra != nil {
			o.Infrastructure = append(o.Infrastructure, n.infra)
		}
	}
	return o
}

// look reads what k0s has written, if its API answers.
func (w *world) look(r reading) *k0snode.Objects {
	if r.silent || !w.balancer || !w.astray && !w.serves() {
		w.saw("silence")
		return nil
	}
	if w.astray {
		if state.KnownCluster(w.cp, w.cluster) != "" {
			return nil
		}
		return &k0snode.Objects{Cluster: "another", List: k0snode.MemberList{
			Asked: at(w.now), Answered: at(w.now), Peers: []k0snode.Peer{{Name: "stranger", Alive: true}},
		}}
	}
	objects := &k0snode.Objects{Cluster: w.uid()}
	for _, n := range w.nodes {
		if n.machine != nil && state.AsksEtcd(n.machine) {
			objects.List = w.list
		}
		if n.member != nil {
			objects.Members = append(objects.Members, *n.member)
		}
		if n.controlNode {
			objects.ControlNodes = append(objects.ControlNodes, k0snode.ControlNode{Name: n.name, Version: "v1.36.3+k0s.2"})
		}
		if n.renewed != never {
			lease := k0snode.Lease{Name: "k0s-ctrl-" + n.name, Holder: n.name, Renewed: at(n.renewed)}
			if n.stopping != never {
				lease.Holder = ""
			}
			objects.Leases = append(objects.Leases, lease)
		}
	}
	return objects
}

// pass is one pass of the manager: it reads, from a cache that may be old, records what must not be forgotten, and decides.
// Before it does anything but record a name, it reads live and decides again.
func (w *world) pass(r reading) decide.Action {
	if r.age > 0 {
		w.saw("stale read")
	}
	workload := w.look(r)
	before := w.memory
	cached := w.cache[(w.newest-r.age+remembered)%remembered]
	s, next := state.Build(w.objects(cached, workload), before)
	w.memory = next
	writes := &writer{world: w, left: r.crash}
	defer w.remember()
	if w.recorded(&s, workload, writes) {
		return decide.Action{}
	}
	action := w.chain.Decide(&s)
	if action.RecordsName() && cached.cp != w.cp {
		return decide.Action{} // The API server answers with a conflict.
	}
	if action.Acts() && !action.RecordsName() {
		live := management{cp: w.cp}
		for _, n := range w.nodes {
			live.nodes = append(live.nodes, *n)
		}
		s, _ = state.Build(w.objects(live, workload), before)
		again := w.chain.Decide(&s)
		if again.Kind != action.Kind || again.Machine != action.Machine || again.Role != action.Role {
			return decide.Action{}
		}
		action = again
	}
	w.saw(string(action.Kind) + " " + action.Reason)
	w.log("decides %s %s %s: %s", action.Kind, action.Machine, action.Reason, action.Message)
	for i := range s.Machines {
		if m := &s.Machines[i]; m.IsDeleting() && !m.HalfMade() {
			step := decide.Leave(&s, m)
			w.saw(string(step.Kind) + " " + step.Reason)
			w.log("%s: %s", m.Name, step.Message)
			if n := w.node(m.Name); n != nil { // A cache may still have one that is gone.
				n.heldFor = step.Message
			}
		}
	}
	w.execute(action, writes)
	return action
}

// writer counts writes, and dies before one of them. Who comes after it remembers nothing.
type writer struct {
	world *world
	left  int
	dead  bool
}

func (c *writer) write(what func(), format string, args ...any) {
	if c.dead {
		return
	}
	if c.left == 0 {
		c.dead, c.world.memory = true, state.Memory{}
		c.world.saw("crash")
		c.world.log("the manager dies before it writes: "+format, args...)
		return
	}
	c.left--
	what()
	c.world.changed(format, args...)
}

// recorded writes down what later passes rely on, and tells whether that was news: it ends the pass.
func (w *world) recorded(s *state.State, workload *k0snode.Objects, writes *writer) bool {
	news := false
	for i := range s.Machines {
		m := &s.Machines[i]
		n := w.node(m.Name)
		if m.HalfMade() || n == nil || n.machine == nil {
			continue
		}
		record := map[state.Membership]string{
			state.Voting: contract.MemberJoined, state.Left: contract.MemberLeft,
		}[m.Membership]
		if s.Current && record != "" && n.machine.Annotations[contract.WasMemberAnnotation] != record {
			writes.write(func() { n.annotate(contract.WasMemberAnnotation, record) }, "records that %s has %s", m.Name, record)
			news = true
		}
		if w.cp.Annotations[contract.NextMachineAnnotation] == m.Name {
			writes.write(func() { w.recordName("") }, "clears the name %s", m.Name)
			news = true
		}
	}
	if !s.Known && s.IsRecognized() {
		writes.write(func() {
			w.begun = true // Whoever may use it has been able to since.
			w.record(contract.ClusterUIDAnnotation, state.Record(w.cluster, string(workload.Cluster)))
		}, "knows the cluster")
	}
	if news || s.Initialized || !s.WasInitialized() && !slices.ContainsFunc(s.Machines, func(m state.Machine) bool {
		n := w.node(m.Name)
		return m.IsHealthy() && !m.IsDeleting() && n != nil && n.stays()
	}) {
		return news
	}
	writes.write(func() {
		w.begun = true
		w.edit(func(cp *controlplanev1.K0sControlPlane) {
			cp.Status.Initialization.ControlPlaneInitialized = new(true)
		})
	}, "records that the cluster is initialised")
	return true
}

func (w *world) recordName(name string) { w.record(contract.NextMachineAnnotation, name) }

// record writes an annotation of the control plane, or removes it.
func (w *world) record(key, value string) {
	w.edit(func(cp *controlplanev1.K0sControlPlane) {
		cp.Annotations[key] = value
		if value == "" {
			delete(cp.Annotations, key)
		}
	})
}

func (w *world) recordRemedy(remedy state.Remedy) {
	record, err := remedy.Record()
	if err != nil {
		panic(err)
	}
	w.record(contract.LastRemediationAnnotation, record)
}

// execute does what is decided.
func (w *world) execute(action decide.Action, writes *writer) {
	n := w.node(action.Machine)
	if n == nil && action.Acts() && action.Kind != decide.Create {
		w.violate("%s %s: there is no such machine", action.Kind, action.Machine)
		return
	}
	switch action.Kind {
	case decide.Create:
		w.create(action, writes)
		return
	case decide.Delete:
		if remedy := action.Remedy; remedy.Machine != "" {
			writes.write(func() { w.recordRemedy(remedy) }, "records that %s does not work", n.name)
		}
		w.delete(n, writes)
		return
	case decide.Wait, decide.Nothing:
		return
	case decide.Release:
		w.judgeRelease(n)
		writes.write(func() { w.unhook(n) }, "releases %s", n.name)
		return
	default:
	}
	if !w.reachable() {
		return
	}
	switch action.Kind {
	case decide.RequestLeave:
		writes.write(func() {
			n.asked = w.now
			n.tell(func(m *k0snode.EtcdMember) { m.Leave = true })
		}, "asks member %s to leave", n.name)
	case decide.Evict:
		writes.write(func() { n.tell(func(m *k0snode.EtcdMember) { m.Invocation = "" }) }, "has %s removed at once", n.name)
	case decide.RevokeToken:
		writes.write(func() { n.revoked = true }, "revokes the token of %s", n.name)
		writes.write(func() {
			n.annotate(contract.JoinRevokedAnnotation, at(w.now).Format(time.RFC3339))
		}, "records that the token of %s is revoked", n.name)
	case decide.AskEtcd:
		writes.write(func() {
			n.asked = w.now
			w.list.Asked, w.list.Removes = at(w.now), action.Address
		}, "asks etcd for its members, without the one at %q", action.Address)
	case decide.RemoveObjects:
		writes.write(func() { n.controlNode, n.renewed = false, never }, "removes ControlNode %s", n.name)
		writes.write(func() { n.member = nil }, "removes EtcdMember %s", n.name)
	default:
		w.violate("nobody knows how to do %s", action.Kind)
	}
}

func (w *world) create(action decide.Action, writes *writer) {
	if action.RecordsName() {
		name := w.newName()
		writes.write(func() { w.recordName(name) }, "records the name %s", name)
		return
	}
	n := w.node(action.Machine)
	if n == nil {
		n = w.born(action.Machine)
	}
	w.judgeCreate(n, action)
	for _, edit := range n.missing(w, action) {
		writes.write(edit.do, "%s, %s", edit.told, action.Role)
	}
	w.nodes = slices.DeleteFunc(w.nodes, func(o *node) bool { return o == n && !n.exists() })
}

func (w *world) delete(n *node, writes *writer) {
	if w.cp.Annotations[contract.NextMachineAnnotation] == n.name {
		writes.write(func() { w.recordName("") }, "clears the name %s", n.name)
	}
	if n.machine == nil {
		writes.write(func() { n.config = nil }, "removes config %s", n.name)
		writes.write(func() { n.infra, n.gone = nil, true }, "removes infrastructure %s", n.name)
		return
	}
	w.judgeDelete(n)
	writes.write(func() { w.deleteMachine(n) }, "deletes Machine %s", n.name)
}

// deleteMachine is kubectl delete machine.
func (w *world) deleteMachine(n *node) {
	if !n.deleting() {
		n.change(func(m *clusterv1.Machine) { m.DeletionTimestamp = new(metav1.NewTime(at(w.now))) })
	}
}

// unhook lets Cluster API end a machine.
func (w *world) unhook(n *node) {
	n.released = w.now
	n.change(func(m *clusterv1.Machine) { delete(m.Annotations, contract.LeaveHookAnnotation) })
}
