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

// history is a start and what happens after it. The same history always goes the same way.
type history struct {
	profile
	steps []step
}

// step is one thing that happens, with a number to choose from.
type step struct {
	happens string
	arg     int
}

// happenings are the steps, as often as they come up. What ends machines comes with everything: people delete them, and the
// manager is restarted or cannot reach the cluster just then.
var happenings = func() []string {
	var list []string
	for happens, weight := range map[string]int{
		"pass": 90, "time": 60, "replicas": 8, "version": 5, "template": 4, "flaw": 3, "revert": 3, "mark": 4, "strategy": 2,
		"lose": 3, "freeze": 8, "return": 8, "balancer": 10, "certificates": 2, "endpoint": 1, "obstacle": 3, "delete": 1,
		"workers": 2, "astray": 4, "unlabel": 4,
		"health check": 6, "kubectl delete machine": 10, "restart": 10, "tear out": 1, "forget": 1, "lose status": 1,
	} {
		for range weight {
			list = append(list, happens)
		}
	}
	slices.Sort(list)
	return list
}()

// newHistory rolls one.
func newHistory(seed uint64) history {
	r := rand.New(rand.NewPCG(seed, 0))
	const recreate, deleteFirst = controlplanev1.UpdateStrategyRecreate, controlplanev1.UpdateStrategyRecreateDeleteFirst
	h := history{profile: profile{
		seed:      seed,
		members:   pick(r, 0, 1, 1, 3, 3, 5),
		replicas:  pick(r, 1, 3, 3, 5),
		strategy:  pick(r, recreate, recreate, deleteFirst),
		elsewhere: r.IntN(6) == 0,
		domains:   pick(r, nil, nil, []string{"a"}, []string{"a", "b"}, []string{"a", "b", "c"}),
		misery:    pick(r, 0, 10, 40, 80),
	}}
	if h.members > 0 && r.IntN(4) > 0 {
		h.replicas = h.members
	}
	for range 20 + r.IntN(40) {
		h.steps = append(h.steps, step{happens: happenings[r.IntN(len(happenings))], arg: r.IntN(1 << 20)})
	}
	return h
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

// hardHistory is what half of all histories must contain.
const hardHistory = "restarts, silence and people"

// outcome is what a history came to.
type outcome struct {
	violation string
	seen      sightings
}

// play plays a history, lets the world stand still until it has come to rest, and judges.
func (h history) play(chain decide.Chain, trace func(string)) outcome {
	w := newWorld(h.profile, chain, trace)
	for _, s := range h.steps {
		w.step(s)
		w.remember()
		if w.violation != "" {
			break
		}
	}
	if w.violation == "" && w.wish.flawed && h.seed%4 == 0 {
		w.endure()
	}
	if w.violation == "" && h.seed%8 == 1 {
		w.makeAgain()
	}
	if w.violation == "" {
		w.standStill()
		w.judgeRest()
	}
	if !slices.ContainsFunc([]string{"restart", "silence", "kubectl delete machine"}, w.seen.lacks) {
		w.saw(hardHistory)
	}
	return outcome{violation: w.violation, seen: w.seen}
}

// script plays a history once more and writes down what happens.
func (h history) script(chain decide.Chain) string {
	var lines []string
	h.play(chain, func(line string) {
		// What is decided and done again and again is told once.
		if len(lines) == 0 || lines[len(lines)-1][8:] != line[8:] {
			lines = append(lines, line)
		}
	})
	return strings.Join(lines, "\n")
}

func (w *world) step(s step) {
	some := func(list []int) int { return list[s.arg%len(list)] }
	switch s.happens {
	case "pass":
		// Two looks show whether a lease is renewed.
		w.pass(reading{crash: never})
		w.advance(tick)
		w.pass(reading{
			age: some([]int{0, 0, 1, 2, 3}), silent: s.arg>>4%8 == 0, crash: []int{never, never, never, 0, 1, 2, 3}[s.arg>>8%7],
		})
	case "time":
		w.advance(some([]int{10, 30, 30, 60, 60, 120, 300, 960, 7200}))
		if !w.reachable() && s.arg>>8%256 == 0 {
			w.saw("an outage of days")
			w.advance(2 * 24 * 3600)
		}
	case "replicas":
		replicas := some([]int{1, 3, 3, 5, 5, 3, 1, 5, 3, 1})
		w.spec("replicas", func(spec *controlplanev1.K0sControlPlaneSpec) { spec.Replicas = new(int32(replicas)) })
	case "strategy":
		w.spec("strategy", func(spec *controlplanev1.K0sControlPlaneSpec) {
			spec.UpdateStrategy = []controlplanev1.UpdateStrategy{
				controlplanev1.UpdateStrategyRecreate, controlplanev1.UpdateStrategyRecreateDeleteFirst,
			}[s.arg%2]
		})
	case "version":
		w.want(s.happens, generation{version: s.arg % 8, template: w.wish.template, broken: w.wish.broken})
	case "template":
		w.want(s.happens, generation{version: w.wish.version, template: s.arg % 8, broken: s.arg%8 == 4})
	case "flaw":
		w.want(s.happens, generation{version: w.wish.version, template: w.wish.template, broken: w.wish.broken, flawed: true})
	case "revert":
		w.want(s.happens, generation{})
	case "delete":
		if s.arg%4 == 0 {
			w.edit(func(cp *controlplanev1.K0sControlPlane) { cp.DeletionTimestamp = new(metav1.NewTime(at(w.now))) })
			w.happened("deletion", "the control plane is deleted")
		}
	case "workers":
		w.workers = 0
	default:
		w.fault(s)
	}
}

// want changes how machines should be.
func (w *world) want(what string, wish generation) {
	w.wish = wish
	w.spec(what, func(spec *controlplanev1.K0sControlPlaneSpec) { *spec = specOf(*spec, wish, w.elsewhere) })
}

// spec is what a user does to the control plane object.
func (w *world) spec(what string, change func(*controlplanev1.K0sControlPlaneSpec)) {
	w.edit(func(cp *controlplanev1.K0sControlPlane) {
		change(&cp.Spec)
		cp.Generation++
	})
	w.happened(what, "user: %s; now %d replicas, %s, %+v", what, *w.cp.Spec.Replicas, w.cp.Spec.UpdateStrategy, w.wish)
}

// fault is a step that people or fate bring about.
func (w *world) fault(s step) {
	switch s.happens {
	case "mark":
		w.one(s, (*node).stays, func(n *node) {
			w.chosen = true
			n.annotate("cluster.x-k8s.io/delete-machine", "")
		})
	case "lose":
		w.one(s, func(n *node) bool { return n.on && n.stays() }, func(n *node) { w.lose(n, "power") })
	case "freeze":
		w.one(s, func(n *node) bool { return n.on && n.machine != nil }, w.down)
	case "return":
		w.one(s, func(n *node) bool { return !n.on && !n.lost && !n.gone && n.consumed != never }, w.comeBack)
	case "health check":
		w.one(s, (*node).stays, func(n *node) {
			w.chosen = true
			n.condemn()
		})
	case "kubectl delete machine":
		w.one(s, (*node).stays, func(n *node) {
			w.chosen = true
			w.deleteMachine(n)
		})
	case "tear out":
		w.one(s, func(n *node) bool { return n.stays() && n.member != nil }, func(n *node) {
			w.torn = true
			w.end(n)
		})
	case "forget":
		w.one(s, func(n *node) bool { return n.member != nil && n.works() }, func(n *node) { n.member = nil })
	case "restart":
		w.memory = state.Memory{}
		w.happened(s.happens, "the manager is restarted")
		w.pass(reading{silent: s.arg%2 == 0, crash: never})
	case "balancer":
		w.balancer = !w.balancer
		w.happened(s.happens, "the load balancer works: %t", w.balancer)
	case "astray":
		w.astray = !w.astray
		w.happened(s.happens, "the load balancer leads to another cluster: %t", w.astray)
	case "unlabel":
		w.one(s, func(n *node) bool { return n.machine != nil }, func(n *node) { // Cluster API puts back one of them.
			n.change(func(m *clusterv1.Machine) { m.Labels = contract.ClusterLabels(w.cluster.Name) })
		})
	case "obstacle":
		w.obstacle = !w.obstacle
		w.happened(s.happens, "something that machines are made from is missing: %t", w.obstacle)
	case "certificates":
		w.certificates = !w.certificates
		w.happened(s.happens, "certificates exist: %t", w.certificates)
	case "endpoint":
		w.saw(s.happens)
		w.publish(!w.cluster.Spec.ControlPlaneEndpoint.IsValid())
	case "lose status":
		w.edit(func(cp *controlplanev1.K0sControlPlane) { cp.Status.Initialization.ControlPlaneInitialized = nil })
		w.happened(s.happens, "the status of the control plane is lost")
	}
}

// comeBack starts a machine again. k0s withdraws a request to leave, and writes its EtcdMember anew.
func (w *world) comeBack(n *node) {
	n.on, n.downSince = true, never
	if n.serving && !w.elsewhere && n.vote != nil {
		w.serve(n)
	}
}

// one does something to one of the nodes that are so.
func (w *world) one(s step, so func(*node) bool, do func(*node)) {
	var able []*node
	for _, n := range w.nodes {
		if so(n) {
			able = append(able, n)
		}
	}
	if len(able) > 0 {
		n := able[s.arg%len(able)]
		w.happened(s.happens, "%s: %s", s.happens, n.name)
		do(n)
	}
}

func (w *world) happened(what, format string, args ...any) {
	w.saw(what)
	w.changed(format, args...)
}

// endure leaves a spec that cannot work as it is for six hours. New machines do not mend it, so few may be made.
func (w *world) endure() {
	const few = 9
	w.log("nobody corrects the spec")
	before := w.serial
	for end := w.now + 6*3600; w.now < end && w.violation == ""; w.advance(100) {
		w.pass(reading{crash: never})
		w.advance(tick)
		w.pass(reading{crash: never})
	}
	if made := w.serial - before; made > few {
		w.violate("%d machines are made in six hours with a spec that cannot work", made)
	}
}

// makeAgain makes the control plane again from its manifests while its cluster works, and restores an hour later what
// there was.
func (w *world) makeAgain() {
	w.mend()
	if !w.begun || w.elsewhere || !w.reachable() || !w.cp.DeletionTimestamp.IsZero() {
		return
	}
	w.happened("made again", "the management cluster is lost, and the control plane is made again from its manifests")
	cp, before := w.cp, map[*node]node{}
	w.edit(func(cp *controlplanev1.K0sControlPlane) {
		cp.Annotations, cp.Status = map[string]string{}, controlplanev1.K0sControlPlaneStatus{}
	})
	for _, n := range w.nodes {
		before[n] = *n
		n.machine, n.config, n.infra = nil, nil, nil
	}
	for range remembered {
		w.remember()
	}
	w.memory = state.Memory{}
	for end := w.now + 3600; w.now < end && w.reachable() && w.violation == ""; w.advance(100) {
		w.pass(reading{crash: never})
		if w.some((*node).exists) {
			w.violate("a machine is made beside a cluster that works")
		}
	}
	w.cp = cp
	for n, was := range before {
		n.machine, n.config, n.infra = was.machine, was.config, was.infra
	}
	w.happened("restored", "a backup of the management cluster is restored")
}

// standStill ends all faults and lets time pass until nothing changes any more. People do what they are told.
func (w *world) standStill() {
	w.mend()
	for quiet, wait, end := 0, tick, w.now+patience; quiet < 3600; {
		before := w.changes
		w.pass(reading{crash: never})
		w.advance(tick)
		action := w.pass(reading{crash: never})
		if quiet > 600 {
			w.heed(action)
		}
		if action.Kind == decide.Wait && action.After > 0 {
			wait = max(wait, min(int(action.After/time.Second), 900))
		}
		if w.some(func(n *node) bool { return n.on && n.fate.stuck }) {
			wait = min(wait, 100) // Looks that are further apart are silence, in which nobody joins too late.
		}
		w.advance(wait)
		if w.changes != before {
			quiet, wait = 0, tick
		} else {
			quiet, wait = quiet+wait, min(2*wait, 600)
		}
		if w.now > end {
			w.violate("a still world does not come to rest")
		}
		if w.violation != "" {
			return
		}
	}
}

// publish lets the Cluster have an endpoint or none.
func (w *world) publish(published bool) {
	w.cluster = w.cluster.DeepCopy()
	w.cluster.Spec.ControlPlaneEndpoint = clusterv1.APIEndpoint{}
	if published {
		w.cluster.Spec.ControlPlaneEndpoint = clusterv1.APIEndpoint{Host: "192.0.2.10", Port: 6443}
	}
	w.changed("the Cluster has an endpoint: %t", published)
}

// mend ends all faults.
func (w *world) mend() {
	w.log("the world stands still")
	w.publish(true)
	w.still, w.balancer, w.astray, w.certificates, w.obstacle, w.workers = true, true, false, true, false, 0
	if w.wish.broken || w.wish.flawed {
		const unused = 8 // Under the name of a template that was broken, a machine made from that would pass for a good one.
		w.want("mends the spec", generation{version: w.wish.version, template: unused})
	}
	for _, n := range w.nodes {
		if !n.on && !n.lost && !n.gone && n.consumed != never {
			w.comeBack(n)
		}
	}
	w.remember()
}

// heed does what people are told: a machine that does not work is replaced or let go, and a controller that has lost its
// EtcdMember is restarted.
func (w *world) heed(action decide.Action) {
	_, name, told := strings.Cut(action.Message, "kubectl delete machine ")
	name, _, _ = strings.Cut(name, ";")
	for _, n := range w.nodes {
		switch {
		case n.lost && n.deleting() && n.hooked() && strings.Contains(n.heldFor, "kubectl annotate machine "+n.name):
			w.saw("lets a machine go")
			w.changed("user: lets %s go", n.name)
			w.unhook(n)
			return
		case !n.stays():
		case told && n.name == name, n.lost && w.reachable():
			w.saw("follows a message")
			w.changed("user: kubectl delete machine %s", n.name)
			w.chosen = true
			w.deleteMachine(n)
			return
		}
	}
	for _, n := range w.nodes {
		if n.works() && n.vote != nil && n.member == nil && n.machine != nil && w.etcd.holds() {
			w.changed("user: restarts k0s on %s", n.name)
			w.serve(n)
		}
	}
	for _, n := range w.nodes {
		if n.machine == nil && n.member != nil && n.member.Joined == k0snode.JoinedTrue && !n.member.Leave && w.reachable() {
			w.changed("user: asks member %s to leave", n.name)
			n.asked = w.now
			n.tell(func(m *k0snode.EtcdMember) { m.Leave = true })
		}
	}
}
