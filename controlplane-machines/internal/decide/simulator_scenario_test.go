// SPDX-License-Identifier: Apache-2.0

package decide_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// scenario is an initial state and a sequence of steps. Running it is deterministic.
type scenario struct {
	profile
	steps []step
}

// step is one simulated event. arg selects its target or variant.
type step struct {
	kind string
	arg  int
}

// stepKinds lists each kind of step as often as its weight. Deletions, restarts and outages are frequent, so that they
// coincide. Changing the order or the weights invalidates the regression seeds.
var stepKinds = func() []string {
	var list []string
	for _, entry := range []struct {
		kind   string
		weight int
	}{
		{"misroute", 4},
		{"balancer", 10},
		{"certificates", 2},
		{"delete", 1},
		{"endpoint", 1},
		{"bad config", 3},
		{"delete EtcdMember", 1},
		{"freeze", 8},
		{"health check", 6},
		{"kubectl delete machine", 10},
		{"machine failure", 3},
		{"lose status", 1},
		{"mark", 4},
		{"missing template", 3},
		{"reconcile", 90},
		{"replicas", 8},
		{"restart", 10},
		{"restart machine", 8},
		{"revert", 3},
		{"strategy", 2},
		{"force delete", 1},
		{"template", 4},
		{"time", 60},
		{"unlabel", 4},
		{"version", 5},
		{"workers", 2},
	} {
		list = append(list, slices.Repeat([]string{entry.kind}, entry.weight)...)
	}
	return list
}()

// newScenario generates the scenario for a seed.
func newScenario(seed uint64) scenario {
	r := rand.New(rand.NewPCG(seed, 0))
	const recreate, deleteFirst = controlplanev1.UpdateStrategyRecreate, controlplanev1.UpdateStrategyRecreateDeleteFirst
	sc := scenario{profile: profile{
		seed:            seed,
		members:         pick(r, 0, 1, 1, 3, 3, 5),
		replicas:        pick(r, 1, 3, 3, 5),
		strategy:        pick(r, recreate, recreate, deleteFirst),
		externalStorage: r.IntN(6) == 0,
		domains:         pick(r, nil, nil, []string{"a"}, []string{"a", "b"}, []string{"a", "b", "c"}),
		failurePercent:  pick(r, 0, 10, 40, 80),
	}}
	if sc.members > 0 && r.IntN(4) > 0 {
		sc.replicas = sc.members
	}
	for range 20 + r.IntN(40) {
		sc.steps = append(sc.steps, step{kind: stepKinds[r.IntN(len(stepKinds))], arg: r.IntN(1 << 20)})
	}
	if seed%4 == 2 {
		for range 6 {
			kind := pick(r, "replace control plane", "backup", "backup", "restore", "restore", "copy", ghost)
			sc.steps = slices.Insert(sc.steps, r.IntN(len(sc.steps)), step{kind: kind, arg: r.IntN(1 << 20)})
		}
	}
	if seed%5 == 1 {
		return sc.withInPlaceUpdates(r)
	}
	return sc
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

// combinedFaults is the coverage label that at least half of all scenarios must have.
const combinedFaults = "restart, outage and manual deletion"

// outcome is the result of a scenario.
type outcome struct {
	violation string
	coverage  coverageLabels
}

// run executes the steps, clears all faults, and verifies that the control plane converges.
func (sc scenario) run(chain decide.Chain, trace func(string)) outcome {
	sim := newSimulator(sc.profile, chain, trace)
	for _, s := range sc.steps {
		sim.step(s)
		sim.updateCache()
		if sim.violation != "" {
			break
		}
	}
	if sim.violation == "" && sim.revision.badConfig && sc.seed%4 == 0 {
		sim.checkRetryBackoff()
	}
	if sim.violation == "" && sc.seed%8 == 1 {
		sim.recreateFromManifests()
	}
	if sim.violation == "" {
		sim.converge()
		sim.checkFinalState()
	}
	if !slices.ContainsFunc([]string{"restart", "unreachable", "kubectl delete machine"}, sim.coverage.lacks) {
		sim.cover(combinedFaults)
	}
	return outcome{violation: sim.violation, coverage: sim.coverage}
}

// trace runs the scenario and returns its log.
func (sc scenario) trace(chain decide.Chain) string {
	var lines []string
	sc.run(chain, func(line string) {
		// Collapse repeated lines.
		if len(lines) == 0 || lines[len(lines)-1][8:] != line[8:] {
			lines = append(lines, line)
		}
	})
	return strings.Join(lines, "\n")
}

func (sim *simulator) step(s step) {
	if sim.keyStep(s) {
		return
	}
	some := func(list []int) int { return list[s.arg%len(list)] }
	switch s.kind {
	case "reconcile":
		// Detecting a lease renewal takes two reconciles.
		sim.reconcile(reconcileFaults{crash: never})
		sim.advance(tick)
		sim.reconcile(reconcileFaults{
			cacheAge: some(
				[]int{0, 0, 1, 2, 3},
			),
			unreachable: s.arg>>4%8 == 0,
			crash:       []int{never, never, never, 0, 1, 2, 3}[s.arg>>8%7],
		})
	case "time":
		sim.advance(some([]int{10, 30, 30, 60, 60, 120, 300, 960, 7200}))
		if !sim.reachable() && s.arg>>8%256 == 0 {
			sim.cover("an outage of days")
			sim.advance(2 * 24 * 3600)
		}
	case "replicas":
		replicas := some([]int{1, 3, 3, 5, 5, 3, 1, 5, 3, 1})
		sim.updateSpec("replicas", func(spec *controlplanev1.K0sControlPlaneSpec) { spec.Replicas = new(int32(replicas)) })
	case "strategy":
		sim.updateSpec("strategy", func(spec *controlplanev1.K0sControlPlaneSpec) {
			spec.UpdateStrategy = []controlplanev1.UpdateStrategy{
				controlplanev1.UpdateStrategyRecreate, controlplanev1.UpdateStrategyRecreateDeleteFirst,
			}[s.arg%2]
		})
	case "version":
		sim.setRevision(
			s.kind,
			revision{version: s.arg % 8, template: sim.revision.template, badTemplate: sim.revision.badTemplate},
		)
	case "template":
		sim.setRevision(s.kind, revision{version: sim.revision.version, template: s.arg % 8, badTemplate: s.arg%8 == 4})
	case "bad config":
		sim.setRevision(
			s.kind,
			revision{
				version:     sim.revision.version,
				template:    sim.revision.template,
				badTemplate: sim.revision.badTemplate,
				badConfig:   true,
			},
		)
	case "revert":
		sim.setRevision(s.kind, revision{})
	case "delete":
		if s.arg%4 == 0 {
			sim.edit(func(cp *controlplanev1.K0sControlPlane) { cp.DeletionTimestamp = new(metav1.NewTime(at(sim.now))) })
			sim.cluster.DeletionTimestamp = sim.cp.DeletionTimestamp
			sim.recordStep("deletion", "the Cluster is deleted")
		}
	case "replace control plane", "backup", "restore", "copy", ghost:
		sim.secondActor(s)
	case "run", "update fault", "lose record", "foreign Plan", "checksum":
		sim.updateStep(s)
	case "workers":
		sim.workers = 0
	default:
		sim.fault(s)
	}
}

// setRevision changes the desired Machine settings.
func (sim *simulator) setRevision(name string, revision revision) {
	sim.revision = revision
	sim.updateSpec(
		name,
		func(spec *controlplanev1.K0sControlPlaneSpec) { *spec = specOf(*spec, revision, sim.externalStorage) },
	)
}

// updateSpec simulates a user's update of the spec.
func (sim *simulator) updateSpec(name string, change func(*controlplanev1.K0sControlPlaneSpec)) {
	sim.edit(func(cp *controlplanev1.K0sControlPlane) {
		change(&cp.Spec)
		cp.Generation++
	})
	sim.recordStep(
		name,
		"user: %s; now %d replicas, %s, %+v",
		name,
		*sim.cp.Spec.Replicas,
		sim.cp.Spec.UpdateStrategy,
		sim.revision,
	)
}

// fault injects a failure or a manual intervention.
func (sim *simulator) fault(s step) {
	switch s.kind {
	case "mark":
		sim.onOneNode(s, (*node).isActive, func(n *node) {
			sim.userSelected = true
			n.annotate("cluster.x-k8s.io/delete-machine", "")
		})
	case "machine failure":
		sim.onOneNode(s, func(n *node) bool { return n.running && n.isActive() }, func(n *node) { sim.lose(n, "power") })
	case "freeze":
		sim.onOneNode(s, func(n *node) bool { return n.running && n.machine != nil }, sim.down)
	case "restart machine":
		sim.onOneNode(
			s,
			func(n *node) bool { return !n.running && !n.lost && !n.gone && n.consumed != never },
			sim.restartMachine,
		)
	case "health check":
		sim.onOneNode(s, (*node).isActive, func(n *node) {
			sim.userSelected = true
			n.failHealthCheck()
		})
	case "kubectl delete machine":
		sim.onOneNode(s, (*node).isActive, func(n *node) {
			sim.userSelected = true
			sim.deleteMachine(n)
		})
	case "force delete":
		sim.onOneNode(s, func(n *node) bool { return n.isActive() && n.member != nil }, func(n *node) {
			sim.forceDeleted = true
			sim.destroy(n)
		})
	case "delete EtcdMember":
		sim.onOneNode(s, func(n *node) bool { return n.member != nil && n.isHealthy() }, func(n *node) { n.member = nil })
	case "restart":
		sim.history = state.History{}
		sim.recordStep(s.kind, "the manager is restarted")
		sim.reconcile(reconcileFaults{unreachable: s.arg%2 == 0, crash: never})
	case "balancer":
		sim.balancer = !sim.balancer
		sim.recordStep(s.kind, "the load balancer works: %t", sim.balancer)
	case "misroute":
		sim.misrouted = !sim.misrouted
		sim.recordStep(s.kind, "the load balancer routes to a different cluster: %t", sim.misrouted)
	case "unlabel":
		sim.onOneNode(
			s,
			func(n *node) bool { return n.machine != nil },
			func(n *node) { // Cluster API restores the cluster label.
				n.change(func(m *clusterv1.Machine) { m.Labels = contract.ClusterLabels(sim.cluster.Name) })
			},
		)
	case "missing template":
		sim.blocked = !sim.blocked
		sim.recordStep(s.kind, "the template is missing: %t", sim.blocked)
	case "certificates":
		sim.certificates = !sim.certificates
		sim.recordStep(s.kind, "certificates exist: %t", sim.certificates)
	case "endpoint":
		sim.cover(s.kind)
		sim.setEndpoint(!sim.cluster.Spec.ControlPlaneEndpoint.IsValid())
	case "lose status":
		sim.edit(func(cp *controlplanev1.K0sControlPlane) { cp.Status.Initialization.ControlPlaneInitialized = nil })
		sim.recordStep(s.kind, "the status of the control plane is lost")
	}
}

// restartMachine starts a stopped machine. k0s recreates its EtcdMember, which clears any leave request.
func (sim *simulator) restartMachine(n *node) {
	n.running, n.downSince, n.k0s.running, n.k0s.restarting = true, never, n.k0s.onDisk, false
	if n.serving && !sim.externalStorage && n.peer != nil {
		sim.serve(n)
	}
}

// onOneNode applies do to one of the matching nodes.
func (sim *simulator) onOneNode(s step, matches func(*node) bool, do func(*node)) {
	var eligible []*node
	for _, n := range sim.nodes {
		if matches(n) {
			eligible = append(eligible, n)
		}
	}
	if len(eligible) > 0 {
		n := eligible[s.arg%len(eligible)]
		sim.recordStep(s.kind, "%s: %s", s.kind, n.name)
		do(n)
	}
}

func (sim *simulator) recordStep(name, format string, args ...any) {
	sim.cover(name)
	sim.changed(format, args...)
}

// checkRetryBackoff keeps a bad configuration for six hours and verifies that only a few Machines are created.
func (sim *simulator) checkRetryBackoff() {
	const limit = 9
	sim.log("the bad configuration is left in place")
	before := sim.serial
	for end := sim.now + 6*3600; sim.now < end && sim.violation == ""; sim.advance(100) {
		sim.reconcile(reconcileFaults{crash: never})
		sim.advance(tick)
		sim.reconcile(reconcileFaults{crash: never})
	}
	if created := sim.serial - before; created > limit {
		sim.violate("%d Machines were created in six hours with a bad configuration", created)
	}
}

// recreateFromManifests recreates the control plane while its cluster is running, and restores the original objects an
// hour later.
func (sim *simulator) recreateFromManifests() {
	sim.clearFaults()
	if !sim.initialized || sim.externalStorage || !sim.reachable() || !sim.cluster.DeletionTimestamp.IsZero() {
		return
	}
	sim.recordStep("recreated", "the management cluster is lost and the control plane is recreated from its manifests")
	sim.recovery = nil
	cp, before := sim.cp, map[*node]node{}
	sim.edit(func(cp *controlplanev1.K0sControlPlane) {
		cp.Annotations, cp.Status = map[string]string{}, controlplanev1.K0sControlPlaneStatus{}
	})
	for _, n := range sim.nodes {
		before[n] = *n
		n.machine, n.config, n.infra = nil, nil, nil
	}
	sim.restartManager()
	for end := sim.now + 3600; sim.now < end && sim.reachable() && sim.violation == ""; sim.advance(100) {
		sim.reconcile(reconcileFaults{crash: never})
		if sim.anyNode((*node).exists) {
			sim.violate("a Machine was created although the cluster is already running")
		}
	}
	sim.cp = cp
	for n, was := range before {
		n.machine, n.config, n.infra = was.machine, was.config, was.infra
	}
	sim.recordStep("restored", "a backup of the management cluster is restored")
}

// converge clears all faults and runs until nothing changes. The simulated user follows the advice in messages.
func (sim *simulator) converge() {
	sim.clearFaults()
	for quiet, wait, end := 0, tick, sim.now+convergenceTimeout; quiet < 3600; {
		before := sim.changes
		sim.reconcile(reconcileFaults{crash: never})
		sim.advance(tick)
		action := sim.reconcile(reconcileFaults{crash: never})
		if quiet > 600 {
			sim.followAdvice(action)
			sim.followUpdateAdvice(action.Message)
		}
		if action.Kind == decide.Wait && action.RequeueAfter > 0 {
			wait = max(wait, min(int(action.RequeueAfter/time.Second), 900))
		}
		if sim.anyNode(func(n *node) bool { return n.running && n.behavior.stuck }) {
			wait = min(wait, 100) // Longer gaps count as outages, which extend the join timeout.
		}
		sim.advance(wait)
		if sim.changes != before {
			quiet, wait = 0, tick
		} else {
			quiet, wait = quiet+wait, min(2*wait, 600)
		}
		if sim.now > end {
			sim.violate("the control plane does not converge without faults")
		}
		if sim.violation != "" {
			return
		}
	}
}

// setEndpoint sets or clears the Cluster's endpoint.
func (sim *simulator) setEndpoint(published bool) {
	sim.cluster = sim.cluster.DeepCopy()
	sim.cluster.Spec.ControlPlaneEndpoint = clusterv1.APIEndpoint{}
	if published {
		sim.cluster.Spec.ControlPlaneEndpoint = clusterv1.APIEndpoint{Host: "192.0.2.10", Port: 6443}
	}
	sim.changed("the Cluster has an endpoint: %t", published)
}

func (sim *simulator) clearFaults() {
	sim.log("all faults are cleared")
	sim.setEndpoint(true)
	sim.clearUpdateFaults()
	sim.faultsCleared, sim.balancer, sim.misrouted, sim.certificates, sim.blocked, sim.workers = true, true, false, true, false, 0
	if sim.revision.badTemplate || sim.revision.badConfig {
		const unused = 8 // Reusing the name of a bad template would make its Machines look up to date.
		sim.setRevision("fix spec", revision{version: sim.revision.version, template: unused})
	}
	for _, n := range sim.nodes {
		if !n.running && !n.lost && !n.gone && n.consumed != never {
			sim.restartMachine(n)
		}
	}
	sim.updateCache()
}

// followAdvice simulates a user who acts on messages: failed Machines are deleted or released, controllers without an
// EtcdMember are restarted, and orphaned members are removed.
func (sim *simulator) followAdvice(action decide.Action) {
	_, name, advised := strings.Cut(action.Message, "kubectl delete machine ")
	name, _, _ = strings.Cut(name, " -n ")
	for _, n := range sim.nodes {
		switch {
		case n.lost && n.deleting() && n.hooked() && strings.Contains(n.waitMessage, "kubectl annotate machine "+n.name):
			sim.cover("manual hook removal")
			sim.changed("user: removes the hook of %s", n.name)
			sim.unhook(n)
			return
		case !n.isActive():
		case advised && n.name == name, n.lost && sim.reachable():
			sim.cover("follows a message")
			sim.changed("user: kubectl delete machine %s", n.name)
			sim.userSelected = true
			sim.deleteMachine(n)
			return
		}
	}
	for _, n := range sim.nodes {
		if n.isHealthy() && n.peer != nil && n.member == nil && n.machine != nil && sim.etcd.hasQuorum() {
			sim.changed("user: restarts k0s on %s", n.name)
			sim.serve(n)
		}
	}
	for _, n := range sim.nodes {
		if n.machine == nil && n.member != nil && n.member.Joined == k0snode.JoinedTrue && !n.member.Leave &&
			sim.reachable() {
			sim.changed("user: requests the removal of member %s", n.name)
			n.leaveRequestedAt = sim.now
			n.updateMember(func(m *k0snode.EtcdMember) { m.Leave = true })
		}
	}
}
