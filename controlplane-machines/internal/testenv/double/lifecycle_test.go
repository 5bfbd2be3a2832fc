// SPDX-License-Identifier: Apache-2.0

package double_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/testenv/double"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/quorum"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/testenv/k0scluster"
)

const reconcileInterval = 10 * time.Second

func TestDouble_StartsSingleController(t *testing.T) {
	for name, override := range map[string]func(*double.Options){
		"Server":   func(*double.Options) {},
		"InMemory": func(o *double.Options) { o.Workload = k0scluster.InMemory() },
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, override)
			f.createController("m1")
			f.steps(1)
			f.assertProvisioned("m1")
			f.steps(1)

			assert.True(t, f.Reachable())
			objects := f.objects()
			require.Len(t, objects.Members, 1)
			member := objects.Members[0]
			assert.Equal(t, k0snode.JoinedTrue, member.Joined)
			assert.Equal(t, "10.0.0.11", member.PeerAddress)
			assert.False(t, member.Leave)
			assert.Equal(t, []k0snode.ControlNode{{Name: "m1", Arch: "amd64", Version: newest}}, objects.ControlNodes)
			require.Len(t, objects.Leases, 1)
			assert.Equal(t, member.Lease, objects.Leases[0].Name)
			assert.Equal(t, member.Invocation, objects.Leases[0].Holder)
			assert.NotContains(t, objects.Leases[0].Name, "m1", "the hostname differs from the Machine name")

			config := k0snode.EtcdMemberObject("k0s")
			config.SetGroupVersionKind(k0scluster.ClusterConfigKind)
			require.NoError(t, f.workload.Get(t.Context(), client.ObjectKey{Namespace: "kube-system", Name: "k0s"}, config))

			before, renewed := f.versions(), objects.Leases[0].Renewed
			f.steps(2)
			assert.Equal(t, before, f.versions(), "only the lease is written when there is nothing to do")
			assert.True(t, f.objects().Leases[0].Renewed.After(renewed))
			assert.Empty(t, f.Violations())
		})
	}
}

// assertProvisioned checks the fields that Cluster API and the providers set.
func (f *fixture) assertProvisioned(name string) {
	f.t.Helper()
	machine := f.machine(name)
	assert.Equal(f.t, name, *machine.Spec.Bootstrap.DataSecretName)
	assert.Equal(f.t, "test:///"+name, machine.Spec.ProviderID)
	assert.Contains(f.t, machine.Finalizers, clusterv1.MachineFinalizer)
	assert.Equal(f.t, "Provisioned", machine.Status.Phase, "it has no Node")
	assert.Equal(f.t, "10.0.0.11", machine.Status.Addresses[0].Address)
	assert.True(f.t, *machine.Status.Initialization.InfrastructureProvisioned)

	config := &bootstrapv1.K0sControllerConfig{ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: name}}
	env.Get(f.t, config)
	assert.Equal(f.t, name, config.Status.DataSecretName)
	infra := testenv.InfraMachine(f.namespace, name, "")
	env.Get(f.t, infra)
	addresses, err := contract.Addresses(infra)
	require.NoError(f.t, err)
	assert.Len(f.t, addresses, 1)
	for _, child := range []client.Object{config, infra} {
		require.Len(f.t, child.GetOwnerReferences(), 1, "the Machine replaces the control plane as the owner")
		assert.Equal(f.t, "Machine", child.GetOwnerReferences()[0].Kind)
	}
}

func TestDouble_JoinsControllersInSequence(t *testing.T) {
	f := newFixture(t)
	f.createController("m1")
	f.steps(2)
	f.createController("m2", joins)
	f.steps(2)
	assert.Nil(t, f.machine("m2").Spec.Bootstrap.DataSecretName, "no member is reported healthy yet")

	f.markHealthy("m1")
	f.steps(1)
	assert.Equal(t, 1, f.Learners(), "the member was added but has not started")
	assert.Nil(t, f.etcdMember("m2"), "a learner has no EtcdMember")
	f.steps(1)
	assert.Equal(t, []string{"m1", "m2"}, f.Voters())
	require.NotNil(t, f.etcdMember("m2"))

	f.createController("m3", joins)
	report := f.observe(4, "m1", "m2", "m3")
	assert.Len(t, report.Machines, 3)
	assert.Equal(t, quorum.Votes{Voting: 3, Healthy: 3}, report.QuorumWithout(""))
}

func TestDouble_JoinDelay(t *testing.T) {
	f := newFixture(t, func(o *double.Options) { o.JoinDelay = time.Minute })
	f.createController("m1")
	f.steps(3)
	assert.False(t, f.Reachable())
	assert.Nil(t, f.etcdMember("m1"))
	f.clock.Step(time.Minute)
	f.steps(1)
	assert.True(t, f.Reachable())
	assert.NotNil(t, f.etcdMember("m1"))
}

func TestDouble_Pause(t *testing.T) {
	f := newFixture(t)
	parts := []double.Component{double.Bootstrap, double.Infrastructure, double.Joining}
	for _, part := range parts {
		f.Pause(part)
	}
	f.createController("m1")
	f.steps(2)
	assert.Nil(t, f.machine("m1").Spec.Bootstrap.DataSecretName)
	f.Resume(double.Bootstrap)
	f.steps(2)
	assert.NotNil(t, f.machine("m1").Spec.Bootstrap.DataSecretName)
	assert.Empty(t, f.machine("m1").Spec.ProviderID)
	f.Resume(double.Infrastructure)
	f.steps(2)
	assert.NotEmpty(t, f.machine("m1").Spec.ProviderID)
	assert.Nil(t, f.etcdMember("m1"))
	f.Resume(double.Joining)
	f.steps(1)
	assert.NotNil(t, f.etcdMember("m1"))
}

func TestDouble_WaitsForMissingObjects(t *testing.T) {
	f := newFixture(t)
	machine := testenv.Machine(f.namespace, "m1", testenv.BootstrappedBy("K0sControllerConfig", "m1"))
	machine.Labels[clusterv1.MachineControlPlaneLabel] = ""
	worker := testenv.Machine(f.namespace, "w1")
	env.Create(t, machine, worker)
	f.steps(2)
	assert.Equal(t, "Pending", f.machine("m1").Status.Phase)
	assert.Empty(t, f.machine("w1").Finalizers, "workers are ignored")
}

func TestDouble_CreatesNodeWithEnableWorker(t *testing.T) {
	f := newFixture(t)
	f.createController("m1", func(_ *clusterv1.Machine, config *bootstrapv1.K0sControllerConfig) {
		config.Spec.Args = []bootstrapv1.ControllerArg{"--enable-worker"}
	})
	f.steps(2)
	machine := f.machine("m1")
	assert.Equal(t, "Running", machine.Status.Phase)
	node := &corev1.Node{}
	require.NoError(t, f.workload.Get(t.Context(), client.ObjectKey{Name: machine.Status.NodeRef.Name}, node))
	assert.Equal(t, "m1", node.Labels[contract.MachineNameLabel])
}

func TestDouble_KineHasNoMembers(t *testing.T) {
	kine := k0s(`{"spec":{"storage":{"type":"kine"}}}`)
	f := newFixture(t)
	f.createController("m1", kine)
	f.steps(2)
	f.markHealthy("m1")
	f.createController("m2", kine, joins)
	f.steps(1)
	assert.Empty(t, f.Voters())
	assert.Empty(t, f.objects().Members)
	assert.Len(t, f.objects().ControlNodes, 2)
	assert.Len(t, f.leases(), 2)
	f.Kill("m1")
	assert.True(t, f.Reachable())
	f.Kill("m2")
	assert.False(t, f.Reachable())
}

func TestDouble_DeletionWaitsForHooks(t *testing.T) {
	f := newFixture(t)
	f.startMembers(nil, "m1", "m2", "m3")
	machine := f.machine("m3")
	machine.Annotations[clusterv1.PreDrainDeleteHookAnnotationPrefix+"/test"] = ""
	require.NoError(t, env.Client.Update(t.Context(), machine))
	require.NoError(t, env.Client.Delete(t.Context(), machine))
	f.steps(2)
	assert.Equal(t, "WaitingForPreDrainHook", f.deleting("m3"))
	f.unhook("m3", clusterv1.PreDrainDeleteHookAnnotationPrefix+"/test")
	f.steps(1)
	assert.Equal(t, "WaitingForPreTerminateHook", f.deleting("m3"))
	assert.Len(t, f.Voters(), 3)

	f.unhook("m3", contract.LeaveHookAnnotation)
	f.steps(2)
	for _, gone := range []client.Object{
		machine, testenv.InfraMachine(f.namespace, "m3", ""),
		&bootstrapv1.K0sControllerConfig{ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: "m3"}},
		testenv.Secret(f.namespace, "m3", nil),
	} {
		err := env.Client.Get(t.Context(), client.ObjectKeyFromObject(gone), gone)
		assert.True(t, apierrors.IsNotFound(err), "%T: %v", gone, err)
	}
	assert.Len(t, f.Voters(), 3, "it never left etcd")
	report := f.observe(5, "m1", "m2")
	assert.Len(t, report.OrphanedMembers, 1)
	assert.Equal(t, state.Voting, report.Machine("m1").Membership)
}

func (f *fixture) deleting(name string) string {
	f.t.Helper()
	condition := conditions.Get(f.machine(name), clusterv1.MachineDeletingCondition)
	require.NotNil(f.t, condition)
	return condition.Reason
}

func (f *fixture) unhook(name, hook string) {
	f.t.Helper()
	machine := f.machine(name)
	delete(machine.Annotations, hook)
	require.NoError(f.t, env.Client.Update(f.t.Context(), machine))
}

func TestDouble_Start(t *testing.T) {
	f := newFixture(t)
	f.Start(t, 20*time.Millisecond)
	f.createController("m1")
	require.Eventually(t, f.Reachable, time.Minute, 20*time.Millisecond)
	first := f.objects().Leases[0].Renewed
	require.Eventually(t, func() bool {
		return f.objects().Leases[0].Renewed.After(first)
	}, time.Minute, 20*time.Millisecond)
}
