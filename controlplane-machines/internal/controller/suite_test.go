// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"os"
	"testing"
	"time"

	"github.com/go-logr/logr/funcr"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clocktesting "k8s.io/utils/clock/testing"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/controller"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/testenv/double"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/workloadclient"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/events"
	"github.com/k0smotron/k0smotron/shared/identity"
	"github.com/k0smotron/k0smotron/shared/jointoken"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/testenv/k0scluster"
	"github.com/k0smotron/k0smotron/shared/testenv/secretstore"
	"github.com/k0smotron/k0smotron/shared/workload"
)

const (
	fieldOwner = "k0smotron-controlplane-machines"
	// release is a k0s version that sets all EtcdMember labels.
	release = "v1.36.3+k0s.2"
	// template is the name of the infrastructure machine template.
	template = "medium"
	// stepInterval is the simulated time between reconciles. It is long enough for a lease renewal.
	stepInterval = 10 * time.Second
)

var env *testenv.Environment

func TestMain(m *testing.M) {
	os.Exit(testenv.Main(m, testenv.Options{
		CRDPaths:       []string{"../../config/crd/bases", "../../testdata/bootstrap-crds"},
		AddToScheme:    []func(*runtime.Scheme) error{controlplanev1.AddToScheme, bootstrapv1.AddToScheme},
		ReuseResponses: true,
	}, func(e *testenv.Environment) { env = e }))
}

// fixture is one control plane and its simulated environment. Nothing runs in the background; tests advance it step by
// step.
type fixture struct {
	t            *testing.T
	namespace    string
	cluster      *clusterv1.Cluster
	controlPlane *controlplanev1.K0sControlPlane
	clock        *clocktesting.FakeClock
	double       *double.Double
	workload     client.WithWatch
	reconciler   *controller.Reconciler
	// logs contains the lines that the reconciler logged at the default verbosity.
	logs []string
}

func newFixture(t *testing.T, overrides ...func(*controlplanev1.K0sControlPlane)) *fixture {
	t.Helper()
	f := &fixture{
		t: t, namespace: env.Namespace(t), clock: clocktesting.NewFakeClock(time.Now()), workload: k0scluster.InMemory(),
	}
	f.cluster = testenv.Cluster(f.namespace, provisioned)
	env.Create(t, f.cluster, testenv.InfraMachineTemplate(f.namespace, template, map[string]any{"size": "m"}))
	f.controlPlane = newControlPlane(f.namespace, overrides...)
	testenv.OwnedBy(f.controlPlane, f.cluster, clusterv1.GroupVersion.WithKind("Cluster"))
	env.Create(t, f.controlPlane)
	f.double = double.New(double.Options{
		Management: env.Client, Workload: f.workload, Cluster: client.ObjectKeyFromObject(f.cluster), Clock: f.clock,
	})
	f.reconciler = f.newReconciler(env.Client)
	return f
}

// provisioned marks a Cluster's infrastructure as ready and sets its control plane reference.
func provisioned(cluster *clusterv1.Cluster) {
	cluster.Spec.ControlPlaneEndpoint = clusterv1.APIEndpoint{Host: "10.0.0.1", Port: 6443}
	cluster.Spec.ControlPlaneRef = clusterv1.ContractVersionedObjectReference{
		APIGroup: controlplanev1.GroupVersion.Group, Kind: "K0sControlPlane", Name: cluster.Name,
	}
	cluster.Status.Initialization.InfrastructureProvisioned = new(true)
}

func newControlPlane(
	namespace string, overrides ...func(*controlplanev1.K0sControlPlane),
) *controlplanev1.K0sControlPlane {
	controlPlane := &controlplanev1.K0sControlPlane{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: namespace, Name: testenv.ClusterName,
			Labels: map[string]string{clusterv1.ClusterNameLabel: testenv.ClusterName},
		},
		Spec: controlplanev1.K0sControlPlaneSpec{Version: release},
	}
	controlPlane.Spec.MachineTemplate.Spec.InfrastructureRef = clusterv1.ContractVersionedObjectReference{
		APIGroup: testenv.InfraGroupVersion.Group, Kind: testenv.InfraMachineTemplateKind, Name: template,
	}
	for _, override := range overrides {
		override(controlPlane)
	}
	return controlPlane
}

func replicas(count int32) func(*controlplanev1.K0sControlPlane) {
	return func(c *controlplanev1.K0sControlPlane) { c.Spec.Replicas = new(count) }
}

func deleteFirst(c *controlplanev1.K0sControlPlane) {
	c.Spec.UpdateStrategy = controlplanev1.UpdateStrategyRecreateDeleteFirst
}

// newReconciler returns a reconciler with no in-memory state, as after a manager restart.
func (f *fixture) newReconciler(c client.WithWatch) *controller.Reconciler {
	reconciler := newReconciler(testenv.LikeCache(c), c, f.clock, fakeWorkloads{f})
	reconciler.Events = events.NewRecorder(c, fieldOwner)
	return reconciler
}

func newReconciler(
	c client.Client, live client.Reader, clock *clocktesting.FakeClock, workloads controller.Workloads,
) *controller.Reconciler {
	applier := apply.New(c, fieldOwner)
	return &controller.Reconciler{
		Rewrites: &secretstore.Recorder{},
		Client:   c,
		Live:     live,
		Applier:  applier,
		Metadata: apply.New(c, fieldOwner+"-metadata"),
		Tokens: jointoken.Store{
			Reader: c, Live: live, Management: applier, FieldOwner: fieldOwner, Clock: clock, Random: rand.Reader,
		},
		Workloads:  workloads,
		Watcher:    controller.NoWatches{},
		FieldOwner: fieldOwner,
		Issuer:     pki.Issuer{Clock: clock, Random: rand.Reader},
		Clock:      clock,
		Random:     rand.Reader,

		JoinTimeout: state.DefaultJoinTimeout,
	}
}

// fakeWorkloads connects to the simulated workload cluster.
type fakeWorkloads struct{ *fixture }

func (p fakeWorkloads) Ready(context.Context, workloadclient.Access) workloadclient.Readiness {
	if !p.double.Reachable() {
		return workloadclient.Readiness{ProbeResult: workload.ProbeResult{Message: "the API server cannot be reached"}}
	}
	return workloadclient.Readiness{ProbeResult: workload.ProbeResult{StatusCode: http.StatusOK}}
}

func (p fakeWorkloads) Reach(ctx context.Context, access workloadclient.Access, read workloadclient.ReadFunc) error {
	return reach(ctx, p.double, access, read)
}

// reach calls read with the in-memory workload cluster, if it is reachable.
func reach(
	ctx context.Context,
	simulated *double.Double,
	access workloadclient.Access,
	read workloadclient.ReadFunc,
) error {
	connected, err := double.NewClusters(simulated).Client(ctx, access.Cluster)
	if err != nil {
		return err
	}
	live := connected
	if watching, ok := connected.(client.WithWatch); ok {
		live = interceptor.NewClient(watching, interceptor.Funcs{List: withoutFields})
	}
	return read(ctx, workloadclient.Connection{Objects: live, Live: live, Cached: true})
}

// withoutFields drops the field selector when listing Events, because the fake client would need an index for it.
func withoutFields(
	ctx context.Context, c client.WithWatch, list client.ObjectList, options ...client.ListOption,
) error {
	if _, isEvents := list.(*corev1.EventList); isEvents {
		return c.List(ctx, list, client.InNamespace(metav1.NamespaceSystem))
	}
	return c.List(ctx, list, options...)
}

func (fakeWorkloads) Forget(client.ObjectKey) {}

// reconcile runs a reconcile that must succeed, and reloads the control plane.
func (f *fixture) reconcile() ctrl.Result {
	f.t.Helper()
	result, err := f.tryReconcile()
	require.NoError(f.t, err)
	return result
}

// tryReconcile reconciles, and repeats while doing so adds the finalizer, the keys or the kubeconfig.
func (f *fixture) tryReconcile() (ctrl.Result, error) {
	f.t.Helper()
	prepared := func() string {
		secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{
			Namespace: f.namespace, Name: contract.KubeconfigName(f.cluster.Name),
		}}
		return fmt.Sprint(f.controlPlane.Finalizers, identity.Annotated(f.controlPlane).Keys, f.gone(secret))
	}
	before := prepared()
	key := client.ObjectKeyFromObject(f.controlPlane)
	logger := funcr.New(func(_, line string) { f.logs = append(f.logs, line) }, funcr.Options{})
	result, err := f.reconciler.Reconcile(ctrl.LoggerInto(f.t.Context(), logger), ctrl.Request{NamespacedName: key})
	read := &controlplanev1.K0sControlPlane{}
	if getErr := env.Client.Get(f.t.Context(), key, read); !apierrors.IsNotFound(getErr) {
		require.NoError(f.t, getErr)
		f.controlPlane = read
	}
	if err == nil && prepared() != before {
		return f.tryReconcile()
	}
	return result, err
}

// step reconciles once and advances the environment.
func (f *fixture) step() {
	f.t.Helper()
	f.reconcile()
	f.advance()
}

// advance moves the simulated components and the clock forward.
func (f *fixture) advance() {
	f.t.Helper()
	f.simulateCore()
	require.NoError(f.t, f.double.Step(f.t.Context()))
	require.Empty(f.t, f.double.Violations())
	f.clock.Step(stepInterval)
}

// simulateCore copies the initialization status to the Cluster, as Cluster API does.
func (f *fixture) simulateCore() {
	f.t.Helper()
	f.setInfrastructureReady()
	env.Get(f.t, f.cluster)
	done := f.cluster.Status.Initialization.ControlPlaneInitialized
	if !f.controlPlane.Initialized() || (done != nil && *done) {
		return
	}
	f.cluster.Status.Initialization.ControlPlaneInitialized = new(true)
	f.updateStatus(f.cluster)
}

// updateStatus writes the status. It ignores conflicts with a running manager, because the next step retries.
func (f *fixture) updateStatus(object client.Object) {
	f.t.Helper()
	if err := env.Client.Status().Update(f.t.Context(), object); !apierrors.IsConflict(err) {
		require.NoError(f.t, err)
	}
}

// setInfrastructureReady sets the InfrastructureReady condition on provisioned Machines, as Cluster API does.
func (f *fixture) setInfrastructureReady() {
	f.t.Helper()
	for _, machine := range f.machines() {
		ready := machine.Status.Initialization.InfrastructureProvisioned
		if ready == nil || !*ready || conditions.Get(&machine, clusterv1.InfrastructureReadyCondition) != nil {
			continue
		}
		condition := metav1.Condition{
			Type: clusterv1.InfrastructureReadyCondition, Status: metav1.ConditionTrue, Reason: clusterv1.ReadyReason,
			LastTransitionTime: metav1.NewTime(f.clock.Now()),
		}
		machine.Status.Conditions = append(machine.Status.Conditions, condition)
		f.updateStatus(&machine)
	}
}

// until runs steps until done returns true.
func (f *fixture) until(description string, done func() bool) {
	f.t.Helper()
	for range 120 {
		if done() {
			return
		}
		f.step()
	}
	require.Failf(f.t, "timed out waiting", "%s; conditions: %s; machines: %v", description, f.conditions(), f.names())
}

// settled runs steps until the control plane is initialized, has the desired replicas and no longer changes.
func (f *fixture) settled() *fixture {
	f.t.Helper()
	before := map[string]string{}
	f.until("a steady state", func() bool {
		now := f.versions()
		unchanged := equalMaps(before, now)
		before = now
		return unchanged && len(f.names()) == int(f.controlPlane.DesiredReplicas()) && f.controlPlane.Initialized()
	})
	return f
}
