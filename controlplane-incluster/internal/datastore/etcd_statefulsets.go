// SPDX-License-Identifier: Apache-2.0

package datastore

import (
	"cmp"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/utils/ptr"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/backup"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/patches"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
)

// desiredMembers returns the members that need a StatefulSet.
func (e managedEtcd) desiredMembers() []*state.Member {
	restore := backup.ActiveRestore(e.State)
	isTarget := func(m *state.Member) bool { return restore != nil && m == restore.Target }
	if e.IsMoveTarget() || restore != nil && e.IsNew() {
		// The data must come from the snapshot, not from an empty or leftover volume.
		return e.MembersWhere(isTarget)
	}
	members := e.MembersWhere(func(m *state.Member) bool { return e.NeedsStatefulSet(m) || isTarget(m) })
	// For an initialized cluster, a new StatefulSet would create an empty claim in place of one that is yet to be restored.
	if len(members) == 0 && !e.Initialized() {
		return []*state.Member{{Ordinal: state.NextOrdinal(e.Etcd.Members)}}
	}
	return members
}

// planStatefulSets applies the StatefulSets. It sets p.EtcdStatefulSets, in the order of members, and p.EtcdStep.
func (e managedEtcd) planStatefulSets(p *plan.Plan, spec desired.Etcd, members []*state.Member) error {
	for _, m := range members {
		set, deferred, err := spec.StatefulSet(e.Provider, desired.EtcdMember{
			Ordinal: m.Ordinal, InitialCluster: e.initialCluster(m, len(members)), Live: m.StatefulSet,
		})
		if err != nil {
			return err
		}
		if deferred && !slices.Contains(p.DeferredUpdates, "etcd") {
			p.DeferredUpdates = append(p.DeferredUpdates, "etcd")
		}
		if m.Enabled() && !desired.SameTemplate(m.StatefulSet, set) {
			p.EtcdOutdated++
		}
		p.EtcdStatefulSets = append(p.EtcdStatefulSets, set)
	}
	return e.applyStatefulSets(p, spec, members)
}

// applyStatefulSets changes the pod template of at most one member.
func (e managedEtcd) applyStatefulSets(p *plan.Plan, spec desired.Etcd, members []*state.Member) error {
	updated := e.selectMemberToUpdate(p, spec, members)
	for i, m := range members {
		if source := e.templateSource(m); source != nil && m != updated {
			if err := spec.KeepTemplate(source, p.EtcdStatefulSets[i]); err != nil {
				return err
			}
		}
		e.applyStatefulSet(p, m, p.EtcdStatefulSets[i])
		e.planVolume(p, spec, m)
	}
	return nil
}

// selectMemberToUpdate returns the one member that may get the desired pod template in this reconcile, or nil.
// It also plans the disruption budget, which must permit that restart.
func (e managedEtcd) selectMemberToUpdate(p *plan.Plan, spec desired.Etcd, members []*state.Member) *state.Member {
	var updated *state.Member
	switch {
	case e.ScaledToZero(), e.EtcdFrozen(): // A new template cannot be tested while no pod runs.
	case len(members) == 1 && spec.Members == 1 && !members[0].Stopped() && e.Annotation(controlplanev1.RecoverFromAnnotation) == "":
		if e.planCanary(p, spec, members[0].StatefulSet, p.EtcdStatefulSets[0]) {
			updated = members[0]
		}
	default:
		p.EtcdStep = e.nextMembershipStep(p, members)
	}
	if e.planDisruptionBudget(p, members); p.EtcdStep.Kind == etcd.Roll {
		return memberAt(members, p.EtcdStep.Ordinal)
	}
	return updated
}

// planCanary tests a changed pod template in a separate Deployment, and reports whether the template may be applied.
// With a single member, a template that fails to start would take the API server down.
func (e managedEtcd) planCanary(p *plan.Plan, spec desired.Etcd, live, set *appsv1.StatefulSet) bool {
	switch {
	case !e.Initialized() || live == nil || desired.SameTemplate(live, set):
		if e.Etcd.Canary != nil {
			p.Delete(condition, e.Etcd.Canary, "no etcd change is waiting to be tested")
		}
	case !desired.CanaryReady(e.Etcd.Canary, set):
		p.EtcdCanary = spec.Canary(set, e.Etcd.PersistentVolume)
		patches.ApplyMetadata(&p.EtcdCanary.ObjectMeta, e.Settings.Draft.Etcd)
		p.Steps = append(p.Steps, plan.Step{
			Condition: condition, Independent: true, Event: plan.Because("testing a new etcd pod template"),
			Actions: []plan.Action{plan.Apply{Object: p.EtcdCanary}},
		})
		return false
	}
	return true
}

// templateSource returns the StatefulSet whose template a member runs until it is updated: its own or, for a new member,
// that of a ready member. It returns nil if there is neither.
func (e managedEtcd) templateSource(m *state.Member) *appsv1.StatefulSet {
	ready := e.MembersWhere(func(other *state.Member) bool { return other.StatefulSet != nil && other.Ready() })
	if len(ready) == 0 && e.RollbackSwitched() { // The desired template may never have run.
		ready = e.MembersWhere((*state.Member).StoppedForRecovery)
	}
	if m.StatefulSet != nil || len(ready) == 0 || e.IsMoveTarget() {
		return m.StatefulSet
	}
	return ready[0].StatefulSet
}

func (e managedEtcd) applyStatefulSet(p *plan.Plan, m *state.Member, set *appsv1.StatefulSet) {
	live, stopCause := m.StatefulSet, e.stopCause(m)
	desired.ApplyStartMode(live, set)
	patches.ApplyMetadata(&set.ObjectMeta, e.Settings.Draft.Etcd)
	if stopCause != "" {
		set.Spec.Replicas = new(int32(0))
	}
	if live == nil {
		p.Apply(condition, set)
		return
	}
	var event plan.Event
	switch {
	case *set.Spec.Replicas != ptr.Deref(live.Spec.Replicas, 1):
		event = plan.Eventf(plan.Scaled, "Scaled StatefulSet %s to %d: %s", set.Name, *set.Spec.Replicas,
			cmp.Or(stopCause, "the etcd member is required to run"))
	case !desired.SameTemplate(live, set):
		event = plan.Eventf(plan.EtcdMemberRestarted, "Restarting etcd member %s: its pod template changed",
			e.Names().EtcdMember(m.Ordinal))
	}
	// Live prevents recreating a StatefulSet that the user has just deleted, which could start an abandoned member.
	p.AddWithEvent(condition, event, plan.Apply{Object: set, Live: live})
}

// stopCause explains why a member must not run, or returns "".
func (e managedEtcd) stopCause(m *state.Member) string {
	switch {
	case m.Volume.State == state.VolumeRestoring:
		return "its volume is waiting for a snapshot"
	case m.Stopped():
		return "etcd is recovering from another member"
	case m.Leaving() && e.MembersListed() && m.Entry == nil:
		return "the member was removed from etcd"
	case e.EtcdFrozen() && len(e.K0s.Pods) == 0:
		return "a rollback is replacing the data"
	case e.EtcdScaledToZero():
		return "the control plane is scaled to zero"
	}
	return ""
}

// initialCluster returns etcd's --initial-cluster for a member that joins an existing cluster, or "".
func (e managedEtcd) initialCluster(m *state.Member, total int) string {
	if justAdded := m.Entry != nil && m.Entry.Name == ""; !justAdded {
		if total == 1 || m.StatefulSet != nil {
			return ""
		}
		// The StatefulSet of one of several members is being recreated. If its volume is empty, the member must fail
		// instead of starting a new cluster.
		return e.Names().EtcdMember(m.Ordinal) + "=" + e.peerURL(m.Ordinal)
	}
	peers := make([]string, 0, len(e.Probe.Etcd.Members))
	for _, entry := range e.Probe.Etcd.Members {
		name := entry.Name
		if ordinal, ok := e.Names().EtcdOrdinal(entry.PeerURL); ok {
			name = e.Names().EtcdMember(ordinal)
		}
		peers = append(peers, name+"="+entry.PeerURL)
	}
	return strings.Join(peers, ",")
}

func (e managedEtcd) peerURL(ordinal int) string {
	return etcd.URL(e.Names().EtcdMemberHost(e.Names().EtcdMember(ordinal)), etcd.PeerPort)
}
