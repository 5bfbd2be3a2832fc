// SPDX-License-Identifier: Apache-2.0

package state

import (
	"cmp"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/utils/ptr"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/stored"
	"github.com/k0smotron/k0smotron/shared/etcddb"
	"github.com/k0smotron/k0smotron/shared/podstatus"
	"github.com/k0smotron/k0smotron/shared/quorum"
)

// evictionGracePeriod is how long an evicted pod may outlive its deletion timestamp before its Node counts as lost.
const evictionGracePeriod = 15 * time.Second

// Etcd is the state of the managed etcd. It is empty for other datastores.
type Etcd struct {
	// Members has an entry for every ordinal that has a Kubernetes object or is in etcd's member list, in order.
	Members []*Member
	Pods    []corev1.Pod
	// Zones maps the Nodes of the pods to their zones, where known. It is only read while three or more pods are ready.
	Zones map[string]string
	// UnreadableNode is a Node whose zone could not be read, or "".
	UnreadableNode string
	// PodWarning explains why a StatefulSet cannot create its pod, for example because of a quota.
	PodWarning       string
	ServerSecret     *corev1.Secret
	DisruptionBudget *policyv1.PodDisruptionBudget
	// UnrelatedClaim reports whether a claim of another application has the name that the first member would use.
	UnrelatedClaim bool

	// Canary tests a new pod template before it is applied to a single-member etcd.
	Canary     *appsv1.Deployment
	CanaryPods []corev1.Pod
	// PersistentVolume is the volume of the single member. It is only read if a canary may be needed.
	PersistentVolume *corev1.PersistentVolume
}

// Member groups the objects of one etcd member. Any of them may be missing.
type Member struct {
	Ordinal     int
	StatefulSet *appsv1.StatefulSet
	Pod         *corev1.Pod
	Volume      Volume
	// Entry is the member's entry in etcd's member list.
	Entry *etcd.Member
}

// Ready reports whether the member's pod is ready.
func (m *Member) Ready() bool { return m.Pod != nil && PodReady(m.Pod) }

// RestartPending reports whether the pod template has changed while Kubernetes still reports the pod as ready.
func (m *Member) RestartPending() bool {
	return m.StatefulSet != nil && desired.EtcdRollingOut(m.StatefulSet) &&
		m.Pod != nil && podstatus.Condition(m.Pod, corev1.PodReady).Status == corev1.ConditionTrue
}

// NotRunning reports whether the pod is missing, pending or terminating, or its etcd container is not running.
func (m *Member) NotRunning() bool {
	return m.Pod == nil || m.Pod.DeletionTimestamp != nil || m.Pod.Status.Phase == corev1.PodPending ||
		slices.ContainsFunc(m.Pod.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool {
			return c.Name == desired.ContainerEtcd && c.State.Running == nil
		})
}

// PodGone reports whether the member is scaled to zero and its pod has terminated. Until the StatefulSet controller has
// observed the scale-down, it may recreate the pod and the claim.
func (m *Member) PodGone() bool {
	set := m.StatefulSet
	return set != nil && m.Pod == nil && ptr.Deref(set.Spec.Replicas, 1) == 0 &&
		set.Status.ObservedGeneration == set.Generation
}

// Membership returns the record on the member's StatefulSet, or the zero value.
func (m *Member) Membership() stored.MembershipRecord {
	if m.StatefulSet == nil {
		return stored.MembershipRecord{}
	}
	return stored.Membership.Get(m.StatefulSet)
}

// StoppedForRecovery reports whether the member is stopped for a quorum recovery that has not completed.
func (m *Member) StoppedForRecovery() bool { return m.Membership().Start == stored.Stopped }

// Stopped reports whether a current or past quorum recovery prevents the member from running.
func (m *Member) Stopped() bool {
	return m.StoppedForRecovery() || m.Membership().Start == stored.Abandoned
}

// Enabled reports whether the member has a StatefulSet and is not stopped.
func (m *Member) Enabled() bool { return m.StatefulSet != nil && !m.Stopped() }

// Leaving reports whether the member is marked for removal.
func (m *Member) Leaving() bool { return m.Membership().Leaving }

// LostReason explains why the member cannot recover by itself. It returns "" if the member may still recover.
func (m *Member) LostReason() string {
	switch {
	case m.Volume.Deleting:
		return "has a deleted PersistentVolumeClaim"
	case m.Pod != nil && podstatus.EvictedByTaint(m.Pod):
		return "is on unreachable node " + m.Pod.Spec.NodeName
	case m.dataMissing():
		return "has lost its data"
	}
	return ""
}

// EvictionTimeLeft returns how long to wait for a pod that was evicted by a taint, or 0. Every NoExecute taint looks
// like an unreachable Node at first, but on a working Node the pod terminates and restarts elsewhere with its data.
func (m *Member) EvictionTimeLeft(now time.Time) time.Duration {
	switch {
	case m.Pod == nil || !podstatus.EvictedByTaint(m.Pod) || m.Volume.Deleting:
		return 0
	case m.Pod.DeletionTimestamp == nil:
		return evictionGracePeriod
	}
	return max(0, m.Pod.DeletionTimestamp.Add(evictionGracePeriod).Sub(now))
}

// dataErased reports whether etcd cannot restart because its data disappeared after the pod had checked it.
func (m *Member) dataErased() bool {
	return m.Pod != nil && slices.ContainsFunc(m.Pod.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool {
		exit := cmp.Or(c.State.Terminated, c.LastTerminationState.Terminated)
		return c.State.Running == nil && exit != nil && etcd.DataErased(exit.Message)
	})
}

// dataMissing reports whether the pod found an empty volume where it expected data.
func (m *Member) dataMissing() bool {
	return m.dataErased() ||
		m.Pod != nil && slices.ContainsFunc(m.Pod.Status.InitContainerStatuses, func(c corev1.ContainerStatus) bool {
			exit := cmp.Or(c.State.Terminated, c.LastTerminationState.Terminated)
			return c.Name == desired.ContainerCheckData && exit != nil && exit.ExitCode == etcd.ExitCodeNoData
		})
}

// ReadinessChanged returns when the readiness of the pod last changed, or the zero time if there is no pod.
func (m *Member) ReadinessChanged() time.Time {
	if m.Pod == nil {
		return time.Time{}
	}
	ready := podstatus.Condition(m.Pod, corev1.PodReady)
	// A terminating pod counts as not ready, but its condition still has the time at which it became ready.
	if ready.Status == corev1.ConditionTrue && !m.Pod.DeletionTimestamp.IsZero() {
		grace := time.Duration(ptr.Deref(m.Pod.DeletionGracePeriodSeconds, 0)) * time.Second
		return m.Pod.DeletionTimestamp.Add(-grace)
	}
	if ready.Type != "" {
		return ready.LastTransitionTime.Time
	}
	return m.Pod.CreationTimestamp.Time
}

// downSince returns the zero time if the member is up or has no pod. A learner is never ready, so it counts as up
// once its etcd container has started.
func (m *Member) downSince() time.Time {
	started := func(c corev1.ContainerStatus) bool {
		return c.Name == desired.ContainerEtcd && ptr.Deref(c.Started, false)
	}
	switch {
	case m.Pod == nil || m.Ready():
		return time.Time{}
	case m.Entry == nil || !m.Entry.Learner:
		return m.ReadinessChanged()
	case slices.ContainsFunc(m.Pod.Status.ContainerStatuses, started):
		return time.Time{}
	}
	return m.Pod.CreationTimestamp.Time
}

// NextOrdinal returns the lowest unused ordinal. Reusing the ordinal of a leftover volume would start a member with
// outdated data, or on a volume that is being deleted.
func NextOrdinal(members []*Member) int {
	for ordinal := 0; ; ordinal++ {
		if !slices.ContainsFunc(members, func(m *Member) bool { return m.Ordinal == ordinal }) {
			return ordinal
		}
	}
}

// MembersListed reports whether the latest probe returned etcd's member list, which requires quorum.
func (s *State) MembersListed() bool { return len(s.Probe.Etcd.Members) > 0 }

// AnyMember reports whether at least one member matches.
func (s *State) AnyMember(match func(*Member) bool) bool {
	return slices.ContainsFunc(s.Etcd.Members, match)
}

// MembersWhere returns the members that match.
func (s *State) MembersWhere(match func(*Member) bool) []*Member {
	return slices.DeleteFunc(slices.Clone(s.Etcd.Members), func(m *Member) bool { return !match(m) })
}

// NeedsStatefulSet reports whether a member is more than a leftover pod or volume. While the member list is
// unavailable, a usable volume is enough, because etcd may need that member to regain quorum.
func (s *State) NeedsStatefulSet(m *Member) bool {
	return m.StatefulSet != nil || m.Entry != nil || !s.MembersListed() && s.canStartFrom(m.Volume)
}

// IsSurvivor reports whether [controlplanev1.RecoverFromAnnotation] names the member.
func (s *State) IsSurvivor(m *Member) bool {
	ordinal, ok := s.Names().EtcdOrdinal(s.Annotation(controlplanev1.RecoverFromAnnotation))
	return ok && ordinal == m.Ordinal
}

// ReinitializeBlocked reports whether a requested reinitialization must wait until the user names one member to start
// from. With several members, an empty one could join members that have data or start a second cluster.
func (s *State) ReinitializeBlocked() bool {
	named := s.AnyMember(func(m *Member) bool { return m.StatefulSet != nil && s.IsSurvivor(m) })
	return !s.Initialized() && !s.IsNew() && len(s.MembersWhere((*Member).Enabled)) > 1 && !named
}

// Quorum counts the voting and the healthy etcd members.
func (s *State) Quorum() quorum.Votes {
	return s.EtcdCluster(s.MembersWhere(s.NeedsStatefulSet)).Quorum()
}

// EtcdAvailable reports whether etcd has quorum and has not detected corruption.
func (s *State) EtcdAvailable() bool {
	return s.Quorum().HasQuorum() && s.Probe.Etcd.Alarm != etcddb.AlarmCorrupt
}

// EtcdCluster converts members to the input of the membership planner. It leaves the fields unset that depend on the
// desired state: Replicas and Outdated.
func (s *State) EtcdCluster(members []*Member) *etcd.Cluster {
	cluster := &etcd.Cluster{
		Now: s.Now, Listed: s.MembersListed(), NextOrdinal: NextOrdinal(slices.Concat(s.Etcd.Members, members)),
	}
	for _, m := range members {
		cluster.Members = append(cluster.Members, s.memberState(m))
	}
	return cluster
}

func (s *State) memberState(m *Member) etcd.MemberState {
	set, restoring := m.StatefulSet, m.Volume.State == VolumeRestoring
	member := etcd.MemberState{
		Ordinal:   m.Ordinal,
		Exists:    (set != nil || m.Volume.State != VolumeMissing) && !restoring,
		Healthy:   m.Ready(),
		DownSince: m.downSince(),
		Empty:     m.dataMissing() && s.Initialized(),
		Leaving:   m.Leaving(),
		Survivor:  s.IsSurvivor(m),
		// A terminating pod may still be running on a partitioned Node.
		Stopped:   m.Stopped() && m.Pod == nil,
		Abandoned: m.Membership().Start == stored.Abandoned,
		// A restored snapshot is a single-member cluster without the need to force it.
		ForceNewCluster: restoring && !s.IsNew() || m.Volume.State == VolumeSurvivor ||
			m.Membership().Start == stored.ForceNewCluster || m.Pod != nil && desired.ForcesNewCluster(m.Pod),
	}
	if m.EvictionTimeLeft(s.Now) == 0 {
		member.LostReason = m.LostReason()
	}
	if m.Entry != nil {
		member.ID, member.Started = m.Entry.ID, m.Entry.Name != ""
		member.Learner, member.Leader = m.Entry.Learner, m.Entry.Leader
	}
	if set != nil {
		member.PodGone = m.PodGone()
		member.KnownGood = s.AnyMember(func(other *Member) bool {
			return other.StatefulSet != nil && desired.HasRunTemplateOf(other.StatefulSet, set)
		})
	}
	return member
}
