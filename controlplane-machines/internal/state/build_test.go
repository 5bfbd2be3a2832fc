// SPDX-License-Identifier: Apache-2.0

package state_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

var whole = state.Parts{Infrastructure: true, Config: true, Machine: true}

// TestMachine: what is made of a healthy Machine, field by field.
func TestMachine(t *testing.T) {
	t.Parallel()
	o := atRest(t, 3, func(_ *testing.T, o *state.Objects) {
		last(o).Spec.FailureDomain = "a"
		last(o).Annotations[clusterv1.DeleteMachineAnnotation] = ""
		last(o).Annotations[contract.JoinRevokedAnnotation] = testenv.Now.Format(time.RFC3339)
		last(o).Annotations[clusterv1.PreTerminateDeleteHookAnnotationPrefix+"/other"] = ""
		last(o).DeletionTimestamp = stamped(o.Now.Add(-time.Second))
		last(o).Status.Conditions = append(last(o).Status.Conditions, metav1.Condition{
			Type: clusterv1.MachineDeletingCondition, Reason: clusterv1.MachineDeletingWaitingForPreTerminateHookReason,
		})
	})
	version, err := k0sversion.Parse(release)
	assert.NoError(t, err)
	want := state.Machine{
		Name:          "m3",
		Object:        last(&o),
		Parts:         whole,
		Created:       testenv.Now.Add(-2*time.Hour + 2*time.Minute),
		DeletingSince: testenv.Now.Add(-time.Second),
		FailureDomain: "a",
		DeleteMark:    true,
		Role:          state.Joining,
		Data:          state.Data{Written: true, Consumed: testenv.Now.Add(-time.Hour)},
		Address:       "10.0.0.3",
		Kubelet:       true,
		Membership:    state.Voting,
		WasMember:     true,
		Health:        state.Healthy,
		Serves:        true,
		Shown:         state.Healthy,
		Version:       version,
		Leave: state.Leave{
			Hook: true, Drained: true, OtherHooks: []string{"pre-terminate.delete.hook.machine.cluster.x-k8s.io/other"},
			TokenRevoked: testenv.Now, Guarded: true,
			Remains: state.Remains{EtcdMember: "m3", ControlNode: "m3", Lease: "k0s-ctrl-m3"},
		},
	}
	assert.Equal(t, want, machineOf(t, o, "m3"))
	assert.Equal(t, state.First, machineOf(t, o, "m1").Role)
}

// TestState changes one thing after the other.
func TestState(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		change change
		want   func(*state.State)
	}{
		"AtRest": {change: func(*testing.T, *state.Objects) {}, want: func(*state.State) {}},
		"Replicas": {
			change: wish(func(c *controlplanev1.K0sControlPlane) { c.Spec.Replicas = nil }),
			want:   func(s *state.State) { s.Replicas = 1 },
		},
		"Strategy": {
			change: wish(func(c *controlplanev1.K0sControlPlane) {
				c.Spec.UpdateStrategy = controlplanev1.UpdateStrategyRecreateDeleteFirst
			}),
			want: func(s *state.State) { s.Strategy = state.RecreateDeleteFirst },
		},
		"Deletion": {
			change: func(_ *testing.T, o *state.Objects) {
				o.ControlPlane.DeletionTimestamp = stamped(o.Now)
				o.Workers = 2
			},
			want: func(s *state.State) { s.Deletion = state.Deletion{Requested: true, Workers: 2} },
		},
		"NotInitialized": {
			change: func(_ *testing.T, o *state.Objects) {
				o.ControlPlane.Status.Initialization.ControlPlaneInitialized = nil
				o.Cluster.Status.Initialization.ControlPlaneInitialized = nil
			},
			want: func(s *state.State) { s.Initialized = false },
		},
		"StatusLost": {
			change: wish(func(c *controlplanev1.K0sControlPlane) { c.Status = controlplanev1.K0sControlPlaneStatus{} }),
			want:   func(*state.State) {},
		},
		"NoCertificates": {
			change: func(_ *testing.T, o *state.Objects) { o.Certificates = false },
			want:   func(s *state.State) { s.Certificates = false },
		},
		"NoEndpoint": {
			change: func(_ *testing.T, o *state.Objects) {
				o.Cluster.Spec.ControlPlaneEndpoint = clusterv1.APIEndpoint{}
			},
			want: func(s *state.State) { s.Endpoint = false },
		},
		"FailureDomains": {
			change: func(_ *testing.T, o *state.Objects) {
				o.Cluster.Status.FailureDomains = []clusterv1.FailureDomain{
					{Name: "b", ControlPlane: new(true)},
					{Name: "w", ControlPlane: new(false)},
					{Name: "x"},
					{Name: "a", ControlPlane: new(true)},
				}
			},
			want: func(s *state.State) { s.FailureDomains = []string{"a", "b"} },
		},
		"Remediation": {
			change: wish(func(c *controlplanev1.K0sControlPlane) {
				c.Spec.Remediation = controlplanev1.RemediationSpec{
					MaxRetry: new(int32(2)), RetryPeriodSeconds: new(int32(60)), MinHealthyPeriodSeconds: new(int32(0)),
				}
				record, err := state.Remedy{Machine: "m0", Time: testenv.Now, Retries: 1}.Record()
				if err != nil {
					panic(err)
				}
				c.Annotations[contract.LastRemediationAnnotation] = record
			}),
			want: func(s *state.State) {
				s.Remediation = state.Remediation{
					Last: state.Remedy{Machine: "m0", Time: testenv.Now, Retries: 1}, MaxRetry: 2, RetryPeriod: time.Minute,
				}
			},
		},
		"NextMachine": {
			change: wish(func(c *controlplanev1.K0sControlPlane) { c.Annotations[contract.NextMachineAnnotation] = "m4" }),
			want:   func(s *state.State) { s.NextMachine = "m4" },
		},
		"Kine": {
			change: func(_ *testing.T, o *state.Objects) { o.ManagesEtcd = false },
			want:   func(s *state.State) { s.Etcd.Managed = false },
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := atRest(t, 3, tc.change)
			got := build(o)
			want := state.State{
				Now: testenv.Now, Replicas: 3, Strategy: state.Recreate, Initialized: true, Certificates: true,
				JoinTimeout: state.DefaultJoinTimeout, Endpoint: true, Current: true, Answered: testenv.Now, Since: got.Since,
				LookAgain: 20 * time.Second, Machines: got.Machines, Etcd: state.Etcd{Managed: true},
				Remediation: state.Remediation{MaxRetry: -1, RetryPeriod: -1, MinHealthyPeriod: time.Hour},

				CertificatesLife: pki.LeafValidity,
			}
			tc.want(&want)
			assert.Equal(t, want, got)
			assert.Len(t, got.Machines, 3)
		})
	}
}

// TestData: when a controller may join, and since when it should have.
func TestData(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		reason string
		change func(*state.Objects)
		want   state.Data
	}{
		"Nothing": {reason: "bootstrap is at work", change: func(*state.Objects) {}},
		"OfTheConfig": {
			reason: "the Machine does not know yet",
			change: func(o *state.Objects) { o.Configs[2].Status.DataSecretName = "m3" },
			want:   state.Data{Written: true},
		},
		"OfTheMachine": {
			reason: "infrastructure may take it any time",
			change: func(o *state.Objects) { last(o).Spec.Bootstrap.DataSecretName = new("m3") },
			want:   state.Data{Written: true},
		},
		"Consumed": {
			reason: "infrastructure tells when",
			change: func(o *state.Objects) { provisioned(o, metav1.ConditionTrue) },
			want:   state.Data{Written: true, Consumed: testenv.Now.Add(-time.Minute)},
		},
		"ConsumedSomeTime": {
			reason: "it is not known when: rather late than early",
			change: func(o *state.Objects) { provisioned(o, metav1.ConditionUnknown) },
			want:   state.Data{Written: true, Consumed: testenv.Now},
		},
		"ConsumedUntold": {
			reason: "nobody has said when",
			change: func(o *state.Objects) {
				provisioned(o, metav1.ConditionTrue)
				last(o).Status.Conditions = nil
			},
			want: state.Data{Written: true, Consumed: testenv.Now},
		},
		"FailedSince": {
			reason: "its time goes on while infrastructure fails",
			change: func(o *state.Objects) {
				provisioned(o, metav1.ConditionFalse)
				inPhase(o, clusterv1.MachinePhaseProvisioned)
			},
			want: state.Data{Written: true, Consumed: testenv.Now.Add(-20 * time.Minute)},
		},
		"FailedOnce": {
			reason: "it does not start anew",
			change: func(o *state.Objects) {
				provisioned(o, metav1.ConditionTrue)
				inPhase(o, clusterv1.MachinePhaseRunning)
			},
			want: state.Data{Written: true, Consumed: testenv.Now.Add(-20 * time.Minute)},
		},
		"PhaseBefore": {
			reason: "a phase of another kind tells nothing",
			change: func(o *state.Objects) {
				provisioned(o, metav1.ConditionTrue)
				inPhase(o, clusterv1.MachinePhaseProvisioning)
			},
			want: state.Data{Written: true, Consumed: testenv.Now.Add(-time.Minute)},
		},
		"NotProvisioned": {
			reason: "it says so",
			change: func(o *state.Objects) {
				last(o).Status.Initialization.InfrastructureProvisioned = new(false)
			},
		},
		"NoConfig": {reason: "it was deleted by hand", change: func(o *state.Objects) { o.Configs = o.Configs[:2] }},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := atRest(t, 3, waiting)
			tc.change(&o)
			assert.Equal(t, tc.want, machineOf(t, o, "m3").Data, tc.reason)
		})
	}
}

func provisioned(o *state.Objects, status metav1.ConditionStatus) {
	last(o).Status.Initialization.InfrastructureProvisioned = new(true)
	last(o).Status.Conditions = []metav1.Condition{{
		Type: clusterv1.MachineInfrastructureReadyCondition, Status: status,
		LastTransitionTime: metav1.NewTime(o.Now.Add(-time.Minute)),
	}}
}

// inPhase puts the youngest Machine into a phase, twenty minutes ago.
func inPhase(o *state.Objects, phase clusterv1.MachinePhase) {
	last(o).Status.SetTypedPhase(phase)
	last(o).Status.LastUpdated = metav1.NewTime(o.Now.Add(-20 * time.Minute))
}

// TestOutdated: a Machine is compared with what is asked for.
func TestOutdated(t *testing.T) {
	t.Parallel()
	o := atRest(t, 3)
	assert.Empty(t, machineOf(t, o, "m3").Outdated)
	o.ControlPlane.Spec.Version = "v1.36.4"
	o.ControlPlane.Spec.MachineTemplate.Spec.InfrastructureRef.Name = "newer"
	assert.Len(t, machineOf(t, o, "m3").Outdated, 2)
	o.Infrastructure[2].SetAnnotations(nil)
	assert.Len(t, machineOf(t, o, "m3").Outdated, 2, "infrastructure that was made from nothing is not what is asked for")
	o.Infrastructure = nil
	assert.Equal(t, []string{"version is v1.36.3+k0s.2, and v1.36.4 is asked for"}, machineOf(t, o, "m3").Outdated,
		"of what is not there nothing is said")
	o.ControlPlane.Spec.K0sConfigSpec.K0s.Raw = []byte("[")
	assert.Empty(t, machineOf(t, o, "m3").Outdated, "what cannot be read replaces nothing")
}

// TestCondemned: what a MachineHealthCheck says counts, unless it waits for a Node that does not come.
func TestCondemned(t *testing.T) {
	t.Parallel()
	marked := func(reason string, kubelet bool) string {
		o := atRest(t, 1)
		for _, kind := range []string{clusterv1.MachineHealthCheckSucceededCondition, clusterv1.MachineOwnerRemediatedCondition} {
			last(&o).Status.Conditions = append(last(&o).Status.Conditions, metav1.Condition{
				Type: kind, Status: metav1.ConditionFalse, Reason: reason, Message: "it is broken",
			})
		}
		if !kubelet {
			o.Configs[0].Spec.Args = []bootstrapv1.ControllerArg{"--enable-worker=false"}
		}
		return machineOf(t, o, "m1").Condemned
	}
	o := atRest(t, 1)
	assert.Empty(t, machineOf(t, o, "m1").Condemned)
	assert.Equal(t, "it is broken", marked("UnhealthyNode", false))
	assert.Equal(t, "it is broken", marked(clusterv1.MachineHealthCheckNodeStartupTimeoutReason, true))
	assert.Empty(t, marked(clusterv1.MachineHealthCheckNodeStartupTimeoutReason, false))
}

// TestParts: what is missing behind a Machine is told.
func TestParts(t *testing.T) {
	t.Parallel()
	o := atRest(t, 1)
	assert.Equal(t, whole, machineOf(t, o, "m1").Parts)
	o.Configs, o.Infrastructure = nil, nil
	machine := machineOf(t, o, "m1")
	assert.Equal(t, state.Parts{Machine: true}, machine.Parts)
	assert.Empty(t, machine.Role)
}

// TestNothingOfAMachineIsHalfMade: somebody has taken the labels off a Machine by which we find it. Its machine runs.
func TestNothingOfAMachineIsHalfMade(t *testing.T) {
	t.Parallel()
	o := atRest(t, 1)
	owner := metav1.OwnerReference{
		APIVersion: clusterv1.GroupVersion.String(),
		Kind:       "Machine",
		Name:       "m1",
		Controller: new(true),
	}
	o.Machines = nil
	for _, config := range o.Configs {
		config.OwnerReferences = []metav1.OwnerReference{owner}
	}
	s, _ := state.Build(o, state.Memory{})
	assert.Empty(t, s.Machines)
}

// TestListOfAnother: etcd of a cluster that has none of our Machines tells nothing about our members. A machine that has not
// begun a cluster has none to lose.
func TestListOfAnother(t *testing.T) {
	t.Parallel()
	answered := func(replicas int, began bool) bool {
		o := atRest(t, replicas)
		o.Cluster.Status.Initialization.ControlPlaneInitialized = nil
		o.ControlPlane.Status.Initialization.ControlPlaneInitialized = nil
		if !began {
			delete(o.Machines[0].Annotations, contract.WasMemberAnnotation)
		}
		o.Workload = &k0snode.Objects{List: k0snode.MemberList{Answered: o.Now, Peers: []k0snode.Peer{{Name: "stranger"}}}}
		return !build(o).Etcd.List.Answered.IsZero()
	}
	assert.True(t, answered(1, false))
	assert.False(t, answered(1, true))
	assert.False(t, answered(2, false))
}

// TestHalfMade: what has no Machine comes after those that have, and is as wanted, or not.
func TestHalfMade(t *testing.T) {
	t.Parallel()
	deleted := stamped(testenv.Now)
	cases := map[string]struct {
		reason string
		change func(*state.Objects)
		want   func(*state.Machine)
	}{
		"Both": {
			reason: "a crash before the Machine",
			change: func(*state.Objects) {},
			want:   func(*state.Machine) {},
		},
		"InfrastructureOnly": {
			reason: "a crash before the config",
			change: func(o *state.Objects) { o.Configs = nil },
			want:   func(m *state.Machine) { m.Parts.Config, m.Role = false, "" },
		},
		"ConfigOnly": {
			reason: "a crash while it was removed",
			change: func(o *state.Objects) { o.Infrastructure = nil },
			want:   func(m *state.Machine) { m.Parts.Infrastructure = false },
		},
		"PartlyDeleted": {
			reason: "the rest must be deleted, too",
			change: func(o *state.Objects) { o.Configs[0].DeletionTimestamp = deleted },
			want:   func(*state.Machine) {},
		},
		"Deleted": {
			reason: "it is on its way out",
			change: func(o *state.Objects) {
				o.Configs[0].DeletionTimestamp = deleted
				o.Infrastructure[0].SetDeletionTimestamp(deleted)
			},
			want: func(m *state.Machine) { m.DeletingSince = testenv.Now },
		},
		"OtherVersion": {
			reason: "another one is asked for now",
			change: func(o *state.Objects) { o.Configs[0].Spec.Version = "v1.36.2" },
			want: func(m *state.Machine) {
				m.Outdated = []string{"version is v1.36.2, and v1.36.3+k0s.2 is asked for"}
			},
		},
		"OtherSettings": {
			reason: "they have changed since",
			change: func(o *state.Objects) {
				o.ControlPlane.Spec.K0sConfigSpec.Args = []bootstrapv1.ControllerArg{"--debug"}
			},
			want: func(m *state.Machine) {
				m.Outdated = []string{"its config was made from other settings"}
			},
		},
		"SettingsThatCannotBeRead": {
			reason: "nothing can be said",
			change: func(o *state.Objects) { o.ControlPlane.Spec.K0sConfigSpec.K0s.Raw = []byte("[") },
			want:   func(*state.Machine) {},
		},
		"ConfigThatCannotBeRead": {
			reason: "nothing can be said",
			change: func(o *state.Objects) { o.Configs[0].Spec.K0s.Raw = []byte("[") },
			want:   func(*state.Machine) {},
		},
		"SettingsThatCannotBe": {
			reason: "nothing can be said",
			change: func(o *state.Objects) {
				o.ControlPlane.Spec.K0sConfigSpec.K0s.Raw = []byte(`{"spec":{"api":{"port":"x"}}}`)
			},
			want: func(*state.Machine) {},
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := atRest(t, 0)
			addHalf(t, &o, "m7")
			tc.change(&o)
			want := state.Machine{
				Name: "m7", Parts: state.Parts{Infrastructure: true, Config: true}, Role: state.Joining,
				Membership: state.NotMember, Health: state.HealthUnknown,
			}
			tc.want(&want)
			assert.Equal(t, want, machineOf(t, o, "m7"), tc.reason)
		})
	}
}

func TestOrder(t *testing.T) {
	t.Parallel()
	o := atRest(t, 2)
	for _, name := range []string{"z", "a", "b"} {
		o.Infrastructure = append(o.Infrastructure, testenv.InfraMachine(namespace, name, ""))
	}
	var names []string
	for _, machine := range build(o).Machines {
		names = append(names, machine.Name)
	}
	assert.Equal(t, []string{"m1", "m2", "a", "b", "z"}, names)
}

// TestWasMember: only what was recorded on the Machine counts.
func TestWasMember(t *testing.T) {
	t.Parallel()
	for value, want := range map[string]bool{contract.MemberJoined: true, contract.MemberLeft: false, "": false} {
		o := atRest(t, 1)
		o.Machines[0].Annotations[contract.WasMemberAnnotation] = value
		assert.Equal(t, want, machineOf(t, o, "m1").WasMember, value)
	}
}
