// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr/funcr"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/util/workqueue"
	clocktesting "k8s.io/utils/clock/testing"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/controller"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcdclient"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/prober"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/backup/rollback"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/clusterconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/testenv/secretstore"
	"github.com/k0smotron/k0smotron/shared/workload"
)

const (
	fieldOwner = "k0smotron-controlplane-incluster"
	// address is the address of the simulated load balancer.
	address = "10.211.0.200"
)

var env *testenv.Environment

func TestMain(m *testing.M) {
	os.Exit(testenv.Main(m, testenv.Options{
		CRDPaths:       []string{"../../config/crd/bases"},
		AddToScheme:    []func(*runtime.Scheme) error{controlplanev1.AddToScheme},
		ReuseResponses: true,
	}, func(e *testenv.Environment) { env = e }))
}

// fixture is one control plane in its own namespace. No controller runs by default: the test calls Reconcile and simulates
// the kubelet, the workload controllers and the load balancer.
type fixture struct {
	t            *testing.T
	namespace    string
	cluster      *clusterv1.Cluster
	controlPlane *controlplanev1.K0smotronControlPlane
	clock        *clocktesting.FakeClock
	workload     *fakeWorkload
	reconciler   *controller.Reconciler
	logs         []string
}

func newFixture(t *testing.T, overrides ...func(*controlplanev1.K0smotronControlPlane)) *fixture {
	t.Helper()
	return newFixtureNamed(t, testenv.ClusterName, overrides...)
}

func newFixtureNamed(t *testing.T, name string, overrides ...func(*controlplanev1.K0smotronControlPlane)) *fixture {
	t.Helper()
	f := &fixture{t: t, namespace: env.Namespace(t), clock: testenv.Clock(), workload: &fakeWorkload{}}
	f.cluster = testenv.Cluster(f.namespace, func(c *clusterv1.Cluster) {
		c.Name = name
		c.Spec.ControlPlaneRef = clusterv1.ContractVersionedObjectReference{
			APIGroup: controlplanev1.GroupVersion.Group, Kind: "K0smotronControlPlane", Name: name,
		}
	})
	env.Create(t, f.cluster)
	f.controlPlane = newControlPlane(f.namespace, name, overrides...)
	testenv.OwnedBy(f.controlPlane, f.cluster, clusterv1.GroupVersion.WithKind("Cluster"))
	env.Create(t, f.controlPlane)
	f.reconciler = newReconciler(env.Client, f.clock, f.workload)
	f.reconciler.Client = testenv.LikeCache(env.Client)
	return f
}

func newControlPlane(
	namespace, name string, overrides ...func(*controlplanev1.K0smotronControlPlane),
) *controlplanev1.K0smotronControlPlane {
	controlPlane := &controlplanev1.K0smotronControlPlane{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: namespace, Name: name, Labels: map[string]string{clusterv1.ClusterNameLabel: name},
		},
		Spec: controlplanev1.K0smotronControlPlaneSpec{Version: "v1.36.3+k0s.2"},
	}
	controlPlane.Spec.Service.Type = controlplanev1.ServiceTypeLoadBalancer
	for _, override := range overrides {
		override(controlPlane)
	}
	return controlPlane
}

func newReconciler(
	c client.Client,
	clock *clocktesting.FakeClock,
	clusters controller.WorkloadClusters,
) *controller.Reconciler {
	return &controller.Reconciler{
		Rewrites:  &secretstore.Recorder{},
		Client:    c,
		Live:      c,
		Applier:   apply.New(c, fieldOwner),
		Logs:      podLog(""),
		Workloads: clusters,
		Restarts:  &controller.RestartSchedule{},
		Members:   &fakeMembers{},
		Nodes:     noNodeEvents{},
		Issuer:    pki.Issuer{Clock: clock, Random: rand.Reader},
		Clock:     clock,
		Provider:  desired.Provider{Image: "registry.example.org/manager:v0.1.0"},
	}
}

// noNodeEvents is for tests that call Reconcile themselves.
type noNodeEvents struct{}

func (noNodeEvents) WatchNodes() error { return nil }

// fakeWorkload implements WorkloadClusters for one cluster.
type fakeWorkload struct {
	mutex        sync.Mutex
	result       state.Probe
	servesConfig bool
	configStatus clusterconfig.Status
	applied      []*unstructured.Unstructured
	probeReads   int
	statusReads  int
	forgotten    []client.ObjectKey
	target       prober.Target
}

func (f *fakeWorkload) Latest(target prober.Target) state.Probe {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	f.probeReads++
	f.target = target
	return f.result
}

func (f *fakeWorkload) ApplyConfig(
	_ context.Context, target prober.Target, config *unstructured.Unstructured,
) (string, error) {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	f.target = target
	if !f.servesConfig {
		return "", nil
	}
	f.applied = append(f.applied, config)
	f.result.ConfigHash = fmt.Sprint("application ", len(f.applied))
	return f.result.ConfigHash, nil
}

func (*fakeWorkload) Nodes(context.Context, prober.Target) ([]rollback.Node, error) { return nil, nil }

func (f *fakeWorkload) ConfigStatus(context.Context, prober.Target) (clusterconfig.Status, error) {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	f.statusReads++
	return f.configStatus, nil
}

func (*fakeWorkload) Connect(prober.Target) (client.Client, func(), error) {
	return nil, nil, http.ErrNotSupported
}

func (*fakeWorkload) ProbeNow(client.ObjectKey) {}

func (f *fakeWorkload) Forget(controlPlane client.ObjectKey) {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	f.forgotten = append(f.forgotten, controlPlane)
}

// fakeMembers implements EtcdMembers, and publishes its member list in the probe result.
type fakeMembers struct {
	workload  *fakeWorkload
	members   []etcd.Member
	lastID    uint64
	steps     []etcd.Kind
	changeErr error
	record    *snapshots.Record
	recordErr error
}

// Change implements EtcdMembers.
func (f *fakeMembers) Change(
	_ context.Context, _ etcdclient.Access, _ []etcd.Member, step plan.MemberChange,
) error {
	if f.changeErr != nil {
		return f.changeErr
	}
	f.steps = append(f.steps, step.Kind)
	at := slices.IndexFunc(f.members, func(m etcd.Member) bool { return m.ID == step.ID })
	switch step.Kind {
	case etcd.Add:
		f.lastID++
		f.members = append(f.members, etcd.Member{ID: f.lastID, PeerURL: step.PeerURL, Learner: true})
	case etcd.Promote:
		f.members[at].Learner = false
	case etcd.Remove:
		f.members = slices.Delete(f.members, at, at+1)
	case etcd.TransferLeadership:
		for i := range f.members {
			f.members[i].Leader = f.members[i].ID != step.ID && !f.members[i].Learner
		}
	default:
	}
	f.publish()
	return nil
}

// Purge implements EtcdMembers.
func (*fakeMembers) Purge(context.Context, etcdclient.Access) error { return nil }

// Record implements EtcdMembers.
func (f *fakeMembers) Record(context.Context, etcdclient.Access) (*snapshots.Record, error) {
	return f.record, f.recordErr
}

func (f *fakeMembers) publish() {
	f.workload.mutex.Lock()
	defer f.workload.mutex.Unlock()
	f.workload.result.Etcd.Members = slices.Clone(f.members)
}

// storage is the UID of kube-system in the fake workload cluster.
const storage = "5f0e3c52-7a3f-4b6e-9f43-0c8f6f1f2a01"

// up makes the workload cluster healthy and lets it accept every ClusterConfig.
func (f *fakeWorkload) up() {
	f.respond(http.StatusOK, "")
	f.mutex.Lock()
	defer f.mutex.Unlock()
	f.servesConfig = true
	f.configStatus = clusterconfig.Status{Outcome: clusterconfig.OutcomeReconciled}
}

// respond sets the probe result. Status 0 means that the API server is unreachable.
func (f *fakeWorkload) respond(status int, message string) {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	f.result = state.Probe{ProbeResult: workload.ProbeResult{StatusCode: status, Message: message}}
	if f.result.OK() {
		f.result.Storage = storage
	}
}

// reconcile runs one reconcile and any immediate requeues, requires them to succeed, and rereads the control plane.
func (f *fixture) reconcile() ctrl.Result {
	f.t.Helper()
	result, err := f.tryReconcile()
	require.NoError(f.t, err)
	return result
}

func (f *fixture) tryReconcile() (ctrl.Result, error) {
	f.t.Helper()
	for attempts := 1; ; attempts++ {
		require.Less(f.t, attempts, 20, "the status is never written")
		if result, err := f.reconcileOnce(); result.RequeueAfter != time.Millisecond {
			return result, err
		}
	}
}

func (f *fixture) reconcileOnce() (ctrl.Result, error) {
	f.t.Helper()
	key := client.ObjectKeyFromObject(f.controlPlane)
	log := funcr.New(func(_, line string) { f.logs = append(f.logs, line) }, funcr.Options{})
	result, err := f.reconciler.Reconcile(ctrl.LoggerInto(f.t.Context(), log), ctrl.Request{NamespacedName: key})
	read := &controlplanev1.K0smotronControlPlane{}
	if getErr := env.Client.Get(f.t.Context(), key, read); !apierrors.IsNotFound(getErr) {
		require.NoError(f.t, getErr)
		f.controlPlane = read
	}
	return result, err
}

func (f *fixture) names() desired.Names {
	return desired.Names{Namespace: f.namespace, Cluster: f.cluster.Name}
}

func (f *fixture) podName() string { return f.names().Deployment() + "-x" }

// get reads a child by name.
func get[T client.Object](f *fixture, name string, object T) T {
	f.t.Helper()
	key := client.ObjectKey{Namespace: f.namespace, Name: name}
	require.NoError(f.t, env.Client.Get(f.t.Context(), key, object))
	return object
}

func (f *fixture) secret(suffix string) *corev1.Secret {
	f.t.Helper()
	return get(f, f.cluster.Name+"-"+suffix, &corev1.Secret{})
}

func (f *fixture) deployment() *appsv1.Deployment {
	f.t.Helper()
	return get(f, f.names().Deployment(), &appsv1.Deployment{})
}

func (f *fixture) etcdSet() *appsv1.StatefulSet {
	f.t.Helper()
	return get(f, f.names().Etcd(), &appsv1.StatefulSet{})
}

// revision returns the Secret of the Deployment's revision.
func (f *fixture) revision() *corev1.Secret {
	f.t.Helper()
	return get(f, desired.RevisionName(f.deployment().Spec.Template.Spec), &corev1.Secret{})
}

// assignAddress simulates the load balancer.
func (f *fixture) assignAddress() {
	f.t.Helper()
	service := get(f, f.names().Service(), &corev1.Service{})
	env.ChangeStatus(f.t, service, func() {
		service.Status.LoadBalancer.Ingress = []corev1.LoadBalancerIngress{{IP: address}}
	})
}

// runEtcd simulates a completed rollout of the first etcd member, with 0 or 1 ready pods.
func (f *fixture) runEtcd(ready int32) {
	f.t.Helper()
	f.etcdPod(map[int32]corev1.ConditionStatus{0: corev1.ConditionFalse, 1: corev1.ConditionTrue}[ready])
	set := f.etcdSet()
	env.ChangeStatus(f.t, set, func() {
		set.Status = appsv1.StatefulSetStatus{
			ObservedGeneration: set.Generation, Replicas: 1, ReadyReplicas: ready, AvailableReplicas: ready,
			UpdatedReplicas: 1, CurrentReplicas: 1, CurrentRevision: "a", UpdateRevision: "a",
		}
	})
}

// runK0s simulates a completed rollout of the k0s Deployment, with 0 or 1 ready pods.
func (f *fixture) runK0s(ready int32) {
	f.t.Helper()
	f.runPod(f.podName(), map[int32]corev1.ConditionStatus{0: corev1.ConditionFalse, 1: corev1.ConditionTrue}[ready])
}

// runPod creates or replaces a k0s pod from the Deployment's template.
func (f *fixture) runPod(name string, ready corev1.ConditionStatus) {
	f.t.Helper()
	template := f.deployment().Spec.Template
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: name, Labels: template.Labels}}
	require.NoError(f.t, client.IgnoreNotFound(
		env.Client.Delete(f.t.Context(), pod.DeepCopy(), client.GracePeriodSeconds(0))))
	pod.Annotations, pod.Spec = template.Annotations, *template.Spec.DeepCopy()
	require.NoError(f.t, env.Client.Create(f.t.Context(), pod))
	pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: ready}}
	require.NoError(f.t, env.Client.Status().Update(f.t.Context(), pod))
}

// available brings the control plane up.
func (f *fixture) available() *fixture {
	f.t.Helper()
	f.reconcile()
	f.assignAddress()
	f.reconcile()
	f.runEtcd(1)
	f.runK0s(1)
	f.workload.up()
	f.reconcile() // Initializes the control plane.
	f.reconcile() // Applies the ClusterConfig and records its status.
	f.condition(controlplanev1.AvailableCondition, metav1.ConditionTrue)
	return f
}

// condition requires a condition to have a status, and returns the condition.
func (f *fixture) condition(conditionType string, status metav1.ConditionStatus) metav1.Condition {
	f.t.Helper()
	for _, condition := range f.controlPlane.Status.Conditions {
		if condition.Type == conditionType {
			require.Equal(f.t, status, condition.Status, "%s: %s: %s", conditionType, condition.Reason, condition.Message)
			return condition
		}
	}
	require.Failf(f.t, "condition is missing", "%s of %v", conditionType, f.controlPlane.Status.Conditions)
	return metav1.Condition{}
}

// change updates the spec as a user would.
func (f *fixture) change(mutate func(*controlplanev1.K0smotronControlPlane)) {
	f.t.Helper()
	env.Change(f.t, f.controlPlane, func() { mutate(f.controlPlane) })
}

// step advances the clock.
func (f *fixture) step(d time.Duration) { f.clock.Step(d) }

// Start implements source.Source. The fake never enqueues a request.
func (*fakeWorkload) Start(context.Context, workqueue.TypedRateLimitingInterface[reconcile.Request]) error {
	return nil
}
