// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// seat is a place for a member of etcd, as it is in the management cluster.
type seat struct {
	number int
	// set runs the member; nil while there is none.
	set *appsv1.StatefulSet
	// claim is its volume; nil while there is none.
	claim *corev1.PersistentVolumeClaim
	// pod is that of the member; nil while there is none.
	pod *corev1.Pod
}

func (s *seat) isReady() bool { return s.set != nil && s.set.Status.ReadyReplicas > 0 }

// rests tells that a StatefulSet has no pod, and makes neither that nor a deleted claim again.
func (s *seat) rests() bool {
	return s.pod == nil && *s.set.Spec.Replicas == 0 && s.set.Status.ObservedGeneration == s.set.Generation
}

// readSeats finds all that there is of the members of etcd: a claim whose StatefulSet somebody has deleted is one of them.
func (r *Reconciler) readSeats(ctx context.Context, s *state) error {
	here, ours := client.InNamespace(s.controlPlane.Namespace), client.MatchingLabels(s.names().Selector(desired.RoleEtcd))
	sets, claims := &appsv1.StatefulSetList{}, &corev1.PersistentVolumeClaimList{}
	if err := r.Client.List(ctx, sets, here, ours); err != nil {
		return fmt.Errorf("listing StatefulSets: %w", err)
	}
	if err := r.Client.List(ctx, claims, here, ours); err != nil {
		return fmt.Errorf("listing PersistentVolumeClaims: %w", err)
	}
	var err error
	if s.etcdPods, err = podsOf(ctx, s, desired.RoleEtcd, r.Client); err != nil {
		return err
	}
	s.gatherSeats(sets.Items, claims.Items)
	if len(sets.Items) == 0 {
		if err := r.readLiveSets(ctx, s); err != nil {
			return err
		}
	}
	for _, seat := range s.seats {
		if seat.claim != nil || seat.set == nil {
			continue
		}
		// A claim that somebody has made by hand, to bring data back, need not have the label by which the cache finds it.
		name := s.names().EtcdClaim(seat.number)
		if seat.claim, err = found(ctx, s, name, &corev1.PersistentVolumeClaim{}, r.Client, r.Live); err != nil {
			return err
		}
	}
	slices.SortFunc(s.seats, func(a, b *seat) int { return a.number - b.number })
	return nil
}

// readLiveSets finds what was just made, and the cache lacks: a second member would begin a cluster, too. An API server takes a
// tenth of a second for a list that is up to date, so the one is asked for by name that a young control plane can have.
func (r *Reconciler) readLiveSets(ctx context.Context, s *state) error {
	if s.young > 0 && len(s.seats) == 0 {
		first, err := found(ctx, s, s.names().EtcdStatefulSet(0), &appsv1.StatefulSet{}, r.Live)
		if first == nil {
			return err
		}
	}
	sets := &appsv1.StatefulSetList{}
	if err := r.Live.List(ctx, sets, client.InNamespace(s.controlPlane.Namespace),
		client.MatchingLabels(s.names().Selector(desired.RoleEtcd))); err != nil {
		return fmt.Errorf("listing StatefulSets: %w", err)
	}
	s.gatherSeats(sets.Items, nil)
	return nil
}

func (s *state) gatherSeats(sets []appsv1.StatefulSet, claims []corev1.PersistentVolumeClaim) {
	for i := range sets {
		if seat := s.seat(sets[i].Name); seat != nil {
			seat.set = &sets[i]
		}
	}
	for i := range claims {
		if seat := s.seat(claims[i].Name); seat != nil {
			seat.claim = &claims[i]
		}
	}
	for i := range s.etcdPods {
		if seat := s.seat(s.etcdPods[i].Name); seat != nil {
			seat.pod = &s.etcdPods[i]
		}
	}
}

// seat finds the seat that an object with that name belongs to, or makes it; nil when it belongs to none.
func (s *state) seat(name string) *seat {
	number, ours := s.names().EtcdOrdinal(name)
	if !ours {
		return nil
	}
	for _, known := range s.seats {
		if known.number == number {
			return known
		}
	}
	made := &seat{number: number}
	s.seats = append(s.seats, made)
	return made
}

// holdNewStart keeps several members from starting anew side by side: one that is empty would join others that are not, or begin a
// second cluster beside them. A person names the one that starts.
func (s *state) holdNewStart() {
	running := 0
	for _, one := range s.seats {
		if one.set != nil && !one.isStopped() {
			running++
		}
	}
	named := slices.ContainsFunc(s.seats, func(one *seat) bool { return one.set != nil && s.goesOnFrom(one) })
	if s.identity.IsZero() && s.identity.Cluster != "" && running > 1 && !named {
		s.identity.Storage = s.controlPlane.Annotations[contract.ReinitializeAnnotation]
	}
}

// goesOnFrom tells that a person has given up all other members.
func (s *state) goesOnFrom(one *seat) bool {
	number, named := s.names().EtcdOrdinal(s.controlPlane.Annotations[contract.RecoverFromAnnotation])
	return named && number == one.number
}

// etcdMembers is how many members etcd shall have. Until the cluster has begun it is as it is: one, or those whose volumes an
// older control plane has left.
func (s *state) etcdMembers() int {
	wanted := s.controlPlane.Spec.Storage.Etcd.Replicas
	switch {
	case s.identity.IsZero():
		return max(1, len(s.answer.Etcd.Members))
	case wanted != nil:
		return int(*wanted)
	case s.replicasWished() == 0: // As many as there were, and none for those that are leaving.
		return min(3, max(1, len(slices.DeleteFunc(slices.Clone(s.seats), func(one *seat) bool {
			return one.set == nil || one.isStopped() || one.isUnfilled()
		}))))
	case s.replicas() > 1:
		return 3
	default:
		return 1
	}
}

// freeSeat is the lowest number of which nothing is left: a volume that is used again would bring old data back, and one that is
// still being deleted goes away under its member.
func (s *state) freeSeat() int {
	for number := 0; ; number++ {
		if !slices.ContainsFunc(s.seats, func(one *seat) bool { return one.number == number }) {
			return number
		}
	}
}

// smallestClaim is the volume that bounds the database: all members hold the same. What a move has left is not one of them.
func (s *state) smallestClaim() *corev1.PersistentVolumeClaim {
	var smallest *corev1.PersistentVolumeClaim
	for _, seat := range s.seats {
		if seat.claim == nil || seat.set == nil && (!seat.claim.DeletionTimestamp.IsZero() ||
			!s.identity.IsZero() && !controllerutil.ContainsFinalizer(seat.claim, contract.DataFinalizer)) {
			continue
		}
		size := seat.claim.Spec.Resources.Requests[corev1.ResourceStorage]
		if smallest == nil || size.Cmp(smallest.Spec.Resources.Requests[corev1.ResourceStorage]) < 0 {
			smallest = seat.claim
		}
	}
	return smallest
}

// describe tells the decisions about members what is known of a seat. wanted is its StatefulSet as it shall be.
func (s *state) describe(one *seat, wanted *appsv1.StatefulSet) etcd.MemberState {
	known := etcd.MemberState{Ordinal: one.number, Exists: (one.set != nil || one.claim != nil) && !one.isUnfilled()}
	if member := s.member(one); member != nil {
		known.ID, known.Started = member.ID, member.Name != ""
		known.Learner, known.Leader = member.Learner, member.Leader
	}
	if one.set != nil {
		known.Leaving, known.PodGone = desired.IsLeaving(one.set), one.rests()
		known.Outdated = !desired.SameTemplate(one.set, wanted)
		known.KnownGood = slices.ContainsFunc(s.seats, func(other *seat) bool {
			return other.set != nil && desired.HasRunTemplateOf(other.set, one.set)
		})
		known.Stopped = one.isStopped() && one.pod == nil // On a node that is cut off it may still run.
		known.Abandoned = one.isStopped() && !one.isHeld()
		known.ForceNewCluster = one.set.Annotations[contract.EtcdStartAnnotation] == contract.EtcdForceNewCluster
	}
	begins := one.claim != nil && slices.Contains([]string{contract.EtcdForceNewCluster, contract.EtcdRestored},
		one.claim.Annotations[contract.EtcdStartAnnotation])
	known.ForceNewCluster = known.ForceNewCluster || begins || one.pod != nil && desired.ForcesNewCluster(one.pod)
	known.Empty = one.isEmpty() && !s.identity.IsZero()
	known.Survivor = s.goesOnFrom(one)
	known.LostReason = one.lost()
	if left := one.leavesIn(s.now); left > 0 {
		known.LostReason = ""
		s.lookAfter(left)
	}
	known.Healthy = one.pod != nil && podReady(one.pod)
	if !known.Healthy {
		known.DownSince = one.downSince(known.Learner)
	}
	return known
}

// lost tells why the data of a member are gone for good, or will not come back by themselves; empty while they may.
func (s *seat) lost() string {
	switch {
	case s.claim != nil && !s.claim.DeletionTimestamp.IsZero():
		return "has a PersistentVolumeClaim that was deleted"
	case s.pod == nil:
		return ""
	case nodeLost(s.pod):
		return "is on node " + s.pod.Spec.NodeName + ", which does not answer"
	}
	if s.isEmpty() {
		return "has lost its data"
	}
	return ""
}

// leavesIn is how long a pod may still take to end that was evicted by a taint. Any taint marks it as a silent node does, and where
// the node works it soon starts on another one, with its data.
func (s *seat) leavesIn(now time.Time) time.Duration {
	const late = 15 * time.Second
	if s.pod == nil || !nodeLost(s.pod) || s.claim != nil && !s.claim.DeletionTimestamp.IsZero() {
		return 0
	}
	if s.pod.DeletionTimestamp == nil {
		return late
	}
	return s.pod.DeletionTimestamp.Add(late).Sub(now)
}

// isEmpty tells that the pod of a member has found no data where there should be some.
func (s *seat) isEmpty() bool {
	return s.pod != nil &&
		slices.ContainsFunc(s.pod.Status.InitContainerStatuses, func(status corev1.ContainerStatus) bool {
			ended := cmp.Or(status.State.Terminated, status.LastTerminationState.Terminated)
			return status.Name == desired.ContainerCheckData && ended != nil && ended.ExitCode == etcd.ExitCodeNoData
		})
}

// downSince is since when a voting member is not ready, or the etcd of a learner, which is never ready, does not run.
func (s *seat) downSince(learner bool) time.Time {
	switch {
	case s.pod == nil:
		return time.Time{} // The management cluster does not let it exist, which is told.
	case !learner:
		for _, condition := range s.pod.Status.Conditions {
			if condition.Type == corev1.PodReady {
				return condition.LastTransitionTime.Time
			}
		}
		return s.pod.CreationTimestamp.Time
	}
	for _, status := range s.pod.Status.ContainerStatuses {
		if status.Name == desired.ContainerEtcd && ptr.Deref(status.Started, false) {
			return time.Time{}
		}
	}
	return s.pod.CreationTimestamp.Time
}

// membersToRun are the seats that need a StatefulSet: what exists, what etcd has added, and what has a volume, unless etcd does
// not list it any more. Only one starts a cluster, and none does beside a volume that another cluster of the same name has left.
func (s *state) membersToRun() []*seat {
	if s.arrives() || s.restore != nil && s.identity.Cluster == "" {
		if s.restore == nil || s.restore.one == nil {
			return nil
		}
		return []*seat{s.restore.one}
	}
	for _, member := range s.answer.Etcd.Members {
		s.seat(member.PeerURL)
	}
	run := slices.DeleteFunc(slices.Clone(s.seats), func(one *seat) bool {
		return one.set == nil && s.member(one) == nil && !one.isFor(s.restore) &&
			(len(s.answer.Etcd.Members) > 0 || !s.mayStartOn(one))
	})
	if len(run) == 0 && (s.young == 0 || s.freeSeat() == 0) { // See readLiveSets.
		return []*seat{s.seat(s.names().EtcdStatefulSet(s.freeSeat()))}
	}
	return run
}

// mayStartOn tells that a volume without a StatefulSet has data to start with.
func (s *state) mayStartOn(one *seat) bool {
	if one.claim == nil || one.isUnfilled() || keptDown(one.claim) {
		return false
	}
	// Volumes that an older control plane has left for this one have no finalizer.
	return s.identity.Cluster == "" && one.claim.DeletionTimestamp.IsZero() ||
		controllerutil.ContainsFinalizer(one.claim, contract.DataFinalizer)
}

// member is what etcd lists for a seat; nil when it lists nothing.
func (s *state) member(one *seat) *etcd.Member {
	for i := range s.answer.Etcd.Members {
		if number, ours := s.names().EtcdOrdinal(s.answer.Etcd.Members[i].PeerURL); ours && number == one.number {
			return &s.answer.Etcd.Members[i]
		}
	}
	return nil
}

// joins lists the members of etcd for one that it has added, which has to know them when it starts; empty for others. One of
// several whose StatefulSet is made again has data, and must not start a cluster if not.
func (s *state) joins(one *seat, among int) string {
	if member := s.member(one); member == nil || member.Name != "" {
		if among == 1 || one.set != nil {
			return ""
		}
		name := s.names().EtcdMember(one.number)
		return name + "=" + etcd.URL(s.names().EtcdMemberHost(name), etcd.PeerPort)
	}
	members := make([]string, 0, len(s.answer.Etcd.Members))
	for _, member := range s.answer.Etcd.Members {
		name := member.Name
		if number, ours := s.names().EtcdOrdinal(member.PeerURL); ours {
			name = s.names().EtcdMember(number)
		}
		members = append(members, name+"="+member.PeerURL)
	}
	return strings.Join(members, ",")
}
