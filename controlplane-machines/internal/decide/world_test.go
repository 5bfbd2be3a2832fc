// SPDX-License-Identifier: Apache-2.0

package decide_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// The world is a model of everything around the decisions: machines and their disks, infrastructure, bootstrap, k0s with its
// etcd, a load balancer, the manager with its caches, and people who do what our messages say. It holds nothing of our own
// decisions: the manager in it reads objects and runs the code that ships. What is safe and what is not, the world observes
// by itself. Times are seconds; it moves in ticks.
const (
	tick = 10
	// never is a time that has not come.
	never = -1
	// eviction is after what time k0s removes a dead member that was asked to leave.
	eviction = 300
	// patience is how long a still world may take to come to rest: enough to replace every machine more than once.
	patience = 24 * 3600
	// detection is within what time a death is seen by the manager.
	detection = 75
)

// profile is what a history starts with and how bad its luck is.
type profile struct {
	seed     uint64
	members  int
	replicas int
	strategy controlplanev1.UpdateStrategy
	// elsewhere: the state of the cluster is in a database that k0s does not run.
	elsewhere bool
	domains   []string
	// misery is the share of machines, in percent, with a bad fate.
	misery int
}

// generation is one wish for how machines should be.
type generation struct {
	version, template int
	// broken: infrastructure cannot deliver it. flawed: the API server does not start with its configuration; etcd does.
	broken, flawed bool
}

// world is the state of everything.
type world struct {
	profile

	now     int
	cp      *controlplanev1.K0sControlPlane
	cluster *clusterv1.Cluster
	wish    generation
	workers int
	// certificates exist; balancer leads to the controllers, or astray: to those of another cluster with the same CAs; obstacle:
	// something that machines are made from is missing.
	certificates, balancer, astray, obstacle bool
	nodes                                    []*node
	etcd                                     etcd
	list                                     k0snode.MemberList
	// lock is the serial of the first controller, as bootstrap's init lock holds it.
	lock   int
	serial int
	// begun: a cluster was ever initialised, whatever the status says.
	begun bool
	// still: no more faults; whoever is born now has a good fate. made counts the machines made since.
	still bool
	made  int

	memory state.Memory
	cache  [remembered]management
	newest int
	chain  decide.Chain
	seen   sightings
	trace  func(string)
	// changes counts what has changed, to see when the world has come to rest.
	changes int
	// torn tells that machines were torn out behind everybody's back: what is lost with them is lost. chosen tells that
	// people have chosen which machines go: that comes before the balance of failure domains.
	torn, chosen bool
	violation    string
}

func newWorld(p profile, chain decide.Chain, trace func(string)) *world {
	w := &world{profile: p, chain: chain, trace: trace, certificates: true, balancer: true, workers: 2}
	w.etcd.world = w
	w.cluster = &clusterv1.Cluster{ObjectMeta: metav1.ObjectMeta{Namespace: "zoo", Name: "tiger"}}
	w.publish(true)
	for _, name := range p.domains {
		w.cluster.Status.FailureDomains = append(w.cluster.Status.FailureDomains,
			clusterv1.FailureDomain{Name: name, ControlPlane: new(true)})
	}
	w.cp = &controlplanev1.K0sControlPlane{ObjectMeta: metav1.ObjectMeta{
		Namespace: "zoo", Name: "stripes", UID: "uid", Generation: 1, Annotations: map[string]string{},
	}}
	w.cp.Spec.Replicas, w.cp.Spec.UpdateStrategy = new(int32(p.replicas)), p.strategy
	w.cp.Spec = specOf(w.cp.Spec, w.wish, p.elsewhere)
	w.log("start: %d members, %d replicas, %s, elsewhere %t, failure domains %v, %d%% bad luck", p.members, p.replicas,
		p.strategy, p.elsewhere, p.domains, p.misery)
	for range p.members {
		w.settle()
	}
	if p.members == 0 && p.seed%2 == 0 {
		w.record(contract.ClusterUIDAnnotation, "lion/1")
		w.happened("copied manifest", "the manifest was copied from the Cluster lion")
	}
	for range remembered {
		w.remember()
	}
	return w
}

// edit changes the control plane object. Caches keep the old one.
func (w *world) edit(change func(*controlplanev1.K0sControlPlane)) {
	w.cp = w.cp.DeepCopy()
	change(w.cp)
}

// settle adds a machine that has been a member for long.
func (w *world) settle() {
	w.newName()
	n := w.born("cp-" + strconv.Itoa(w.serial))
	role := state.Joining
	if len(w.nodes) == 1 {
		role, w.lock = state.First, n.serial
	}
	domain := ""
	if len(w.domains) > 0 {
		domain = w.domains[(len(w.nodes)-1)%len(w.domains)]
	}
	n.makeAll(w, decide.Action{Role: role, FailureDomain: domain})
	n.fate = fate{}
	w.bootstrapped(n)
	w.provisioned(n)
	n.annotate(contract.WasMemberAnnotation, contract.MemberJoined)
	w.etcd.settle(n)
	w.edit(func(cp *controlplanev1.K0sControlPlane) {
		cp.Status.Initialization.ControlPlaneInitialized = new(true)
	})
	w.record(contract.ClusterUIDAnnotation, state.Record(w.cluster, string(w.uid())))
	w.begun = true
	w.now += 100
}

func (w *world) newName() string {
	w.serial++
	return "cp-" + strconv.Itoa(w.serial)
}

func (w *world) node(name string) *node {
	for _, n := range w.nodes {
		if n.name == name {
			return n
		}
	}
	return nil
}

// some tells whether one of the nodes is so.
func (w *world) some(so func(*node) bool) bool { return slices.ContainsFunc(w.nodes, so) }

// advance lets time pass.
func (w *world) advance(duration int) {
	for end := w.now + duration; w.now < end; {
		w.now += tick
		w.tick()
		if end-w.now < remembered*tick { // Nobody could read the states before.
			w.remember()
		}
	}
}

// tick is what all but the manager do in ten seconds.
func (w *world) tick() {
	for _, n := range w.nodes {
		w.bootstrap(n)
		w.provision(n)
		w.run(n)
	}
	w.etcd.tick()
	for _, n := range w.nodes {
		w.renew(n)
		w.terminate(n)
	}
	w.answer()
	// What nothing is left of is forgotten.
	w.nodes = slices.DeleteFunc(w.nodes, func(n *node) bool {
		return n.gone && n.member == nil && n.vote == nil && !n.controlNode
	})
}

// reachable tells whether the API of the workload cluster answers the manager.
func (w *world) reachable() bool { return w.balancer && !w.astray && w.serves() }

// uid is that of the cluster: whoever starts it makes another one.
func (w *world) uid() types.UID { return types.UID(strconv.Itoa(w.lock)) }

// serves tells that some API server works.
func (w *world) serves() bool {
	return (w.elsewhere || w.etcd.holds()) && w.some(func(n *node) bool { return n.on && n.serving })
}

// answer is what the service on the controllers does with a question about the members of etcd.
func (w *world) answer() {
	if w.list.Answered.Equal(w.list.Asked) || !w.serves() || at(w.now).Sub(w.list.Asked) < 2*tick*time.Second {
		return
	}
	if address := w.list.Removes; address != "" {
		for _, v := range slices.Clone(w.etcd.members) {
			if v.node.address == address {
				w.etcd.remove(v)
			}
		}
	}
	w.list.Answered, w.list.Peers = w.list.Asked, nil
	for _, v := range w.etcd.members {
		peer := k0snode.Peer{Address: v.node.address, Alive: v.alive()}
		if v.started {
			peer.Name = v.node.name
		}
		w.list.Peers = append(w.list.Peers, peer)
	}
	w.saw("etcd's own list")
	w.changed("a controller lists %d members of etcd", len(w.list.Peers))
}

func (w *world) changed(format string, args ...any) {
	w.changes++
	w.log(format, args...)
}

func (w *world) log(format string, args ...any) {
	if w.trace != nil {
		w.trace(fmt.Sprintf("%6ds  ", w.now) + fmt.Sprintf(format, args...))
	}
}

// violate records the first thing that must never happen.
func (w *world) violate(format string, args ...any) {
	if w.violation == "" {
		w.violation = fmt.Sprintf(format, args...)
		w.log("VIOLATION: %s", w.violation)
	}
}

// sightings are the names of what a history contained.
type sightings []string

func (s sightings) lacks(what string) bool { return !slices.Contains(s, what) }

func (w *world) saw(what string) {
	if w.seen.lacks(what) {
		w.seen = append(w.seen, what)
	}
}

// roll is a number that depends on nothing but the history and what it is for, so that a shortened history keeps the rest
// of its luck.
func (w *world) roll(what uint64, serial int) *rand.Rand {
	return rand.New(rand.NewPCG(w.seed^what<<56, uint64(serial)))
}

var epoch = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

func at(seconds int) time.Time { return epoch.Add(time.Duration(seconds) * time.Second) }
