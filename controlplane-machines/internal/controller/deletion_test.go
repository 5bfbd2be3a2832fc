// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/testenv/double"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/workloadclient"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/jointoken"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/testenv/k0scluster"
)

// remove deletes a Machine as a user would.
func (f *fixture) remove(name string) {
	f.t.Helper()
	require.NoError(f.t, env.Client.Delete(f.t.Context(), get(f, name, &clusterv1.Machine{})))
}

func TestReconcile_ReplacesDeletedMachine(t *testing.T) {
	t.Parallel()
	f := newFixture(t, replicas(3)).settled()
	name := f.names()[1]
	f.remove(name)
	f.until("the Machine is deleted", func() bool { return !slices.Contains(f.names(), name) })
	f.settled()
	assert.NotContains(t, f.double.Voters(), name)
	assert.Len(t, f.double.Voters(), 3)
	f.assertNoK0sObjects(name)
}

func TestReconcile_RestoresRemovedLabels(t *testing.T) {
	t.Parallel()
	f := newFixture(t).settled()
	names := f.names()
	machine := get(f, names[0], &clusterv1.Machine{})
	machine.Labels = contract.ClusterLabels(f.cluster.Name) // Cluster API restores this label.
	require.NoError(t, env.Client.Update(t.Context(), machine))
	for range 5 {
		f.step()
	}
	assert.Equal(t, names, f.names())
	f.requireCondition(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionTrue)
}

// TestReconcile_KeepsDeletedMachinesWhileUnreachable covers a long outage and a manager restart. The Machines are
// replaced once the cluster is reachable again.
func TestReconcile_KeepsDeletedMachinesWhileUnreachable(t *testing.T) {
	t.Parallel()
	f := newFixture(t, replicas(3)).settled()
	names := f.names()
	f.double.Disconnect()
	f.remove(names[0])
	f.remove(names[1])
	for range 10 {
		f.step()
		f.clock.Step(time.Hour)
	}
	f.reconciler = f.newReconciler(env.Client)
	for range 10 {
		f.step()
	}
	assert.Equal(t, names, f.names())
	assert.Contains(t, f.requireCondition(controlplanev1.MachinesReadyCondition, metav1.ConditionUnknown).Message,
		"Waiting for the workload cluster to become reachable, to verify")
	f.double.Connect()
	f.until("the Machines are replaced", func() bool {
		return len(f.double.Voters()) == 3 && !slices.Contains(f.names(), names[0]) && !slices.Contains(f.names(), names[1])
	})
	f.settled()
	f.assertNoK0sObjects(names[0])
	f.requireCondition(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionTrue)
}

func TestReconcile_ReplacesOnlyMachineWithoutDataLoss(t *testing.T) {
	t.Parallel()
	f := newFixture(t).settled()
	name := f.names()[0]
	f.remove(name)
	f.until("the Machine is deleted", func() bool { return !slices.Contains(f.names(), name) })
	assert.Len(t, f.double.Voters(), 1)
	f.settled()
	f.assertNoK0sObjects(name)
	f.requireCondition(controlplanev1.AvailableCondition, metav1.ConditionTrue)
}

func TestReconcile_RevokesRecreatedTokenAgain(t *testing.T) {
	t.Parallel()
	f := newFixture(t).settled()
	first := f.names()[0]
	f.double.Pause(double.Joining)
	f.change(replicas(3))
	f.until("a second machine", func() bool { return len(f.names()) == 2 })
	joiner := slices.DeleteFunc(f.names(), func(name string) bool { return name == first })[0]
	f.until("the bootstrap data exists", func() bool {
		return get(f, joiner, &clusterv1.Machine{}).Spec.Bootstrap.DataSecretName != nil
	})
	tokens := f.reconciler.Tokens
	config := get(f, joiner, &bootstrapv1.K0sControllerConfig{})
	record, err := tokens.Record(t.Context(), config, f.cluster.Name, jointoken.Controller)
	require.NoError(t, err)
	invalid := func() bool {
		valid, err := tokens.IsValid(t.Context(), f.workload, record)
		require.NoError(t, err)
		return !valid
	}
	revoked := func() time.Time {
		return records.Machine.Get(get(f, joiner, &clusterv1.Machine{})).TokenRevokedAt
	}

	require.NoError(t, tokens.Ensure(t.Context(), f.workload, record))
	config.Labels = nil // The token must be found even without labels.
	require.NoError(t, env.Client.Update(t.Context(), config))
	f.remove(joiner)
	f.until("the token is revoked", invalid)
	once := revoked()
	assert.NotEmpty(t, once)
	require.NoError(t, tokens.Ensure(t.Context(), f.workload, record))
	f.until("the token is revoked again", invalid)
	assert.Greater(t, revoked(), once)
	assert.Equal(t, []string{"MachineCreated", "JoinTokenRevoked", "JoinTokenRevoked"}, f.eventReasons(joiner))
	_, found, err := tokens.Find(t.Context(), config)
	require.NoError(t, err)
	assert.True(t, found, "the bootstrap provider's record is kept")
	f.until("the Machine is deleted", func() bool { return !slices.Contains(f.names(), joiner) })
}

func (f *fixture) assertNoK0sObjects(name string) {
	f.t.Helper()
	for _, kind := range []string{k0scluster.EtcdMemberKind.Kind, k0scluster.ControlNodeKind.Kind} {
		for _, object := range f.k0sObjects(kind) {
			assert.NotEqual(f.t, name, object.GetName(), kind)
		}
	}
}

func (f *fixture) k0sObjects(kind string) []unstructured.Unstructured {
	f.t.Helper()
	gvk := k0scluster.EtcdMemberKind
	if kind == k0scluster.ControlNodeKind.Kind {
		gvk = k0scluster.ControlNodeKind
	}
	objects, err := k0scluster.List(f.t.Context(), f.workload, gvk)
	require.NoError(f.t, err)
	return objects
}

func TestReconcile_ReplacesTwoDeletedMachines(t *testing.T) {
	t.Parallel()
	f := newFixture(t, replicas(3)).settled()
	names := f.names()
	f.remove(names[0])
	f.remove(names[2])
	f.until("both Machines are deleted", func() bool {
		now := f.names()
		return !slices.Contains(now, names[0]) && !slices.Contains(now, names[2])
	})
	f.settled()
	assert.Len(t, f.double.Voters(), 3)
}

func TestReconcile_PausesRolloutWhileMemberIsDown(t *testing.T) {
	t.Parallel()
	f := newFixture(t, replicas(3)).settled()
	env.Create(t, testenv.InfraMachineTemplate(f.namespace, "large", map[string]any{"size": "l"}))
	names := f.names()
	f.double.Freeze(names[2])
	for range 6 {
		f.step()
	}
	f.change(otherTemplate)
	for range 12 {
		f.step()
	}
	assert.Equal(t, names, f.names())
	f.requireCondition(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionFalse)
	f.requireCondition(controlplanev1.ControlPlaneComponentsHealthyCondition, metav1.ConditionFalse)
	machine := get(f, names[2], &clusterv1.Machine{})
	assert.Equal(t, metav1.ConditionFalse, conditions.Get(machine, contract.K0sControllerHealthyCondition).Status)

	f.double.Thaw(names[2])
	f.until("the Machines are replaced", func() bool {
		return !slices.ContainsFunc(f.names(), func(name string) bool { return slices.Contains(names, name) })
	})
	f.settled()
	assert.Len(t, f.double.Voters(), 3)
}

func TestReconcile_RemediatesFailedJoin(t *testing.T) {
	t.Parallel()
	f := newFixture(t).settled()
	first := f.names()[0]
	f.double.NextJoinerDies()
	f.change(replicas(3))
	f.until("the learner", func() bool { return f.double.Learners() == 1 })
	dead := slices.DeleteFunc(f.names(), func(name string) bool { return name == first })[0]
	f.clock.Step(state.DefaultJoinTimeout)
	f.until("the Machine is deleted", func() bool { return !slices.Contains(f.names(), dead) })
	assert.Zero(t, f.double.Learners())
	assert.Equal(t, []string{"MachineCreated", "MachineRemediated", "EtcdMemberRemovalRequested", "MachineReleased"},
		f.eventReasons(dead))
	f.until("three voters", func() bool { return len(f.double.Voters()) == 3 })
	f.settled()
	f.requireCondition(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionTrue)
}

func TestReconcile_DoesNotScaleWhileUnreachable(t *testing.T) {
	t.Parallel()
	f := newFixture(t, replicas(3)).settled()
	names := f.names()
	f.double.Disconnect()
	for range 6 {
		f.step()
	}
	assert.True(
		t,
		contract.IsHealthyMember(get(f, names[0], &clusterv1.Machine{})),
		"a one-minute outage is within the grace period",
	)
	f.change(replicas(1))
	for range 36 {
		f.step()
	}
	assert.Equal(t, names, f.names())
	machine := get(f, names[0], &clusterv1.Machine{})
	assert.Equal(t, metav1.ConditionUnknown, conditions.Get(machine, contract.EtcdMemberHealthyCondition).Status)
	f.requireCondition(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionUnknown)

	f.double.Connect()
	f.until("one voter", func() bool { return len(f.double.Voters()) == 1 })
	f.settled()
}

func TestReconcile_DeletionWaitsOnlyForWorkers(t *testing.T) {
	t.Parallel()
	f := newFixture(t, replicas(3)).settled()
	names := f.names()
	worker := testenv.Machine(f.namespace, "worker")
	env.Create(t, worker)
	f.deleteCluster()
	f.step()
	f.step()
	assert.Equal(t, controlplanev1.WaitingForWorkersDeletionReason,
		f.requireCondition(controlplanev1.DeletingCondition, metav1.ConditionTrue).Reason)
	for _, name := range names {
		assert.Nil(t, get(f, name, &clusterv1.Machine{}).DeletionTimestamp)
	}

	require.NoError(t, env.Client.Delete(t.Context(), worker))
	f.double.Disconnect()
	for _, name := range names[:1] { // One infrastructure machine is already deleted.
		require.NoError(t, env.Client.Delete(t.Context(), f.infrastructure(name)))
	}
	env.Get(t, f.cluster)
	f.finishDeletion()
}

// deleteCluster starts the deletion of the Cluster, and deletes the control plane as Cluster API does.
func (f *fixture) deleteCluster() {
	f.t.Helper()
	if !f.gone(f.cluster) {
		env.Change(f.t, f.cluster, func() { f.cluster.Finalizers = []string{clusterv1.ClusterFinalizer} })
		require.NoError(f.t, env.Client.Delete(f.t.Context(), f.cluster))
	}
	require.NoError(f.t, env.Client.Delete(f.t.Context(), f.controlPlane))
}

// finishDeletion reconciles until the deleted control plane is gone.
func (f *fixture) finishDeletion() {
	f.t.Helper()
	for range 20 {
		if f.gone(f.controlPlane.DeepCopy()) {
			return
		}
		f.reconcile()
		require.NoError(f.t, f.double.Step(f.t.Context()))
	}
	require.Failf(f.t, "the control plane was not deleted", "%s", f.conditions())
}

func TestReconcile_DeletionBeforeFirstMachine(t *testing.T) {
	t.Parallel()
	for name, prepare := range map[string]func(f *fixture){
		"Immediately":      func(*fixture) {},
		"NameOnly":         func(f *fixture) { f.reconcile() },
		"PartiallyCreated": func(f *fixture) { f.createPartialMachine() },
		"WithoutCluster":   func(f *fixture) { require.NoError(f.t, env.Client.Delete(f.t.Context(), f.cluster)) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t)
			f.controlPlane.Finalizers = []string{controlplanev1.ControlPlaneFinalizer}
			require.NoError(t, env.Client.Update(t.Context(), f.controlPlane))
			prepare(f)
			f.deleteCluster()
			f.finishDeletion()
			assert.Empty(t, f.names())
		})
	}
}

// createPartialMachine simulates a manager that crashed before it created the Machine.
func (f *fixture) createPartialMachine() {
	f.t.Helper()
	f.reconcile()
	name := records.ControlPlane.Get(f.controlPlane).NextMachine
	infra := testenv.InfraMachine(f.namespace, name, "")
	infra.SetLabels(map[string]string{
		clusterv1.ClusterNameLabel: f.cluster.Name, clusterv1.MachineControlPlaneNameLabel: f.controlPlane.Name,
	})
	infra.SetAnnotations(map[string]string{
		clusterv1.TemplateClonedFromNameAnnotation:      template,
		clusterv1.TemplateClonedFromGroupKindAnnotation: "TestMachineTemplate.infrastructure.cluster.x-k8s.io",
	})
	infra.SetOwnerReferences([]metav1.OwnerReference{{
		APIVersion: controlplanev1.GroupVersion.String(), Kind: "K0sControlPlane",
		Name: f.controlPlane.Name, UID: f.controlPlane.UID,
	}})
	env.Create(f.t, infra)
}

func TestReconcile_CompletesPartialMachine(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.createPartialMachine()
	name := records.ControlPlane.Get(f.controlPlane).NextMachine
	f.reconcile()
	assert.Equal(t, []string{name}, f.names())
	f.settled()
	assert.Equal(t, []string{name}, f.names())
}

func TestReconcile_DeletesOutdatedPartialMachine(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.createPartialMachine()
	name := records.ControlPlane.Get(f.controlPlane).NextMachine
	env.Create(t, testenv.InfraMachineTemplate(f.namespace, "large", map[string]any{"size": "l"}))
	f.change(otherTemplate)
	f.settled()
	assert.NotContains(t, f.names(), name)
	assert.Equal(t, []string{"MachineDeleted"}, f.eventReasons(name))
	assert.Equal(t, "large",
		f.infrastructure(f.names()[0]).GetAnnotations()[clusterv1.TemplateClonedFromNameAnnotation])
}

func TestReconcile_DoesNotAdoptForeignConfig(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.reconcile()
	name := records.ControlPlane.Get(f.controlPlane).NextMachine
	require.NotEmpty(t, name)
	foreign := &bootstrapv1.K0sControllerConfig{
		ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: name},
		Spec:       bootstrapv1.K0sControllerConfigSpec{Role: bootstrapv1.ControllerRoleJoining},
	}
	env.Create(t, foreign)
	_, err := f.tryReconcile()
	require.ErrorContains(t, err, "K0sControllerConfig "+name+" exists and does not belong to this control plane")
	assert.Empty(t, f.names())
	assert.Equal(t, foreign.ResourceVersion, get(f, name, &bootstrapv1.K0sControllerConfig{}).ResourceVersion)

	require.NoError(t, env.Client.Delete(t.Context(), foreign))
	f.settled()
	assert.Equal(t, []string{name}, f.names())
}

// alreadyLeaving simulates a leave request that is visible in live reads but not in the cache.
type alreadyLeaving struct {
	fakeWorkloads

	member string
}

func (a alreadyLeaving) Reach(ctx context.Context, access workloadclient.Access, read workloadclient.ReadFunc) error {
	return a.fakeWorkloads.Reach(ctx, access, func(ctx context.Context, connection workloadclient.Connection) error {
		connection.Live = leaveInjectingClient{Client: connection.Live, member: a.member}
		return read(ctx, connection)
	})
}

type leaveInjectingClient struct {
	client.Client

	member string
}

func (s leaveInjectingClient) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	err := s.Client.List(ctx, list, options...)
	if objects, ok := list.(*unstructured.UnstructuredList); ok {
		for _, object := range objects.Items {
			if object.GetKind() == "EtcdMember" && object.GetName() == s.member {
				object.Object["spec"] = map[string]any{"leave": true}
			}
		}
	}
	return err
}

func TestReconcile_RemovesOneMemberAtATimeWithStaleCache(t *testing.T) {
	t.Parallel()
	f := newFixture(t, replicas(3)).settled()
	names := f.names()
	f.reconciler.Workloads = alreadyLeaving{fakeWorkloads{f}, names[1]}
	f.remove(names[0])
	for range 25 {
		f.step()
	}
	require.Contains(t, f.double.Voters(), names[0])

	f.reconciler.Workloads = fakeWorkloads{f}
	f.until("the Machine is deleted", func() bool { return !slices.Contains(f.names(), names[0]) })
}
