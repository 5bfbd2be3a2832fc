// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/state"
	"github.com/k0smotron/k0smotron/shared/jointoken"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// These failures originate in reads; package decide tests the others.
// Each case checks the reported condition, and that no token or bootstrap data is created.
func TestWorker_ReportsPreflightFailures(t *testing.T) {
	t.Parallel()
	for testName, test := range map[string]struct {
		setUp     func(f *fixture)
		condition string
		want      string
	}{
		"NoOwner": {
			func(f *fixture) { f.create(newWorkerConfig(f.namespace)) }, dataCondition,
			"False WaitingForMachine: waiting for a Machine to own this object: refer to it from Machine spec.bootstrap.configRef",
		},
		"NoCluster": {
			func(f *fixture) { f.createWorker() }, dataCondition,
			"False WaitingForCluster: waiting for Cluster tiger to exist",
		},
		"NoCA": {
			func(f *fixture) {
				f.create(testenv.Cluster(f.namespace, testenv.Initialized("10.0.0.10", 6443)))
				f.createWorker()
			}, certificatesCondition,
			"False WaitingForControlPlane: waiting for secret tiger-ca to exist",
		},
		"NewerJoinInfoVersion": {
			func(f *fixture) {
				f.create(testenv.Cluster(f.namespace, testenv.Initialized("10.0.0.10", 6443)))
				info := joinInfo(f.t, f.namespace)
				info.Data["version"] = []byte("2")
				f.create(info)
				f.createWorker()
			}, certificatesCondition,
			`False InvalidJoinInfo: secret tiger-k0s-join has schema version "2", but this provider supports "1"; upgrade the bootstrap provider`,
		},
		"NoSource": {
			func(f *fixture) {
				f.setUpWorker(func(config *bootstrapv1.K0sWorkerConfig) {
					config.Spec.Files = []bootstrapv1.File{{Path: "/a", ContentFrom: bootstrapv1.FileSource{
						ConfigMapRef: bootstrapv1.KeyReference{Name: "settings", Key: "k"},
					}}}
				})
			}, dataCondition,
			"False FileSourceMissing: spec.files[/a].contentFrom: ConfigMap settings does not exist; create it in namespace ",
		},
		"OverwritesControlPlaneFile": {
			func(f *fixture) {
				f.create(testenv.Cluster(f.namespace, testenv.Initialized("10.0.0.10", 6443)))
				info := joinInfo(f.t, f.namespace)
				info.Data["files"] = []byte(`[{"path":"/etc/haproxy.cfg","content":"x"}]`)
				f.create(info)
				f.createWorker(func(config *bootstrapv1.K0sWorkerConfig) {
					config.Spec.Files = []bootstrapv1.File{{Path: "/etc/haproxy.cfg", Content: new("y")}}
				})
			}, dataCondition,
			"False SpecInvalid: spec.files: /etc/haproxy.cfg is already written by k0smotron or the control plane provider; choose another path",
		},
		"NotConnected": {
			func(f *fixture) {
				f.clusters.connected = nil
				f.setUpWorker()
			}, joinableCondition,
			"False WorkloadClusterNotConnected: waiting for the connection to workload cluster tiger",
		},
	} {
		t.Run(testName, func(t *testing.T) {
			t.Parallel()
			f := newWorkerFixture(t)
			test.setUp(f)
			_, err := f.reconcile(name)
			for range 3 {
				_, err = f.reconcile(name)
			}
			if !strings.Contains(
				test.want,
				"InvalidJoinInfo",
			) { // Invalid certificates and join information are retried with backoff.
				require.NoError(t, err)
			}
			assert.Contains(t, f.condition(test.condition), test.want)
			assert.Contains(t, f.condition(bootstrapv1.ReadyCondition), "False", "Ready must reflect the failed check")
			assert.Empty(t, f.workerConfig().Status.DataSecretName)
			assert.Nil(t, f.workerConfig().Status.Initialization.DataSecretCreated)
			assert.Empty(t, f.tokens(), "no token may be created before all checks pass")

			before := f.versions()
			_, _ = f.reconcile(name)
			assert.Equal(t, before, f.versions(), "a blocked config must cause no writes")
		})
	}
}

func TestWorker_CreatesNoTokenWhileBlocked(t *testing.T) {
	t.Parallel()
	f := newWorkerFixture(t)
	f.setUpWorker(func(config *bootstrapv1.K0sWorkerConfig) { config.Spec.Version = "v1.35.7+k0s.0" })
	for range 3 {
		_, err := f.reconcile(name)
		require.NoError(t, err)
	}
	assert.Nil(t, f.secret(jointoken.RecordName(name)))
	assert.Empty(t, f.tokens())
}

func TestWorker_DelaysReportingMissingOwner(t *testing.T) {
	t.Parallel()
	f := newWorkerFixture(t)
	f.create(newWorkerConfig(f.namespace))
	f.clock.SetTime(f.workerConfig().CreationTimestamp.Time)
	result, err := f.reconcile(name)
	require.NoError(t, err)
	assert.Empty(t, f.workerConfig().Status.Conditions)

	f.clock.Step(result.RequeueAfter)
	f.settle()
	assert.Contains(t, f.condition(bootstrapv1.ReadyCondition), "False WaitingForMachine")
}

func TestWorker_HonorsPause(t *testing.T) {
	t.Parallel()
	f := newWorkerFixture(t)
	f.create(
		testenv.Cluster(f.namespace, testenv.Initialized("10.0.0.10", 6443), testenv.Paused),
		joinInfo(t, f.namespace),
	)
	f.createWorker()
	f.settle()
	assert.Equal(t, "True Paused: Cluster spec.paused is set to true", f.condition(bootstrapv1.PausedCondition))
	assert.Nil(t, f.secret(jointoken.RecordName(name)))

	cluster := f.cluster()
	cluster.Spec.Paused = new(false)
	require.NoError(t, f.management.Update(t.Context(), cluster))
	f.settle()
	assert.Equal(t, "False NotPaused", f.condition(bootstrapv1.PausedCondition))
	assert.True(t, f.isReady())

	config := f.workerConfig()
	config.Annotations = map[string]string{clusterv1.PausedAnnotation: ""}
	require.NoError(t, f.management.Update(t.Context(), config))
	f.settle()
	assert.Contains(t, f.condition(bootstrapv1.PausedCondition), "True Paused")
	assert.True(t, f.isReady(), "pausing must not change the other conditions")
}

func TestWorker_ConditionsReturnToFalse(t *testing.T) {
	t.Parallel()
	f := newServerFixture(t, state.Worker)
	f.setUpWorker()
	f.settle()
	require.True(t, f.isReady())
	f.setDataSecretName()

	f.clusters.connected = nil
	f.settle()
	assert.Contains(t, f.condition(bootstrapv1.ControlPlaneJoinableCondition), "False WorkloadClusterNotConnected")
	assert.Equal(t, "True Available", f.condition(bootstrapv1.DataSecretAvailableCondition))
	assert.Equal(t, name, f.workerConfig().Status.DataSecretName, "the Machine's bootstrap data must be retained")

	require.NoError(t, f.management.Delete(t.Context(), f.secret(name)))
	f.settle()
	assert.Equal(
		t,
		"False DataSecretMissing: Secret "+name+" was deleted; it will be recreated when the control plane can be joined",
		f.condition(bootstrapv1.DataSecretAvailableCondition),
	)

	f.clusters.connected = f.workload
	f.settle()
	assert.True(t, f.isReady())
}

func TestWorker_DoesNotReplaceDeletedTokenRecord(t *testing.T) {
	t.Parallel()
	f := newWorkerFixture(t)
	f.setUpWorker()
	f.settle()
	require.NoError(t, f.management.Delete(t.Context(), f.secret(jointoken.RecordName(name))))
	f.settle()
	assert.Nil(t, f.secret(jointoken.RecordName(name)), "the machine could not use a new token")
	assert.Contains(t, f.condition(bootstrapv1.ControlPlaneJoinableCondition), "False JoinTokenMissing")
	assert.Contains(t, f.condition(bootstrapv1.ControlPlaneJoinableCondition), "delete the Machine")
}

func TestWorker_JoinsThirdPartyControlPlane(t *testing.T) {
	t.Parallel()
	f := newWorkerFixture(t)
	f.create(testenv.Cluster(f.namespace, testenv.Initialized("10.0.0.99", 443)),
		testenv.Secret(f.namespace, "tiger-ca", map[string]string{"tls.crt": string(ca(t))}))
	f.createWorker()
	f.settle()
	assert.True(t, f.isReady())
	assert.Equal(t, "https://10.0.0.99:443", f.joinToken().URL)
}
