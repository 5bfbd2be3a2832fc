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
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/snapshots"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/clusterconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/workload"
)

const (
	fieldOwner = "k0smotron-controlplane-incluster"
	// address is what the load balancer gives.
	address = "10.211.0.200"
)

var env *testenv.Environment

func TestMain(m *testing.M) {
	os.Exit(testenv.Main(m, testenv.Options{
		CRDPaths:    []string{"../../config/crd/bases"},
		AddToScheme: []func(*runtime.Scheme) error{controlplanev1.AddToScheme},
	}, func(e *testenv.Environment) { env = e }))
}

// world is one control plane and what is around it. Nothing runs in it by itself: the test is the kubelet, the StatefulSet
// controller and the load balancer, and calls Reconcile.
type world struct {
	t            *testing.T
	namespace    string
	cluster      *clusterv1.Cluster
	controlPlane *controlplanev1.K0smotronControlPlane
	clock        *clocktesting.FakeClock
	hosted       *fakeClusters
	reconciler   *controller.Reconciler
}

func newWorld(t *testing.T, overrides ...func(*controlplanev1.K0smotronControlPlane)) *world {
	t.Helper()
	return newWorldNamed(t, testenv.ClusterName, overrides...)
}

func newWorldNamed(t *testing.T, name string, overrides ...func(*controlplanev1.K0smotronControlPlane)) *world {
	t.Helper()
	w := &world{t: t, namespace: env.Namespace(t), clock: testenv.Clock(), hosted: &fakeClusters{}}
	w.cluster = testenv.Cluster(w.namespace, func(c *clusterv1.Cluster) {
		c.Name = name
		c.Spec.ControlPlaneRef = clusterv1.ContractVersionedObjectReference{
			APIGroup: controlplanev1.GroupVersion.Group, Kind: "K0smotronControlPlane", Name: name,
		}
	})
	env.Create(t, w.cluster)
	w.controlPlane = newControlPlane(w.namespace, name, overrides...)
	testenv.OwnedBy(w.controlPlane, w.cluster, clusterv1.GroupVersion.WithKind("Cluster"))
	env.Create(t, w.controlPlane)
	w.reconciler = newReconciler(env.Client, w.clock, w.hosted)
	w.reconciler.Client = testenv.LikeCache(env.Client)
	return w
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
	clusters controller.HostedClusters,
) *controller.Reconciler {
	return &controller.Reconciler{
		Client:   c,
		Live:     c,
		Applier:  apply.New(c, fieldOwner),
		Logs:     podLog(""),
		Hosted:   clusters,
		Members:  &fakeMembers{},
		Nodes:    noNodeEvents{},
		Issuer:   pki.Issuer{Clock: clock, Random: rand.Reader},
		Clock:    clock,
		Provider: desired.Provider{Image: "registry.example.org/manager:v0.1.0"},
	}
}

// noNodeEvents is for tests that call Reconcile themselves.
type noNodeEvents struct{}

func (noNodeEvents) WatchNodes() error { return nil }

// fakeClusters is a hosted cluster as far as the controller asks it.
type fakeClusters struct {
	mutex     sync.Mutex
	answer    controller.Answer
	serves    bool
	opinion   clusterconfig.Status
	applied   []*unstructured.Unstructured
	asked     int
	opinions  int
	forgotten []client.ObjectKey
	access    controller.Access
}

func (f *fakeClusters) Answer(access controller.Access) controller.Answer {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	f.asked++
	f.access = access
	return f.answer
}

func (f *fakeClusters) ApplyConfig(
	_ context.Context, access controller.Access, config *unstructured.Unstructured,
) (bool, error) {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	f.access = access
	if f.serves {
		f.applied = append(f.applied, config)
		f.answer.Config = fmt.Sprint("application ", len(f.applied))
	}
	return f.serves, nil
}

func (f *fakeClusters) Opinion(context.Context, controller.Access) (clusterconfig.Status, error) {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	f.opinions++
	return f.opinion, nil
}

func (*fakeClusters) Ask(client.ObjectKey) {}

func (f *fakeClusters) Forget(controlPlane client.ObjectKey) {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	f.forgotten = append(f.forgotten, controlPlane)
}

// fakeMembers is an etcd as far as members are changed in it. It tells the hosted cluster about them.
type fakeMembers struct {
	hosted  *fakeClusters
	members []etcd.Member
	lastID  uint64
	steps   []etcd.Kind
	// refuses is why no step is taken.
	refuses error
	// record is what came with a snapshot.
	record *snapshots.Record
	// recordFails is why that cannot be read.
	recordFails error
}

// Change implements EtcdMembers.
func (f *fakeMembers) Change(
	_ context.Context, _ controller.EtcdAccess, _ []etcd.Member, step controller.MemberStep,
) error {
	if f.refuses != nil {
		return f.refuses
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
	f.tell()
	return nil
}

// Record implements EtcdMembers.
func (f *fakeMembers) Record(context.Context, controller.EtcdAccess) (*snapshots.Record, error) {
	return f.record, f.recordFails
}

func (f *fakeMembers) tell() {
	f.hosted.mutex.Lock()
	defer f.hosted.mutex.Unlock()
	f.hosted.answer.Etcd.Members = slices.Clone(f.members)
}

// storage is the UID of kube-system in a hosted cluster that is up.
const storage = "5f0e3c52-7a3f-4b6e-9f43-0c8f6f1f2a01"

// up lets the hosted cluster answer everything.
func (f *fakeClusters) up() {
	f.says(http.StatusOK, "")
	f.mutex.Lock()
	defer f.mutex.Unlock()
	f.serves = true
	f.opinion = clusterconfig.Status{Outcome: clusterconfig.OutcomeReconciled}
}

// says is what the API server answers from now on; 0 is no answer.
func (f *fakeClusters) says(status int, message string) {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	f.answer = controller.Answer{ProbeResult: workload.ProbeResult{StatusCode: status, Message: message}}
	if f.answer.OK() {
		f.answer.Storage = storage
	}
}

// reconcile runs a pass, and those that it leaves the rest to. None may fail. It reads the control plane again.
func (w *world) reconcile() ctrl.Result {
	w.t.Helper()
	result, err := w.tryReconcile()
	require.NoError(w.t, err)
	return result
}

func (w *world) tryReconcile() (ctrl.Result, error) {
	w.t.Helper()
	for passes := 1; ; passes++ {
		require.Less(w.t, passes, 20, "the status is never written")
		if result, err := w.onePass(); result.RequeueAfter != time.Millisecond {
			return result, err
		}
	}
}

func (w *world) onePass() (ctrl.Result, error) {
	w.t.Helper()
	key := client.ObjectKeyFromObject(w.controlPlane)
	result, err := w.reconciler.Reconcile(w.t.Context(), ctrl.Request{NamespacedName: key})
	read := &controlplanev1.K0smotronControlPlane{}
	if getErr := env.Client.Get(w.t.Context(), key, read); !apierrors.IsNotFound(getErr) {
		require.NoError(w.t, getErr)
		w.controlPlane = read
	}
	return result, err
}

func (w *world) names() desired.Names {
	return desired.Names{Namespace: w.namespace, Cluster: w.cluster.Name}
}

func (w *world) podName() string { return w.names().Deployment() + "-x" }

// get reads a child by name.
func get[T client.Object](w *world, name string, object T) T {
	w.t.Helper()
	key := client.ObjectKey{Namespace: w.namespace, Name: name}
	require.NoError(w.t, env.Client.Get(w.t.Context(), key, object))
	return object
}

func (w *world) secret(suffix string) *corev1.Secret {
	w.t.Helper()
	return get(w, w.cluster.Name+"-"+suffix, &corev1.Secret{})
}

func (w *world) deployment() *appsv1.Deployment {
	w.t.Helper()
	return get(w, w.names().Deployment(), &appsv1.Deployment{})
}

func (w *world) etcdSet() *appsv1.StatefulSet {
	w.t.Helper()
	return get(w, w.names().Etcd(), &appsv1.StatefulSet{})
}

// revision is what the Deployment runs.
func (w *world) revision() *corev1.Secret {
	w.t.Helper()
	return get(w, desired.RevisionName(w.deployment().Spec.Template.Spec), &corev1.Secret{})
}

// giveAddress is the load balancer.
func (w *world) giveAddress() {
	w.t.Helper()
	service := get(w, w.names().Service(), &corev1.Service{})
	env.ChangeStatus(w.t, service, func() {
		service.Status.LoadBalancer.Ingress = []corev1.LoadBalancerIngress{{IP: address}}
	})
}

// runEtcd is the StatefulSet controller and the kubelet: the pod of etcd runs the newest template.
func (w *world) runEtcd(ready int32) {
	w.t.Helper()
	set := w.etcdSet()
	env.ChangeStatus(w.t, set, func() {
		set.Status = appsv1.StatefulSetStatus{
			ObservedGeneration: set.Generation, Replicas: 1, ReadyReplicas: ready, AvailableReplicas: ready,
			UpdatedReplicas: 1, CurrentReplicas: 1, CurrentRevision: "a", UpdateRevision: "a",
		}
	})
}

// runK0s is the Deployment controller and the kubelet after a rollout: one pod runs the newest template.
func (w *world) runK0s(ready int32) {
	w.t.Helper()
	w.runPod(w.podName(), map[int32]corev1.ConditionStatus{0: corev1.ConditionFalse, 1: corev1.ConditionTrue}[ready])
}

// runPod replaces a pod of k0s by one of the newest template.
func (w *world) runPod(name string, ready corev1.ConditionStatus) {
	w.t.Helper()
	template := w.deployment().Spec.Template
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: name, Labels: template.Labels}}
	require.NoError(w.t, client.IgnoreNotFound(
		env.Client.Delete(w.t.Context(), pod.DeepCopy(), client.GracePeriodSeconds(0))))
	pod.Spec = *template.Spec.DeepCopy()
	require.NoError(w.t, env.Client.Create(w.t.Context(), pod))
	pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: ready}}
	require.NoError(w.t, env.Client.Status().Update(w.t.Context(), pod))
}

// available brings the control plane up.
func (w *world) available() *world {
	w.t.Helper()
	w.reconcile()
	w.giveAddress()
	w.reconcile()
	w.runEtcd(1)
	w.runK0s(1)
	w.hosted.up()
	w.reconcile() // is initialised
	w.reconcile() // applies the cluster-wide configuration, and takes the verdict
	w.is(controlplanev1.AvailableCondition, metav1.ConditionTrue)
	return w
}

// is checks a condition and returns it.
func (w *world) is(conditionType string, status metav1.ConditionStatus) metav1.Condition {
	w.t.Helper()
	for _, condition := range w.controlPlane.Status.Conditions {
		if condition.Type == conditionType {
			require.Equal(w.t, status, condition.Status, "%s: %s: %s", conditionType, condition.Reason, condition.Message)
			return condition
		}
	}
	require.Failf(w.t, "condition is missing", "%s of %v", conditionType, w.controlPlane.Status.Conditions)
	return metav1.Condition{}
}

// change updates the spec as a user would.
func (w *world) change(mutate func(*controlplanev1.K0smotronControlPlane)) {
	w.t.Helper()
	env.Change(w.t, w.controlPlane, func() { mutate(w.controlPlane) })
}

// step moves the clock.
func (w *world) step(d time.Duration) { w.clock.Step(d) }

// Start implements source.Source: nothing wakes the controller but what the API server says.
func (*fakeClusters) Start(context.Context, workqueue.TypedRateLimitingInterface[reconcile.Request]) error {
	return nil
}
