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

// pass is one that has done nothing, about a control plane that changes are made to.
type pass struct {
	report.Pass
}

type change func(*pass)

// atRest has so many machines, m1 the oldest, all healthy and up to date.
func atRest(replicas int, changes ...change) pass {
	controlPlane := &controlplanev1.K0sControlPlane{ObjectMeta: metav1.ObjectMeta{
		Namespace: "zoo", Name: "stripes", Generation: 4,
	}}
	controlPlane.Spec.Version = release
	controlPlane.Status.Initialization.ControlPlaneInitialized = new(true)
	p := pass{report.Pass{
		Facts: desired.Facts{Cluster: testenv.Cluster("zoo"), ControlPlane: controlPlane},
		State: &state.State{
			Now: testenv.Now, JoinTimeout: state.DefaultJoinTimeout, Replicas: replicas, Strategy: state.Recreate,
			Initialized: true, Certificates: true, Endpoint: true, Current: true, Answered: testenv.Now,
			Etcd: state.Etcd{Managed: true}, CertificatesLife: pki.LeafValidity,
		},
		Pairs:   map[pki.Purpose]pki.Pair{},
		Opinion: clusterconfig.Status{Outcome: clusterconfig.OutcomeReconciled},
	}}
	for i := range replicas {
		addMachine(&p, "m"+string(rune('1'+i)))
	}
	for _, apply := range changes {
		apply(&p)
	}
	return p
}

// addMachine adds a machine that has joined an hour ago.
func addMachine(p *pass, name string) {
	object := &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Name: name, Generation: 2}}
	object.Spec.Version = release
	p.State.Machines = append(p.State.Machines, state.Machine{
		Name:   name,
		Object: object,
		Parts:  state.Parts{Infrastructure: true, Config: true, Machine: true},
		Created: p.State.Now.Add(
			-time.Hour,
		),
		Role:       state.Joining,
		Data:       state.Data{Written: true, Consumed: p.State.Now.Add(-time.Hour)},
		Membership: state.Voting,
		WasMember:  true,
		Health:     state.Healthy,
		Shown:      state.Healthy,
		Version:    version(release),
		Leave:      state.Leave{Hook: true},
	})
}

func version(text string) k0sversion.Version {
	parsed, err := k0sversion.Parse(text)
	if err != nil {
		panic(err)
	}
	return parsed
}

// status is what is told once the pass has decided.
func (p pass) status() controlplanev1.K0sControlPlaneStatus {
	p.Action = decide.Decide(p.State)
	p.Status()
	return p.ControlPlane.Status
}

func (p pass) condition(conditionType string) *metav1.Condition {
	return conditions.Get(p.ControlPlane, conditionType)
}

func machine(name string, set func(*state.Machine)) change {
	return func(p *pass) { set(p.State.Machine(name)) }
}

// every sets something on all Machines.
func every(set func(*state.Machine)) change {
	return func(p *pass) {
		for i := range p.State.Machines {
			set(&p.State.Machines[i])
		}
	}
}

func sick(name string) change {
	return machine(name, func(m *state.Machine) {
		m.Health, m.Shown, m.HealthMessage = state.Unhealthy, state.Unhealthy, "k0s has not renewed its lease"
	})
}

func outdated(m *state.Machine) {
	m.Outdated = []string{"version is v1.36.3+k0s.2, and v1.36.4 is asked for"}
}

// joining makes the youngest Machine one that has no EtcdMember yet.
var joining = machine("m3", func(m *state.Machine) {
	m.Membership, m.WasMember, m.Health, m.Shown = state.NotSeen, false, state.HealthUnknown, state.HealthUnknown
	m.HealthMessage, m.Version = "has not been seen as a member of etcd: it may be joining", k0sversion.Version{}
})

// waiting makes it one that has not been told how to join.
func waiting(p *pass) {
	joining(p)
	m := p.State.Machine("m3")
	m.Membership, m.Data, m.HealthMessage = state.NotMember, state.Data{}, "was not started yet"
}

// leaving deletes it; it is drained by now.
var leaving = machine("m3", func(m *state.Machine) {
	m.DeletingSince, m.Leave.Drained = testenv.Now.Add(-time.Minute), true
})

// silent is a workload cluster that does not answer any more.
func silent(p *pass) {
	p.State.Current, p.State.Answered = false, p.State.Now.Add(-time.Minute)
	every(func(m *state.Machine) { m.Membership, m.Health = state.Unknown, state.HealthUnknown })(p)
}

// lost is one that has not answered for longer than verdicts are shown.
func lost(p *pass) {
	silent(p)
	every(func(m *state.Machine) {
		m.Shown, m.HealthMessage = state.HealthUnknown, "the workload cluster has not answered since 2030-01-01T11:50:00Z"
	})(p)
}

func kine(p *pass) { p.State.Etcd.Managed = false }

func noMachines(p *pass) { p.State.Machines = nil }

func deletedControlPlane(p *pass) { p.State.Deletion.Requested = true }

func notInitialized(p *pass) {
	p.State.Initialized, p.ControlPlane.Status.Initialization.ControlPlaneInitialized = false, nil
	p.Awaited = "waiting for the first controller"
}

func stray(member state.Machine) change {
	return func(p *pass) { p.State.Strays = append(p.State.Strays, member) }
}

// only leaves the youngest Machine, which starts the cluster.
func only(p *pass) {
	p.State.Machines = slices.Clone(p.State.Machines[2:])
	p.State.Machines[0].Role = state.First
}
