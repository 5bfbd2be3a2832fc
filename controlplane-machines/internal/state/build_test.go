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
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

var allParts = state.Parts{Infrastructure: true, Config: true, Machine: true}

func TestBuild_MachineFields(t *testing.T) {
	t.Parallel()
	o := healthyObjects(t, 3, func(_ *testing.T, o *state.Objects) {
		last(o).Spec.FailureDomain = "a"
		last(o).Annotations[clusterv1.DeleteMachineAnnotation] = ""
		records.EditMachine(last(o), func(c *records.Controller) { c.TokenRevokedAt = testenv.Now })
		last(o).Annotations[clusterv1.PreTerminateDeleteHookAnnotationPrefix+"/other"] = ""
		last(o).DeletionTimestamp = stamped(o.Now.Add(-time.Second))
		last(o).Status.Conditions = append(last(o).Status.Conditions, metav1.Condition{
			Type: clusterv1.MachineDeletingCondition, Reason: clusterv1.MachineDeletingWaitingForPreTerminateHookReason,
		})
	})
	version, err := k0sversion.Parse(release)
	assert.NoError(t, err)
	want := state.Machine{
		Name:                "m3",
		Object:              last(&o),
		Parts:               allParts,
		Created:             testenv.Now.Add(-2*time.Hour + 2*time.Minute),
		DeletingSince:       testenv.Now.Add(-time.Second),
		FailureDomain:       "a",
		HasDeleteAnnotation: true,
		Role:                state.Joining,
		Bootstrap:           state.BootstrapData{Written: true, ConsumedAt: testenv.Now.Add(-time.Hour)},
		Address:             "10.0.0.3",
		RunsKubelet:         true,
		Membership:          state.Voting,
		WasMember:           true,
		Health:              state.Healthy,
		RenewsLease:         true,
		ReportedHealth:      state.Healthy,
		Version:             version,
		Leave: state.LeaveProgress{
			HasHook: true, Drained: true, OtherHooks: []string{"pre-terminate.delete.hook.machine.cluster.x-k8s.io/other"},
			TokenRevoked: testenv.Now, Graceful: true,
			Objects: state.K0sObjectNames{EtcdMember: "m3", ControlNode: "m3", Lease: "k0s-ctrl-m3"},
		},
	}
	assert.Equal(t, want, machineOf(t, o, "m3"))
	assert.Equal(t, state.First, machineOf(t, o, "m1").Role)
}

func TestBuild_StateFields(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		change change
		want   func(*state.State)
	}{
		"Idle": {change: func(*testing.T, *state.Objects) {}, want: func(*state.State) {}},
		"Replicas": {
			change: withControlPlane(func(c *controlplanev1.K0sControlPlane) { c.Spec.Replicas = nil }),
			want:   func(s *state.State) { s.Replicas = 1 },
		},
		"Strategy": {
			change: withControlPlane(func(c *controlplanev1.K0sControlPlane) {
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
			change: withControlPlane(
				func(c *controlplanev1.K0sControlPlane) { c.Status = controlplanev1.K0sControlPlaneStatus{} },
			),
			want: func(*state.State) {},
		},
		"NoCertificates": {
			change: func(_ *testing.T, o *state.Objects) { o.HasCertificates = false },
			want:   func(s *state.State) { s.HasCertificates = false },
		},
		"NoEndpoint": {
			change: func(_ *testing.T, o *state.Objects) {
				o.Cluster.Spec.ControlPlaneEndpoint = clusterv1.APIEndpoint{}
			},
			want: func(s *state.State) { s.HasEndpoint = false },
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
			change: withControlPlane(func(c *controlplanev1.K0sControlPlane) {
				c.Spec.Remediation = controlplanev1.RemediationSpec{
					MaxRetry: new(int32(2)), RetryPeriodSeconds: new(int32(60)), MinHealthyPeriodSeconds: new(int32(0)),
				}
				records.SetRemediation(c, records.Remediation{Machine: "m0", Time: testenv.Now, Retries: 1})
			}),
			want: func(s *state.State) {
				s.Remediation = state.Remediation{
					Last: records.Remediation{Machine: "m0", Time: testenv.Now, Retries: 1}, MaxRetry: 2, RetryPeriod: time.Minute,
				}
			},
		},
		"NextMachine": {
			change: withControlPlane(
				func(c *controlplanev1.K0sControlPlane) { records.SetNextMachine(c, "m4") },
			),
			want: func(s *state.State) { s.NextMachine = "m4" },
		},
		"Kine": {
			change: func(_ *testing.T, o *state.Objects) { o.ManagesEtcd = false },
			want:   func(s *state.State) { s.Etcd.Managed = false },
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := healthyObjects(t, 3, tc.change)
			got := build(o)
			want := state.State{
				Now:             testenv.Now,
				Replicas:        3,
				Strategy:        state.Recreate,
				Initialized:     true,
				HasCertificates: true,
				JoinTimeout:     state.DefaultJoinTimeout,
				HasEndpoint:     true,
				Reachable:       true,
				LastReachable:   testenv.Now,
				ReachableSince:  got.ReachableSince,
				RequeueAfter:    20 * time.Second,
				Machines:        got.Machines,
				Etcd:            state.Etcd{Managed: true},
				Remediation:     state.Remediation{MaxRetry: -1, RetryPeriod: -1, MinHealthyPeriod: time.Hour},

				CertificateValidity: pki.LeafValidity,
			}
			want.DesiredVersion, _ = k0sversion.Parse(release)
			want.Updates = state.Updates{
				Release: want.DesiredVersion, Target: got.Updates.Target, StageTimeout: 15 * time.Minute,
			}
			tc.want(&want)
			assert.Equal(t, want, got)
			assert.Len(t, got.Machines, 3)
		})
	}
}

func TestBuild_BootstrapData(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		reason string
		change func(*state.Objects)
		want   state.BootstrapData
	}{
		"Nothing": {reason: "the data does not exist yet", change: func(*state.Objects) {}},
		"SetOnConfig": {
			reason: "the Machine does not refer to the Secret yet",
			change: func(o *state.Objects) { o.Configs[2].Status.DataSecretName = "m3" },
			want:   state.BootstrapData{Written: true},
		},
		"SetOnMachine": {
			reason: "the infrastructure may consume the data at any time",
			change: func(o *state.Objects) { last(o).Spec.Bootstrap.DataSecretName = new("m3") },
			want:   state.BootstrapData{Written: true},
		},
		"Consumed": {
			reason: "InfrastructureReady provides the time",
			change: func(o *state.Objects) { provisioned(o, metav1.ConditionTrue) },
			want:   state.BootstrapData{Written: true, ConsumedAt: testenv.Now.Add(-time.Minute)},
		},
		"ConsumedAtUnknownTime": {
			reason: "an unknown time defaults to now",
			change: func(o *state.Objects) { provisioned(o, metav1.ConditionUnknown) },
			want:   state.BootstrapData{Written: true, ConsumedAt: testenv.Now},
		},
		"ConsumedWithoutCondition": {
			reason: "a missing condition defaults to now",
			change: func(o *state.Objects) {
				provisioned(o, metav1.ConditionTrue)
				last(o).Status.Conditions = nil
			},
			want: state.BootstrapData{Written: true, ConsumedAt: testenv.Now},
		},
		"InfrastructureFailing": {
			reason: "the timeout keeps running while the infrastructure fails",
			change: func(o *state.Objects) {
				provisioned(o, metav1.ConditionFalse)
				inPhase(o, clusterv1.MachinePhaseProvisioned)
			},
			want: state.BootstrapData{Written: true, ConsumedAt: testenv.Now.Add(-20 * time.Minute)},
		},
		"InfrastructureRecovered": {
			reason: "the timeout does not restart after a recovery",
			change: func(o *state.Objects) {
				provisioned(o, metav1.ConditionTrue)
				inPhase(o, clusterv1.MachinePhaseRunning)
			},
			want: state.BootstrapData{Written: true, ConsumedAt: testenv.Now.Add(-20 * time.Minute)},
		},
		"EarlierPhase": {
			reason: "the time of an earlier phase is ignored",
			change: func(o *state.Objects) {
				provisioned(o, metav1.ConditionTrue)
				inPhase(o, clusterv1.MachinePhaseProvisioning)
			},
			want: state.BootstrapData{Written: true, ConsumedAt: testenv.Now.Add(-time.Minute)},
		},
		"NotProvisioned": {
			reason: "the infrastructure is not provisioned",
			change: func(o *state.Objects) {
				last(o).Status.Initialization.InfrastructureProvisioned = new(false)
			},
		},
		"NoConfig": {reason: "the config was deleted manually", change: func(o *state.Objects) { o.Configs = o.Configs[:2] }},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := healthyObjects(t, 3, withoutBootstrapData)
			tc.change(&o)
			assert.Equal(t, tc.want, machineOf(t, o, "m3").Bootstrap, tc.reason)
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

// inPhase sets the phase of the newest Machine, as of twenty minutes ago.
func inPhase(o *state.Objects, phase clusterv1.MachinePhase) {
	last(o).Status.SetTypedPhase(phase)
	last(o).Status.LastUpdated = metav1.NewTime(o.Now.Add(-20 * time.Minute))
}

func TestBuild_DetectsOutdatedMachine(t *testing.T) {
	t.Parallel()
	o := healthyObjects(t, 3)
	assert.Empty(t, machineOf(t, o, "m3").Outdated)
	o.ControlPlane.Spec.Version = "v1.36.4"
	o.ControlPlane.Spec.MachineTemplate.Spec.InfrastructureRef.Name = "newer"
	assert.Len(t, machineOf(t, o, "m3").Outdated, 2)
	o.Infrastructure[2].SetAnnotations(nil)
	assert.Len(t, machineOf(t, o, "m3").Outdated, 2, "infrastructure without template annotations is outdated")
	o.Infrastructure = nil
	assert.Equal(t, []string{"version is v1.36.3+k0s.2, desired v1.36.4"}, machineOf(t, o, "m3").Outdated,
		"missing infrastructure is not compared")
	o.ControlPlane.Spec.K0sConfigSpec.K0s.Raw = []byte("[")
	assert.Empty(t, machineOf(t, o, "m3").Outdated, "an invalid spec must not trigger a rollout")
}

func TestBuild_HealthCheckFailure(t *testing.T) {
	t.Parallel()
	marked := func(reason string, kubelet bool) string {
		o := healthyObjects(t, 1)
		for _, kind := range []string{clusterv1.MachineHealthCheckSucceededCondition, clusterv1.MachineOwnerRemediatedCondition} {
			last(&o).Status.Conditions = append(last(&o).Status.Conditions, metav1.Condition{
				Type: kind, Status: metav1.ConditionFalse, Reason: reason, Message: "it is broken",
			})
		}
		if !kubelet {
			o.Configs[0].Spec.Args = []bootstrapv1.ControllerArg{"--enable-worker=false"}
		}
		return machineOf(t, o, "m1").HealthCheckFailure
	}
	o := healthyObjects(t, 1)
	assert.Empty(t, machineOf(t, o, "m1").HealthCheckFailure)
	assert.Equal(t, "it is broken", marked("UnhealthyNode", false))
	assert.Equal(t, "it is broken", marked(clusterv1.MachineHealthCheckNodeStartupTimeoutReason, true))
	assert.Empty(t, marked(clusterv1.MachineHealthCheckNodeStartupTimeoutReason, false))
}

func TestBuild_ReportsMissingParts(t *testing.T) {
	t.Parallel()
	o := healthyObjects(t, 1)
	assert.Equal(t, allParts, machineOf(t, o, "m1").Parts)
	o.Configs, o.Infrastructure = nil, nil
	machine := machineOf(t, o, "m1")
	assert.Equal(t, state.Parts{Machine: true}, machine.Parts)
	assert.Empty(t, machine.Role)
}

// TestBuild_AdoptedObjectsAreNotPartial covers a running Machine that is not listed because its labels were removed.
func TestBuild_AdoptedObjectsAreNotPartial(t *testing.T) {
	t.Parallel()
	o := healthyObjects(t, 1)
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
	s, _ := state.Build(o, state.History{})
	assert.Empty(t, s.Machines)
}

// TestBuild_IgnoresForeignMemberList verifies that a list without any owned Machine is trusted only before
// initialization.
func TestBuild_IgnoresForeignMemberList(t *testing.T) {
	t.Parallel()
	trusted := func(replicas int, initialized bool) bool {
		o := healthyObjects(t, replicas)
		o.Cluster.Status.Initialization.ControlPlaneInitialized = nil
		o.ControlPlane.Status.Initialization.ControlPlaneInitialized = nil
		if !initialized {
			records.EditMachine(o.Machines[0], func(c *records.Controller) { c.Membership = "" })
		}
		o.Workload = &k0snode.Objects{List: k0snode.MemberList{AsOf: o.Now, Peers: []k0snode.Peer{{Name: "foreign"}}}}
		return !build(o).Etcd.List.AsOf.IsZero()
	}
	assert.True(t, trusted(1, false))
	assert.False(t, trusted(1, true))
	assert.False(t, trusted(2, false))
}

func TestBuild_PartialMachine(t *testing.T) {
	t.Parallel()
	deleted := stamped(testenv.Now)
	cases := map[string]struct {
		reason string
		change func(*state.Objects)
		want   func(*state.Machine)
	}{
		"Both": {
			reason: "the manager crashed before creating the Machine",
			change: func(*state.Objects) {},
			want:   func(*state.Machine) {},
		},
		"InfrastructureOnly": {
			reason: "the manager crashed before creating the config",
			change: func(o *state.Objects) { o.Configs = nil },
			want:   func(m *state.Machine) { m.Parts.Config, m.Role = false, "" },
		},
		"ConfigOnly": {
			reason: "the manager crashed during the deletion",
			change: func(o *state.Objects) { o.Infrastructure = nil },
			want:   func(m *state.Machine) { m.Parts.Infrastructure = false },
		},
		"PartlyDeleted": {
			reason: "the rest must be deleted, too",
			change: func(o *state.Objects) { o.Configs[0].DeletionTimestamp = deleted },
			want:   func(*state.Machine) {},
		},
		"Deleted": {
			reason: "all objects are being deleted",
			change: func(o *state.Objects) {
				o.Configs[0].DeletionTimestamp = deleted
				o.Infrastructure[0].SetDeletionTimestamp(deleted)
			},
			want: func(m *state.Machine) { m.DeletingSince = testenv.Now },
		},
		"OtherVersion": {
			reason: "spec.version has changed",
			change: func(o *state.Objects) { o.Configs[0].Spec.Version = "v1.36.2" },
			want: func(m *state.Machine) {
				m.Outdated = []string{"version is v1.36.2, desired v1.36.3+k0s.2"}
			},
		},
		"OtherSettings": {
			reason: "spec.k0sConfigSpec has changed",
			change: func(o *state.Objects) {
				o.ControlPlane.Spec.K0sConfigSpec.Args = []bootstrapv1.ControllerArg{"--debug"}
			},
			want: func(m *state.Machine) {
				m.Outdated = []string{"K0sControllerConfig does not match spec.k0sConfigSpec"}
			},
		},
		"MalformedSpec": {
			reason: "a failed comparison reports no difference",
			change: func(o *state.Objects) { o.ControlPlane.Spec.K0sConfigSpec.K0s.Raw = []byte("[") },
			want:   func(*state.Machine) {},
		},
		"MalformedConfig": {
			reason: "a failed comparison reports no difference",
			change: func(o *state.Objects) { o.Configs[0].Spec.K0s.Raw = []byte("[") },
			want:   func(*state.Machine) {},
		},
		"InvalidSpec": {
			reason: "a failed comparison reports no difference",
			change: func(o *state.Objects) {
				o.ControlPlane.Spec.K0sConfigSpec.K0s.Raw = []byte(`{"spec":{"api":{"port":"x"}}}`)
			},
			want: func(*state.Machine) {},
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := healthyObjects(t, 0)
			addPartial(t, &o, "m7")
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

func TestBuild_OrdersMachines(t *testing.T) {
	t.Parallel()
	o := healthyObjects(t, 2)
	for _, name := range []string{"z", "a", "b"} {
		addPartial(t, &o, name)
	}
	var names []string
	for _, machine := range build(o).Machines {
		names = append(names, machine.Name)
	}
	assert.Equal(t, []string{"m1", "m2", "a", "b", "z"}, names)
}

func TestBuild_ReadsMembershipAnnotation(t *testing.T) {
	t.Parallel()
	for value, want := range map[string]bool{contract.MemberJoined: true, contract.MemberLeft: false, "": false} {
		o := healthyObjects(t, 1)
		records.EditMachine(o.Machines[0], func(c *records.Controller) { c.Membership = value })
		assert.Equal(t, want, machineOf(t, o, "m1").WasMember, value)
	}
}
