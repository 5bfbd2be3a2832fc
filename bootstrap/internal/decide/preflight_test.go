// SPDX-License-Identifier: Apache-2.0

package decide_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/decide"
	"github.com/k0smotron/k0smotron/bootstrap/internal/report"
	"github.com/k0smotron/k0smotron/bootstrap/internal/state"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func TestNext_ReportsPreflightFailures(t *testing.T) {
	t.Parallel()
	const (
		waitsForInfrastructure = "False WaitingForInfrastructure: waiting for the infrastructure of Cluster tiger " +
			"to be provisioned"
		waitsForControlPlane = "False WaitingForControlPlane: waiting for the control plane of Cluster tiger " +
			"to be initialized"
		waitsForPeer    = "False WaitingForHealthyController: waiting for a healthy controller that this machine can join: "
		versionMismatch = "False VersionInvalid: spec.version is v1.35.7+k0s.0, but spec.version of the Machine is " +
			"v1.36.3; remove spec.version or set it to a build of v1.36.3"
		nameConflict = "False SecretNameConflict: Secret " + name + " exists but is not owned by this config; " +
			"use another name for the config of Machine " + name + ", or delete the Secret if it is unused"
		alreadyInitialized = "False AlreadyInitialized: the control plane of Cluster tiger is already initialized, " +
			"and a controller with role First would create a second, empty cluster; delete the Machine"
	)
	noInfrastructure := func(s *snapshot) { s.Cluster.Value = testenv.Cluster("test") }
	unhealthy := peer("tiger-a", "10.0.0.11", health(contract.APIServerHealthyCondition, conditions.False),
		health(contract.EtcdMemberHealthyCondition, conditions.Unknown))
	for testName, test := range map[string]struct {
		given           given
		condition, want string
	}{
		"Worker/NoInfrastructure": {
			given{worker, noInfrastructure},
			dataCondition,
			waitsForInfrastructure,
		},
		"Worker/NoControlPlane": {
			given{worker, uninitialized},
			joinableCondition,
			waitsForControlPlane,
		},
		"Worker/BadCA": {
			given{worker, func(s *snapshot) { s.JoinInfo.Value.CA = []byte("nonsense") }},
			certificatesCondition,
			"False InvalidJoinInfo: the control plane CA is not a PEM certificate",
		},
		"Worker/VersionMismatch": {
			given{worker, otherVersion},
			dataCondition,
			versionMismatch,
		},
		"Worker/SecretNameConflict": {
			given{worker, unrelatedSecret},
			dataCondition,
			nameConflict,
		},
		"Worker/TooLarge": {
			given{worker, files(500<<10, "/a", "/b", "/c")},
			dataCondition,
			" KiB and exceeds the Secret limit of 1023 KiB; reduce spec.files or download large files in preK0sCommands " +
				"(the largest file is /a, 500 KiB)",
		},
		"Worker/TooLargeForHetzner": {
			given{worker, files(50<<10, "/a"), infrastructure("HCloudMachine")},
			dataCondition,
			" KiB and exceeds the Hetzner Cloud limit of 32 KiB; reduce spec.files",
		},
		"Worker/TooLargeForOpenStack": {
			given{worker, files(50<<10, "/a"), infrastructure("OpenStackMachine")},
			dataCondition,
			" KiB and exceeds the OpenStack limit of 47 KiB",
		},
		"Worker/ProfileOfOtherMinor": {
			given{worker, profile("", "default-1.35")},
			joinableCondition,
			"False WorkerProfileNotFound: the control plane has no worker profile default for k0s v1.36 " +
				"(available: worker-config-default-1.35)",
		},
		"Worker/NoProfile": {
			given{worker, profile("gpu", "default-1.36")},
			joinableCondition,
			"False WorkerProfileNotFound: the control plane has no worker profile gpu for k0s v1.36",
		},
		"First/NoInfrastructure": {
			given{first, noInfrastructure},
			dataCondition,
			waitsForInfrastructure,
		},
		"First/NoEndpoint": {
			given{first, func(s *snapshot) { s.Cluster.Value.Spec.ControlPlaneEndpoint = clusterv1.APIEndpoint{} }},
			joinableCondition,
			"False WaitingForInfrastructure: waiting for spec.controlPlaneEndpoint of Cluster tiger",
		},
		"First/VersionMismatch": {
			given{first, otherVersion},
			dataCondition,
			versionMismatch,
		},
		"First/PreinstalledWithoutVersion": {
			given{first, func(s *snapshot) { s.Install.PreInstalledK0s, s.machine.Spec.Version = new(true), "" }},
			dataCondition,
			"False VersionInvalid: no k0s version is specified; set spec.version",
		},
		"First/BadConfig": {
			given{first, k0s(`{"spec":{"storage":{"etcd":{"extraArgs":{"name":"mine"}}}}}`)},
			dataCondition,
			`False SpecInvalid: spec.k0s: spec.storage.etcd.extraArgs.name: "mine" contradicts "tiger-x7k2p"`,
		},
		"First/SQLite": {
			given{first, k0s(`{"spec":{"storage":{"type":"kine"}}}`)},
			dataCondition,
			"False SpecInvalid: spec.k0s: spec.storage.kine.dataSource: is not set, so kine uses SQLite",
		},
		"First/SecretNameConflict": {
			given{first, unrelatedSecret},
			dataCondition,
			nameConflict,
		},
		"First/Initialized": {
			given{first, initialized},
			joinableCondition,
			alreadyInitialized,
		},
		"First/InitializedWithStaleLock": {
			given{first, initialized, lockedBy("gone", "1")},
			joinableCondition,
			alreadyInitialized,
		},
		"First/InitializedWithHeldLock": {
			given{first, initialized, lockedBy("tiger-a", "1"), holderExists},
			joinableCondition,
			alreadyInitialized,
		},
		"First/DataDeleted": {
			given{first, func(s *snapshot) { s.machine.Spec.Bootstrap.DataSecretName = new(name) }},
			dataCondition,
			"False DataSecretMissing: Secret " + name + " was deleted and is not recreated",
		},
		"Joining/NoControlPlane": {
			given{joining, uninitialized, peers()},
			joinableCondition,
			waitsForControlPlane,
		},
		"Joining/NoOtherController": {
			given{joining, peers()},
			joinableCondition,
			waitsForPeer + "the Cluster has no other control plane Machines",
		},
		"Joining/NoHealthyController": {
			given{joining, peers(unhealthy, *testenv.Machine("test", "tiger-b"))},
			joinableCondition,
			waitsForPeer + "Machine tiger-a has APIServerHealthy=False, EtcdMemberHealthy=Unknown; " +
				"Machine tiger-b has APIServerHealthy=Unknown, K0sControllerHealthy=Unknown, EtcdMemberHealthy=Unknown",
		},
	} {
		t.Run(testName, func(t *testing.T) {
			t.Parallel()
			s := test.given.build(t)
			d := decide.Next(s)
			assert.Equal(t, decide.None, d.Action, "no token, lock or data may be created before all checks pass")
			assert.Equal(t, test.condition == certificatesCondition, d.Err() != nil, "only invalid CAs are retried")

			report.SetStatus(s.Config, s, d, nil)
			assert.Contains(t, describe(s.Config, test.condition), test.want)
			assert.Regexp(t, "^False ", describe(s.Config, bootstrapv1.ReadyCondition))
			status := state.StatusOf(s.Config).DeepCopy()
			assert.Empty(t, status.DataSecretName)
			assert.Nil(t, status.Initialization.DataSecretCreated)

			report.SetStatus(s.Config, s, decide.Next(s), nil)
			assert.Equal(t, status, state.StatusOf(s.Config), "a blocked config must cause no writes")
		})
	}
}
