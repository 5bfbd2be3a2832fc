// SPDX-License-Identifier: Apache-2.0

package decide_test

import (
	"time"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
)

// checkCreate verifies a creation against the true state of the simulation.
func (sim *simulator) checkCreate(n *node, action decide.Action) {
	others := 0
	for _, o := range sim.nodes {
		if o == n {
			continue
		}
		if o.exists() {
			others++
		}
		if action.Role == state.First && o.isFirst() {
			sim.violate("%s is created as a first controller although %s exists", n.name, o.name)
		}
	}
	replicas := int(*sim.cp.Spec.Replicas)
	switch {
	case (n.gone || n.machine != nil) && !sim.forceDeleted:
		sim.violate("the name %s is used twice", n.name)
	case others+1 > replicas+sim.surge()+sim.countDeleting():
		sim.violate("%s is created in addition to %d machines, with %d replicas and %s", n.name, others, replicas,
			sim.cp.Spec.UpdateStrategy)
	case others-sim.countDeleting() > 2*replicas+1:
		sim.violate("%d machines exist for %d replicas", others+1, replicas)
	case !sim.certificates || sim.blocked || !sim.cluster.Spec.ControlPlaneEndpoint.IsValid():
		sim.violate("%s is created although its prerequisites are missing", n.name)
	case action.Role == state.First && sim.initialized && !sim.forceDeleted:
		sim.violate("%s is created as a second first controller", n.name)
	case !sim.cluster.DeletionTimestamp.IsZero():
		sim.violate("%s is created for a control plane that is being deleted", n.name)
	}
}

func (sim *simulator) surge() int {
	if sim.cp.Spec.UpdateStrategy == controlplanev1.UpdateStrategyRecreateDeleteFirst && *sim.cp.Spec.Replicas >= 3 {
		return 0
	}
	return 1
}

// countDeleting counts the deleted Machines, each of which may need an early replacement.
func (sim *simulator) countDeleting() int {
	count := 0
	for _, n := range sim.nodes {
		if n.deleting() {
			count++
		}
	}
	return count
}

// checkDelete verifies that annotated Machines are deleted first, and then outdated ones.
func (sim *simulator) checkDelete(n *node) {
	switch {
	case !sim.cluster.DeletionTimestamp.IsZero():
		if sim.workers > 0 {
			sim.violate("%s is deleted before the workers", n.name)
		}
		return
	case !sim.initialized || n.votedSince == never || sim.now-n.votedSince <= detectionDelay || n.peer == nil && !sim.externalStorage,
		n.member == nil && (!n.serving || records.Machine.Get(n.machine).Membership == ""):
		return // The node is not a voter, or the manager cannot know that it is.
	case n.failsHealthCheck():
		return // The deletion checks protect remediated Machines.
	case !n.isHealthy():
		sim.userSelected = true
	}
	sim.checkRemainingMembers(n)
	if hasDeleteAnnotation(n) {
		return
	}
	for _, o := range sim.nodes {
		switch {
		case !o.isActive():
		case hasDeleteAnnotation(o):
			sim.violate("%s is deleted although %s is marked", n.name, o.name)
		case o.revision != sim.revision && n.revision == sim.revision && !n.hasUpdateRecord():
			sim.violate("%s is deleted although it is up to date and %s is not", n.name, o.name)
		}
	}
}

// checkRemainingMembers verifies that a deletion by the manager leaves a quorum and as many voters as the strategy
// guarantees.
func (sim *simulator) checkRemainingMembers(n *node) {
	total, alive, remaining := 0, 0, 0
	for _, o := range sim.nodes {
		if o == n || o.gone || sim.externalStorage && o.votedSince == never ||
			!sim.externalStorage && (o.peer == nil || !o.peer.voter) {
			continue
		}
		total++
		if o.isHealthy() || sim.now-o.downSince <= detectionDelay {
			alive++
		}
		if o.isActive() {
			remaining++
		}
	}
	promised := int(*sim.cp.Spec.Replicas) + sim.surge() - 1
	switch {
	case sim.forceDeleted || sim.countDeleting() > 0:
	case sim.externalStorage && alive == 0, !sim.externalStorage && alive < total/2+1:
		sim.violate("deleting %s leaves %d of %d members alive", n.name, alive, total)
	case remaining < promised && n.isHealthy():
		sim.violate(
			"deleting %s leaves %d members where %s promises %d",
			n.name,
			remaining,
			sim.cp.Spec.UpdateStrategy,
			promised,
		)
	}
}

// checkRelease verifies the removal of the hook. The simulated etcd checks the effect on quorum.
func (sim *simulator) checkRelease(n *node) {
	drained := n.machine.DeletionTimestamp.Add(time.Duration(n.behavior.drain) * time.Second)
	switch {
	case !sim.cluster.DeletionTimestamp.IsZero():
	case at(sim.now).Before(drained):
		sim.violate("%s is released before it is drained", n.name)
	case sim.externalStorage && n.isHealthy() && records.Machine.Get(n.machine).Membership != "" &&
		!sim.anyNode(func(o *node) bool { return o != n && o.machine != nil && o.votedSince != never }):
		sim.violate("%s is released before another controller is running", n.name)
	}
}

func hasDeleteAnnotation(n *node) bool {
	_, marked := n.machine.Annotations["cluster.x-k8s.io/delete-machine"]
	return marked
}

// checkFinalState verifies the state after convergence.
func (sim *simulator) checkFinalState() {
	if sim.violation != "" {
		return
	}
	if bound := 6 + 4*int(*sim.cp.Spec.Replicas); sim.created > bound {
		sim.violate("%d machines were created after all faults were cleared", sim.created)
	}
	deleted := !sim.cluster.DeletionTimestamp.IsZero()
	switch {
	case sim.externalStorage && sim.anyNode((*node).deleting):
		sim.violate("stuck: the deletion of a Machine without data is blocked")
	case !deleted && !sim.reachable() && (sim.initialized || sim.anyNode(func(n *node) bool {
		return n.machine != nil && records.Machine.Get(n.machine).Membership != ""
	})):
		sim.cover("quorum permanently lost")
		return // The injected failures destroyed quorum.
	case deleted && sim.anyNode((*node).exists):
		sim.violate("stuck: the control plane is being deleted and is still there")
	case !deleted:
		sim.checkConverged()
		sim.checkUpdatesEnded()
		sim.checkRotationEnded()
	}
	sim.cover("converged")
}

func (sim *simulator) checkConverged() {
	replicas := int(*sim.cp.Spec.Replicas)
	machines, count := 0, map[string]int{}
	for _, n := range sim.nodes {
		switch {
		case n.machine != nil && n.revision != sim.revision:
			sim.violate("stuck: %s is still outdated", n.name)
		case n.machine != nil && (!n.isHealthy() || n.deleting()):
			sim.violate("stuck: %s is unhealthy or still being deleted", n.name)
		case n.failsHealthCheck():
			sim.violate("stuck: %s fails its health check but is not remediated", n.name)
		case n.machine != nil:
			machines++
			count[n.machine.Spec.FailureDomain]++
		case n.exists():
			sim.violate("partially created machine %s was not deleted", n.name)
		case n.member != nil:
			sim.violate("stuck: member %s has no machine", n.name)
		}
	}
	if sim.ghost {
		sim.violate("stuck: the EtcdMember of another cluster was not deleted")
	}
	if machines != replicas {
		sim.violate("stuck: %d machines, %d desired", machines, replicas)
	}
	if total, alive := sim.etcd.count(); !sim.externalStorage && !sim.forceDeleted &&
		(total != replicas || alive != replicas) {
		sim.violate("stuck: %d of %d members alive, %d desired", alive, total, replicas)
	}
	for _, a := range sim.domains {
		for _, b := range sim.domains {
			if count[a] > count[b]+1 && !sim.userSelected && !sim.forceDeleted {
				sim.violate("failure domains are not balanced: %d in %s, %d in %s", count[a], a, count[b], b)
			}
		}
	}
}
