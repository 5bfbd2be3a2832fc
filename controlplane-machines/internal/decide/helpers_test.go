// SPDX-License-Identifier: Apache-2.0

package decide_test

import (
	"fmt"
	"time"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
)

// This file contains builders for the states in the table tests.

var now = time.Date(2030, 6, 1, 12, 0, 0, 0, time.UTC)

type change func(*state.State)

// healthyState returns a control plane with healthy members, oldest first.
func healthyState(members int, changes ...change) state.State {
	s := state.State{
		Now: now, Replicas: members, Strategy: state.Recreate, Initialized: members > 0, HasCertificates: true,
		JoinTimeout: state.DefaultJoinTimeout, HasEndpoint: true, Reachable: true, Etcd: state.Etcd{Managed: true},
	}
	for i := range members {
		s.Machines = append(s.Machines, state.Machine{
			Name: fmt.Sprintf("cp-%d", i+1), Parts: state.Parts{Infrastructure: true, Config: true, Machine: true},
			Created: now.Add(time.Duration(i-100) * time.Hour), Role: state.Joining, WasMember: true,
			Bootstrap:  state.BootstrapData{Written: true, ConsumedAt: now.Add(time.Duration(i-100) * time.Hour)},
			Membership: state.Voting, Health: state.Healthy,
		})
	}
	for _, change := range changes {
		change(&s)
	}
	return s
}

// machine modifies the named Machine, adding it if necessary.
func machine(name string, do ...func(*state.Machine)) change {
	return func(s *state.State) {
		for i := range s.Machines {
			if s.Machines[i].Name == name {
				for _, f := range do {
					f(&s.Machines[i])
				}
				return
			}
		}
		m := state.Machine{Name: name}
		for _, f := range do {
			f(&m)
		}
		s.Machines = append(s.Machines, m)
	}
}

func withReplicas(n int) change { return func(s *state.State) { s.Replicas = n } }

func deleteFirst(s *state.State) { s.Strategy = state.RecreateDeleteFirst }

func reserved(name string) change { return func(s *state.State) { s.NextMachine = name } }

func externalStorage(s *state.State) { s.Etcd = state.Etcd{} }

func unreachable(s *state.State) { s.Reachable = false }

// orphan adds an etcd member without a Machine.
func orphan(health state.Health) change {
	return func(s *state.State) {
		s.OrphanedMembers = append(s.OrphanedMembers, state.Machine{Name: "cp-0", Membership: state.Voting, Health: health})
	}
}

func inDomains(names ...string) change {
	return func(s *state.State) {
		s.FailureDomains = []string{"a", "b", "c"}
		for i, name := range names {
			s.Machines[i].FailureDomain = name
		}
	}
}

func allOutdated(s *state.State) {
	for i := range s.Machines {
		outOfDate(&s.Machines[i])
	}
}

func outOfDate(m *state.Machine) { m.Outdated = []string{"version v1.35.7 is not v1.36.3"} }

func unhealthyMember(m *state.Machine) {
	m.Health, m.HealthMessage = state.Unhealthy, "lease not renewed"
}

func healthUnknown(m *state.Machine) { m.Health = state.HealthUnknown }

func marked(m *state.Machine) { m.HasDeleteAnnotation = true }

// draining marks a Machine as deleted but not yet drained.
func draining(m *state.Machine) { m.DeletingSince, m.Leave.HasHook = now.Add(-time.Minute), true }

// drained marks a Machine as deleted and waiting for the pre-terminate hook.
func drained(m *state.Machine) {
	draining(m)
	m.Leave.Drained = true
}

// terminating marks a Machine as deleted and released.
func terminating(m *state.Machine) { m.DeletingSince = now.Add(-time.Minute) }

// partial simulates a config and an infrastructure machine without a Machine.
func partial(role state.Role) func(*state.Machine) {
	return func(m *state.Machine) {
		m.Parts, m.Role = state.Parts{Infrastructure: true, Config: true}, role
	}
}

// started simulates a Machine that was provisioned the given time ago and has not joined.
func started(role state.Role, ago time.Duration) func(*state.Machine) {
	return func(m *state.Machine) {
		unstarted(role)(m)
		m.Bootstrap.ConsumedAt, m.Membership = now.Add(-ago), state.Unregistered
	}
}

// unstarted simulates a Machine that has bootstrap data but is not provisioned.
func unstarted(role state.Role) func(*state.Machine) {
	return func(m *state.Machine) {
		m.Parts, m.Role = state.Parts{Infrastructure: true, Config: true, Machine: true}, role
		m.Created, m.Bootstrap.Written = now.Add(-time.Hour), true
	}
}
