// SPDX-License-Identifier: Apache-2.0

package app

import (
	"context"
	"crypto/rand"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/controllers/external"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	k0smotronv1 "github.com/k0smotron/k0smotron/bootstrap/api/k0smotron/v1beta2"
	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/manager"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// watchTimeout is shorter than the polling and resync intervals, so a step passes only if a watch triggers a reconcile.
const watchTimeout = 20 * time.Second

var env *testenv.Environment

func TestMain(m *testing.M) {
	os.Exit(testenv.Main(m, testenv.Options{
		CRDPaths:    []string{"../../config/crd/bases"},
		AddToScheme: []func(*runtime.Scheme) error{bootstrapv1.AddToScheme, k0smotronv1.AddToScheme},
	}, func(e *testenv.Environment) { env = e }))
}

func TestMain_RejectsInvalidFlags(t *testing.T) {
	t.Parallel()
	require.ErrorContains(t, Main(t.Context(), []string{"--nope"}), "unknown flag: --nope")
	require.ErrorContains(t, Main(t.Context(), []string{"--bootstrap-token-ttl=5s"}), "it must be at least 2m0s")
	require.ErrorContains(t, Main(t.Context(), []string{"--join-timeout=-1s"}), "it must not be negative")
	require.NoError(t, Main(t.Context(), []string{"--help"}))
}

// The test runs the complete manager with the CRDs of each supported Cluster API release. One API server acts as both the
// management and the workload cluster.
func TestManager_BootstrapsWorker(t *testing.T) {
	env.EachRelease(t, bootstrapWorker)
}

func bootstrapWorker(t *testing.T) {
	t.Helper()
	f := &fixture{T: t, namespace: env.Namespace(t)}
	f.startManager()

	cluster := testenv.Cluster(f.namespace, testenv.Paused)
	machine := testenv.Machine(f.namespace, "worker", testenv.BootstrappedBy("K0sWorkerConfig", "worker"))
	machine.Spec.Version = "v1.36.3"
	f.create(machine)
	config := testenv.OwnedBy(&bootstrapv1.K0sWorkerConfig{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: f.namespace, Name: "worker", Labels: map[string]string{clusterv1.ClusterNameLabel: testenv.ClusterName},
		},
		Spec: bootstrapv1.K0sWorkerConfigSpec{InstallSpec: bootstrapv1.InstallSpec{Files: []bootstrapv1.File{{
			Path: "/etc/a", ContentFrom: bootstrapv1.FileSource{SecretRef: bootstrapv1.KeyReference{Name: "source", Key: "k"}},
		}}}},
	}, machine, clusterv1.GroupVersion.WithKind("Machine"))
	request := &k0smotronv1.JoinTokenRequest{
		ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: "manual"},
		Spec:       k0smotronv1.JoinTokenRequestSpec{ClusterName: testenv.ClusterName},
	}
	env.Create(t, config, request)
	f.waitForWorkerReason(bootstrapv1.DataSecretAvailableCondition, contract.WaitingForCluster)

	// Create the kubeconfig first, because a failed connection is retried only after 10 seconds.
	env.Create(t, kubeconfig(t, f.namespace))
	f.create(cluster)
	f.waitForWorkerReason(bootstrapv1.PausedCondition, clusterv1.PausedReason)

	env.Change(t, cluster, func() { cluster.Spec.Paused = new(false) })
	f.waitForWorkerReason(bootstrapv1.DataSecretAvailableCondition, contract.WaitingForInfrastructure)

	env.ChangeStatus(t, cluster, func() { cluster.Status.Initialization.InfrastructureProvisioned = new(true) })
	f.waitForWorkerReason(bootstrapv1.ControlPlaneJoinableCondition, contract.WaitingForControlPlane)

	env.Change(t, cluster, func() {
		cluster.Spec.ControlPlaneEndpoint = clusterv1.APIEndpoint{Host: "10.0.0.10", Port: 6443}
	})
	env.ChangeStatus(t, cluster, func() { cluster.Status.Initialization.ControlPlaneInitialized = new(true) })
	f.waitForWorkerReason(bootstrapv1.CertificatesAvailableCondition, contract.WaitingForControlPlane)

	env.Create(t, joinInfo(t, f.namespace))
	f.waitForWorkerReason(bootstrapv1.DataSecretAvailableCondition, bootstrapv1.FileSourceMissingReason)

	env.Create(t, testenv.Secret(f.namespace, "source", map[string]string{"k": "content"}))
	f.waitForWorkerReason(bootstrapv1.ReadyCondition, bootstrapv1.ReadyReason)
	f.assertBootstrapContract(machine)
	token := f.tokenOf("worker")
	f.requireExists(token)
	require.Eventually(t, func() bool {
		env.Get(t, request)
		return conditions.IsTrue(request, bootstrapv1.ReadyCondition)
	}, watchTimeout, 50*time.Millisecond, "the JoinTokenRequest is not ready")

	env.Change(t, machine, func() { machine.Spec.ProviderID = "test://worker" })
	node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{
		Name: "node-" + f.namespace, Labels: map[string]string{contract.MachineNameLabel: "worker"},
	}}
	env.Create(t, node)
	t.Cleanup(func() { assert.NoError(t, env.Client.Delete(context.Background(), node)) })
	require.Eventually(t, func() bool {
		env.Get(t, node)
		return node.Spec.ProviderID == "test://worker"
	}, watchTimeout, 50*time.Millisecond, "the providerID was not set on the Node")

	env.ChangeStatus(t, machine, func() { machine.Status.NodeRef = clusterv1.MachineNodeReference{Name: node.Name} })
	require.Eventually(t, func() bool {
		return client.IgnoreNotFound(env.Client.Get(t.Context(), client.ObjectKeyFromObject(token), token)) == nil &&
			env.Client.Get(t.Context(), client.ObjectKeyFromObject(token), token) != nil
	}, watchTimeout, 50*time.Millisecond, "the token is still valid")

	// Allow the workload cache to close its watches, which would block the shutdown of the API server.
	require.NoError(t, env.Client.Delete(t.Context(), cluster))
	<-time.After(time.Second)
}

type fixture struct {
	*testing.T

	namespace string
}

func (f *fixture) startManager() {
	f.Helper()
	for _, group := range []string{bootstrapv1.GroupVersion.Group, k0smotronv1.GroupVersion.Group} {
		env.LabelCRDs(f.T, group, "bootstrap-k0smotron")
	}
	options := newOptions()
	options.Manager.LeaderElect = false
	options.Manager.DiagnosticsAddress = "0"
	options.Manager.HealthAddress = "0"
	options.Manager.Namespace = f.namespace
	provider, err := Provider()
	require.NoError(f.T, err)
	// Several managers run in this process, one after another.
	provider.Controllers.SkipNameValidation = new(true)
	ctx, cancel := context.WithCancel(f.Context())
	// The manager sets the global logger before it calls setup. Wait for setup to avoid a data race.
	started := make(chan struct{})
	setup := func(ctx context.Context, mgr ctrl.Manager) error {
		defer close(started)
		return options.setup(ctx, mgr)
	}
	stopped := make(chan error, 1)
	go func() { stopped <- manager.Run(ctx, rest.CopyConfig(env.Config), provider, options.Manager, setup) }()
	f.Cleanup(func() {
		cancel()
		assert.NoError(f.T, <-stopped)
	})
	select {
	case <-started:
	case err := <-stopped:
		stopped <- err
		require.NoError(f.T, err)
		require.Fail(f.T, "the manager exited without setting up controllers")
	}
}

// assertBootstrapContract reads the config as Cluster API does: through the CRD's contract label and by field path.
func (f *fixture) assertBootstrapContract(machine *clusterv1.Machine) {
	f.Helper()
	env.Get(f.T, machine)
	config, err := external.GetObjectFromContractVersionedRef(
		f.Context(), env.Client, machine.Spec.Bootstrap.ConfigRef, f.namespace)
	require.NoError(f.T, err)
	created, _, err := unstructured.NestedBool(config.Object, "status", "initialization", "dataSecretCreated")
	require.NoError(f.T, err)
	assert.True(f.T, created)
	name, _, err := unstructured.NestedString(config.Object, "status", "dataSecretName")
	require.NoError(f.T, err)
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: name}}
	f.requireExists(secret)
	assert.NotEmpty(f.T, secret.Data["value"])
	assert.Equal(f.T, testenv.ClusterName, secret.Labels[clusterv1.ClusterNameLabel])

	// Cluster API copies the name to the Machine.
	env.Change(f.T, machine, func() { machine.Spec.Bootstrap.DataSecretName = &name })
}

func (f *fixture) waitForWorkerReason(conditionType, reason string) {
	f.Helper()
	config := &bootstrapv1.K0sWorkerConfig{}
	key := client.ObjectKey{Namespace: f.namespace, Name: "worker"}
	require.Eventually(f.T, func() bool {
		require.NoError(f.T, env.Client.Get(f.Context(), key, config))
		condition := conditions.Get(config, conditionType)
		return condition != nil && condition.Reason == reason
	}, watchTimeout, 20*time.Millisecond, "%s did not report reason %s", conditionType, reason)
}

// create creates an object and fails on fields that are unknown to the Cluster API release.
func (f *fixture) create(object client.Object) {
	f.Helper()
	require.NoError(f.T, client.WithFieldValidation(env.Client, metav1.FieldValidationStrict).Create(f.Context(), object))
}

func (f *fixture) requireExists(object client.Object) {
	f.Helper()
	require.NoError(f.T, env.Client.Get(f.Context(), client.ObjectKeyFromObject(object), object))
}

func joinInfo(t testing.TB, namespace string) *corev1.Secret {
	t.Helper()
	pair, err := pki.Issuer{Clock: testenv.Clock(), Random: rand.Reader}.Pair(pki.KubernetesCA)
	require.NoError(t, err)
	secret, err := contract.JoinInfoSecret(client.ObjectKey{Namespace: namespace, Name: testenv.ClusterName},
		contract.JoinInfo{WorkerURL: "https://10.0.0.10:6443", CA: pair.Cert})
	require.NoError(t, err)
	return secret
}

// kubeconfig returns a kubeconfig Secret for the test API server.
func kubeconfig(t testing.TB, namespace string) *corev1.Secret {
	t.Helper()
	return testenv.Secret(
		namespace,
		contract.KubeconfigName(testenv.ClusterName),
		map[string]string{"value": string(env.Kubeconfig())},
	)
}
