// SPDX-License-Identifier: Apache-2.0

package decide_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/autopilot"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/identity"
)

// The simulator models the environment of the decisions: machines and disks, the infrastructure and bootstrap
// providers, k0s and etcd, a load balancer, the manager's cache, and users who follow the advice in messages. It runs
// the production state and decide packages, and checks safety independently of them. All times are in seconds.
const (
	tick = 10
	// never is the value of an unset time.
	never = -1
	// evictionTimeout is how long k0s waits before it removes a failed member with a leave request.
	evictionTimeout = 300
	// convergenceTimeout is long enough to replace every Machine more than once.
	convergenceTimeout = 24 * 3600
	// detectionDelay is the maximum time that the manager needs to detect a failure.
	detectionDelay = 75
)

// profile is the initial state and the failure rate of a scenario.
type profile struct {
	seed     uint64
	members  int
	replicas int
	strategy controlplanev1.UpdateStrategy
	// externalStorage is true if the cluster uses kine.
	externalStorage bool
	domains         []string
	// failurePercent is the percentage of machines that fail to start or start late.
	failurePercent int
}

// revision is one version of the desired Machine settings.
type revision struct {
	version, template int
	// With badTemplate, provisioning never completes. With badConfig, etcd starts but the API server does not.
	badTemplate, badConfig bool
}

// simulator is the complete state of a simulation.
type simulator struct {
	// backups is the catalog that the backup controller has written.
	backups catalog.Catalog

	profile

	now     int
	cp      *controlplanev1.K0sControlPlane
	cluster *clusterv1.Cluster
	// recovery is the recovery Secret. backup is the last backup of the management cluster.
	recovery *corev1.Secret
	backup   []client.Object
	// ghost is true while the workload cluster has an EtcdMember from the backup of another cluster.
	ghost    bool
	revision revision
	workers  int
	// certificates and balancer are true while the CAs exist and the load balancer works. misrouted sends requests to a
	// different cluster with the same CAs. blocked simulates a missing template.
	certificates, balancer, misrouted, blocked bool
	nodes                                      []*node
	etcd                                       etcd
	list                                       k0snode.MemberList
	// lock is the serial number of the node that holds the bootstrap provider's init lock.
	lock   int
	serial int
	// initialized is true once the cluster was initialized, even if the status is lost.
	initialized bool
	// faultsCleared disables new faults. created counts the Machines created since then.
	faultsCleared bool
	created       int

	// plan is the autopilot Plan. updates counts the in-place updates that were started.
	plan        autopilot.Plan
	updateFault updateFault
	noChecksum  bool
	updates     int
	// The manager has read the workload cluster without a gap from watchingSince to watchedAt.
	watchingSince, watchedAt int

	// restores is nil unless the scenario restores a snapshot.
	restores *restores
	keys     *keyState

	history  state.History
	cache    [cacheDepth]management
	newest   int
	chain    decide.Chain
	coverage coverageLabels
	trace    func(string)
	// changes counts state changes, to detect convergence.
	changes int
	// forceDeleted is true once a Machine was removed without its hook, which excuses data loss. userSelected is true once
	// the user chose a Machine to delete, which excuses unbalanced failure domains.
	forceDeleted, userSelected bool
	violation                  string
}

func newSimulator(p profile, chain decide.Chain, trace func(string)) *simulator {
	sim := &simulator{profile: p, chain: chain, trace: trace, certificates: true, balancer: true, workers: 2}
	sim.etcd.simulator = sim
	sim.cluster = &clusterv1.Cluster{ObjectMeta: metav1.ObjectMeta{Namespace: "zoo", Name: "tiger", UID: "cluster"}}
	sim.setEndpoint(true)
	for _, name := range p.domains {
		sim.cluster.Status.FailureDomains = append(sim.cluster.Status.FailureDomains,
			clusterv1.FailureDomain{Name: name, ControlPlane: new(true)})
	}
	sim.cp = &controlplanev1.K0sControlPlane{ObjectMeta: metav1.ObjectMeta{
		Namespace: "zoo", Name: "stripes", UID: "uid", Generation: 1, Annotations: map[string]string{},
	}}
	sim.reference(sim.cp)
	sim.cp.Annotations[identity.Annotation] = identity.For(sim.cluster).String()
	sim.cp.Spec.Replicas, sim.cp.Spec.UpdateStrategy = new(int32(p.replicas)), p.strategy
	sim.cp.Spec.InPlaceUpdate.StageTimeoutSeconds = 300
	sim.cp.Spec = specOf(sim.cp.Spec, sim.revision, p.externalStorage)
	sim.log(
		"start: %d members, %d replicas, %s, external storage %t, failure domains %v, failure rate %d%%",
		p.members,
		p.replicas,
		p.strategy,
		p.externalStorage,
		p.domains,
		p.failurePercent,
	)
	for range p.members {
		sim.addEstablishedNode()
	}
	if p.members == 0 && p.seed%2 == 0 {
		sim.record(identity.Annotation, identity.Record{Cluster: "lion", Storage: "1"}.String())
		sim.recordStep("copied manifest", "the manifest was copied from the Cluster lion")
	}
	sim.restartManager()
	return sim
}

// edit changes the control plane object. Caches keep the previous version.
func (sim *simulator) edit(change func(*controlplanev1.K0sControlPlane)) {
	sim.cp = sim.cp.DeepCopy()
	change(sim.cp)
}

// addEstablishedNode adds a machine that is already a healthy member.
func (sim *simulator) addEstablishedNode() {
	sim.newName()
	n := sim.addNode("cp-" + strconv.Itoa(sim.serial))
	role := state.Joining
	if len(sim.nodes) == 1 {
		role, sim.lock = state.First, n.serial
	}
	domain := ""
	if len(sim.domains) > 0 {
		domain = sim.domains[(len(sim.nodes)-1)%len(sim.domains)]
	}
	n.createAll(sim, decide.Action{Role: role, FailureDomain: domain})
	n.behavior = behavior{}
	sim.bootstrapped(n)
	sim.provisioned(n)
	n.record(func(c *records.Controller) { c.Membership = contract.MemberJoined })
	sim.etcd.addEstablished(n)
	sim.edit(func(cp *controlplanev1.K0sControlPlane) {
		cp.Status.Initialization.ControlPlaneInitialized = new(true)
	})
	sim.recordStorage(string(sim.uid()))
	sim.initialized = true
	sim.now += 100
}

func (sim *simulator) newName() string {
	sim.serial++
	return "cp-" + strconv.Itoa(sim.serial)
}

func (sim *simulator) node(name string) *node {
	for _, n := range sim.nodes {
		if n.name == name {
			return n
		}
	}
	return nil
}

// anyNode reports whether any node matches.
func (sim *simulator) anyNode(matches func(*node) bool) bool {
	return slices.ContainsFunc(sim.nodes, matches)
}

// advance runs the simulation for the given number of seconds.
func (sim *simulator) advance(duration int) {
	for end := sim.now + duration; sim.now < end; {
		sim.now += tick
		sim.tick()
		if end-sim.now < cacheDepth*tick { // Earlier snapshots would be evicted before they are read.
			sim.updateCache()
		}
	}
}

// tick simulates ten seconds of everything except the manager.
func (sim *simulator) tick() {
	for _, n := range sim.nodes {
		sim.bootstrap(n)
		sim.provision(n)
		sim.run(n)
		sim.runAutopilot(n)
	}
	sim.etcd.tick()
	for _, n := range sim.nodes {
		sim.renew(n)
		sim.terminate(n)
	}
	sim.serveMemberList()
	sim.serveSecrets()
	// Drop nodes that have no remaining objects.
	sim.nodes = slices.DeleteFunc(sim.nodes, func(n *node) bool {
		return n.gone && n.member == nil && n.peer == nil && !n.controlNode
	})
}

// reachable reports whether the manager can reach the workload cluster.
func (sim *simulator) reachable() bool { return sim.balancer && !sim.misrouted && sim.serves() }

// uid returns the cluster UID, which differs for each first controller.
func (sim *simulator) uid() types.UID { return types.UID(strconv.Itoa(sim.lock)) }

// serves reports whether any API server is healthy.
func (sim *simulator) serves() bool {
	return (sim.externalStorage || sim.etcd.hasQuorum()) &&
		sim.anyNode(func(n *node) bool { return n.running && n.serving })
}

// serveMemberList simulates the k0smotron-etcd service.
func (sim *simulator) serveMemberList() {
	if sim.list.AsOf.Equal(sim.list.RequestedAt) || !sim.serves() ||
		at(sim.now).Sub(sim.list.RequestedAt) < 2*tick*time.Second {
		return
	}
	if address := sim.list.RemoveAddress; address != "" {
		for _, v := range slices.Clone(sim.etcd.members) {
			if v.node.address == address {
				sim.etcd.remove(v)
			}
		}
	}
	sim.list.AsOf, sim.list.Peers = sim.list.RequestedAt, nil
	for _, v := range sim.etcd.members {
		peer := k0snode.Peer{Address: v.node.address, Alive: v.alive()}
		if v.started {
			peer.Name = v.node.name
		}
		sim.list.Peers = append(sim.list.Peers, peer)
	}
	sim.cover("member list")
	sim.changed("a controller lists %d members of etcd", len(sim.list.Peers))
}

func (sim *simulator) changed(format string, args ...any) {
	sim.changes++
	sim.log(format, args...)
}

func (sim *simulator) log(format string, args ...any) {
	if sim.trace != nil {
		sim.trace(fmt.Sprintf("%6ds  ", sim.now) + fmt.Sprintf(format, args...))
	}
}

// violate records the first violated invariant.
func (sim *simulator) violate(format string, args ...any) {
	if sim.violation == "" {
		sim.violation = fmt.Sprintf(format, args...)
		sim.log("VIOLATION: %s", sim.violation)
	}
}

// coverageLabels lists the situations that occurred in a scenario.
type coverageLabels []string

func (s coverageLabels) lacks(name string) bool { return !slices.Contains(s, name) }

func (sim *simulator) cover(name string) {
	if sim.coverage.lacks(name) {
		sim.coverage = append(sim.coverage, name)
	}
}

// newRand returns a generator that depends only on the seed, the purpose and the node, so that removing steps from a
// scenario does not change the other random values.
func (sim *simulator) newRand(purpose uint64, serial int) *rand.Rand {
	return rand.New(rand.NewPCG(sim.seed^purpose<<56, uint64(serial)))
}

var epoch = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

func at(seconds int) time.Time { return epoch.Add(time.Duration(seconds) * time.Second) }
