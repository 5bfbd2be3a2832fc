// SPDX-License-Identifier: Apache-2.0

package decide_test

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/identity"
)

// This file simulates GitOps and backup tools, which delete, create and restore objects one at a time while the manager
// is running. Admission is not simulated, so every deletion is accepted.

// ghost is the name of an EtcdMember that was restored from the backup of another workload cluster.
const ghost = "ghost"

func (sim *simulator) secondActor(s step) {
	if !sim.cluster.DeletionTimestamp.IsZero() {
		return
	}
	sim.cover("second actor")
	sim.recordStep(s.kind, "second actor: %s", s.kind)
	sim.authorize()
	switch s.kind {
	case "replace control plane":
		sim.replaceControlPlane(s.arg)
	case "backup":
		sim.backup = sim.export()
	case "restore":
		sim.restore(s.arg)
	case "copy":
		sim.copyNamespace(s.arg)
	case ghost:
		sim.ghost = sim.initialized && !sim.externalStorage
	}
}

func (sim *simulator) restartManager() {
	sim.history = state.History{}
	sim.syncCache()
}

func (sim *simulator) syncCache() {
	for range cacheDepth {
		sim.updateCache()
	}
}

// reference points the Cluster at a control plane, which Cluster API then labels and owns.
func (sim *simulator) reference(cp *controlplanev1.K0sControlPlane) {
	sim.cluster.Spec.ControlPlaneRef = clusterv1.ContractVersionedObjectReference{
		APIGroup: controlplanev1.GroupVersion.Group, Kind: "K0sControlPlane", Name: cp.Name,
	}
	setClusterOwner(cp, sim.cluster)
}

func setClusterOwner(cp *controlplanev1.K0sControlPlane, cluster *clusterv1.Cluster) {
	cp.OwnerReferences = []metav1.OwnerReference{
		*metav1.NewControllerRef(cluster, clusterv1.GroupVersion.WithKind("Cluster")),
	}
}

func (sim *simulator) ownership() state.Ownership {
	o := state.Ownership{ControlPlane: sim.cp, Cluster: sim.cluster, Recovery: sim.recovery}
	for _, n := range sim.nodes {
		if n.machine != nil {
			o.Machines = append(o.Machines, n.machine)
		}
	}
	return o
}

func (sim *simulator) mode(o state.Ownership) decide.Mode {
	authority := decide.Authorize(o)
	if authority.Mode != decide.Manage {
		sim.cover(strings.TrimSpace(string(authority.Mode) + " " + authority.Reason))
	}
	return authority.Mode
}

// authorize performs the writes that precede a decision, and reports whether the control plane manages the cluster.
func (sim *simulator) authorize() bool {
	o, params := sim.ownership(), desired.Params{Cluster: sim.cluster, ControlPlane: sim.cp}
	mode := sim.mode(o)
	if mode == decide.Inherit {
		sim.edit(func(cp *controlplanev1.K0sControlPlane) {
			desired.Inherit(sim.recovery, &cp.ObjectMeta)
		})
		sim.syncCache()
	}
	if mode != decide.Manage {
		return false
	}
	own, _ := o.Partition()
	for _, machine := range own {
		if !metav1.IsControlledBy(machine, sim.cp) {
			adopted := desired.MachineInPlace(params, machine)
			sim.node(machine.Name).change(func(m *clusterv1.Machine) {
				m.OwnerReferences, m.Labels = adopted.OwnerReferences, adopted.Labels
			})
			sim.syncCache()
		}
	}
	if !identity.Annotated(sim.cp).Describes(sim.cluster) {
		sim.record(identity.Annotation, identity.For(sim.cluster).String())
	} else if sim.recovery == nil && state.RecordedClusterUID(sim.cp, sim.cluster) != "" {
		sim.recovery = desired.RecoverySecret(params, nil)
	}
	return true
}

func (sim *simulator) recordStorage(uid string) {
	recorded := state.Identity(sim.cp, sim.cluster)
	recorded.Storage = uid
	sim.record(identity.Annotation, recorded.String())
}

func shuffled[T any](sim *simulator, arg int, items []T) []T {
	result := slices.Clone(items)
	sim.newRand(3, arg).Shuffle(len(result), func(i, j int) { result[i], result[j] = result[j], result[i] })
	return result
}

// replaceControlPlane renames the control plane, reverts an earlier rename, or deletes and recreates the object.
func (sim *simulator) replaceControlPlane(arg int) {
	old, successor := sim.cp, &controlplanev1.K0sControlPlane{Spec: sim.cp.Spec, ObjectMeta: metav1.ObjectMeta{
		Namespace: "zoo", Name: []string{"stripes", "spots"}[arg%2], UID: sim.cp.UID + "+", Generation: 1,
		Annotations: map[string]string{},
	}}
	created, steps := false, shuffled(sim, arg, []string{"create", "reference", "delete", "collect garbage"})
	if successor.Name == old.Name {
		steps = []string{"delete", "remove finalizer", "create", "reference"}
	}
	for _, name := range steps {
		sim.log("second actor: %s", name)
		switch {
		case name == "create":
			created = true
		case name == "reference":
			sim.reference(successor)
		case old == nil:
		case name == "delete":
			old.DeletionTimestamp = new(metav1.NewTime(at(sim.now)))
		case name == "remove finalizer":
			sim.collectGarbage(old)
			old = nil
		case old.DeletionTimestamp != nil: // Foreground deletion.
			sim.collectGarbage(old)
		}
		if created {
			successor = sim.reconcileAs(successor)
		}
		if old != nil {
			old = sim.reconcileAs(old)
		}
	}
	if old != nil {
		sim.violate("stuck: the deletion of the previous control plane does not complete")
	}
	sim.cp = successor
	sim.restartManager()
}

// reconcileAs reconciles one of several control planes. It returns nil if its deletion has completed.
func (sim *simulator) reconcileAs(cp *controlplanev1.K0sControlPlane) *controlplanev1.K0sControlPlane {
	sim.cp = cp
	sim.deleteLeftovers()
	sim.restartManager()
	switch mode := sim.mode(sim.ownership()); {
	case mode == decide.Finalize:
		sim.collectGarbage(cp)
		return nil
	case mode == decide.Manage && (cp.Name != sim.cluster.Spec.ControlPlaneRef.Name || cp.DeletionTimestamp != nil):
		sim.violate("control plane %s manages a cluster although it is deleted or not referenced", cp.Name)
	}
	for range 3 {
		sim.reconcile(reconcileFaults{crash: never})
		sim.advance(tick)
	}
	sim.authorize()
	return sim.cp.DeepCopy()
}

// deleteLeftovers simulates a user who deletes the objects of a machine that an earlier control plane never completed.
func (sim *simulator) deleteLeftovers() {
	sim.nodes = slices.DeleteFunc(sim.nodes, func(n *node) bool { return n.machine == nil && n.exists() })
}

// collectGarbage removes the references to an owner, and fails if Kubernetes would delete a Machine instead.
func (sim *simulator) collectGarbage(owner client.Object) {
	for _, n := range sim.nodes {
		if n.machine == nil || !metav1.IsControlledBy(n.machine, owner) {
			continue
		}
		n.change(func(m *clusterv1.Machine) {
			m.OwnerReferences = slices.DeleteFunc(m.OwnerReferences, func(ref metav1.OwnerReference) bool {
				return ref.UID == owner.GetUID()
			})
		})
		if len(n.machine.OwnerReferences) == 0 {
			sim.violate("%s is garbage collected with its control plane", n.name)
		}
	}
}

// export returns the objects of the management cluster without status and owners.
func (sim *simulator) export() []client.Object {
	cp := sim.cp.DeepCopy()
	cp.Status = controlplanev1.K0sControlPlaneStatus{}
	objects := []client.Object{sim.cluster.DeepCopy(), cp}
	if sim.recovery != nil {
		objects = append(objects, sim.recovery.DeepCopy())
	}
	for _, n := range sim.nodes {
		if n.infra != nil {
			objects = append(objects, n.infra.DeepCopy())
		}
		if n.config != nil {
			objects = append(objects, n.config.DeepCopy())
		}
		if n.machine != nil {
			objects = append(objects, &clusterv1.Machine{ObjectMeta: *n.machine.ObjectMeta.DeepCopy(), Spec: n.machine.Spec})
		}
	}
	for _, object := range objects {
		object.SetUID("restored")
		object.SetOwnerReferences(nil)
		object.SetDeletionTimestamp(nil)
	}
	return objects
}

// restoredNamespace contains the objects that have been restored so far.
type restoredNamespace struct {
	state.Ownership

	objects state.Objects
}

func (sim *simulator) newNamespace(name string) *restoredNamespace {
	return &restoredNamespace{
		Ownership: state.Ownership{Cluster: &clusterv1.Cluster{
			ObjectMeta: metav1.ObjectMeta{Namespace: name, Name: sim.cluster.Name},
		}},
		objects: sim.objects(management{}, nil),
	}
}

func (ns *restoredNamespace) create(saved client.Object) {
	created := saved.DeepCopyObject().(client.Object)
	created.SetNamespace(ns.Cluster.Namespace)
	switch object := created.(type) {
	case *clusterv1.Cluster:
		ns.Cluster = object
	case *controlplanev1.K0sControlPlane:
		ns.ControlPlane = object
	case *corev1.Secret:
		ns.Recovery = object
	case *clusterv1.Machine:
		ns.Machines = append(ns.Machines, object)
	case *bootstrapv1.K0sControllerConfig:
		ns.objects.Configs = append(ns.objects.Configs, object)
	case *unstructured.Unstructured:
		ns.objects.Infrastructure = append(ns.objects.Infrastructure, object)
	}
	if ns.ControlPlane != nil && ns.ClusterExists() {
		setClusterOwner(ns.ControlPlane, ns.Cluster)
	}
}

// copyNamespace restores a backup into another namespace, and then deletes the copy.
func (sim *simulator) copyNamespace(arg int) {
	ns := sim.newNamespace("drill")
	check := func() {
		if ns.ControlPlane != nil && sim.mode(ns.Ownership) == decide.Manage {
			sim.violate("a copy manages the original cluster")
		}
	}
	for _, object := range shuffled(sim, arg, sim.export()) {
		ns.create(object)
		check()
	}
	for _, object := range shuffled(sim, arg, []client.Object{ns.Cluster, ns.ControlPlane}) {
		object.SetDeletionTimestamp(new(metav1.NewTime(at(sim.now))))
		check()
	}
}

// restore restores the last backup in random order without pausing the Cluster, and checks the decision after every
// object. The user then supplies the current Machines, with which the simulation continues.
func (sim *simulator) restore(arg int) {
	if sim.backup == nil {
		sim.backup = sim.export()
	}
	ns, history := sim.newNamespace(sim.cluster.Namespace), state.History{}
	for _, object := range shuffled(sim, arg, sim.backup) {
		sim.log("second actor: restores %T %s", object, object.GetName())
		if machine, ok := object.(*clusterv1.Machine); ok && arg%2 == 0 {
			unhealthy := node{machine: machine}
			unhealthy.failHealthCheck()
			object = unhealthy.machine
		}
		if ns.create(object); ns.ControlPlane == nil || sim.mode(ns.Ownership) != decide.Manage {
			continue
		}
		for range 2 {
			var s state.State
			o := ns.objects
			o.Now, o.ControlPlane, o.Cluster = at(sim.now), ns.ControlPlane, ns.Cluster
			o.Machines, _ = ns.Partition()
			o.Workload = sim.readWorkload(reconcileFaults{unreachable: arg%3 == 0 || sim.misrouted})
			o.Encryption = sim.decideKeys(o)
			s, history = state.Build(o, history)
			sim.checkDuringRestore(o, sim.chain.Decide(&s))
			sim.advance(tick)
		}
	}
	if sim.anyNode(func(n *node) bool { return n.isHealthy() && !hasMachine(ns.Machines, n) }) {
		sim.cover("outdated backup")
	}
	sim.finishRestore()
}

func (sim *simulator) finishRestore() {
	if !sim.initialized {
		return // A restored Cluster that never starts must be deleted, so there would be nothing to converge to.
	}
	sim.deleteLeftovers()
	sim.cluster.UID += "+"
	sim.edit(func(cp *controlplanev1.K0sControlPlane) {
		cp.UID, cp.Status = cp.UID+"+", controlplanev1.K0sControlPlaneStatus{}
		sim.reference(cp)
	})
	for _, n := range sim.nodes {
		if n.machine != nil {
			n.change(func(m *clusterv1.Machine) { m.OwnerReferences = nil })
		}
	}
	sim.restartManager()
}

func hasMachine(machines []*clusterv1.Machine, n *node) bool {
	return slices.ContainsFunc(machines, func(m *clusterv1.Machine) bool { return m.Name == n.name })
}

// checkDuringRestore verifies a decision that is based on incomplete or outdated objects.
func (sim *simulator) checkDuringRestore(o state.Objects, action decide.Action) {
	sim.cover(string(action.Kind) + " " + action.Reason)
	sim.log("decides %s %s: %s", action.Kind, action.Machine, action.Message)
	restored, missing := 0, 0
	for _, n := range sim.nodes {
		switch {
		case hasMachine(o.Machines, n):
			restored++
		case n.isHealthy() && (sim.externalStorage || n.member != nil && !n.member.Leave):
			missing++
		}
	}
	incomplete := missing > 0 && restored < int(o.ControlPlane.DesiredReplicas())
	target := sim.node(action.Machine)
	removes := target != nil && target.isHealthy() && action.Mutates() && !slices.Contains(
		[]decide.Kind{decide.Create, decide.RecordStage, decide.EndUpdate, decide.RemoveSignal, decide.RecordRelease},
		action.Kind)
	switch {
	case action.Role == state.First && sim.initialized:
		sim.violate("a second cluster is started during a restore")
	case removes && (!hasMachine(o.Machines, target) || o.Workload == nil):
		sim.violate("%s of the running controller %s during a restore", action.Kind, target.name)
	case incomplete && !sim.externalStorage && (removes || action.Kind == decide.Create),
		o.Workload != nil && missing > len(o.Machines) && action.Kind == decide.Create:
		sim.violate("%s %s while running controllers have no Machines", action.Kind, action.Machine)
	case incomplete && strings.Contains(action.Message, "patch etcdmember"):
		sim.violate("dangerous advice during a restore: %s", action.Message)
	}
}

func (sim *simulator) executeForGhost(action decide.Action, writes *writer) {
	switch action.Kind {
	case decide.QueryEtcd:
		writes.write(func() { sim.list.RequestedAt, sim.list.RemoveAddress = at(sim.now), "" }, "requests the member list")
	case decide.RemoveObjects:
		writes.write(func() { sim.ghost = false }, "removes EtcdMember %s", ghost)
	default:
		sim.violate("%s cannot succeed for an EtcdMember without a status", action.Kind)
	}
}
