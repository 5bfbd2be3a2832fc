// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"errors"
	"net/netip"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	infrav1 "github.com/k0smotron/k0smotron/e2e/infra/api/v1beta2"
	"github.com/k0smotron/k0smotron/e2e/lab/balancer"
)

// fakeBalancers stores at most one load balancer. Calls fail with err if it is set.
type fakeBalancers struct {
	spec *balancer.Spec
	err  error
}

func (b *fakeBalancers) EnsureBalancer(_ context.Context, spec balancer.Spec) (balancer.State, error) {
	if b.err != nil {
		return balancer.State{}, b.err
	}
	b.spec = &spec
	return balancer.State{Name: spec.Name, Address: netip.MustParseAddr("10.211.0.150")}, nil
}

func (b *fakeBalancers) RemoveBalancer(_ context.Context, name string) error {
	if b.err == nil && b.spec != nil && b.spec.Name == name {
		b.spec = nil
	}
	return b.err
}

func TestLoadBalancer_SetsEndpoint(t *testing.T) {
	f := newLoadBalancerFixture(t)
	f.reconcileClusterTimes(t, 2)

	got := f.labCluster(t)
	assert.Equal(t, clusterv1.APIEndpoint{Host: "10.211.0.150", Port: 6443}, got.Spec.ControlPlaneEndpoint)
	assert.True(t, *got.Status.Initialization.Provisioned)
	assertReady(t, got, metav1.ConditionTrue, infrav1.ReadyReason)
	assert.Equal(t, &balancer.Spec{Name: "default.demo", Ports: []uint16{6443, 8132}}, f.balancers.spec)

	before := got.ResourceVersion
	f.reconcileClusterTimes(t, 1)
	assert.Equal(t, before, f.labCluster(t).ResourceVersion, "a repeated reconcile must not write")
}

func TestLoadBalancer_TargetsControlPlaneMachines(t *testing.T) {
	deleted := controlPlaneMachine("demo-2", "10.211.0.24")
	now := metav1.Now()
	deleted.DeletionTimestamp, deleted.Finalizers = &now, []string{infrav1.MachineFinalizer}
	foreign := controlPlaneMachine("other-0", "10.211.0.25")
	foreign.Labels[clusterv1.ClusterNameLabel] = "other"
	booting := controlPlaneMachine("demo-3")
	worker := controlPlaneMachine("demo-worker", "10.211.0.26")
	delete(worker.Labels, clusterv1.MachineControlPlaneLabel)
	f := newLoadBalancerFixture(
		t,
		controlPlaneMachine("demo-0", "10.211.0.100"),
		controlPlaneMachine("demo-1", "10.211.0.23"),
		deleted,
		foreign,
		booting,
		worker,
	)
	f.reconcileClusterTimes(t, 2)
	assert.Equal(t, []netip.Addr{netip.MustParseAddr("10.211.0.23"), netip.MustParseAddr("10.211.0.100")},
		f.balancers.spec.Backends)
}

func TestLoadBalancer_WaitsForCluster(t *testing.T) {
	f := newLoadBalancerFixture(t)
	labCluster := f.labCluster(t)
	labCluster.OwnerReferences = nil
	require.NoError(t, f.client.Update(t.Context(), labCluster))
	f.reconcileClusterTimes(t, 2)
	assertReady(t, f.labCluster(t), metav1.ConditionFalse, infrav1.WaitingForClusterReason)
	assert.Nil(t, f.balancers.spec)
}

func TestLoadBalancer_ReportsHostError(t *testing.T) {
	f := newLoadBalancerFixture(t)
	f.reconcileClusterTimes(t, 1)
	f.balancers.err = errors.New("address already in use")
	_, err := f.reconcileCluster(t)
	require.ErrorContains(t, err, "ensuring the load balancer: address already in use")
	got := f.labCluster(t)
	assertReady(t, got, metav1.ConditionFalse, infrav1.HostErrorReason)
	assert.Nil(t, got.Status.Initialization.Provisioned)
}

func TestLoadBalancer_IsRemovedWithLabCluster(t *testing.T) {
	f := newLoadBalancerFixture(t)
	f.reconcileClusterTimes(t, 2)
	require.NoError(t, f.client.Delete(t.Context(), f.labCluster(t)))
	f.balancers.err = errors.New("busy")
	_, err := f.reconcileCluster(t)
	require.ErrorContains(t, err, "busy")
	assertReady(t, f.labCluster(t), metav1.ConditionFalse, infrav1.HostErrorReason)

	f.balancers.err = nil
	f.reconcileClusterTimes(t, 1)
	assert.Nil(t, f.balancers.spec)
	require.Error(t, f.client.Get(t.Context(), clusterKey(), &infrav1.LabCluster{}))
}

func TestLoadBalancer_IsNotCreatedByDefault(t *testing.T) {
	f := newFixture(t, objects()...)
	f.reconcileClusterTimes(t, 3)
	got := f.labCluster(t)
	assert.Empty(t, got.Finalizers)
	assert.Empty(t, got.Spec.ControlPlaneEndpoint)
	assert.Nil(t, f.balancers.spec)
	require.NoError(t, f.client.Delete(t.Context(), got))
	f.reconcileClusterTimes(t, 1)
}

func TestReconcile_ReportsFailureDomains(t *testing.T) {
	domains := []clusterv1.FailureDomain{{Name: "a", ControlPlane: new(true)}, {Name: "b"}}
	f := newFixture(t, objectsWith(func(o map[string]client.Object) {
		o["labCluster"].(*infrav1.LabCluster).Spec.FailureDomains = domains
		o["machine"].(*clusterv1.Machine).Spec.FailureDomain = "b"
	})...)
	f.reconcileClusterTimes(t, 1)
	assert.Equal(t, domains, f.labCluster(t).Status.FailureDomains)
	f.reconcileMachineTimes(t, 2)
	assert.Equal(t, "b", f.labMachine(t).Status.FailureDomain)
}

func TestLabMachine_PassesControlPlaneRoleToHost(t *testing.T) {
	for _, isControlPlane := range []bool{true, false} {
		f := newFixture(t, objectsWith(func(o map[string]client.Object) {
			if isControlPlane {
				o["machine"].(*clusterv1.Machine).Labels[clusterv1.MachineControlPlaneLabel] = ""
			}
		})...)
		f.reconcileMachineTimes(t, 2)
		assert.Equal(t, isControlPlane, f.host.controlPlane)
	}
}

func TestLabMachineToLabCluster(t *testing.T) {
	f := newLoadBalancerFixture(t)
	r := &ClusterReconciler{Client: f.client}
	machine := controlPlaneMachine("demo-0")
	assert.Equal(t, []ctrl.Request{{NamespacedName: clusterKey()}}, r.labMachineToLabCluster(t.Context(), machine))

	machine.Labels[clusterv1.ClusterNameLabel] = "none"
	assert.Empty(t, r.labMachineToLabCluster(t.Context(), machine))
	assert.Empty(t, r.labMachineToLabCluster(t.Context(), f.labMachine(t)), "workers must be ignored")
}

// newLoadBalancerFixture returns a fixture whose LabCluster has spec.loadBalancer set.
func newLoadBalancerFixture(t *testing.T, machines ...client.Object) *fixture {
	t.Helper()
	return newFixture(t, append(objectsWith(func(o map[string]client.Object) {
		o["labCluster"].(*infrav1.LabCluster).Spec.LoadBalancer = &infrav1.LabLoadBalancer{Ports: []int32{6443, 8132}}
		o["cluster"].(*clusterv1.Cluster).Spec.InfrastructureRef = clusterv1.ContractVersionedObjectReference{
			APIGroup: infrav1.GroupVersion.Group, Kind: "LabCluster", Name: "demo",
		}
	}), machines...)...)
}

func controlPlaneMachine(name string, addresses ...string) *infrav1.LabMachine {
	machine := &infrav1.LabMachine{ObjectMeta: metav1.ObjectMeta{
		Namespace: namespace, Name: name,
		Labels: map[string]string{clusterv1.ClusterNameLabel: "demo", clusterv1.MachineControlPlaneLabel: ""},
	}}
	for _, address := range addresses {
		machine.Status.Addresses = append(machine.Status.Addresses,
			clusterv1.MachineAddress{Type: clusterv1.MachineHostName, Address: name},
			clusterv1.MachineAddress{Type: clusterv1.MachineInternalIP, Address: address})
	}
	return machine
}

func clusterKey() client.ObjectKey { return client.ObjectKey{Namespace: namespace, Name: "demo"} }

func (f *fixture) reconcileCluster(t *testing.T) (ctrl.Result, error) {
	t.Helper()
	r := &ClusterReconciler{Client: f.client, Host: f.balancers}
	return r.Reconcile(t.Context(), ctrl.Request{NamespacedName: clusterKey()})
}

func (f *fixture) reconcileClusterTimes(t *testing.T, n int) {
	t.Helper()
	for range n {
		_, err := f.reconcileCluster(t)
		require.NoError(t, err)
	}
}

func (f *fixture) labCluster(t *testing.T) *infrav1.LabCluster {
	t.Helper()
	labCluster := &infrav1.LabCluster{}
	require.NoError(t, f.client.Get(t.Context(), clusterKey(), labCluster))
	return labCluster
}
