// SPDX-License-Identifier: Apache-2.0

package report_test

import (
	"crypto/rand"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clocktesting "k8s.io/utils/clock/testing"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/yaml"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/report"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/testenv/issuers"
)

// scenarios returns the cases of the golden test.
func scenarios() map[string][]change {
	newer := every(outdated)
	return map[string][]change{
		"healthy": nil,
		"no-machines": {
			notInitialized,
			noMachines,
			func(f *fixture) { f.State.Reachable, f.State.LastReachable = false, time.Time{} },
		},
		"first-starting": {notInitialized, withoutBootstrapData, onlyFirstController},
		"first-late": {notInitialized, onlyFirstController, func(f *fixture) {
			f.Action = decide.Action{
				Kind:    decide.Wait,
				Reason:  decide.ReasonWaitingForInitialization,
				Message: "The API server did not respond within 15 minutes",
			}
		}},
		"scaling-up":      {joining},
		"scaling-down":    {func(f *fixture) { f.State.Replicas = 1 }, leaving},
		"rolling-out":     {newer},
		"unhealthy":       {unhealthy("m2"), newer},
		"quorum-lost":     {unhealthy("m2"), unhealthy("m3"), newer},
		"unreachable":     {unreachable},
		"connection-down": {connectionDown},
		"never-joined":    {joining, leaving},
		"orphaned-members": {
			orphan(state.Machine{Name: "by-hand", Membership: state.Voting, Health: state.Healthy}),
			orphan(state.Machine{
				Name: "dead", Membership: state.Voting, Health: state.Unhealthy, Leave: state.LeaveProgress{Requested: true},
			}),
			orphan(state.Machine{Name: "unclear", Membership: state.Unknown, Health: state.HealthUnknown}),
		},
		"certificates-missing": {func(f *fixture) {
			f.State.HasCertificates = false
			f.Pairs, f.Certificates = nil, report.Problem{
				Reason: controlplanev1.NotAvailableReason, Message: "Secret tiger-ca is missing",
			}
		}},
		"deleting-with-workers": {deletedControlPlane, func(f *fixture) { f.State.Deletion.Workers = 2 }},
		"deleting":              {deletedControlPlane, leaving},
		"deleted":               {deletedControlPlane, noMachines},
		"kine":                  {kine},
		"kine-down":             {kine, unhealthy("m1"), unhealthy("m2"), unhealthy("m3"), unreachable},
		"with-nodes":            {every(func(m *state.Machine) { m.RunsKubelet = true })},
		"mixed-versions":        {newer, machine("m3", func(m *state.Machine) { m.Version = version("v1.36.4+k0s.0") })},
	}
}

// TestSetStatus_Golden also verifies that the status does not change when only time advances.
func TestSetStatus_Golden(t *testing.T) {
	t.Parallel()
	for name, changes := range scenarios() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := healthyFixture(3, changes...)
			first := f.status()
			status := *first.DeepCopy()
			f.State.Now = f.State.Now.Add(5)
			assert.Equal(t, status, f.status())
			for i := range status.Conditions {
				status.Conditions[i].LastTransitionTime = metav1.Time{}
			}
			text, err := yaml.Marshal(status)
			require.NoError(t, err)
			testenv.Golden(t, filepath.Join("testdata", name+".yaml"), text)
		})
	}
}

func TestSetStatus_KeepsLastKnownVersions(t *testing.T) {
	t.Parallel()
	f := healthyFixture(3)
	assert.Equal(t, []clusterv1.StatusVersion{{Version: release, Replicas: 3}}, f.status().Versions)
	for _, form := range []string{"v1.36.3-k0s.2", "v1.36.3"} {
		f.ControlPlane.Spec.Version = form
		assert.Equal(t, form, f.status().Version, "the version uses the format of the spec")
	}
	every(func(m *state.Machine) { m.Version = k0sversion.Version{} })(&f)
	assert.Equal(t, "v1.36.3", f.status().Version)
	f.ControlPlane.Spec.Version = "nonsense"
	assert.Equal(t, "v1.36.3", f.status().Version)
}

func TestSetStatus_Available(t *testing.T) {
	t.Parallel()
	rejected := func(f *fixture) {
		f.Configuration = report.Problem{
			Reason: controlplanev1.InvalidConfigurationReason, Message: "spec.k0sConfigSpec.k0s: no",
		}
	}
	cases := map[string]struct {
		reason   string
		replicas int
		changes  []change
		want     metav1.ConditionStatus
	}{
		"Healthy":      {"all controllers are healthy", 3, nil, metav1.ConditionTrue},
		"OneUnhealthy": {"two of three controllers healthy", 3, []change{unhealthy("m1")}, metav1.ConditionTrue},
		"TwoUnhealthy": {
			"one of three controllers healthy",
			3,
			[]change{unhealthy("m1"), unhealthy("m2")},
			metav1.ConditionFalse,
		},
		"OnlyUnhealthy":      {"the only controller is unhealthy", 1, []change{unhealthy("m1")}, metav1.ConditionFalse},
		"ConnectionDown":     {"the grace period has expired", 3, []change{connectionDown}, metav1.ConditionUnknown},
		"BrieflyUnreachable": {"the outage is within the grace period", 3, []change{unreachable}, metav1.ConditionTrue},
		"Joiner":             {"two of three controllers healthy", 3, []change{joining}, metav1.ConditionTrue},
		"KineOneHealthy": {
			"external storage needs no quorum", 3, []change{kine, unhealthy("m1"), unhealthy("m2")}, metav1.ConditionTrue,
		},
		"NoMachine": {"no controller exists", 0, nil, metav1.ConditionFalse},
		"ConfigurationRejected": {
			"the running control plane is not affected",
			1,
			[]change{rejected},
			metav1.ConditionTrue,
		},
		"RejectedBeforeInitialization": {
			"the control plane cannot start",
			1,
			[]change{notInitialized, rejected},
			metav1.ConditionFalse,
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := healthyFixture(tc.replicas, tc.changes...)
			f.status()
			available := f.condition(controlplanev1.AvailableCondition)
			assert.Equal(t, tc.want, available.Status, "%s: %s", tc.reason, available.Message)
		})
	}
}

func formatCondition(condition metav1.Condition) string {
	line := condition.Type + "=" + string(condition.Status) + " " + condition.Reason
	if condition.Message != "" {
		line += ": " + condition.Message
	}
	return line
}

func TestMachineConditions(t *testing.T) {
	t.Parallel()
	const upToDate, healthy = "UpToDate=True UpToDate", "True Healthy"
	same := func(rest string) []string {
		return []string{"APIServerHealthy=" + rest, "K0sControllerHealthy=" + rest, "EtcdMemberHealthy=" + rest, upToDate}
	}
	member := func(rest string) []string {
		return []string{
			"APIServerHealthy=" + healthy, "K0sControllerHealthy=" + healthy, "EtcdMemberHealthy=" + rest, upToDate,
		}
	}
	cases := map[string]struct {
		changes []change
		want    []string
	}{
		"Healthy":            {want: same(healthy)},
		"Unhealthy":          {[]change{unhealthy("m3")}, same("False NotHealthy: k0s has not renewed its lease")},
		"BrieflyUnreachable": {[]change{unreachable}, same(healthy)},
		"ConnectionDown": {
			[]change{connectionDown},
			same("Unknown ConnectionDown: The workload cluster has been unreachable since 2030-01-01T11:50:00Z"),
		},
		"NoData": {[]change{withoutBootstrapData}, same("Unknown NotStarted: Waiting for bootstrap data")},
		"NoInfrastructure": {
			[]change{withoutBootstrapData, machine("m3", func(m *state.Machine) { m.Bootstrap.Written = true })},
			same("Unknown NotStarted: Waiting for infrastructure"),
		},
		"Joining": {
			[]change{joining},
			same("Unknown NotVoting: The controller is not an etcd member yet; it may be joining"),
		},
		"Leaving": {
			[]change{machine("m3", func(m *state.Machine) { m.Leave.Requested = true })},
			member("False Leaving: The member is leaving etcd"),
		},
		"Left": {
			[]change{machine("m3", func(m *state.Machine) { m.Membership = state.Left })},
			member("False Left: The member has left etcd"),
		},
		"MemberMissing": {
			[]change{machine("m3", func(m *state.Machine) { m.Membership = state.Unregistered })},
			member("False NotHealthy: The EtcdMember is missing; restart k0s on the machine to recreate it"),
		},
		"Kine": {[]change{kine}, []string{"APIServerHealthy=" + healthy, "K0sControllerHealthy=" + healthy, upToDate}},
		"Outdated": {[]change{every(outdated)}, append(same(healthy)[:3],
			"UpToDate=False NotUpToDate: * version is v1.36.3+k0s.2, desired v1.36.4")},
		"HealthCheckFailed": {
			[]change{machine("m3", func(m *state.Machine) {
				m.HealthCheckFailure = "it is broken"
				m.Object.Status.Conditions = []metav1.Condition{{Type: clusterv1.MachineOwnerRemediatedCondition}}
			})},
			append(
				same(healthy),
				"OwnerRemediated=False RemediationDeferred: The Machine will be replaced once the workload cluster is "+
					"reachable and no other Machine is being replaced",
			),
		},
		"HealthyAgain": {
			[]change{machine("m3", func(m *state.Machine) {
				m.Object.Status.Conditions = []metav1.Condition{{Type: clusterv1.MachineOwnerRemediatedCondition}}
			})},
			append(same(healthy), "OwnerRemediated=True NotNeeded"),
		},
		"Unreadable": {
			[]change{machine("m3", func(m *state.Machine) { m.OutdatedError = assert.AnError })},
			append(same(healthy)[:3], "UpToDate=Unknown UpToDateUnknown: Cannot compare the Machine with the spec: "+
				assert.AnError.Error()),
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := healthyFixture(3, tc.changes...)
			var lines []string
			for _, condition := range report.MachineConditions(f.State, f.State.Machine("m3")) {
				lines = append(lines, formatCondition(condition))
				assert.EqualValues(t, 2, condition.ObservedGeneration)
			}
			assert.Equal(t, tc.want, lines)
		})
	}
}

func TestSetStatus_ReportsMachinesWithOldCA(t *testing.T) {
	t.Parallel()
	for age, status := range map[time.Duration]metav1.ConditionStatus{
		0: metav1.ConditionFalse, 2 * time.Hour: metav1.ConditionTrue, // The Machines are an hour old.
	} {
		clock := clocktesting.NewFakePassiveClock(testenv.Now.Add(-age))
		pair, err := pki.Issuer{Clock: clock, Random: rand.Reader}.Pair(pki.KubernetesCA)
		require.NoError(t, err)
		f := healthyFixture(1, func(f *fixture) { f.Pairs[pki.KubernetesCA] = pair })
		f.status()
		assert.Equal(t, status, f.condition(controlplanev1.CertificatesCurrentCondition).Status, age)
	}
}

func TestSetStatus_UpdateRenewsOnlyCertificatesOfKnownEtcdCA(t *testing.T) {
	t.Parallel()
	created := testenv.Now.AddDate(0, 0, -360)
	company := issuers.Intermediate(t, created)
	for name, want := range map[string]metav1.ConditionStatus{"etcd-ca": "True", "Example etcd": "False"} {
		f := healthyFixture(1, func(f *fixture) {
			f.Pairs[pki.KubernetesCA] = pki.Pair{Cert: company.PEM}
			f.Pairs[pki.EtcdCA] = pki.Pair{Cert: company.Issue(t, name, nil, created).PEM}
			f.State.Machines[0].Created = created
			records.Machine.Set(f.State.Machines[0].Object, records.Controller{UpdatedAt: testenv.Now})
		})
		f.status()
		assert.Equal(t, want, f.condition(controlplanev1.CertificatesCurrentCondition).Status, name)
	}
}
