// SPDX-License-Identifier: Apache-2.0

package decide_test

import (
	"fmt"
	"strconv"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// node is a machine of the model: its objects, and the thing itself.
type node struct {
	world  *world
	name   string
	serial int
	wish   generation
	fate   fate

	// Objects in the management cluster. A write makes a new one, so that caches keep the old.
	machine *clusterv1.Machine
	config  *bootstrapv1.K0sControllerConfig
	infra   *unstructured.Unstructured

	// The machine: running; broken for good; all of it gone; since when it is down.
	on, lost, gone bool
	downSince      int
	consumed       int
	address        string
	revoked        bool

	// vote is its entry in etcd, called when it asked for it. serving: its API server does. votedSince is when it became a
	// voter.
	vote       *vote
	called     int
	serving    bool
	votedSince int

	// Objects in the workload cluster. asked is when its member was asked to leave, renewed when it last renewed its lease.
	member         *k0snode.EtcdMember
	controlNode    bool
	asked, renewed int
	// stopping is when k0s stopped in good order to leave etcd.
	stopping int
	// released is when its hook was removed, heldFor what people last read about it before.
	released int
	heldFor  string
}

// fate is what will become of a machine.
type fate struct {
	provision, boot, start, drain, terminate int
	// diesBefore and diesAfter: it dies before or after it asks to join. stuck: its etcd never starts.
	diesBefore, diesAfter, stuck bool
}

// born makes the node of a name that nothing has yet.
func (w *world) born(name string) *node {
	serial, _ := strconv.Atoi(name[len("cp-"):])
	n := &node{
		world: w, name: name, serial: serial, wish: w.wish, consumed: never, downSince: never, called: never, asked: never,
		renewed: never, votedSince: never, released: never, stopping: never,
	}
	r := w.roll(1, serial)
	n.fate = fate{
		provision: 10 + r.IntN(60), boot: 10 + r.IntN(40), start: 10 + r.IntN(20), drain: r.IntN(40),
		terminate: 10 + r.IntN(60),
	}
	if bad := r.IntN(100) < w.misery; bad && !w.still {
		switch r.IntN(5) {
		case 0:
			n.fate.diesBefore = true
		case 1, 2:
			n.fate.diesAfter = true
		case 3:
			n.fate.stuck = true
		default:
			n.fate.boot = 800 + r.IntN(400)
		}
	}
	w.nodes = append(w.nodes, n)
	return n
}

// specOf is how a wish is written.
func specOf(
	spec controlplanev1.K0sControlPlaneSpec,
	wish generation,
	elsewhere bool,
) controlplanev1.K0sControlPlaneSpec {
	spec.Version = "v1.36." + strconv.Itoa(1+wish.version)
	spec.MachineTemplate.Spec.InfrastructureRef = clusterv1.ContractVersionedObjectReference{
		APIGroup: "infrastructure.cluster.x-k8s.io", Kind: "TestMachineTemplate", Name: "t" + strconv.Itoa(wish.template),
	}
	spec.K0sConfigSpec.Args = nil
	if wish.flawed {
		spec.K0sConfigSpec.Args = []bootstrapv1.ControllerArg{"--kine-flaw"}
	}
	if elsewhere {
		spec.K0sConfigSpec.K0s.Raw = []byte(`{"spec":{"storage":{"type":"kine","kine":{"dataSource":"postgres://db"}}}}`)
	}
	return spec
}

// configs are the configs of controllers as the provider makes them, which takes a while: once for each wish.
var configs sync.Map

func (w *world) configOf(name string, role state.Role) *bootstrapv1.K0sControllerConfig {
	facts := desired.Facts{Cluster: w.cluster, ControlPlane: w.cp}
	key := fmt.Sprint(w.cp.Spec.Version, w.wish.flawed, w.elsewhere, role)
	made, known := configs.Load(key)
	if !known {
		configuration, err := desired.NewConfiguration(facts)
		if err != nil {
			panic(err)
		}
		config, err := desired.ControllerConfig(facts, name, bootstrapv1.ControllerRole(role), configuration)
		if err != nil {
			panic(err)
		}
		made, _ = configs.LoadOrStore(key, config)
	}
	config := *made.(*bootstrapv1.K0sControllerConfig)
	config.Name = name
	return &config
}

// makeAll makes the objects that are missing.
func (n *node) makeAll(w *world, action decide.Action) {
	for _, write := range n.missing(w, action) {
		write.do()
	}
}

// edit is one write, and how it is told.
type edit struct {
	do   func()
	told string
}

func (n *node) missing(w *world, action decide.Action) []edit {
	facts := desired.Facts{Cluster: w.cluster, ControlPlane: w.cp}
	var edits []edit
	if n.infra == nil {
		edits = append(edits, edit{func() {
			template := &unstructured.Unstructured{}
			template.SetAPIVersion("infrastructure.cluster.x-k8s.io/v1beta2")
			template.SetKind("TestMachineTemplate")
			template.SetName(w.cp.Spec.MachineTemplate.Spec.InfrastructureRef.Name)
			infra, err := desired.InfraMachine(facts, n.name, template)
			if err != nil {
				panic(err)
			}
			n.infra, n.wish = infra, w.wish
			if n.gone { // Its name was still recorded: this is another machine.
				n.on, n.lost, n.gone, n.address, n.consumed, n.called, n.vote = false, false, false, "", never, never, nil
			}
		}, "creates infrastructure " + n.name})
	}
	if n.config == nil {
		edits = append(edits, edit{func() {
			n.config = w.configOf(n.name, action.Role)
			n.wish.version, n.wish.flawed = w.wish.version, w.wish.flawed
		}, "creates config " + n.name})
	}
	if n.machine == nil {
		edits = append(edits, edit{func() {
			hash, err := desired.InputsHash(w.cp.Spec.K0sConfigSpec)
			if err != nil {
				panic(err)
			}
			n.machine = desired.Machine(facts, desired.Placement{
				Name: n.name, FailureDomain: action.FailureDomain, Replacements: action.Replacements,
			}, hash)
			n.machine.CreationTimestamp = metav1.NewTime(at(w.now))
			if w.still {
				w.made++
			}
		}, "creates Machine " + n.name})
	}
	return edits
}

// change writes the Machine.
func (n *node) change(do func(*clusterv1.Machine)) {
	n.machine = n.machine.DeepCopy()
	do(n.machine)
}

func (n *node) annotate(key, value string) {
	n.change(func(m *clusterv1.Machine) { metav1.SetMetaDataAnnotation(&m.ObjectMeta, key, value) })
}

// condemn is what a MachineHealthCheck does.
func (n *node) condemn() {
	n.change(func(m *clusterv1.Machine) {
		for _, kind := range []string{clusterv1.MachineHealthCheckSucceededCondition, clusterv1.MachineOwnerRemediatedCondition} {
			m.Status.Conditions = append(
				m.Status.Conditions,
				metav1.Condition{Type: kind, Status: metav1.ConditionFalse, Reason: "A"},
			)
		}
	})
}

func (n *node) condemned() bool {
	return n.machine != nil && conditions.Get(n.machine, clusterv1.MachineOwnerRemediatedCondition) != nil
}

func (n *node) exists() bool { return n.machine != nil || n.config != nil || n.infra != nil }

func (n *node) deleting() bool { return n.machine != nil && !n.machine.DeletionTimestamp.IsZero() }

func (n *node) stays() bool { return n.machine != nil && !n.deleting() }

func (n *node) hooked() bool {
	if n.machine == nil {
		return false
	}
	_, hooked := n.machine.Annotations[contract.LeaveHookAnnotation]
	return hooked
}

// works tells that its controller does.
func (n *node) works() bool { return n.on && n.serving }

// isFirst tells that it starts the cluster.
func (n *node) isFirst() bool {
	return n.config != nil && n.config.Spec.Role == bootstrapv1.ControllerRoleFirst
}

// bootstrap writes bootstrap data: for one first controller, and for others once there is a member to join.
func (w *world) bootstrap(n *node) {
	if !n.stays() || n.config == nil || n.machine.Spec.Bootstrap.DataSecretName != nil {
		return
	}
	if n.isFirst() {
		if w.lock != 0 && w.lock != n.serial {
			return
		}
		w.lock = n.serial
	} else if !w.joinable(n) {
		return
	}
	w.bootstrapped(n)
	w.changed("bootstrap data of %s is written", n.name)
}

// joinable tells that a controller that works lets another one join. When none is left, a database is taken up without.
func (w *world) joinable(n *node) bool {
	if w.elsewhere && !w.some(func(o *node) bool { return o != n && o.machine != nil }) {
		return true
	}
	return w.cp.Initialized() && w.some(func(o *node) bool {
		return o != n && (w.elsewhere || o.member != nil) && o.works() && (o.stays() || o.hooked())
	})
}

func (*world) bootstrapped(n *node) {
	n.change(func(m *clusterv1.Machine) { m.Spec.Bootstrap.DataSecretName = new(m.Name) })
}

// provision makes infrastructure take the data.
func (w *world) provision(n *node) {
	if n.machine == nil || n.infra == nil || n.consumed != never || n.wish.broken || n.deleting() && !n.hooked() ||
		n.machine.Spec.Bootstrap.DataSecretName == nil ||
		at(w.now).Before(n.machine.CreationTimestamp.Add(time.Duration(n.fate.provision)*time.Second)) {
		return
	}
	w.provisioned(n)
	w.changed("infrastructure starts %s at %s", n.name, n.address)
}

func (w *world) provisioned(n *node) {
	n.consumed, n.on = w.now, true
	for r := w.roll(2, n.serial); n.address == ""; {
		// An address that no machine has. A member of one that is gone may still have it.
		address := "10.0.0." + strconv.Itoa(1+r.IntN(48))
		if !w.some(func(o *node) bool { return o.address == address && !o.gone }) {
			n.address = address
		}
	}
	n.change(func(m *clusterv1.Machine) {
		m.Status.Initialization.InfrastructureProvisioned = new(true)
		m.Status.Addresses = clusterv1.MachineAddresses{{Type: clusterv1.MachineInternalIP, Address: n.address}}
		m.Status.Conditions = append(m.Status.Conditions, metav1.Condition{
			Type: clusterv1.MachineInfrastructureReadyCondition, Status: metav1.ConditionTrue,
			LastTransitionTime: metav1.NewTime(at(w.now)),
		})
	})
}

// run is what k0s does on the machine.
func (w *world) run(n *node) {
	if !n.on || n.consumed == never || n.serving || w.now < n.consumed+n.fate.boot {
		return
	}
	switch {
	case n.fate.diesBefore:
		w.lose(n, "before it asks to join")
	case w.elsewhere:
		w.serve(n)
	case n.fate.stuck && (n.isFirst() || n.vote != nil):
		if n.isFirst() {
			w.saw("first etcd stuck")
		}
	case n.vote != nil && n.vote.votes && n.vote.started:
		w.serve(n)
	case n.vote != nil && !n.vote.started:
		if w.now >= n.called+n.fate.start && w.etcd.holds() {
			n.vote.started = true
		}
	case n.vote == nil && n.isFirst() && n.called == never:
		w.etcd.begin(n)
	case n.vote == nil && n.called == never:
		w.etcd.ask(n)
	}
}

// serve starts its API server, and with that it writes about itself.
func (w *world) serve(n *node) {
	if n.wish.flawed || !w.elsewhere && !w.etcd.holds() {
		return
	}
	if w.elsewhere && n.votedSince == never {
		n.votedSince = w.now
	}
	n.serving, n.controlNode, n.renewed, n.stopping = true, true, w.now, never
	if !w.elsewhere {
		n.member = &k0snode.EtcdMember{
			Name: n.name, Joined: k0snode.JoinedTrue, Lease: "k0s-ctrl-" + n.name, Invocation: n.name, PeerAddress: n.address,
		}
	}
	w.changed("%s serves", n.name)
}

// renew renews its lease, which needs its API server and a quorum.
func (w *world) renew(n *node) {
	if n.works() && n.stopping == never && (w.elsewhere || w.etcd.holds() && n.vote != nil) {
		n.renewed = w.now
	}
}

func (w *world) lose(n *node, when string) {
	n.lost = true
	w.down(n)
	w.saw("lost machine")
	w.changed("%s is lost for good, %s", n.name, when)
}

func (w *world) down(n *node) { n.on, n.downSince = false, w.now }

// terminate is what Cluster API does with a Machine that is being deleted: drain, wait for hooks, end it.
func (w *world) terminate(n *node) {
	if !n.deleting() {
		return
	}
	since := int(n.machine.DeletionTimestamp.Sub(epoch) / time.Second)
	switch {
	case w.now < since+n.fate.drain:
	case n.hooked():
		if len(n.machine.Status.Conditions) == 0 ||
			n.machine.Status.Conditions[len(n.machine.Status.Conditions)-1].Type != clusterv1.MachineDeletingCondition {
			n.change(func(m *clusterv1.Machine) {
				m.Status.Conditions = append(m.Status.Conditions, metav1.Condition{
					Type: clusterv1.MachineDeletingCondition, Status: metav1.ConditionTrue,
					Reason: clusterv1.MachineDeletingWaitingForPreTerminateHookReason,
				})
			})
		}
	case w.now >= max(n.released, since)+n.fate.terminate:
		w.end(n)
	}
}

// end is the end of a machine, of its disk and of its objects.
func (w *world) end(n *node) {
	held := w.etcd.holds()
	n.on, n.gone, n.serving, n.downSince = false, true, false, w.now
	n.machine, n.config, n.infra = nil, nil, nil
	if w.lock == n.serial && !w.begun {
		w.lock = 0
	}
	w.changed("%s is gone", n.name)
	w.etcd.lostDisk(n, held)
}
