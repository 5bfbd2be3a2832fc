// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"errors"
	"net/netip"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	infrav1 "github.com/k0smotron/k0smotron/e2e/infra/api/v1beta2"
	"github.com/k0smotron/k0smotron/e2e/lab/machine"
)

const namespace = "default"

// fakeHost stores at most one machine. Calls fail with err if it is set.
type fakeHost struct {
	machine  *machine.State
	userData string
	destroys int
	err      error
	// controlPlane records Spec.ControlPlane of the machine.
	controlPlane bool
}

func (h *fakeHost) Ensure(_ context.Context, spec machine.Spec) (machine.State, error) {
	if h.err != nil {
		return machine.State{}, h.err
	}
	if h.machine == nil {
		h.machine = &machine.State{
			Name:    spec.Name,
			Owner:   spec.Owner,
			Address: netip.MustParseAddr("10.211.0.20"),
			Running: true,
		}
		h.userData, h.controlPlane = string(spec.UserData), spec.ControlPlane
	}
	return *h.machine, nil
}

func (h *fakeHost) Get(context.Context, string) (machine.State, error) {
	if h.err != nil {
		return machine.State{}, h.err
	}
	if h.machine == nil {
		return machine.State{}, machine.ErrNotFound
	}
	return *h.machine, nil
}

func (h *fakeHost) Destroy(context.Context, string) error {
	h.destroys++
	h.machine = nil
	return h.err
}

func TestLabMachine_CreatesMachineFromBootstrapData(t *testing.T) {
	f := newFixture(t, objects()...)
	f.reconcileMachineTimes(t, 2)

	got := f.labMachine(t)
	assert.Equal(t, "lab://worker", got.Spec.ProviderID)
	assert.True(t, *got.Status.Initialization.Provisioned)
	assert.Equal(t, []clusterv1.MachineAddress{
		{Type: clusterv1.MachineHostName, Address: "worker"},
		{Type: clusterv1.MachineInternalIP, Address: "10.211.0.20"},
	}, got.Status.Addresses)
	assertReady(t, got, metav1.ConditionTrue, infrav1.ReadyReason)
	assert.Equal(t, "#cloud-config\n", f.host.userData)
	assert.Equal(t, "default/worker/uid-of-worker", f.host.machine.Owner)
}

func TestLabMachine_Waits(t *testing.T) {
	for name, c := range map[string]struct {
		change func(objects map[string]client.Object)
		reason string
	}{
		"for its Machine": {
			change: func(o map[string]client.Object) { delete(o, "machine") },
			reason: infrav1.WaitingForMachineReason,
		},
		"for its Cluster": {
			change: func(o map[string]client.Object) { delete(o, "cluster") },
			reason: infrav1.WaitingForClusterReason,
		},
		"for the cluster's infrastructure": {
			change: func(o map[string]client.Object) {
				o["cluster"].(*clusterv1.Cluster).Status.Initialization.InfrastructureProvisioned = nil
			},
			reason: infrav1.WaitingForClusterReason,
		},
		"for bootstrap data": {
			change: func(o map[string]client.Object) {
				o["machine"].(*clusterv1.Machine).Spec.Bootstrap.DataSecretName = nil
			},
			reason: infrav1.WaitingForBootstrapDataReason,
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, objectsWith(c.change)...)
			f.reconcileMachineTimes(t, 2)
			assertReady(t, f.labMachine(t), metav1.ConditionFalse, c.reason)
			assert.Nil(t, f.host.machine)
		})
	}
}

func TestLabMachine_ReportsCreationFailure(t *testing.T) {
	for name, c := range map[string]struct {
		change  func(objects map[string]client.Object)
		err     error
		wantErr string
	}{
		"no secret": {
			change:  func(o map[string]client.Object) { delete(o, "secret") },
			wantErr: "getting the bootstrap data",
		},
		"ignition": {
			change: func(o map[string]client.Object) {
				o["secret"].(*corev1.Secret).Data["format"] = []byte("ignition")
			},
			wantErr: `format "ignition" is not supported; use cloud-config`,
		},
		"host": {change: func(map[string]client.Object) {}, err: errors.New("the disk is full"), wantErr: "the disk is full"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, objectsWith(c.change)...)
			f.reconcileMachineTimes(t, 1)
			f.host.err = c.err
			_, err := f.reconcileMachine(t)
			require.ErrorContains(t, err, c.wantErr)
			got := f.labMachine(t)
			assertReady(t, got, metav1.ConditionFalse, infrav1.HostErrorReason)
			assert.Empty(t, got.Spec.ProviderID)
		})
	}
}

func TestLabMachine_ReportsStoppedOrMissingMachine(t *testing.T) {
	f := newFixture(t, objects()...)
	f.reconcileMachineTimes(t, 2)

	f.host.machine.Running = false
	f.reconcileMachineTimes(t, 1)
	assertReady(t, f.labMachine(t), metav1.ConditionFalse, infrav1.NotRunningReason)

	f.host.machine.Running = true
	f.reconcileMachineTimes(t, 1)
	assertReady(t, f.labMachine(t), metav1.ConditionTrue, infrav1.ReadyReason)

	f.host.machine = nil
	f.reconcileMachineTimes(t, 1)
	assertReady(t, f.labMachine(t), metav1.ConditionFalse, infrav1.NotFoundReason)
	assert.Nil(t, f.host.machine, "a missing machine must not be recreated")
}

func TestLabMachine_RepeatedReconcileDoesNotWrite(t *testing.T) {
	f := newFixture(t, objects()...)
	f.reconcileMachineTimes(t, 2)
	before := f.labMachine(t).ResourceVersion
	result, err := f.reconcileMachine(t)
	require.NoError(t, err)
	assert.Equal(t, ctrl.Result{RequeueAfter: pollInterval}, result)
	assert.Equal(t, before, f.labMachine(t).ResourceVersion)
}

func TestLabMachine_DeletionDestroysMachine(t *testing.T) {
	f := newFixture(t, objects()...)
	f.reconcileMachineTimes(t, 2)
	require.NoError(t, f.client.Delete(t.Context(), f.labMachine(t)))

	f.host.err = errors.New("busy")
	_, err := f.reconcileMachine(t)
	require.ErrorContains(t, err, "busy")
	require.NoError(t, f.client.Get(t.Context(), machineKey(), &infrav1.LabMachine{}), "the finalizer must block deletion")

	f.host.err = nil
	f.reconcileMachineTimes(t, 1)
	assert.Nil(t, f.host.machine)
	require.Error(t, f.client.Get(t.Context(), machineKey(), &infrav1.LabMachine{}))
}

func TestLabMachine_DeletionKeepsMachineOfOtherOwner(t *testing.T) {
	f := newFixture(t, objects()...)
	f.reconcileMachineTimes(t, 1)
	f.host.machine = &machine.State{Name: "worker", Owner: "other/worker/uid"}
	require.NoError(t, f.client.Delete(t.Context(), f.labMachine(t)))
	f.reconcileMachineTimes(t, 1)
	assert.Zero(t, f.host.destroys)
	require.Error(t, f.client.Get(t.Context(), machineKey(), &infrav1.LabMachine{}))
}

// During a move, two LabMachines have the same provider ID, and the new one is not the recorded owner of the machine.
func TestLabMachine_MovedMachineIsDestroyedWithLastOwner(t *testing.T) {
	f := newFixture(t, objects()...)
	f.reconcileMachineTimes(t, 2)
	moved := f.labMachine(t).DeepCopy()
	moved.Namespace, moved.UID, moved.ResourceVersion = "elsewhere", "uid-of-moved", ""
	moved.Labels, moved.OwnerReferences = nil, nil
	require.NoError(t, f.client.Create(t.Context(), moved))

	require.NoError(t, f.client.Delete(t.Context(), f.labMachine(t)))
	f.reconcileMachineTimes(t, 1)
	require.Error(t, f.client.Get(t.Context(), machineKey(), &infrav1.LabMachine{}))
	assert.NotNil(t, f.host.machine)

	require.NoError(t, f.client.Delete(t.Context(), moved))
	r := &MachineReconciler{Client: f.client, APIReader: f.client, Host: f.host}
	_, err := r.Reconcile(t.Context(), ctrl.Request{NamespacedName: client.ObjectKeyFromObject(moved)})
	require.NoError(t, err)
	assert.Nil(t, f.host.machine)
}

func TestLabMachine_SkipsPausedCluster(t *testing.T) {
	f := newFixture(t, objectsWith(func(o map[string]client.Object) {
		o["cluster"].(*clusterv1.Cluster).Spec.Paused = new(true)
	})...)
	f.reconcileMachineTimes(t, 3)
	assert.Nil(t, f.host.machine)
	assert.Empty(t, f.labMachine(t).Finalizers)
}

func TestLabCluster_IsProvisionedOnceEndpointIsSet(t *testing.T) {
	f := newFixture(t, objects()...)
	r := &ClusterReconciler{Client: f.client}
	request := ctrl.Request{NamespacedName: types.NamespacedName{Namespace: namespace, Name: "demo"}}
	get := func() *infrav1.LabCluster {
		labCluster := &infrav1.LabCluster{}
		require.NoError(t, f.client.Get(t.Context(), request.NamespacedName, labCluster))
		return labCluster
	}

	_, err := r.Reconcile(t.Context(), request)
	require.NoError(t, err)
	assertReady(t, get(), metav1.ConditionFalse, infrav1.WaitingForControlPlaneEndpointReason)
	assert.Nil(t, get().Status.Initialization.Provisioned)

	cluster := &clusterv1.Cluster{}
	require.NoError(t, f.client.Get(t.Context(), request.NamespacedName, cluster))
	cluster.Spec.ControlPlaneEndpoint = clusterv1.APIEndpoint{Host: "10.211.0.200", Port: 6443}
	require.NoError(t, f.client.Update(t.Context(), cluster))
	_, err = r.Reconcile(t.Context(), request)
	require.NoError(t, err)
	assertReady(t, get(), metav1.ConditionTrue, infrav1.ReadyReason)
	assert.True(t, *get().Status.Initialization.Provisioned)
}

func TestLabCluster_WaitsForOwner(t *testing.T) {
	labCluster := &infrav1.LabCluster{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "alone"}}
	f := newFixture(t, labCluster)
	_, err := (&ClusterReconciler{Client: f.client}).Reconcile(
		t.Context(),
		ctrl.Request{NamespacedName: client.ObjectKeyFromObject(labCluster)},
	)
	require.NoError(t, err)
	require.NoError(t, f.client.Get(t.Context(), client.ObjectKeyFromObject(labCluster), labCluster))
	assertReady(t, labCluster, metav1.ConditionFalse, infrav1.WaitingForClusterReason)
}

func TestReconcile_IgnoresMissingObject(t *testing.T) {
	f := newFixture(t)
	f.reconcileMachineTimes(t, 1)
	_, err := (&ClusterReconciler{Client: f.client}).Reconcile(t.Context(), ctrl.Request{NamespacedName: machineKey()})
	require.NoError(t, err)
}

// fixture is a fake API server and a fake host.
type fixture struct {
	client    client.Client
	host      *fakeHost
	balancers *fakeBalancers
}

func newFixture(t *testing.T, existing ...client.Object) *fixture {
	t.Helper()
	scheme := runtime.NewScheme()
	require.NoError(t, corev1.AddToScheme(scheme))
	require.NoError(t, clusterv1.AddToScheme(scheme))
	require.NoError(t, infrav1.AddToScheme(scheme))
	builder := fake.NewClientBuilder().WithScheme(scheme).WithObjects(existing...).WithStatusSubresource(existing...)
	return &fixture{client: builder.Build(), host: &fakeHost{}, balancers: &fakeBalancers{}}
}

func machineKey() client.ObjectKey { return client.ObjectKey{Namespace: namespace, Name: "worker"} }

func (f *fixture) reconcileMachine(t *testing.T) (ctrl.Result, error) {
	t.Helper()
	r := &MachineReconciler{Client: f.client, APIReader: f.client, Host: f.host}
	return r.Reconcile(t.Context(), ctrl.Request{NamespacedName: machineKey()})
}

func (f *fixture) reconcileMachineTimes(t *testing.T, n int) {
	t.Helper()
	for range n {
		_, err := f.reconcileMachine(t)
		require.NoError(t, err)
	}
}

func (f *fixture) labMachine(t *testing.T) *infrav1.LabMachine {
	t.Helper()
	labMachine := &infrav1.LabMachine{}
	require.NoError(t, f.client.Get(t.Context(), machineKey(), labMachine))
	return labMachine
}

func assertReady(t *testing.T, object conditions.Getter, status metav1.ConditionStatus, reason string) {
	t.Helper()
	condition := conditions.Get(object, infrav1.ReadyCondition)
	require.NotNil(t, condition)
	assert.Equal(t, status, condition.Status)
	assert.Equal(t, reason, condition.Reason)
	assert.Equal(
		t,
		status == metav1.ConditionTrue,
		condition.Message == "",
		"the message must be empty if and only if Ready is True: %q",
		condition.Message,
	)
}

func objects() []client.Object { return objectsWith(func(map[string]client.Object) {}) }

// objectsWith returns a Machine and its related objects, modified by change.
func objectsWith(change func(objects map[string]client.Object)) []client.Object {
	labels := func() map[string]string { return map[string]string{clusterv1.ClusterNameLabel: "demo"} }
	owned := func(kind, name string) []metav1.OwnerReference {
		return []metav1.OwnerReference{{APIVersion: clusterv1.GroupVersion.String(), Kind: kind, Name: name, UID: "x"}}
	}
	all := map[string]client.Object{
		"cluster": &clusterv1.Cluster{
			ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "demo"},
			Status: clusterv1.ClusterStatus{
				Initialization: clusterv1.ClusterInitializationStatus{InfrastructureProvisioned: new(true)},
			},
		},
		"labCluster": &infrav1.LabCluster{
			ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "demo", OwnerReferences: owned("Cluster", "demo")},
		},
		"machine": &clusterv1.Machine{
			ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "worker", Labels: labels()},
			Spec: clusterv1.MachineSpec{
				ClusterName: "demo",
				Bootstrap:   clusterv1.Bootstrap{DataSecretName: new("worker-data")},
			},
		},
		"secret": &corev1.Secret{
			ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "worker-data"},
			Data:       map[string][]byte{"value": []byte("#cloud-config\n"), "format": []byte("cloud-config")},
		},
		"labMachine": &infrav1.LabMachine{ObjectMeta: metav1.ObjectMeta{
			Namespace:       namespace,
			Name:            "worker",
			Labels:          labels(),
			UID:             "uid-of-worker",
			OwnerReferences: owned("Machine", "worker"),
		}},
	}
	change(all)
	list := make([]client.Object, 0, len(all))
	for _, object := range all {
		list = append(list, object)
	}
	return list
}
