// SPDX-License-Identifier: Apache-2.0

package state_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

const (
	namespace = "zoo"
	release   = "v1.36.3+k0s.2"
)

// change modifies the input of Build.
type change func(*testing.T, *state.Objects)

// healthyObjects returns a control plane with healthy, up-to-date Machines. m1 is the oldest.
func healthyObjects(t *testing.T, replicas int, changes ...change) state.Objects {
	t.Helper()
	o := state.Objects{
		Now:             testenv.Now,
		JoinTimeout:     state.DefaultJoinTimeout,
		Cluster:         testenv.Cluster(namespace, testenv.Initialized("192.0.2.10", 6443)),
		ControlPlane:    newControlPlane(replicas),
		HasCertificates: true, ManagesEtcd: true,
		Workload: &k0snode.Objects{},
	}
	for i := range replicas {
		addMachine(t, &o, "m"+string(rune('1'+i)))
	}
	for _, apply := range changes {
		apply(t, &o)
	}
	return o
}

func newControlPlane(replicas int) *controlplanev1.K0sControlPlane {
	controlPlane := &controlplanev1.K0sControlPlane{ObjectMeta: metav1.ObjectMeta{
		Namespace: namespace, Name: "stripes", UID: "uid", Annotations: map[string]string{},
	}}
	controlPlane.Spec.Replicas = new(int32(replicas))
	controlPlane.Spec.Version = release
	controlPlane.Spec.UpdateStrategy = controlplanev1.UpdateStrategyRecreate
	controlPlane.Spec.MachineTemplate.Spec.InfrastructureRef = clusterv1.ContractVersionedObjectReference{
		APIGroup: testenv.InfraGroupVersion.Group, Kind: testenv.InfraMachineTemplateKind, Name: "new",
	}
	controlPlane.Status.Initialization.ControlPlaneInitialized = new(true)
	return controlPlane
}

// addMachine adds a Machine that joined an hour ago.
func addMachine(t *testing.T, o *state.Objects, name string) {
	t.Helper()
	address := "10.0.0." + name[1:]
	addPartial(t, o, name)
	hash, err := desired.InputsHash(o.ControlPlane.Spec.K0sConfigSpec)
	require.NoError(t, err)
	machine := desired.Machine(params(o), desired.MachineOptions{Name: name}, hash)
	machine.CreationTimestamp = metav1.NewTime(o.Now.Add(-2 * time.Hour).Add(time.Duration(len(o.Machines)) * time.Minute))
	records.EditMachine(machine, func(c *records.Controller) { c.Membership = contract.MemberJoined })
	machine.Spec.Bootstrap.DataSecretName = new(name)
	machine.Status.Initialization.InfrastructureProvisioned = new(true)
	machine.Status.Addresses = clusterv1.MachineAddresses{
		{Type: clusterv1.MachineHostName, Address: "host"}, {Type: clusterv1.MachineInternalIP, Address: address},
	}
	machine.Status.Conditions = []metav1.Condition{{
		Type: clusterv1.MachineInfrastructureReadyCondition, Status: metav1.ConditionTrue,
		LastTransitionTime: metav1.NewTime(o.Now.Add(-time.Hour)),
	}}
	o.Machines = append(o.Machines, machine)
	o.Workload.Members = append(o.Workload.Members, k0snode.EtcdMember{
		Name: name, Joined: k0snode.JoinedTrue, PeerAddress: address, Lease: "k0s-ctrl-" + name, Invocation: "run-" + name,
	})
	o.Workload.ControlNodes = append(o.Workload.ControlNodes, k0snode.ControlNode{Name: name, Version: release})
	o.Workload.Leases = append(o.Workload.Leases, k0snode.Lease{
		Name: "k0s-ctrl-" + name, Holder: "run-" + name, Renewed: o.Now,
	})
}

// addPartial adds a config and an infrastructure machine.
func addPartial(t *testing.T, o *state.Objects, name string) {
	t.Helper()
	template := testenv.InfraMachineTemplate(namespace, "new", map[string]any{})
	infrastructure, err := desired.InfraMachine(params(o), name, template)
	require.NoError(t, err)
	configuration, err := desired.NewConfiguration(params(o))
	require.NoError(t, err)
	role := bootstrapv1.ControllerRoleJoining
	if name == "m1" {
		role = bootstrapv1.ControllerRoleFirst
	}
	config, err := desired.ControllerConfig(params(o), name, role, configuration)
	require.NoError(t, err)
	o.Infrastructure = append(o.Infrastructure, infrastructure)
	o.Configs = append(o.Configs, config)
}

func params(o *state.Objects) desired.Params {
	return desired.Params{Cluster: o.Cluster, ControlPlane: o.ControlPlane}
}

// stopped is the renewal time that marks a lease as no longer renewed.
var stopped = testenv.Now.Add(-time.Hour)

// buildAt builds the state as of the given time before o.Now, renewing all leases that are not stopped.
func buildAt(o state.Objects, before time.Duration, history state.History) (state.State, state.History) {
	o.Now = o.Now.Add(-before)
	if o.Workload != nil {
		workload := *o.Workload
		workload.Leases = slices.Clone(workload.Leases)
		for i := range workload.Leases {
			if lease := &workload.Leases[i]; !lease.Renewed.Equal(stopped) {
				lease.Renewed = o.Now
			}
		}
		o.Workload = &workload
	}
	return state.Build(o, history)
}

// build returns the state after three consecutive reconciles.
func build(o state.Objects) state.State {
	_, history := buildAt(o, 50*time.Second, state.History{})
	_, history = buildAt(o, 25*time.Second, history)
	s, _ := buildAt(o, 0, history)
	return s
}

// last returns the newest Machine.
func last(o *state.Objects) *clusterv1.Machine { return o.Machines[len(o.Machines)-1] }

func stamped(at time.Time) *metav1.Time { return new(metav1.NewTime(at)) }

// withoutBootstrapData resets the newest Machine to before its bootstrap data existed.
func withoutBootstrapData(_ *testing.T, o *state.Objects) {
	machine := last(o)
	records.EditMachine(machine, func(c *records.Controller) { c.Membership = "" })
	machine.Spec.Bootstrap.DataSecretName = nil
	machine.Status = clusterv1.MachineStatus{}
	unregister(o)
}

// unregister removes the k0s objects of the newest Machine.
func unregister(o *state.Objects) {
	o.Workload.Members = o.Workload.Members[:max(len(o.Workload.Members)-1, 0)]
	o.Workload.ControlNodes = o.Workload.ControlNodes[:len(o.Workload.ControlNodes)-1]
	o.Workload.Leases = o.Workload.Leases[:len(o.Workload.Leases)-1]
}

func withControlPlane(set func(*controlplanev1.K0sControlPlane)) change {
	return func(_ *testing.T, o *state.Objects) { set(o.ControlPlane) }
}

// machineOf builds the state and returns the named Machine.
func machineOf(t *testing.T, o state.Objects, name string) state.Machine {
	t.Helper()
	s := build(o)
	m := s.Machine(name)
	require.NotNil(t, m, name)
	return *m
}
