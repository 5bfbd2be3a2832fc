// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// members lets the control plane run an etcd that lists its members: at first the one that started it.
func (w *world) members() *fakeMembers {
	w.t.Helper()
	name := w.names().EtcdMember(0)
	members := &fakeMembers{hosted: w.hosted, lastID: 1, members: []etcd.Member{
		{ID: 1, Name: name, PeerURL: "https://" + w.names().EtcdMemberHost(name) + ":2380", Leader: true},
	}}
	w.reconciler.Members = members
	members.tell()
	return members
}

func (w *world) etcdSets() []appsv1.StatefulSet {
	w.t.Helper()
	sets := &appsv1.StatefulSetList{}
	require.NoError(w.t, env.Client.List(w.t.Context(), sets, client.InNamespace(w.namespace)))
	return sets.Items
}

// runMembers is the StatefulSet controller and the kubelets: each member runs, with a volume, and is ready if it votes.
func (w *world) runMembers(members *fakeMembers) {
	w.t.Helper()
	for _, set := range w.etcdSets() {
		seat, _ := w.names().EtcdOrdinal(set.Name)
		name, ready := w.names().EtcdMember(seat), int32(0)
		if *set.Spec.Replicas == 0 {
			w.removePod(name)
			env.ChangeStatus(w.t, &set, func() { set.Status = appsv1.StatefulSetStatus{ObservedGeneration: set.Generation} })
			continue
		}
		for i := range members.members {
			if number, _ := w.names().EtcdOrdinal(members.members[i].PeerURL); number == seat {
				members.members[i].Name = name
				ready = map[bool]int32{false: 1}[members.members[i].Learner]
			}
		}
		claim := newClaim(w.names(), w.names().EtcdClaim(seat))
		claim.Spec.Resources.Requests = sized("5Gi")
		w.make(claim)
		pod := &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: name, Labels: set.Spec.Template.Labels},
		}
		pod.Spec = *set.Spec.Template.Spec.DeepCopy()
		pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{Name: "data"})
		w.make(pod)
		status := map[int32]corev1.ConditionStatus{0: corev1.ConditionFalse, 1: corev1.ConditionTrue}[ready]
		env.ChangeStatus(w.t, pod, func() {
			pod.Status.Conditions = []corev1.PodCondition{{
				Type: corev1.PodReady, Status: status, LastTransitionTime: metav1.NewTime(w.clock.Now()),
			}}
			pod.Status.ContainerStatuses = []corev1.ContainerStatus{{
				Name: "etcd", Started: new(true), State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}},
			}}
		})
		env.ChangeStatus(w.t, &set, func() {
			set.Status = appsv1.StatefulSetStatus{
				ObservedGeneration: set.Generation, Replicas: 1, ReadyReplicas: ready, CurrentRevision: "a", UpdateRevision: "a",
			}
		})
	}
	members.tell()
}

// make creates an object that may exist.
func (w *world) make(object client.Object) {
	w.t.Helper()
	require.NoError(w.t, client.IgnoreAlreadyExists(env.Client.Create(w.t.Context(), object)))
	env.Get(w.t, object)
}

// membersSettle reconciles until the members are as wanted.
func (w *world) membersSettle(members *fakeMembers, wanted int) {
	w.t.Helper()
	for quiet, passes := 0, 0; quiet < 3; quiet, passes = quiet+1, passes+1 {
		require.Less(w.t, passes, 200, "the members never settle: %v", members.members)
		before := len(members.steps)
		w.reconcile()
		w.runMembers(members)
		w.step(10 * time.Second)
		if len(members.steps) != before || len(w.etcdSets()) != len(members.members) {
			quiet = 0
		}
	}
	require.Len(w.t, w.etcdSets(), wanted)
	require.Len(w.t, members.members, wanted)
	for _, member := range members.members {
		assert.False(w.t, member.Learner)
	}
	assert.Empty(w.t, w.is(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionTrue).Message)
}

// threeMembers is a control plane whose etcd has three members.
func threeMembers(t *testing.T) (*world, *fakeMembers) {
	t.Helper()
	w := newWorld(t, func(c *controlplanev1.K0smotronControlPlane) {
		c.Spec.Storage.Etcd.Replicas = new(int32(3))
	}).available()
	members := w.members()
	w.membersSettle(members, 3)
	return w, members
}

// TestEtcdGrowsAndShrinks: one field, one member at a time, and the volumes of those that have left are gone.
func TestEtcdGrowsAndShrinks(t *testing.T) {
	t.Parallel()
	w := newWorld(t).available()
	members := w.members()
	replicas := func(count int32) {
		w.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Storage.Etcd.Replicas = &count })
	}
	replicas(3)
	w.membersSettle(members, 3)
	assert.Equal(t, []etcd.Kind{etcd.Add, etcd.Add, etcd.Promote, etcd.Promote}, members.steps)
	service := get(w, w.names().EtcdService(), &corev1.Service{})
	assert.False(t, service.Spec.PublishNotReadyAddresses, "clients reach only those that can answer")

	replicas(1)
	w.membersSettle(members, 1)
	claims := &corev1.PersistentVolumeClaimList{}
	require.NoError(t, env.Client.List(t.Context(), claims, client.InNamespace(w.namespace)))
	for _, claim := range claims.Items { // Here nobody ends the protection of what is mounted.
		assert.Equal(t, claim.Name == w.names().EtcdClaim(0), claim.DeletionTimestamp.IsZero(), claim.Name)
	}
}

// TestSettingsRollMemberByMember, the leader last.
func TestSettingsRollMemberByMember(t *testing.T) {
	t.Parallel()
	w, members := threeMembers(t)
	members.steps = nil
	w.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Storage.Etcd.Image = "example.org/etcd:v3.6.14" })
	changed := 0
	for range 12 {
		w.reconcile()
		now := 0
		for _, set := range w.etcdSets() {
			if _, next := desired.EtcdImages(&set); next == "example.org/etcd:v3.6.14" {
				now++
			}
		}
		assert.LessOrEqual(t, now-changed, 1)
		changed = now
		w.runMembers(members)
	}
	assert.Equal(t, 3, changed)
	assert.Equal(t, []etcd.Kind{etcd.TransferLeadership}, members.steps)
	assert.Nil(t, w.canary())
}

// TestALostMemberIsReplaced: who deletes the claim of one of three gets another member, and nobody has to do more.
func TestALostMemberIsReplaced(t *testing.T) {
	t.Parallel()
	w, members := threeMembers(t)
	lost := members.members[1]
	seat, _ := w.names().EtcdOrdinal(lost.PeerURL)
	require.NoError(t, env.Client.Delete(t.Context(), get(w, w.names().EtcdClaim(seat), &corev1.PersistentVolumeClaim{})))
	w.membersSettle(members, 3)
	for _, member := range members.members {
		assert.NotEqual(t, lost.ID, member.ID)
	}
}

// TestAStrangerIsLeftAlone: a member that etcd does not list, as after a restore, keeps its volume until somebody deletes it.
func TestAStrangerIsLeftAlone(t *testing.T) {
	t.Parallel()
	w, members := threeMembers(t)
	stranger, _ := w.names().EtcdOrdinal(members.members[2].PeerURL)
	members.members = members.members[:2]
	members.tell()
	for range 8 {
		w.reconcile()
		w.runMembers(members)
	}
	assert.Len(t, members.members, 3, "another one has taken its place")
	assert.Len(t, w.etcdSets(), 4)
	told := w.is(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionTrue)
	assert.Contains(t, told.Message, "is none of this etcd")

	require.NoError(t, env.Client.Delete(t.Context(), get(w, w.names().EtcdStatefulSet(stranger), &appsv1.StatefulSet{})))
	claim := get(w, w.names().EtcdClaim(stranger), &corev1.PersistentVolumeClaim{})
	require.NoError(t, env.Client.Delete(t.Context(), claim))
	w.reconcile()
	env.Get(t, claim)
	assert.NotContains(t, claim.Finalizers, "k0smotron.io/data")
	assert.Len(t, w.etcdSets(), 3)
}

// TestADeletedMemberStaysDeleted: the cache still shows its StatefulSet for a moment.
func TestADeletedMemberStaysDeleted(t *testing.T) {
	t.Parallel()
	w, members := threeMembers(t)
	stranger, _ := w.names().EtcdOrdinal(members.members[2].PeerURL)
	deleted := get(w, w.names().EtcdStatefulSet(stranger), &appsv1.StatefulSet{})
	members.members = members.members[:2]
	members.tell()
	require.NoError(t, env.Client.Delete(t.Context(), deleted))
	w.change(func(c *controlplanev1.K0smotronControlPlane) {
		c.Spec.Storage.Etcd.Resources.Requests = corev1.ResourceList{corev1.ResourceCPU: quantity("1")}
	})
	late := interceptor.NewClient(env.Client, interceptor.Funcs{
		List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, options ...client.ListOption) error {
			err := c.List(ctx, list, options...)
			if sets, ok := list.(*appsv1.StatefulSetList); ok {
				sets.Items = append(sets.Items, *deleted)
			}
			return err
		},
	})
	w.reconciler.Client = late
	w.reconcile()
	assert.Len(t, w.etcdSets(), 2)
}

// TestKeptVolumesAreTakenUp: an older control plane has left the volumes of two members, and nothing starts an empty cluster
// beside them.
func TestKeptVolumesAreTakenUp(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	for _, seat := range []int{1, 2} {
		w.make(newClaim(w.names(), w.names().EtcdClaim(seat)))
	}
	w.reconcile()
	sets := w.etcdSets()
	require.Len(t, sets, 2)
	for i, set := range sets {
		assert.Equal(t, w.names().EtcdStatefulSet(i+1), set.Name)
		assert.Contains(t, set.Spec.Template.Spec.Containers[0].Env,
			corev1.EnvVar{Name: etcd.EnvInitialClusterState, Value: "existing"})
	}
}

// TestASeatIsUsedOnce: the volume of a member that has left is still being deleted, and nobody is given it.
func TestASeatIsUsedOnce(t *testing.T) {
	t.Parallel()
	w := newWorld(t).available()
	members := w.members()
	w.runMembers(members)
	claim := newClaim(w.names(), w.names().EtcdClaim(1))
	claim.Finalizers = []string{"kubernetes.io/pvc-protection"}
	w.make(claim)
	require.NoError(t, env.Client.Delete(t.Context(), claim))
	w.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Storage.Etcd.Replicas = new(int32(3)) })
	w.membersSettle(members, 3)
	for _, set := range w.etcdSets() {
		assert.NotEqual(t, w.names().EtcdStatefulSet(1), set.Name)
	}
}

// TestGoOnFromOneMember: two of three are lost for good, a person says so, and etcd goes on from the third.
func TestGoOnFromOneMember(t *testing.T) {
	t.Parallel()
	w, members := threeMembers(t)
	survivor := members.members[2]
	for _, set := range w.etcdSets() {
		env.ChangeStatus(t, &set, func() { set.Status.ReadyReplicas = 0 })
		if set.Name+"-0" == survivor.Name {
			continue // Its pod is ready for some seconds more.
		}
		pod := get(w, set.Name+"-0", &corev1.Pod{})
		env.ChangeStatus(t, pod, func() { pod.Status.Conditions[0].Status = corev1.ConditionFalse })
	}
	w.reconcile()
	told := w.is(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionFalse)
	assert.Contains(t, told.Message, "When most members are gone")

	w.change(func(c *controlplanev1.K0smotronControlPlane) {
		c.Annotations[contract.RecoverFromAnnotation] = survivor.Name
	})
	w.reconcile()
	assert.Contains(t, w.controlPlane.Annotations, contract.RecoverFromAnnotation, "the list of members is an old one")
	members.members = nil
	members.tell()
	started := func() map[string]string {
		modes := map[string]string{}
		for _, set := range w.etcdSets() {
			mode := fmt.Sprint(*set.Spec.Replicas)
			if desired.ForcesNewCluster(&corev1.Pod{Spec: set.Spec.Template.Spec}) {
				mode += " alone"
			}
			modes[set.Name+"-0"] = mode
		}
		return modes
	}
	for range 8 {
		w.reconcile()
		for _, set := range w.etcdSets() {
			if *set.Spec.Replicas == 0 {
				w.removePod(set.Name + "-0")
			}
		}
	}
	alone := map[string]string{}
	for _, set := range w.etcdSets() {
		alone[set.Name+"-0"] = "0"
	}
	alone[survivor.Name] = "1 alone"
	assert.Equal(t, alone, started())

	members.members = []etcd.Member{survivor}
	members.members[0].Leader = true
	w.removePod(survivor.Name)
	w.runMembers(members)
	for range 3 {
		w.reconcile()
	}
	alone[survivor.Name] = "1"
	assert.Equal(t, alone, started())
	assert.NotContains(t, w.controlPlane.Annotations, contract.RecoverFromAnnotation)

	w.removePod(survivor.Name)
	for range 12 {
		w.reconcile()
		w.runMembers(members)
	}
	assert.Len(t, members.members, 3, "others have taken the places")
	assert.Contains(
		t,
		w.is(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionTrue).Message,
		"is none of this etcd",
	)
}

// TestNobodyIsGivenUpAnyMore: the one that etcd was to go on from has no data, and the others are started again.
func TestNobodyIsGivenUpAnyMore(t *testing.T) {
	t.Parallel()
	w, members := threeMembers(t)
	named := members.members[2]
	members.members = nil
	members.tell()
	for _, set := range w.etcdSets() {
		env.ChangeStatus(t, &set, func() { set.Status.ReadyReplicas = 0 })
		pod := get(w, set.Name+"-0", &corev1.Pod{})
		env.ChangeStatus(t, pod, func() { pod.Status.Conditions[0].Status = corev1.ConditionFalse })
	}
	w.change(func(c *controlplanev1.K0smotronControlPlane) {
		c.Annotations[contract.RecoverFromAnnotation] = named.Name
	})
	running := func() int {
		count := 0
		for _, set := range w.etcdSets() {
			if *set.Spec.Replicas == 0 {
				w.removePod(set.Name + "-0")
			} else if !desired.ForcesNewCluster(&corev1.Pod{Spec: set.Spec.Template.Spec}) {
				count++
			}
		}
		return count
	}
	for range 8 {
		w.reconcile()
		running()
	}
	assert.Zero(t, running())
	pod := get(w, named.Name, &corev1.Pod{})
	env.ChangeStatus(t, pod, func() {
		pod.Status.InitContainerStatuses = []corev1.ContainerStatus{
			{Name: desired.ContainerCheckData, State: corev1.ContainerState{
				Terminated: &corev1.ContainerStateTerminated{ExitCode: etcd.ExitCodeNoData},
			}},
		}
	})
	w.reconcile()
	told := w.is(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionFalse)
	assert.Contains(t, told.Message, "name another one, or none, and the others start again")

	w.change(func(c *controlplanev1.K0smotronControlPlane) { delete(c.Annotations, contract.RecoverFromAnnotation) })
	for range 8 {
		w.reconcile()
	}
	assert.Equal(t, 3, running())
}

func (w *world) removePod(name string) {
	w.t.Helper()
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: name}}
	require.NoError(w.t, client.IgnoreNotFound(env.Client.Delete(w.t.Context(), pod, client.GracePeriodSeconds(0))))
}

// TestMembersThatCannotBeChanged: a wish that fails is told, and what works stays available.
func TestMembersThatCannotBeChanged(t *testing.T) {
	t.Parallel()
	w := newWorld(t).available()
	members := w.members()
	w.runMembers(members)
	members.refuses = errors.New("no route to etcd")
	w.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Storage.Etcd.Replicas = new(int32(3)) })
	w.reconcile()
	told := w.is(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionTrue)
	assert.Contains(t, told.Message, "another one is added; no route to etcd")
	w.is(controlplanev1.AvailableCondition, metav1.ConditionTrue)
}

// TestOnlyOneMemberBegins: the volume of an older cluster goes away while the cache lacks the member that was made beside it.
func TestOnlyOneMemberBegins(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.reconciler.StartTime = time.Minute
	w.clock.SetTime(w.controlPlane.CreationTimestamp.Time)
	w.reconciler.Client = interceptor.NewClient(env.Client, interceptor.Funcs{
		List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, options ...client.ListOption) error {
			if _, lags := list.(*appsv1.StatefulSetList); lags {
				return nil
			}
			return c.List(ctx, list, options...)
		},
	})
	old := newClaim(w.names(), w.names().EtcdClaim(0))
	old.Annotations = map[string]string{contract.EtcdStartAnnotation: contract.EtcdAbandoned}
	env.Create(t, old)
	w.reconcile()
	env.Change(t, old, func() { old.Finalizers = nil })
	require.NoError(t, env.Client.Delete(t.Context(), old))
	w.reconcile()
	w.step(time.Minute)
	w.reconcile()
	assert.Len(t, w.etcdSets(), 1)
}
