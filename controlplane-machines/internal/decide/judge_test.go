// SPDX-License-Identifier: Apache-2.0

package decide_test

import (
	"time"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// judgeCreate observes a creation in the truth.
func (w *world) judgeCreate(n *node, action decide.Action) {
	others := 0
	for _, o := range w.nodes {
		if o == n {
			continue
		}
		if o.exists() {
			others++
		}
		if action.Role == state.First && o.isFirst() {
			w.violate("%s is created as a second first controller beside %s", n.name, o.name)
		}
	}
	replicas := int(*w.cp.Spec.Replicas)
	switch {
	case (n.gone || n.machine != nil) && !w.torn:
		w.violate("the name %s is used twice", n.name)
	case others+1 > replicas+w.surge()+w.leaving():
		w.violate("%s is created beside %d machines, with %d replicas and %s", n.name, others, replicas,
			w.cp.Spec.UpdateStrategy)
	case others-w.leaving() > 2*replicas+1:
		w.violate("%d machines are made where %d are wanted", others+1, replicas)
	case !w.certificates || w.obstacle || !w.cluster.Spec.ControlPlaneEndpoint.IsValid():
		w.violate("%s is created without what it is made from", n.name)
	case action.Role == state.First && w.begun && !w.torn:
		w.violate("%s is created as a second first controller", n.name)
	case !w.cp.DeletionTimestamp.IsZero():
		w.violate("%s is created for a control plane that is being deleted", n.name)
	}
}

func (w *world) surge() int {
	if w.cp.Spec.UpdateStrategy == controlplanev1.UpdateStrategyRecreateDeleteFirst && *w.cp.Spec.Replicas >= 3 {
		return 0
	}
	return 1
}

// leaving counts the machines that people have deleted: another one may have to come first.
func (w *world) leaving() int {
	count := 0
	for _, n := range w.nodes {
		if n.deleting() {
			count++
		}
	}
	return count
}

// judgeDelete observes which Machine the manager deletes: what users have marked goes first, then what is outdated.
func (w *world) judgeDelete(n *node) {
	switch {
	case !w.cp.DeletionTimestamp.IsZero():
		if w.workers > 0 {
			w.violate("%s is deleted before the workers", n.name)
		}
		return
	case !w.begun || n.votedSince == never || w.now-n.votedSince <= detection || n.vote == nil && !w.elsewhere,
		n.member == nil && (!n.serving || n.machine.Annotations[contract.WasMemberAnnotation] == ""):
		return // It has no vote, or nobody could know that it has one.
	case n.condemned():
		return // It is held until it may go, as any other that is deleted.
	case !n.works():
		w.chosen = true
	}
	w.judgeLoss(n)
	if isMarked(n) {
		return
	}
	for _, o := range w.nodes {
		switch {
		case !o.stays():
		case isMarked(o):
			w.violate("%s is deleted although %s is marked", n.name, o.name)
		case o.wish != w.wish && n.wish == w.wish:
			w.violate("%s is deleted although it is up to date and %s is not", n.name, o.name)
		}
	}
}

// judgeLoss observes what stays when nobody but the manager deletes: a quorum, and as many voters as the strategy promises.
func (w *world) judgeLoss(n *node) {
	total, alive, stay := 0, 0, 0
	for _, o := range w.nodes {
		if o == n || o.gone || w.elsewhere && o.votedSince == never || !w.elsewhere && (o.vote == nil || !o.vote.votes) {
			continue
		}
		total++
		if o.works() || w.now-o.downSince <= detection {
			alive++
		}
		if o.stays() {
			stay++
		}
	}
	promised := int(*w.cp.Spec.Replicas) + w.surge() - 1
	switch {
	case w.torn || w.leaving() > 0:
	case w.elsewhere && alive == 0, !w.elsewhere && alive < total/2+1:
		w.violate("deleting %s leaves %d of %d members alive", n.name, alive, total)
	case stay < promised && n.works():
		w.violate("deleting %s leaves %d members where %s promises %d", n.name, stay, w.cp.Spec.UpdateStrategy, promised)
	}
}

// judgeRelease observes which machine the manager lets end. What that does to etcd, etcd observes by itself.
func (w *world) judgeRelease(n *node) {
	drained := n.machine.DeletionTimestamp.Add(time.Duration(n.fate.drain) * time.Second)
	switch {
	case !w.cp.DeletionTimestamp.IsZero():
	case at(w.now).Before(drained):
		w.violate("%s is let go before it is drained", n.name)
	case w.elsewhere && n.works() && n.machine.Annotations[contract.WasMemberAnnotation] != "" &&
		!w.some(func(o *node) bool { return o != n && o.machine != nil && o.votedSince != never }):
		w.violate("%s is let go before another controller has served", n.name)
	}
}

func isMarked(n *node) bool {
	_, marked := n.machine.Annotations["cluster.x-k8s.io/delete-machine"]
	return marked
}

// judgeRest observes a world that has come to rest.
func (w *world) judgeRest() {
	if w.violation != "" {
		return
	}
	if bound := 6 + 4*int(*w.cp.Spec.Replicas); w.made > bound {
		w.violate("%d machines are made and thrown away in a still world", w.made)
	}
	deleted := !w.cp.DeletionTimestamp.IsZero()
	switch {
	case w.elsewhere && w.some((*node).deleting):
		w.violate("stuck: a machine is held that has no data")
	case !deleted && !w.reachable() && (w.begun || w.some(func(n *node) bool {
		return n.machine != nil && n.machine.Annotations[contract.WasMemberAnnotation] != ""
	})):
		w.saw("quorum lost for good")
		return // Machines that were lost have taken it along.
	case deleted && w.some((*node).exists):
		w.violate("stuck: the control plane is being deleted and is still there")
	case !deleted:
		w.judgeConverged()
	}
	w.saw("converged")
}

func (w *world) judgeConverged() {
	wanted := int(*w.cp.Spec.Replicas)
	machines, count := 0, map[string]int{}
	for _, n := range w.nodes {
		switch {
		case n.machine != nil && n.wish != w.wish:
			w.violate("stuck: %s is still outdated", n.name)
		case n.machine != nil && (!n.works() || n.deleting()):
			w.violate("stuck: %s does not work, or is still being deleted", n.name)
		case n.condemned():
			w.violate("stuck: %s stays, although its health check fails", n.name)
		case n.machine != nil:
			machines++
			count[n.machine.Spec.FailureDomain]++
		case n.exists():
			w.violate("what was made of %s is left behind", n.name)
		case n.member != nil:
			w.violate("stuck: member %s has no machine", n.name)
		}
	}
	if machines != wanted {
		w.violate("stuck: %d machines, %d wanted", machines, wanted)
	}
	if total, alive := w.etcd.count(); !w.elsewhere && !w.torn && (total != wanted || alive != wanted) {
		w.violate("stuck: %d of %d members alive, %d wanted", alive, total, wanted)
	}
	for _, a := range w.domains {
		for _, b := range w.domains {
			if count[a] > count[b]+1 && !w.chosen && !w.torn {
				w.violate("failure domains are not balanced: %d in %s, %d in %s", count[a], a, count[b], b)
			}
		}
	}
}
