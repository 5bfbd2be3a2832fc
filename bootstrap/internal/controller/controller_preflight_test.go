// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// These failures originate in reads; package decide tests the others.
// Each case checks the reported condition, and that no token, lock or bootstrap data is created.
func TestController_ReportsPreflightFailures(t *testing.T) {
	t.Parallel()
	for testName, test := range map[string]struct {
		setUp     func(f *fixture)
		condition string
		want      string
	}{
		"NoOwner": {
			func(f *fixture) { f.create(newControllerConfig(f.namespace, name)) }, dataCondition,
			"False WaitingForMachine: waiting for a Machine to own this object: refer to it from Machine spec.bootstrap.configRef",
		},
		"MachinePool": {
			func(f *fixture) {
				pool := &clusterv1.MachinePool{ObjectMeta: metav1.ObjectMeta{Name: "pool", UID: "1"}}
				f.create(testenv.OwnedBy(newControllerConfig(f.namespace, name), pool, poolKind))
			}, dataCondition,
			"False UnsupportedOwner: MachinePool pool owns this config, but controllers cannot run in a MachinePool; " +
				"use a K0sControlPlane",
		},
		"NoCluster": {
			func(f *fixture) { f.createController(name) }, dataCondition, "False WaitingForCluster: waiting for Cluster tiger to exist",
		},
		"NoCertificates": {
			func(f *fixture) {
				f.create(testenv.Cluster(f.namespace, provisioned))
				f.createController(name)
			}, certificatesCondition,
			"False WaitingForControlPlane: waiting for Secret tiger-ca, which the control plane provider creates",
		},
		"OneCertificateMissing": {
			func(f *fixture) {
				f.setUpFirst()
				require.NoError(f.t, f.management.Delete(f.t.Context(), f.secret("tiger-sa")))
			}, certificatesCondition,
			"False WaitingForControlPlane: waiting for Secret tiger-sa",
		},
		"BadCertificate": {
			func(f *fixture) {
				f.setUpFirst()
				ca := f.secret("tiger-etcd")
				ca.Data[pki.CertKey] = []byte("nonsense")
				require.NoError(f.t, f.management.Update(f.t.Context(), ca))
			}, certificatesCondition,
			"False CertificatesInvalid: secret tiger-etcd: key tls.crt",
		},
		"NoSource": {
			func(f *fixture) {
				f.setUpFirst(func(config *bootstrapv1.K0sControllerConfig) {
					config.Spec.Files = []bootstrapv1.File{{Path: "/a", ContentFrom: bootstrapv1.FileSource{
						ConfigMapRef: bootstrapv1.KeyReference{Name: "settings", Key: "k"},
					}}}
				})
			}, dataCondition,
			"False FileSourceMissing: spec.files[/a].contentFrom: ConfigMap settings does not exist",
		},
		"NotConnected": {
			func(f *fixture) {
				f.clusters.connected = nil
				f.setUpJoining()
			}, joinableCondition,
			"False WorkloadClusterNotConnected: waiting for the connection to workload cluster tiger",
		},
	} {
		t.Run(testName, func(t *testing.T) {
			t.Parallel()
			f := newControllerFixture(t)
			test.setUp(f)
			for range 3 {
				_, err := f.reconcile(name)
				if testName != "BadCertificate" { // Invalid certificates and join information are retried with backoff.
					require.NoError(t, err)
				}
			}
			assert.Contains(t, f.condition(test.condition), test.want)
			assert.Contains(t, f.condition(bootstrapv1.ReadyCondition), "False", "Ready must reflect the failed check")
			assert.Empty(t, f.controllerConfig(name).Status.DataSecretName)
			assert.Empty(t, f.tokens(), "no token may be created before all checks pass")
			assert.Nil(t, f.lock(), "the lock must not be acquired before all checks pass")
			assert.Nil(t, f.secret(name))

			before := f.versions()
			_, _ = f.reconcile(name)
			assert.Equal(t, before, f.versions(), "a blocked config must cause no writes")
		})
	}
}

func TestController_HonorsPause(t *testing.T) {
	t.Parallel()
	f := newControllerFixture(t)
	f.setUpFirst(func(config *bootstrapv1.K0sControllerConfig) {
		config.Annotations = map[string]string{clusterv1.PausedAnnotation: ""}
	})
	f.settle()
	assert.Contains(t, f.condition(bootstrapv1.PausedCondition), "True Paused")
	assert.Nil(t, f.lock())

	config := f.controllerConfig(name)
	config.Annotations = nil
	require.NoError(t, f.management.Update(t.Context(), config))
	f.settle()
	assert.True(t, f.isReady())
}

func TestController_HonorsWatchFilter(t *testing.T) {
	t.Parallel()
	f := newControllerFixture(t)
	f.reconciler.WatchFilter = "mine"
	f.setUpFirst()
	f.settle()
	assert.Empty(t, f.controllerConfig(name).Status.Conditions)
	assert.Nil(t, f.lock())
}

func TestController_IgnoresDeletedConfig(t *testing.T) {
	t.Parallel()
	f := newControllerFixture(t)
	_, err := f.reconcile(name)
	require.NoError(t, err)

	f.setUpFirst(func(config *bootstrapv1.K0sControllerConfig) { config.Finalizers = []string{"test.example.com/hold"} })
	require.NoError(t, f.management.Delete(t.Context(), f.controllerConfig(name)))
	f.settle()
	assert.Nil(t, f.secret(name))
	assert.Nil(t, f.lock())
}

func TestController_ConditionsReturnToFalse(t *testing.T) {
	t.Parallel()
	f := newControllerFixture(t)
	f.setUpJoining()
	f.settle()
	require.True(t, f.isReady())

	f.clusters.connected = nil
	f.settle()
	assert.Contains(t, f.condition(joinableCondition), "False WorkloadClusterNotConnected")
	assert.Equal(t, "True Available", f.condition(dataCondition))

	f.clusters.connected = f.workload
	ca := f.secret("tiger-ca")
	require.NoError(t, f.management.Delete(t.Context(), ca))
	f.settle()
	assert.Contains(t, f.condition(certificatesCondition), "False WaitingForControlPlane")

	ca.ResourceVersion, ca.UID = "", ""
	f.create(client.Object(ca))
	f.settle()
	assert.True(t, f.isReady())
}
