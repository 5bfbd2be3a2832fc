// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"crypto/rand"
	"maps"
	"os"
	"testing"
	"time"

	"github.com/go-logr/logr/funcr"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	clocktesting "k8s.io/utils/clock/testing"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	k0smotronv1 "github.com/k0smotron/k0smotron/bootstrap/api/k0smotron/v1beta2"
	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/controller"
	"github.com/k0smotron/k0smotron/bootstrap/internal/state"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/events"
	"github.com/k0smotron/k0smotron/shared/jointoken"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/workload"
)

// name is the name of the Machine and the config under test.
const name = "tiger-x7k2p"

const (
	dataCondition         = bootstrapv1.DataSecretAvailableCondition
	certificatesCondition = bootstrapv1.CertificatesAvailableCondition
	joinableCondition     = bootstrapv1.ControlPlaneJoinableCondition
)

var env *testenv.Environment

func TestMain(m *testing.M) {
	os.Exit(testenv.Main(m, testenv.Options{
		CRDPaths:    []string{"../../config/crd/bases"},
		AddToScheme: []func(*runtime.Scheme) error{bootstrapv1.AddToScheme, k0smotronv1.AddToScheme},
	}, func(e *testenv.Environment) { env = e }))
}

// fixture is a namespace with a reconciler, a fake clock and a fake workload cluster.
type fixture struct {
	t          *testing.T
	kind       state.Kind
	namespace  string
	management client.WithWatch
	clock      *clocktesting.FakeClock
	clusters   *clusters
	workload   client.WithWatch
	reconciler *controller.Reconciler
	// logs contains the reconciler's log lines at the default verbosity.
	logs []string
}

func newWorkerFixture(t *testing.T) *fixture {
	t.Helper()
	return newFixture(t, state.Worker)
}

func newControllerFixture(t *testing.T) *fixture {
	t.Helper()
	return newFixture(t, state.Controller)
}

// newFixture returns a fixture with a fake management cluster.
func newFixture(t *testing.T, kind state.Kind) *fixture {
	t.Helper()
	return newFixtureOn(t, kind, newManagement(), "test")
}

// newServerFixture returns a fixture on the API server, for tests of admission, apply, preconditions and RBAC.
func newServerFixture(t *testing.T, kind state.Kind) *fixture {
	t.Helper()
	return newFixtureOn(t, kind, env.Client, env.Namespace(t))
}

func newFixtureOn(t *testing.T, kind state.Kind, management client.WithWatch, namespace string) *fixture {
	t.Helper()
	f := &fixture{
		t: t, kind: kind, management: management, namespace: namespace, clock: testenv.Clock(), workload: newWorkload(),
	}
	f.clusters = &clusters{connected: f.workload}
	f.useClients(f.management, f.management)
	return f
}

// useClients replaces the reconciler with one that uses the given management cluster clients.
func (f *fixture) useClients(c client.Client, live client.Reader) {
	f.reconciler = newReconciler(f.kind, c, live, f.clusters)
	f.reconciler.Recorder = events.NewRecorder(c, fieldOwner)
	f.reconciler.Clock, f.reconciler.Tokens.Clock = f.clock, f.clock
}

func newReconciler(
	kind state.Kind, c client.Client, live client.Reader, workloads workload.Clusters,
) *controller.Reconciler {
	applier := apply.New(c, fieldOwner)
	return &controller.Reconciler{
		Kind: kind, Client: c, Live: live, Applier: applier, Workload: workloads, Clock: testenv.Clock(),
		Tokens: jointoken.Store{
			Reader: c, Live: live, Management: applier, FieldOwner: fieldOwner, Clock: testenv.Clock(), Random: rand.Reader,
		},
	}
}

func (f *fixture) create(objects ...client.Object) {
	f.t.Helper()
	create(f.t, f.management, objects...)
}

func (f *fixture) reconcile(configName string) (ctrl.Result, error) {
	f.t.Helper()
	log := funcr.New(func(_, line string) { f.logs = append(f.logs, line) }, funcr.Options{})
	return f.reconciler.Reconcile(ctrl.LoggerInto(f.t.Context(), log), request(f.namespace, configName))
}

// settle reconciles the config until a reconcile writes nothing, and returns the requeue delay.
func (f *fixture) settle() time.Duration {
	f.t.Helper()
	for range 10 {
		before := f.versions()
		result, err := f.reconcile(name)
		require.NoError(f.t, err)
		if maps.Equal(before, f.versions()) {
			return result.RequeueAfter
		}
	}
	require.Fail(f.t, "the config does not settle")
	return 0
}

func request(namespace, configName string) ctrl.Request {
	return ctrl.Request{NamespacedName: client.ObjectKey{Namespace: namespace, Name: configName}}
}

func (f *fixture) key(objectName string) client.ObjectKey {
	return client.ObjectKey{Namespace: f.namespace, Name: objectName}
}

// config reads the default config of the reconciler's kind.
func (f *fixture) config() state.Config {
	f.t.Helper()
	if f.reconciler.Kind == state.Controller {
		return f.controllerConfig(name)
	}
	object := &bootstrapv1.K0sWorkerConfig{}
	require.NoError(f.t, f.management.Get(f.t.Context(), f.key(name), object))
	return object
}

func (f *fixture) workerConfig() *bootstrapv1.K0sWorkerConfig {
	f.t.Helper()
	object := &bootstrapv1.K0sWorkerConfig{}
	require.NoError(f.t, f.management.Get(f.t.Context(), f.key(name), object))
	return object
}

func (f *fixture) controllerConfig(configName string) *bootstrapv1.K0sControllerConfig {
	f.t.Helper()
	object := &bootstrapv1.K0sControllerConfig{}
	require.NoError(f.t, f.management.Get(f.t.Context(), f.key(configName), object))
	return object
}

func (f *fixture) condition(conditionType string) string {
	f.t.Helper()
	return conditionOf(f.config(), conditionType)
}

func (f *fixture) isReady() bool {
	f.t.Helper()
	return conditions.IsTrue(f.config(), bootstrapv1.ReadyCondition)
}

func (f *fixture) machine(machineName string) *clusterv1.Machine {
	f.t.Helper()
	machine := &clusterv1.Machine{}
	require.NoError(f.t, f.management.Get(f.t.Context(), f.key(machineName), machine))
	return machine
}

// setDataSecretName sets spec.bootstrap.dataSecretName on the Machine, as Cluster API does.
func (f *fixture) setDataSecretName() {
	f.t.Helper()
	machine := f.machine(name)
	machine.Spec.Bootstrap.DataSecretName = new(name)
	require.NoError(f.t, f.management.Update(f.t.Context(), machine))
}

// changeMachine updates the status of a Machine.
func (f *fixture) changeMachine(machineName string, change func(*clusterv1.Machine)) {
	f.t.Helper()
	machine := f.machine(machineName)
	change(machine)
	require.NoError(f.t, f.management.Status().Update(f.t.Context(), machine))
}

func (f *fixture) cluster() *clusterv1.Cluster {
	f.t.Helper()
	cluster := &clusterv1.Cluster{}
	require.NoError(f.t, f.management.Get(f.t.Context(), f.key(testenv.ClusterName), cluster))
	return cluster
}

// secret returns a Secret, or nil if it does not exist.
func (f *fixture) secret(secretName string) *corev1.Secret {
	f.t.Helper()
	secret := &corev1.Secret{}
	err := f.management.Get(f.t.Context(), f.key(secretName), secret)
	if apierrors.IsNotFound(err) {
		return nil
	}
	require.NoError(f.t, err)
	return secret
}

func (f *fixture) tokens() []corev1.Secret { return tokens(f.t.Context(), f.t, f.workload) }

// files returns the file contents in the bootstrap data by path.
func (f *fixture) files() map[string]string {
	f.t.Helper()
	secret := f.secret(name)
	require.NotNil(f.t, secret)
	return filesIn(f.t, string(secret.Data["value"]))
}

// joinToken returns the decoded join token in the bootstrap data.
func (f *fixture) joinToken() jointoken.Join {
	f.t.Helper()
	return joinIn(f.t, f.files())
}

// versions returns the resource versions of all objects that the controller may write, including Events.
func (f *fixture) versions() map[string]string {
	f.t.Helper()
	versions := map[string]string{}
	for kind, list := range map[string]client.ObjectList{
		"worker": &bootstrapv1.K0sWorkerConfigList{}, "controller": &bootstrapv1.K0sControllerConfigList{},
		"secret": &corev1.SecretList{}, "lock": &corev1.ConfigMapList{}, "event": &corev1.EventList{},
	} {
		require.NoError(f.t, f.management.List(f.t.Context(), list, client.InNamespace(f.namespace)))
		eachItem(f.t, list, func(object client.Object) {
			versions[kind+"/"+object.GetName()] = object.GetResourceVersion()
		})
	}
	for _, token := range f.tokens() {
		versions["workload/"+token.Name] = token.ResourceVersion
	}
	return versions
}
