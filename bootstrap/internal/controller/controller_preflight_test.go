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
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// Each case checks the reported condition, and that no token, lock or bootstrap data is created.
func TestWaitsOfControllers(t *testing.T) {
	t.Parallel()
	for testName, test := range map[string]struct {
		world     func(w *world)
		condition string
		want      string
	}{
		"NoOwner": {
			func(w *world) { w.create(newControllerConfig(w.namespace, name)) }, dataCondition,
			"False WaitingForMachine: waiting for a Machine to own this object: refer to it from Machine spec.bootstrap.configRef",
		},
		"MachinePool": {
			func(w *world) {
				pool := &clusterv1.MachinePool{ObjectMeta: metav1.ObjectMeta{Name: "pool", UID: "1"}}
				w.create(testenv.OwnedBy(newControllerConfig(w.namespace, name), pool, poolKind))
			}, dataCondition,
			"False UnsupportedOwner: MachinePool pool owns this config, but controllers cannot run in a MachinePool; " +
				"use a K0sControlPlane",
		},
		"NoCluster": {
			func(w *world) { w.controller(name) }, dataCondition, "False WaitingForCluster: waiting for Cluster tiger to exist",
		},
		"NoInfrastructure": {
			func(w *world) {
				w.create(testenv.Cluster(w.namespace))
				w.controller(name)
			}, dataCondition,
			"False WaitingForInfrastructure: waiting for the infrastructure of Cluster tiger to be provisioned",
		},
		"NoEndpoint": {
			func(w *world) {
				w.create(testenv.Cluster(w.namespace, beginning, func(cluster *clusterv1.Cluster) {
					cluster.Spec.ControlPlaneEndpoint = clusterv1.APIEndpoint{}
				}))
				w.controller(name)
			}, joinableCondition,
			"False WaitingForInfrastructure: waiting for spec.controlPlaneEndpoint of Cluster tiger",
		},
		"NoCertificates": {
			func(w *world) {
				w.create(testenv.Cluster(w.namespace, beginning))
				w.controller(name)
			}, certificatesCondition,
			"False WaitingForControlPlane: waiting for Secret tiger-ca, which the control plane provider creates",
		},
		"OneCertificateMissing": {
			func(w *world) {
				w.first()
				require.NoError(w.t, env.Client.Delete(w.t.Context(), w.secret("tiger-sa")))
			}, certificatesCondition,
			"False WaitingForControlPlane: waiting for Secret tiger-sa",
		},
		"BadCertificate": {
			func(w *world) {
				w.first()
				ca := w.secret("tiger-etcd")
				ca.Data[pki.CertKey] = []byte("nonsense")
				require.NoError(w.t, env.Client.Update(w.t.Context(), ca))
			}, certificatesCondition,
			"False CertificatesInvalid: secret tiger-etcd: key tls.crt",
		},
		"VersionMismatch": {
			func(w *world) {
				w.first(func(config *bootstrapv1.K0sControllerConfig) { config.Spec.Version = "v1.35.7+k0s.0" })
			}, dataCondition,
			"False VersionInvalid: spec.version is v1.35.7+k0s.0, but spec.version of the Machine is v1.36.3",
		},
		"BadConfig": {
			func(w *world) { w.first(k0s(`{"spec":{"storage":{"etcd":{"extraArgs":{"name":"mine"}}}}}`)) }, dataCondition,
			`False SpecInvalid: spec.k0s: spec.storage.etcd.extraArgs.name: "mine" contradicts "tiger-x7k2p"`,
		},
		"SQLite": {
			func(w *world) { w.first(k0s(`{"spec":{"storage":{"type":"kine"}}}`)) }, dataCondition,
			"False SpecInvalid: spec.k0s: spec.storage.kine.dataSource: is not set, so kine uses SQLite",
		},
		"NoSource": {
			func(w *world) {
				w.first(func(config *bootstrapv1.K0sControllerConfig) {
					config.Spec.Files = []bootstrapv1.File{{Path: "/a", ContentFrom: bootstrapv1.FileSource{
						ConfigMapRef: bootstrapv1.KeyReference{Name: "settings", Key: "k"},
					}}}
				})
			}, dataCondition,
			"False FileSourceMissing: spec.files[/a].contentFrom: ConfigMap settings does not exist",
		},
		"ControlPlaneNotInitialized": {
			func(w *world) { w.first(joins) }, joinableCondition,
			"False WaitingForControlPlane: waiting for the control plane of Cluster tiger to be initialized",
		},
		"NoOtherController": {
			func(w *world) {
				w.joining()
				require.NoError(w.t, env.Client.Delete(w.t.Context(), w.machine("tiger-a")))
			}, joinableCondition,
			"False WaitingForHealthyController: waiting for a healthy controller that this machine can join: the Cluster has no other control plane Machines",
		},
		"NoHealthyController": {
			func(w *world) {
				w.joining()
				w.changeMachine("tiger-a", func(machine *clusterv1.Machine) {
					conditions.Set(machine, contract.EtcdMemberHealthyCondition, conditions.Unknown("Test", ""))
					conditions.Set(machine, contract.APIServerHealthyCondition, conditions.False("Test", ""))
				})
				w.create(member(w.namespace, "tiger-b"))
			}, joinableCondition,
			"False WaitingForHealthyController: waiting for a healthy controller that this machine can join: " +
				"Machine tiger-a has APIServerHealthy=False, EtcdMemberHealthy=Unknown; " +
				"Machine tiger-b has APIServerHealthy=Unknown, K0sControllerHealthy=Unknown, EtcdMemberHealthy=Unknown",
		},
		"NotConnected": {
			func(w *world) {
				w.clusters.connected = nil
				w.joining()
			}, joinableCondition,
			"False WorkloadClusterNotConnected: waiting for the connection to workload cluster tiger",
		},
		"SecretNameConflict": {
			func(w *world) {
				w.create(testenv.Secret(w.namespace, name, nil))
				w.first()
			}, dataCondition,
			"False SecretNameConflict: Secret " + name + " exists but is not owned by this config",
		},
		"Initialized": {
			func(w *world) {
				w.first()
				w.initialize()
			}, joinableCondition,
			"False AlreadyInitialized: the control plane of Cluster tiger is already initialized",
		},
		"FirstControllerDataDeleted": {
			func(w *world) {
				w.first()
				machine := w.machine(name)
				machine.Spec.Bootstrap.DataSecretName = new(name)
				require.NoError(w.t, env.Client.Update(w.t.Context(), machine))
			}, dataCondition,
			"False DataSecretMissing: Secret " + name + " was deleted and is not recreated",
		},
	} {
		t.Run(testName, func(t *testing.T) {
			t.Parallel()
			w := newControllers(t)
			test.world(w)
			for range 3 {
				_, err := w.reconcile(name)
				if testName != "BadCertificate" { // Invalid certificates and join information are retried with backoff.
					require.NoError(t, err)
				}
			}
			assert.Contains(t, w.condition(test.condition), test.want)
			assert.Contains(t, w.condition(bootstrapv1.ReadyCondition), "False", "Ready must reflect the failed check")
			assert.Empty(t, w.controllerConfig(name).Status.DataSecretName)
			assert.Empty(t, w.tokens(), "no token may be created before all checks pass")
			if testName != "SecretNameConflict" {
				assert.Nil(t, w.lock(), "the lock must not be acquired before all checks pass")
				assert.Nil(t, w.secret(name))
			}

			before := w.versions()
			_, _ = w.reconcile(name)
			assert.Equal(t, before, w.versions(), "a blocked config must cause no writes")
		})
	}
}

// The k0s configuration depends on the version, even if k0s is preinstalled.
func TestAVersionIsNeeded(t *testing.T) {
	t.Parallel()
	w := newControllers(t)
	w.first(func(config *bootstrapv1.K0sControllerConfig) { config.Spec.PreInstalledK0s = new(true) })
	machine := w.machine(name)
	machine.Spec.Version = ""
	require.NoError(t, env.Client.Update(t.Context(), machine))
	w.settle()
	assert.Contains(t, w.condition(dataCondition), "False VersionInvalid: no k0s version is specified; set spec.version")
}

func TestPauseOfControllers(t *testing.T) {
	t.Parallel()
	w := newControllers(t)
	w.first(func(config *bootstrapv1.K0sControllerConfig) {
		config.Annotations = map[string]string{clusterv1.PausedAnnotation: ""}
	})
	w.settle()
	assert.Contains(t, w.condition(bootstrapv1.PausedCondition), "True Paused")
	assert.Nil(t, w.lock())

	config := w.controllerConfig(name)
	config.Annotations = nil
	require.NoError(t, env.Client.Update(t.Context(), config))
	w.settle()
	assert.True(t, w.isReady())
}

func TestOtherManagersConfigsOfControllers(t *testing.T) {
	t.Parallel()
	w := newControllers(t)
	w.reconciler.WatchFilter = "mine"
	w.first()
	w.settle()
	assert.Empty(t, w.controllerConfig(name).Status.Conditions)
	assert.Nil(t, w.lock())
}

func TestADeletedConfigIsLeftAloneOfControllers(t *testing.T) {
	t.Parallel()
	w := newControllers(t)
	_, err := w.reconcile(name)
	require.NoError(t, err)

	w.first(func(config *bootstrapv1.K0sControllerConfig) { config.Finalizers = []string{"test.example.com/hold"} })
	require.NoError(t, env.Client.Delete(t.Context(), w.controllerConfig(name)))
	w.settle()
	assert.Nil(t, w.secret(name))
	assert.Nil(t, w.lock())
}

func TestConditionsGoBackOfControllers(t *testing.T) {
	t.Parallel()
	w := newControllers(t)
	w.joining()
	w.settle()
	require.True(t, w.isReady())

	w.clusters.connected = nil
	w.settle()
	assert.Contains(t, w.condition(joinableCondition), "False WorkloadClusterNotConnected")
	assert.Equal(t, "True Available", w.condition(dataCondition))

	w.clusters.connected = w.workload
	ca := w.secret("tiger-ca")
	require.NoError(t, env.Client.Delete(t.Context(), ca))
	w.settle()
	assert.Contains(t, w.condition(certificatesCondition), "False WaitingForControlPlane")

	ca.ResourceVersion, ca.UID = "", ""
	w.create(client.Object(ca))
	w.settle()
	assert.True(t, w.isReady())
}
