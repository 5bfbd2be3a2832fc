// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// members installs a fake etcd whose member list contains the first member.
func (f *fixture) members() *fakeMembers {
	f.t.Helper()
	name := f.names().EtcdMember(0)
	members := &fakeMembers{workload: f.workload, lastID: 1, members: []etcd.Member{
		{ID: 1, Name: name, PeerURL: "https://" + f.names().EtcdMemberHost(name) + ":2380", Leader: true},
	}}
	f.reconciler.Members = members
	members.publish()
	return members
}

func (f *fixture) etcdSets() []appsv1.StatefulSet {
	f.t.Helper()
	sets := &appsv1.StatefulSetList{}
	require.NoError(f.t, env.Client.List(f.t.Context(), sets, client.InNamespace(f.namespace)))
	return sets.Items
}

// runMembers simulates the StatefulSet controller and the kubelets. Each member gets a pod and a claim; voters are ready.
func (f *fixture) runMembers(members *fakeMembers) {
	f.t.Helper()
	for _, set := range f.etcdSets() {
		ordinal, _ := f.names().EtcdOrdinal(set.Name)
		name, ready := f.names().EtcdMember(ordinal), int32(0)
		if *set.Spec.Replicas == 0 {
			f.removePod(name)
			env.ChangeStatus(f.t, &set, func() { set.Status = appsv1.StatefulSetStatus{ObservedGeneration: set.Generation} })
			continue
		}
		for i := range members.members {
			if number, _ := f.names().EtcdOrdinal(members.members[i].PeerURL); number == ordinal {
				members.members[i].Name = name
				ready = map[bool]int32{false: 1}[members.members[i].Learner]
			}
		}
		claim := newClaim(f.names(), f.names().EtcdClaim(ordinal))
		claim.Spec.Resources.Requests = sized("5Gi")
		f.ensure(claim)
		pod := &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: name, Labels: set.Spec.Template.Labels},
		}
		pod.Spec = *set.Spec.Template.Spec.DeepCopy()
		pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{Name: "data"})
		f.ensure(pod)
		status := map[int32]corev1.ConditionStatus{0: corev1.ConditionFalse, 1: corev1.ConditionTrue}[ready]
		env.ChangeStatus(f.t, pod, func() {
			pod.Status.Phase = corev1.PodRunning
			pod.Status.Conditions = []corev1.PodCondition{{
				Type: corev1.PodReady, Status: status, LastTransitionTime: metav1.NewTime(f.clock.Now()),
			}}
			pod.Status.ContainerStatuses = []corev1.ContainerStatus{{
				Name: "etcd", Started: new(true), State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}},
			}}
		})
		env.ChangeStatus(f.t, &set, func() {
			set.Status = appsv1.StatefulSetStatus{
				ObservedGeneration: set.Generation, Replicas: 1, ReadyReplicas: ready, CurrentRevision: "a", UpdateRevision: "a",
			}
		})
	}
	members.publish()
}

// ensure creates an object unless it exists, and reads it.
func (f *fixture) ensure(object client.Object) {
	f.t.Helper()
	require.NoError(f.t, client.IgnoreAlreadyExists(env.Client.Create(f.t.Context(), object)))
	env.Get(f.t, object)
}

// settleMembers reconciles until the membership stops changing, and asserts the number of voters.
func (f *fixture) settleMembers(members *fakeMembers, want int) {
	f.t.Helper()
	for quiet, attempts := 0, 0; quiet < 4; quiet, attempts = quiet+1, attempts+1 {
		require.Less(f.t, attempts, 200, "the members never settle: %v", members.members)
		before := len(members.steps)
		f.reconcile()
		f.runMembers(members)
		f.step(10 * time.Second)
		if len(members.steps) != before || len(f.etcdSets()) != len(members.members) {
			quiet = 0
		}
	}
	require.Len(f.t, f.etcdSets(), want)
	require.Len(f.t, members.members, want)
	for _, member := range members.members {
		assert.False(f.t, member.Learner)
	}
	assert.Empty(f.t, f.condition(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionTrue).Message)
}

func threeMembers(t *testing.T) (*fixture, *fakeMembers) {
	t.Helper()
	f := newFixture(t, func(c *controlplanev1.K0smotronControlPlane) {
		c.Spec.Storage.Etcd.Replicas = new(int32(3))
	}).available()
	members := f.members()
	f.settleMembers(members, 3)
	return f, members
}

func TestEtcd_ScalesAndDeletesVolumesOfRemovedMembers(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	members := f.members()
	replicas := func(count int32) {
		f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Storage.Etcd.Replicas = &count })
	}
	replicas(3)
	f.settleMembers(members, 3)
	assert.Equal(t, []etcd.Kind{etcd.Add, etcd.Add, etcd.Promote, etcd.Promote}, members.steps)
	service := get(f, f.names().EtcdService(), &corev1.Service{})
	assert.False(t, service.Spec.PublishNotReadyAddresses, "clients must only reach ready members")
	budget := get(f, f.names().Etcd(), &policyv1.PodDisruptionBudget{})
	assert.Equal(t, 2, budget.Spec.MinAvailable.IntValue())

	replicas(1)
	f.settleMembers(members, 1)
	f.assertDeleted(budget)
	claims := &corev1.PersistentVolumeClaimList{}
	require.NoError(t, env.Client.List(t.Context(), claims, client.InNamespace(f.namespace)))
	for _, claim := range claims.Items { // envtest never removes the pvc-protection finalizer.
		assert.Equal(t, claim.Name == f.names().EtcdClaim(0), claim.DeletionTimestamp.IsZero(), claim.Name)
	}
}

func TestEtcd_StaleCacheDoesNotRecreateStatefulSet(t *testing.T) {
	t.Parallel()
	f, members := threeMembers(t)
	orphan, _ := f.names().EtcdOrdinal(members.members[2].PeerURL)
	deleted := get(f, f.names().EtcdStatefulSet(orphan), &appsv1.StatefulSet{})
	members.members = members.members[:2]
	members.publish()
	require.NoError(t, env.Client.Delete(t.Context(), deleted))
	f.change(func(c *controlplanev1.K0smotronControlPlane) {
		c.Spec.Storage.Etcd.Resources.Requests = corev1.ResourceList{corev1.ResourceCPU: quantity("1")}
	})
	staleCache := interceptor.NewClient(env.Client, interceptor.Funcs{
		List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, options ...client.ListOption) error {
			err := c.List(ctx, list, options...)
			if sets, ok := list.(*appsv1.StatefulSetList); ok {
				sets.Items = append(sets.Items, *deleted)
			}
			return err
		},
	})
	f.reconciler.Client = staleCache
	f.reconcile()
	assert.Len(t, f.etcdSets(), 2)
}

func TestEtcd_AdoptsRetainedVolumes(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	for _, ordinal := range []int{1, 2} {
		f.ensure(newClaim(f.names(), f.names().EtcdClaim(ordinal)))
	}
	f.reconcile()
	sets := f.etcdSets()
	require.Len(t, sets, 2)
	for i, set := range sets {
		assert.Equal(t, f.names().EtcdStatefulSet(i+1), set.Name)
		assert.Contains(t, set.Spec.Template.Spec.Containers[0].Env,
			corev1.EnvVar{Name: etcd.EnvInitialClusterState, Value: "existing"})
	}
}

func TestEtcd_RecoversFromSurvivor(t *testing.T) {
	t.Parallel()
	f, members := threeMembers(t)
	survivor := members.members[2]
	for _, set := range f.etcdSets() {
		env.ChangeStatus(t, &set, func() { set.Status.ReadyReplicas = 0 })
		if set.Name+"-0" == survivor.Name {
			continue // The survivor's pod remains ready for a few seconds.
		}
		pod := get(f, set.Name+"-0", &corev1.Pod{})
		env.ChangeStatus(t, pod, func() { pod.Status.Conditions[0].Status = corev1.ConditionFalse })
	}
	f.reconcile()
	condition := f.condition(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionFalse)
	assert.Contains(t, condition.Message, "#etcd-quorum-lost")

	f.change(func(c *controlplanev1.K0smotronControlPlane) {
		c.Annotations[controlplanev1.RecoverFromAnnotation] = survivor.Name
	})
	f.reconcile()
	assert.Contains(
		t,
		f.controlPlane.Annotations,
		controlplanev1.RecoverFromAnnotation,
		"an outdated member list must not cancel the recovery",
	)
	members.members = nil
	members.publish()
	startModes := func() map[string]string {
		modes := map[string]string{}
		for _, set := range f.etcdSets() {
			mode := fmt.Sprint(*set.Spec.Replicas)
			if desired.ForcesNewCluster(&corev1.Pod{Spec: set.Spec.Template.Spec}) {
				mode += " force-new-cluster"
			}
			modes[set.Name+"-0"] = mode
		}
		return modes
	}
	for range 8 {
		f.reconcile()
		for _, set := range f.etcdSets() {
			if *set.Spec.Replicas == 0 {
				f.removePod(set.Name + "-0")
			}
		}
	}
	want := map[string]string{}
	for _, set := range f.etcdSets() {
		want[set.Name+"-0"] = "0"
	}
	want[survivor.Name] = "1 force-new-cluster"
	assert.Equal(t, want, startModes())

	f.recordEvents()
	members.members = []etcd.Member{survivor}
	members.members[0].Leader = true
	f.removePod(survivor.Name)
	f.runMembers(members)
	for range 3 {
		f.reconcile()
	}
	assert.Equal(t, 2, strings.Count(fmt.Sprint(testenv.Events(t, env.Client, f.controlPlane)), "EtcdMemberAbandoned: "))
	want[survivor.Name] = "1"
	assert.Equal(t, want, startModes())
	assert.NotContains(t, f.controlPlane.Annotations, controlplanev1.RecoverFromAnnotation)

	f.removePod(survivor.Name)
	for range 12 {
		f.reconcile()
		f.runMembers(members)
	}
	assert.Len(t, members.members, 3, "the abandoned members must be replaced")
	assert.Contains(
		t,
		f.condition(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionTrue).Message,
		"is not in the etcd member list",
	)
}

func (f *fixture) removePod(name string) {
	f.t.Helper()
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: name}}
	require.NoError(f.t, client.IgnoreNotFound(env.Client.Delete(f.t.Context(), pod, client.GracePeriodSeconds(0))))
}

func TestEtcd_StaysAvailableIfMembershipChangeFails(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	members := f.members()
	f.runMembers(members)
	members.changeErr = errors.New("no route to etcd")
	f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Storage.Etcd.Replicas = new(int32(3)) })
	f.reconcile()
	condition := f.condition(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionTrue)
	assert.Contains(t, condition.Message, "adding a member; no route to etcd")
	f.condition(controlplanev1.AvailableCondition, metav1.ConditionTrue)
}

// A leftover volume frees ordinal 0 while the cache still lacks the StatefulSet with ordinal 1.
func TestEtcd_StaleCacheDoesNotStartSecondCluster(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.reconciler.Client = interceptor.NewClient(env.Client, interceptor.Funcs{
		List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, options ...client.ListOption) error {
			if _, lags := list.(*appsv1.StatefulSetList); lags {
				return nil
			}
			return c.List(ctx, list, options...)
		},
	})
	old := newClaim(f.names(), f.names().EtcdClaim(0))
	old.Annotations = map[string]string{"k0smotron.io/volume": `{"v":1,"state":"Abandoned"}`}
	env.Create(t, old)
	f.reconcile()
	env.Change(t, old, func() { old.Finalizers = nil })
	require.NoError(t, env.Client.Delete(t.Context(), old))
	f.reconcile()
	f.reconcile()
	assert.Len(t, f.etcdSets(), 1)
}
