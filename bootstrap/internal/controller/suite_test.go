// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"crypto/rand"
	"maps"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	clocktesting "k8s.io/utils/clock/testing"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/controller"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/conditions"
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
		AddToScheme: []func(*runtime.Scheme) error{bootstrapv1.AddToScheme},
	}, func(e *testenv.Environment) { env = e }))
}

// fixture is a namespace with a reconciler, a fake clock and a fake workload cluster.
type world struct {
	t          *testing.T
	kind controller.Kind
	namespace string
	clock      *clocktesting.FakeClock
	clusters   *clusters
	workload   client.WithWatch
	reconciler *controller.Reconciler
	// logs contains the reconciler's log lines at the default verbosity.
	logs []string
}

func newWorkers(t *testing.T) *world {
	t.Helper()
	return newWorld(t, controller.Worker)
}

func newControllers(t *testing.T) *world {
	t.Helper()
	return newWorld(t, controller.Controller)
}

func newWorld(t *testing.T, kind controller.Kind) *world {
	t.Helper()
	w := &world{t: t, kind: kind, namespace: env.Namespace(t), clock: testenv.Clock(), workload: newWorkload()}
	w.clusters = &clusters{connected: w.workload}
	w.reads(env.Client, env.Client)
	return w
}

// useClients replaces the reconciler with one that uses the given management cluster clients.
func (w *world) reads(c client.Client, live client.Reader) {
	w.reconciler = newReconciler(w.kind, c, live, w.clusters)
	w.reconciler.Recorder = events.NewRecorder(c, fieldOwner)
	w.reconciler.Clock, w.reconciler.Tokens.Clock = w.clock, w.clock
}

func newReconciler(
	kind controller.Kind, c client.Client, live client.Reader, workloads workload.Clusters,
) *controller.Reconciler {
	applier := apply.New(c, fieldOwner)
	return &controller.Reconciler{
		Kind: kind, Client: c, Live: live, Applier: applier, Workload: workloads, Clock: testenv.Clock(),
		Tokens: jointoken.Store{
			Reader: c, Live: live, Management: applier, FieldOwner: fieldOwner, Clock: testenv.Clock(), Random: rand.Reader,
		},
	}
}

func (w *world) create(objects ...client.Object) {
	w.t.Helper()
	env.Create(w.t, objects...)
}

func (w *world) reconcile(configName string) (ctrl.Result, error) {
	w.t.Helper()
	log := funcr.New(func(_, line string) { w.logs = append(w.logs, line) }, funcr.Options{})
	return w.reconciler.Reconcile(ctrl.LoggerInto(w.t.Context(), log), request(w.namespace, configName))
}

// settle reconciles the config until a reconcile writes nothing, and returns the requeue delay.
func (w *world) settle() time.Duration {
	w.t.Helper()
	for range 10 {
		before := w.versions()
		result, err := w.reconcile(name)
		require.NoError(w.t, err)
		if maps.Equal(before, w.versions()) {
			return result.RequeueAfter
		}
	}
	require.Fail(w.t, "the config does not settle")
	return 0
}

func request(namespace, configName string) ctrl.Request {
	return ctrl.Request{NamespacedName: client.ObjectKey{Namespace: namespace, Name: configName}}
}

func (w *world) key(objectName string) client.ObjectKey {
	return client.ObjectKey{Namespace: w.namespace, Name: objectName}
}

// config reads a config of the reconciler's kind.
func (w *world) config(configName string) controller.Config {
	w.t.Helper()
	if w.reconciler.Kind == controller.Controller {
		return w.controllerConfig(configName)
	}
	object := &bootstrapv1.K0sWorkerConfig{}
	require.NoError(w.t, env.Client.Get(w.t.Context(), w.key(configName), object))
	return object
}

func (w *world) workerConfig() *bootstrapv1.K0sWorkerConfig {
	w.t.Helper()
	object := &bootstrapv1.K0sWorkerConfig{}
	require.NoError(w.t, env.Client.Get(w.t.Context(), w.key(name), object))
	return object
}

func (w *world) controllerConfig(configName string) *bootstrapv1.K0sControllerConfig {
	w.t.Helper()
	object := &bootstrapv1.K0sControllerConfig{}
	require.NoError(w.t, env.Client.Get(w.t.Context(), w.key(configName), object))
	return object
}

func (w *world) condition(conditionType string) string {
	w.t.Helper()
	return conditionOf(w.config(name), conditionType)
}

func (w *world) isReady() bool {
	w.t.Helper()
	return conditions.IsTrue(w.config(name), bootstrapv1.ReadyCondition)
}

func (w *world) machine(machineName string) *clusterv1.Machine {
	w.t.Helper()
	machine := &clusterv1.Machine{}
	require.NoError(w.t, env.Client.Get(w.t.Context(), w.key(machineName), machine))
	return machine
}

// setDataSecretName sets spec.bootstrap.dataSecretName on the Machine, as Cluster API does.
func (w *world) machineUses() {
	w.t.Helper()
	machine := w.machine(name)
	machine.Spec.Bootstrap.DataSecretName = new(name)
	require.NoError(w.t, env.Client.Update(w.t.Context(), machine))
}

// changeMachine updates the status of a Machine.
func (w *world) changeMachine(machineName string, change func(*clusterv1.Machine)) {
	w.t.Helper()
	machine := w.machine(machineName)
	change(machine)
	require.NoError(w.t, env.Client.Status().Update(w.t.Context(), machine))
}

func (w *world) cluster() *clusterv1.Cluster {
	w.t.Helper()
	cluster := &clusterv1.Cluster{}
	require.NoError(w.t, env.Client.Get(w.t.Context(), w.key(testenv.ClusterName), cluster))
	return cluster
}

// secret returns a Secret, or nil if it does not exist.
func (w *world) secret(secretName string) *corev1.Secret {
	w.t.Helper()
	secret := &corev1.Secret{}
	err := env.Client.Get(w.t.Context(), w.key(secretName), secret)
	if apierrors.IsNotFound(err) {
		return nil
	}
	require.NoError(w.t, err)
	return secret
}

func (w *world) tokens() []corev1.Secret { return tokens(w.t, w.workload) }

// files returns the file contents in the bootstrap data by path.
func (w *world) files() map[string]string {
	w.t.Helper()
	secret := w.secret(name)
	require.NotNil(w.t, secret)
	return filesIn(w.t, string(secret.Data["value"]))
}

// joinToken returns the decoded join token in the bootstrap data.
func (w *world) joinToken() jointoken.Join {
	w.t.Helper()
	return joinIn(w.t, w.files())
}

// versions returns the resource versions of all objects that the controller may write, including Events.
func (w *world) versions() map[string]string {
	w.t.Helper()
	versions := map[string]string{}
	for kind, list := range map[string]client.ObjectList{
		"worker": &bootstrapv1.K0sWorkerConfigList{}, "controller": &bootstrapv1.K0sControllerConfigList{},
		"secret": &corev1.SecretList{}, "lock": &corev1.ConfigMapList{}, "event": &corev1.EventList{},
	} {
		require.NoError(w.t, env.Client.List(w.t.Context(), list, client.InNamespace(w.namespace)))
		eachItem(w.t, list, func(object client.Object) {
			versions[kind+"/"+object.GetName()] = object.GetResourceVersion()
		})
	}
	for _, token := range w.tokens() {
		versions["workload/"+token.Name] = token.ResourceVersion
	}
	return versions
}
