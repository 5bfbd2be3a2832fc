// SPDX-License-Identifier: Apache-2.0

package report_test

import (
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/report"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/clusterconfig"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

const release = "v1.36.3+k0s.2"

// fixture wraps the input of SetStatus.
type fixture struct {
	report.Input
}

type change func(*fixture)

// healthyFixture returns a control plane with healthy, up-to-date Machines. m1 is the oldest.
func healthyFixture(replicas int, changes ...change) fixture {
	controlPlane := &controlplanev1.K0sControlPlane{ObjectMeta: metav1.ObjectMeta{
		Namespace: "zoo", Name: "stripes", Generation: 4,
	}}
	controlPlane.Spec.Version = release
	controlPlane.Status.Initialization.ControlPlaneInitialized = new(true)
	f := fixture{report.Input{
		Params: desired.Params{Cluster: testenv.Cluster("zoo"), ControlPlane: controlPlane},
		State: &state.State{
			Now: testenv.Now, JoinTimeout: state.DefaultJoinTimeout, Replicas: replicas, Strategy: state.Recreate,
			Initialized: true, HasCertificates: true, HasEndpoint: true, Reachable: true, LastReachable: testenv.Now,
			Etcd: state.Etcd{Managed: true}, CertificateValidity: pki.LeafValidity,
		},
		Pairs:        map[pki.Purpose]pki.Pair{},
		ConfigStatus: clusterconfig.Status{Outcome: clusterconfig.OutcomeReconciled},
	}}
	for i := range replicas {
		addMachine(&f, "m"+string(rune('1'+i)))
	}
	for _, apply := range changes {
		apply(&f)
	}
	return f
}

// addMachine adds a Machine that joined an hour ago.
func addMachine(f *fixture, name string) {
	object := &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Name: name, Generation: 2}}
	object.Spec.Version, object.CreationTimestamp = release, metav1.NewTime(f.State.Now.Add(-time.Hour))
	f.State.Machines = append(f.State.Machines, state.Machine{
		Name:   name,
		Object: object,
		Parts:  state.Parts{Infrastructure: true, Config: true, Machine: true},
		Created: f.State.Now.Add(
			-time.Hour,
		),
		Role:           state.Joining,
		Bootstrap:      state.BootstrapData{Written: true, ConsumedAt: f.State.Now.Add(-time.Hour)},
		Membership:     state.Voting,
		WasMember:      true,
		Health:         state.Healthy,
		ReportedHealth: state.Healthy,
		Version:        version(release),
		Leave:          state.LeaveProgress{HasHook: true},
	})
}

func version(text string) k0sversion.Version {
	parsed, err := k0sversion.Parse(text)
	if err != nil {
		panic(err)
	}
	return parsed
}

// status runs the decision and returns the resulting status.
func (f fixture) status() controlplanev1.K0sControlPlaneStatus {
	f.Action = decide.Decide(f.State)
	f.SetStatus()
	return f.ControlPlane.Status
}

func (f fixture) condition(conditionType string) *metav1.Condition {
	return conditions.Get(f.ControlPlane, conditionType)
}

func machine(name string, set func(*state.Machine)) change {
	return func(f *fixture) { set(f.State.Machine(name)) }
}

// every modifies all Machines.
func every(set func(*state.Machine)) change {
	return func(f *fixture) {
		for i := range f.State.Machines {
			set(&f.State.Machines[i])
		}
	}
}

func unhealthy(name string) change {
	return machine(name, func(m *state.Machine) {
		m.Health, m.ReportedHealth, m.HealthMessage = state.Unhealthy, state.Unhealthy, "k0s has not renewed its lease"
	})
}

func outdated(m *state.Machine) {
	m.Outdated = []string{"version is v1.36.3+k0s.2, desired v1.36.4"}
}

// joining simulates that m3 has no EtcdMember yet.
var joining = machine("m3", func(m *state.Machine) {
	m.Membership, m.WasMember, m.Health, m.ReportedHealth = state.Unregistered, false, state.HealthUnknown, state.HealthUnknown
	m.HealthMessage, m.Version = "The controller is not an etcd member yet; it may be joining", k0sversion.Version{}
})

// withoutBootstrapData simulates that m3 has no bootstrap data yet.
func withoutBootstrapData(f *fixture) {
	joining(f)
	m := f.State.Machine("m3")
	m.Membership, m.Bootstrap, m.HealthMessage = state.NotMember, state.BootstrapData{}, "The controller has not started yet"
}

// leaving marks m3 as deleted and drained.
var leaving = machine("m3", func(m *state.Machine) {
	m.DeletingSince, m.Leave.Drained = testenv.Now.Add(-time.Minute), true
})

// unreachable simulates an outage within the grace period.
func unreachable(f *fixture) {
	f.State.Reachable, f.State.LastReachable = false, f.State.Now.Add(-time.Minute)
	every(func(m *state.Machine) { m.Membership, m.Health = state.Unknown, state.HealthUnknown })(f)
}

// connectionDown simulates an outage that has outlasted the grace period.
func connectionDown(f *fixture) {
	unreachable(f)
	every(func(m *state.Machine) {
		m.ReportedHealth, m.HealthMessage = state.HealthUnknown, "The workload cluster has been unreachable since 2030-01-01T11:50:00Z"
	})(f)
}

func kine(f *fixture) { f.State.Etcd.Managed = false }

func noMachines(f *fixture) { f.State.Machines = nil }

func deletedControlPlane(f *fixture) { f.State.Deletion.Requested = true }

func notInitialized(f *fixture) {
	f.State.Initialized, f.ControlPlane.Status.Initialization.ControlPlaneInitialized = false, nil
	f.InitializationMessage = "Waiting for a healthy controller"
}

func orphan(member state.Machine) change {
	return func(f *fixture) { f.State.OrphanedMembers = append(f.State.OrphanedMembers, member) }
}

// onlyFirstController keeps only m3 and makes it the first controller.
func onlyFirstController(f *fixture) {
	f.State.Machines = slices.Clone(f.State.Machines[2:])
	f.State.Machines[0].Role = state.First
}
