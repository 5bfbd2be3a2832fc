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
	"github.com/k0smotron/k0smotron/shared/testenv/secretstore"
)

// node is a simulated machine together with its API objects.
type node struct {
	simulator *simulator
	name      string
	serial    int
	revision  revision
	behavior  behavior
	k0s       installation
	apiServer secretstore.Server

	// Objects in the management cluster. They are copied on write, so that cached snapshots do not change.
	machine *clusterv1.Machine
	config  *bootstrapv1.K0sControllerConfig
	infra   *unstructured.Unstructured

	// The machine itself. lost means that it failed permanently, and gone that it was terminated.
	running, lost, gone bool
	downSince           int
	consumed            int
	address             string
	revoked             bool
	// fenced is true if a restore has released the Machine; see checkFence.
	fenced bool

	// peer is the node's etcd member. serving is true while its API server runs. votedSince is when it became a voter.
	peer            *peer
	joinRequestedAt int
	serving         bool
	votedSince      int

	// Objects in the workload cluster. renewed is the time of the last lease renewal.
	member                    *k0snode.EtcdMember
	controlNode               bool
	leaveRequestedAt, renewed int
	// stopping is when k0s shut down cleanly to leave etcd.
	stopping int
	// released is when the hook was removed. waitMessage is the last message about the deletion.
	released    int
	waitMessage string
}

// behavior contains the random durations and failures of a machine.
type behavior struct {
	provision, boot, start, drain, terminate int
	// diesBefore and diesAfter make the machine fail before or after its join request. With stuck, its etcd never starts.
	diesBefore, diesAfter, stuck bool
}

// addNode adds a node that has no objects yet.
func (sim *simulator) addNode(name string) *node {
	serial, _ := strconv.Atoi(name[len("cp-"):])
	n := &node{
		simulator:        sim,
		name:             name,
		serial:           serial,
		revision:         sim.revision,
		consumed:         never,
		downSince:        never,
		joinRequestedAt:  never,
		leaveRequestedAt: never,
		renewed:          never,
		votedSince:       never,
		released:         never,
		stopping:         never,
	}
	r := sim.newRand(1, serial)
	n.behavior = behavior{
		provision: 10 + r.IntN(60), boot: 10 + r.IntN(40), start: 10 + r.IntN(20), drain: r.IntN(40),
		terminate: 10 + r.IntN(60),
	}
	if bad := r.IntN(100) < sim.failurePercent; bad && !sim.faultsCleared {
		switch r.IntN(5) {
		case 0:
			n.behavior.diesBefore = true
		case 1, 2:
			n.behavior.diesAfter = true
		case 3:
			n.behavior.stuck = true
		default:
			n.behavior.boot = 800 + r.IntN(400)
		}
	}
	sim.nodes = append(sim.nodes, n)
	return n
}

// specOf returns spec with the settings of a revision.
func specOf(
	spec controlplanev1.K0sControlPlaneSpec,
	revision revision,
	externalStorage bool,
) controlplanev1.K0sControlPlaneSpec {
	spec.Version = fmt.Sprintf("v1.%d.%d", 36+revision.version/nextMinor, 1+revision.version%nextMinor)
	spec.MachineTemplate.Spec.InfrastructureRef = clusterv1.ContractVersionedObjectReference{
		APIGroup: "infrastructure.cluster.x-k8s.io", Kind: "TestMachineTemplate", Name: "t" + strconv.Itoa(revision.template),
	}
	spec.K0sConfigSpec.Args = nil
	if revision.badConfig {
		spec.K0sConfigSpec.Args = []bootstrapv1.ControllerArg{"--bad-config"}
	}
	if externalStorage {
		spec.K0sConfigSpec.K0s.Raw = []byte(`{"spec":{"storage":{"type":"kine","kine":{"dataSource":"postgres://db"}}}}`)
	}
	return spec
}

// configs caches one rendered config per revision, because rendering is slow.
var configs sync.Map

func (sim *simulator) configOf(name string, role state.Role) *bootstrapv1.K0sControllerConfig {
	params := desired.Params{Cluster: sim.cluster, ControlPlane: sim.cp}
	key := fmt.Sprint(sim.cp.Spec.Version, sim.revision.badConfig, sim.externalStorage, role)
	created, known := configs.Load(key)
	if !known {
		configuration, err := desired.NewConfiguration(params)
		if err != nil {
			panic(err)
		}
		config, err := desired.ControllerConfig(params, name, bootstrapv1.ControllerRole(role), configuration)
		if err != nil {
			panic(err)
		}
		created, _ = configs.LoadOrStore(key, config)
	}
	config := *created.(*bootstrapv1.K0sControllerConfig)
	config.Name, config.OwnerReferences = name, sim.node(name).infra.GetOwnerReferences()
	return &config
}

// createAll creates the missing objects.
func (n *node) createAll(sim *simulator, action decide.Action) {
	for _, write := range n.missing(sim, action) {
		write.do()
	}
}

// edit is a write and its description for the trace.
type edit struct {
	do          func()
	description string
}

func (n *node) missing(sim *simulator, action decide.Action) []edit {
	params := desired.Params{Cluster: sim.cluster, ControlPlane: sim.cp}
	var edits []edit
	if n.infra == nil {
		edits = append(edits, edit{func() {
			template := &unstructured.Unstructured{}
			template.SetAPIVersion("infrastructure.cluster.x-k8s.io/v1beta2")
			template.SetKind("TestMachineTemplate")
			template.SetName(sim.cp.Spec.MachineTemplate.Spec.InfrastructureRef.Name)
			infra, err := desired.InfraMachine(params, n.name, template)
			if err != nil {
				panic(err)
			}
			n.infra, n.revision = infra, sim.revision
			if n.gone { // The name was still reserved, so this is a new machine.
				n.running, n.lost, n.gone, n.address, n.consumed, n.joinRequestedAt, n.peer = false, false, false, "", never, never, nil
			}
		}, "creates infrastructure " + n.name})
	}
	if n.config == nil {
		edits = append(edits, edit{func() {
			n.config = sim.configOf(n.name, action.Role)
			sim.deliverKeys(n)
			n.revision.version, n.revision.badConfig = sim.revision.version, sim.revision.badConfig
		}, "creates config " + n.name})
	}
	if n.machine == nil {
		edits = append(edits, edit{func() {
			hash, err := desired.InputsHash(sim.cp.Spec.K0sConfigSpec)
			if err != nil {
				panic(err)
			}
			n.machine = desired.Machine(params, desired.MachineOptions{
				Name: n.name, FailureDomain: action.FailureDomain, Replacements: action.Replacements,
			}, hash)
			n.machine.CreationTimestamp = metav1.NewTime(at(sim.now))
			if sim.faultsCleared {
				sim.created++
			}
		}, "creates Machine " + n.name})
	}
	return edits
}

// change updates the Machine.
func (n *node) change(do func(*clusterv1.Machine)) {
	n.machine = n.machine.DeepCopy()
	do(n.machine)
}

func (n *node) annotate(key, value string) {
	n.change(func(m *clusterv1.Machine) { metav1.SetMetaDataAnnotation(&m.ObjectMeta, key, value) })
}

// failHealthCheck sets the conditions that a failing MachineHealthCheck sets.
func (n *node) failHealthCheck() {
	n.change(func(m *clusterv1.Machine) {
		for _, kind := range []string{clusterv1.MachineHealthCheckSucceededCondition, clusterv1.MachineOwnerRemediatedCondition} {
			m.Status.Conditions = append(
				m.Status.Conditions,
				metav1.Condition{Type: kind, Status: metav1.ConditionFalse, Reason: "A"},
			)
		}
	})
}

func (n *node) failsHealthCheck() bool {
	return n.machine != nil && conditions.Get(n.machine, clusterv1.MachineOwnerRemediatedCondition) != nil
}

func (n *node) exists() bool { return n.machine != nil || n.config != nil || n.infra != nil }

func (n *node) deleting() bool { return n.machine != nil && !n.machine.DeletionTimestamp.IsZero() }

func (n *node) isActive() bool { return n.machine != nil && !n.deleting() }

func (n *node) hooked() bool {
	if n.machine == nil {
		return false
	}
	_, hooked := n.machine.Annotations[contract.LeaveHookAnnotation]
	return hooked
}

// isHealthy reports whether the controller is running.
func (n *node) isHealthy() bool { return n.running && n.serving }

// isFirst reports whether the node initializes the cluster.
func (n *node) isFirst() bool {
	return n.config != nil && n.config.Spec.Role == bootstrapv1.ControllerRoleFirst
}

// bootstrap writes bootstrap data for the first controller, and for the others once an etcd member exists.
func (sim *simulator) bootstrap(n *node) {
	if !n.isActive() || n.config == nil || n.machine.Spec.Bootstrap.DataSecretName != nil {
		return
	}
	if n.isFirst() {
		if sim.lock != 0 && sim.lock != n.serial {
			return
		}
		sim.lock = n.serial
	} else if !sim.joinable(n) {
		return
	}
	sim.bootstrapped(n)
	sim.changed("bootstrap data of %s is written", n.name)
}

// joinable reports whether a healthy controller exists for n to join. With external storage, a sole Machine needs
// none.
func (sim *simulator) joinable(n *node) bool {
	if n.isRestoring() {
		return sim.restores.permits(n)
	}
	if sim.externalStorage && !sim.anyNode(func(o *node) bool { return o != n && o.machine != nil }) {
		return true
	}
	return sim.cp.Initialized() && sim.anyNode(func(o *node) bool {
		return o != n && (sim.externalStorage || o.member != nil) && o.isHealthy() && (o.isActive() || o.hooked())
	})
}

func (*simulator) bootstrapped(n *node) {
	n.change(func(m *clusterv1.Machine) { m.Spec.Bootstrap.DataSecretName = new(m.Name) })
}

// provision starts the machine once its bootstrap data exists.
func (sim *simulator) provision(n *node) {
	if n.machine == nil || n.infra == nil || n.consumed != never || n.revision.badTemplate ||
		n.deleting() && !n.hooked() ||
		n.machine.Spec.Bootstrap.DataSecretName == nil ||
		at(sim.now).Before(n.machine.CreationTimestamp.Add(time.Duration(n.behavior.provision)*time.Second)) {
		return
	}
	sim.provisioned(n)
	sim.changed("infrastructure starts %s at %s", n.name, n.address)
}

func (sim *simulator) provisioned(n *node) {
	n.consumed, n.running = sim.now, true
	n.k0s = installation{onDisk: n.machine.Spec.Version + "+k0s.0"}
	for r := sim.newRand(2, n.serial); n.address == ""; {
		// Pick an address that no machine uses. The etcd member of a terminated machine may still have it.
		address := "10.0.0." + strconv.Itoa(1+r.IntN(48))
		if !sim.anyNode(func(o *node) bool { return o.address == address && !o.gone }) {
			n.address = address
		}
	}
	n.change(func(m *clusterv1.Machine) {
		m.Status.Initialization.InfrastructureProvisioned = new(true)
		m.Status.Addresses = clusterv1.MachineAddresses{{Type: clusterv1.MachineInternalIP, Address: n.address}}
		m.Status.Conditions = append(m.Status.Conditions, metav1.Condition{
			Type: clusterv1.MachineInfrastructureReadyCondition, Status: metav1.ConditionTrue,
			LastTransitionTime: metav1.NewTime(at(sim.now)),
		})
	})
}

// run simulates k0s on the machine.
func (sim *simulator) run(n *node) {
	if !n.running || n.consumed == never || n.serving || sim.now < n.consumed+n.behavior.boot {
		return
	}
	switch {
	case n.behavior.diesBefore:
		sim.lose(n, "before its join request")
	case sim.externalStorage:
		sim.serve(n)
	case n.behavior.stuck && (n.isFirst() || n.peer != nil):
		if n.isFirst() {
			sim.cover("first etcd stuck")
		}
	case n.peer != nil && n.peer.voter && n.peer.started:
		sim.serve(n)
	case n.peer != nil && !n.peer.started:
		if sim.now >= n.joinRequestedAt+n.behavior.start && sim.etcd.hasQuorum() {
			n.peer.started = true
		}
	case n.peer == nil && n.isRestoring() && n.joinRequestedAt == never:
		sim.startFromSnapshot(n)
	case n.peer == nil && n.isFirst() && n.joinRequestedAt == never:
		sim.etcd.initialize(n)
	case n.peer == nil && n.joinRequestedAt == never:
		sim.etcd.requestJoin(n)
	}
}

// serve starts the API server and creates the controller's k0s objects.
func (sim *simulator) serve(n *node) {
	if n.revision.badConfig || !sim.externalStorage && !sim.etcd.hasQuorum() {
		return
	}
	if sim.externalStorage && n.votedSince == never {
		n.votedSince = sim.now
	}
	n.k0s.running = n.k0s.onDisk
	n.serving, n.controlNode, n.renewed, n.stopping = true, true, sim.now, never
	if !sim.externalStorage {
		n.member = &k0snode.EtcdMember{
			Name: n.name, Joined: k0snode.JoinedTrue, Lease: "k0s-ctrl-" + n.name, Invocation: n.name, PeerAddress: n.address,
		}
	}
	sim.changed("%s serves", n.name)
}

// renew renews the node's lease, which requires its API server and quorum.
func (sim *simulator) renew(n *node) {
	if n.isHealthy() && n.stopping == never && (sim.externalStorage || sim.etcd.hasQuorum() && n.peer != nil) {
		n.renewed = sim.now
	}
}

func (sim *simulator) lose(n *node, when string) {
	n.lost = true
	sim.down(n)
	sim.cover("lost machine")
	sim.changed("%s fails permanently (%s)", n.name, when)
}

func (sim *simulator) down(n *node) { n.running, n.downSince = false, sim.now }

// terminate simulates Cluster API's deletion of a Machine: drain, wait for hooks, destroy.
func (sim *simulator) terminate(n *node) {
	if !n.deleting() {
		return
	}
	since := int(n.machine.DeletionTimestamp.Sub(epoch) / time.Second)
	switch {
	case sim.now < since+n.behavior.drain:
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
	case sim.now >= max(n.released, since)+n.behavior.terminate:
		sim.destroy(n)
	}
}

// destroy removes a machine, its disk and its objects.
func (sim *simulator) destroy(n *node) {
	hadQuorum := sim.etcd.hasQuorum()
	n.running, n.gone, n.serving, n.downSince = false, true, false, sim.now
	n.machine, n.config, n.infra = nil, nil, nil
	if sim.lock == n.serial && !sim.initialized {
		sim.lock = 0
	}
	sim.changed("%s is gone", n.name)
	sim.etcd.checkDiskLoss(n, hadQuorum)
}
