// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/jointoken"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// Each case checks the reported condition, and that no token or bootstrap data is created.
func TestWaits(t *testing.T) {
	t.Parallel()
	for testName, test := range map[string]struct {
		world     func(w *world)
		condition string
		want      string
	}{
		"NoOwner": {
			func(w *world) { w.create(newWorkerConfig(w.namespace)) }, dataCondition,
			"False WaitingForMachine: waiting for a Machine to own this object: refer to it from Machine spec.bootstrap.configRef",
		},
		"NoCluster": {
			func(w *world) { w.worker() }, dataCondition,
			"False WaitingForCluster: waiting for Cluster tiger to exist",
		},
		"NoInfrastructure": {
			func(w *world) {
				w.create(testenv.Cluster(w.namespace))
				w.worker()
			}, dataCondition,
			"False WaitingForInfrastructure: waiting for the infrastructure of Cluster tiger to be provisioned",
		},
		"NoControlPlane": {
			func(w *world) {
				w.create(testenv.Cluster(w.namespace, func(cluster *clusterv1.Cluster) {
					cluster.Status.Initialization.InfrastructureProvisioned = new(true)
				}))
				w.worker()
			}, joinableCondition,
			"False WaitingForControlPlane: waiting for the control plane of Cluster tiger to be initialized",
		},
		"NoCA": {
			func(w *world) {
				w.create(testenv.Cluster(w.namespace, testenv.Initialized("10.0.0.10", 6443)))
				w.worker()
			}, certificatesCondition,
			"False WaitingForControlPlane: waiting for secret tiger-ca to exist",
		},
		"BadCA": {
			func(w *world) {
				w.create(testenv.Cluster(w.namespace, testenv.Initialized("10.0.0.10", 6443)),
					testenv.Secret(w.namespace, "tiger-ca", map[string]string{"tls.crt": "nonsense"}))
				w.worker()
			}, certificatesCondition,
			"False InvalidJoinInfo: the control plane CA is not a PEM certificate",
		},
		"NewerJoinInfoVersion": {
			func(w *world) {
				w.create(testenv.Cluster(w.namespace, testenv.Initialized("10.0.0.10", 6443)))
				info := joinInfo(w.t, w.namespace)
				info.Data["version"] = []byte("2")
				w.create(info)
				w.worker()
			}, certificatesCondition,
			`False InvalidJoinInfo: secret tiger-k0s-join has schema version "2", this provider reads "1": upgrade the bootstrap provider`,
		},
		"VersionMismatch": {
			func(w *world) {
				w.ready(func(config *bootstrapv1.K0sWorkerConfig) { config.Spec.Version = "v1.35.7+k0s.0" })
			}, dataCondition,
			"False VersionInvalid: spec.version is v1.35.7+k0s.0, but spec.version of the Machine is v1.36.3; " +
				"remove spec.version or set it to a build of v1.36.3",
		},
		"NoSource": {
			func(w *world) {
				w.ready(func(config *bootstrapv1.K0sWorkerConfig) {
					config.Spec.Files = []bootstrapv1.File{{Path: "/a", ContentFrom: bootstrapv1.FileSource{
						ConfigMapRef: bootstrapv1.KeyReference{Name: "settings", Key: "k"},
					}}}
				})
			}, dataCondition,
			"False FileSourceMissing: spec.files[/a].contentFrom: ConfigMap settings does not exist; create it in namespace ",
		},
		"OverwritesControlPlaneFile": {
			func(w *world) {
				w.create(testenv.Cluster(w.namespace, testenv.Initialized("10.0.0.10", 6443)))
				info := joinInfo(w.t, w.namespace)
				info.Data["files"] = []byte(`[{"path":"/etc/haproxy.cfg","content":"x"}]`)
				w.create(info)
				w.worker(func(config *bootstrapv1.K0sWorkerConfig) {
					config.Spec.Files = []bootstrapv1.File{{Path: "/etc/haproxy.cfg", Content: new("y")}}
				})
			}, dataCondition,
			"False SpecInvalid: spec.files: /etc/haproxy.cfg is already written by k0smotron or the control plane provider; choose another path",
		},
		"NotConnected": {
			func(w *world) {
				w.clusters.connected = nil
				w.ready()
			}, joinableCondition,
			"False WorkloadClusterNotConnected: waiting for the connection to workload cluster tiger",
		},
		"SecretNameConflict": {
			func(w *world) {
				w.create(testenv.Secret(w.namespace, name, nil))
				w.ready()
			}, dataCondition,
			"False SecretNameConflict: Secret " + name + " exists but is not owned by this config; delete the Secret or use another name for the Machine",
		},
		"TooLarge": {
			func(w *world) {
				half := incompressible(500 << 10)
				w.create(&corev1.ConfigMap{
					ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: "large"}, Data: map[string]string{"k": half},
				})
				w.ready(func(config *bootstrapv1.K0sWorkerConfig) {
					config.Spec.Files = []bootstrapv1.File{{Path: "/a", Content: &half}}
					for _, path := range []string{"/b", "/c"} {
						config.Spec.Files = append(config.Spec.Files, bootstrapv1.File{Path: path, ContentFrom: bootstrapv1.FileSource{
							ConfigMapRef: bootstrapv1.KeyReference{Name: "large", Key: "k"},
						}})
					}
				})
			}, dataCondition,
			" KiB and exceeds the Secret limit of 1023 KiB; reduce spec.files or download large files in preK0sCommands " +
				"(the largest file is /a, 500 KiB)",
		},
	} {
		t.Run(testName, func(t *testing.T) {
			t.Parallel()
			w := newWorkers(t)
			test.world(w)
			_, err := w.reconcile(name)
			for range 3 {
				_, err = w.reconcile(name)
			}
			if !strings.Contains(test.want, "InvalidJoinInfo") { // Invalid certificates and join information are retried with backoff.
				require.NoError(t, err)
			}
			assert.Contains(t, w.condition(test.condition), test.want)
			assert.Contains(t, w.condition(bootstrapv1.ReadyCondition), "False", "Ready must reflect the failed check")
			assert.Empty(t, w.workerConfig().Status.DataSecretName)
			assert.Nil(t, w.workerConfig().Status.Initialization.DataSecretCreated)
			assert.Empty(t, w.tokens(), "no token may be created before all checks pass")

			before := w.versions()
			_, _ = w.reconcile(name)
			assert.Equal(t, before, w.versions(), "a blocked config must cause no writes")
		})
	}
}

func TestNoTokenBeforeEverythingElseIsKnown(t *testing.T) {
	t.Parallel()
	w := newWorkers(t)
	w.ready(func(config *bootstrapv1.K0sWorkerConfig) { config.Spec.Version = "v1.35.7+k0s.0" })
	for range 3 {
		_, err := w.reconcile(name)
		require.NoError(t, err)
	}
	assert.Nil(t, w.secret(jointoken.RecordName(name)))
	assert.Empty(t, w.tokens())
}

func TestANewConfigGivesItsMachineTime(t *testing.T) {
	t.Parallel()
	w := newWorkers(t)
	w.create(newWorkerConfig(w.namespace))
	w.clock.SetTime(w.workerConfig().CreationTimestamp.Time)
	result, err := w.reconcile(name)
	require.NoError(t, err)
	assert.Empty(t, w.workerConfig().Status.Conditions)

	w.clock.Step(result.RequeueAfter)
	w.settle()
	assert.Contains(t, w.condition(bootstrapv1.ReadyCondition), "False WaitingForMachine")
}

func TestPause(t *testing.T) {
	t.Parallel()
	w := newWorkers(t)
	w.create(
		testenv.Cluster(w.namespace, testenv.Initialized("10.0.0.10", 6443), testenv.Paused),
		joinInfo(t, w.namespace),
	)
	w.worker()
	w.settle()
	assert.Equal(t, "True Paused: Cluster spec.paused is set to true", w.condition(bootstrapv1.PausedCondition))
	assert.Nil(t, w.secret(jointoken.RecordName(name)))

	cluster := w.cluster()
	cluster.Spec.Paused = new(false)
	require.NoError(t, env.Client.Update(t.Context(), cluster))
	w.settle()
	assert.Equal(t, "False NotPaused", w.condition(bootstrapv1.PausedCondition))
	assert.True(t, w.isReady())

	config := w.workerConfig()
	config.Annotations = map[string]string{clusterv1.PausedAnnotation: ""}
	require.NoError(t, env.Client.Update(t.Context(), config))
	w.settle()
	assert.Contains(t, w.condition(bootstrapv1.PausedCondition), "True Paused")
	assert.True(t, w.isReady(), "pausing must not change the other conditions")
}

func TestConditionsGoBack(t *testing.T) {
	t.Parallel()
	w := newWorkers(t)
	w.ready()
	w.settle()
	require.True(t, w.isReady())
	w.machineUses()

	w.clusters.connected = nil
	w.settle()
	assert.Contains(t, w.condition(bootstrapv1.ControlPlaneJoinableCondition), "False WorkloadClusterNotConnected")
	assert.Equal(t, "True Available", w.condition(bootstrapv1.DataSecretAvailableCondition))
	assert.Equal(t, name, w.workerConfig().Status.DataSecretName, "the Machine's bootstrap data must be retained")

	require.NoError(t, env.Client.Delete(t.Context(), w.secret(name)))
	w.settle()
	assert.Equal(
		t,
		"False DataSecretMissing: Secret "+name+" was deleted; it will be recreated when the control plane can be joined",
		w.condition(bootstrapv1.DataSecretAvailableCondition),
	)

	w.clusters.connected = w.workload
	w.settle()
	assert.True(t, w.isReady())
}

func TestALostTokenIsNotReplaced(t *testing.T) {
	t.Parallel()
	w := newWorkers(t)
	w.ready()
	w.settle()
	require.NoError(t, env.Client.Delete(t.Context(), w.secret(jointoken.RecordName(name))))
	w.settle()
	assert.Nil(t, w.secret(jointoken.RecordName(name)), "the machine could not use a new token")
	assert.Contains(t, w.condition(bootstrapv1.ControlPlaneJoinableCondition), "False JoinTokenMissing")
	assert.Contains(t, w.condition(bootstrapv1.ControlPlaneJoinableCondition), "delete the Machine")
}

func TestForeignControlPlane(t *testing.T) {
	t.Parallel()
	w := newWorkers(t)
	w.create(testenv.Cluster(w.namespace, testenv.Initialized("10.0.0.99", 443)),
		testenv.Secret(w.namespace, "tiger-ca", map[string]string{"tls.crt": string(ca(t))}))
	w.worker()
	w.settle()
	assert.True(t, w.isReady())
	assert.Equal(t, "https://10.0.0.99:443", w.joinToken().URL)
}
