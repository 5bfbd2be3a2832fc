// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/rest"
	"k8s.io/utils/clock"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrlcontroller "sigs.k8s.io/controller-runtime/pkg/controller"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/controller"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// requests records a manager's API requests.
type requests struct {
	mutex sync.Mutex
	reads []string
	write []string
}

// counted returns a transport that records requests. It ignores informers and discovery, which are shared by all clusters.
func (r *requests) counted(next http.RoundTripper) http.RoundTripper {
	return roundTripper(func(request *http.Request) (*http.Response, error) {
		line := request.Method + " " + request.URL.Path
		informer := request.URL.Query().Get("watch") != "" || request.URL.Query().Get("resourceVersion") == "0" ||
			request.URL.Query().Has("sendInitialEvents") || request.URL.Query().Has("limit")
		discovery := !strings.Contains(request.URL.Path, "/namespaces/")
		if !informer && !discovery {
			r.mutex.Lock()
			if request.Method == http.MethodGet {
				r.reads = append(r.reads, line)
			} else {
				r.write = append(r.write, line)
			}
			r.mutex.Unlock()
		}
		return next.RoundTrip(request)
	})
}

func (r *requests) take() (reads, writes []string) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	reads, writes = r.reads, r.write
	r.reads, r.write = nil, nil
	return reads, writes
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(request *http.Request) (*http.Response, error) { return f(request) }

// start runs the controller in a manager that is restricted to the namespace and resyncs its cache every second.
func (f *fixture) start(changes ...func(*controller.Reconciler)) *requests {
	f.t.Helper()
	counter := &requests{}
	config := rest.CopyConfig(env.Config)
	config.Wrap(counter.counted)
	withRole, err := labels.Parse(contract.RoleLabel)
	require.NoError(f.t, err)
	ofCluster, err := labels.Parse(clusterv1.ClusterNameLabel)
	require.NoError(f.t, err)
	mgr, err := ctrl.NewManager(config, ctrl.Options{
		Scheme: env.Scheme, Metrics: metricsserver.Options{BindAddress: "0"},
		Cache: cache.Options{
			DefaultNamespaces: map[string]cache.Config{f.namespace: {}},
			ByObject: map[client.Object]cache.ByObject{
				&corev1.Pod{}: {Label: withRole}, &corev1.PersistentVolumeClaim{}: {Label: withRole},
				&corev1.Secret{}: {Label: ofCluster},
			},
			DefaultTransform: cache.TransformStripManagedFields(),
			SyncPeriod:       new(time.Second),
		},
		Client: client.Options{Cache: &client.CacheOptions{Unstructured: true}},
	})
	require.NoError(f.t, err)
	reconciler := newReconciler(mgr.GetClient(), f.clock, f.workload)
	reconciler.Live, reconciler.Clock = mgr.GetAPIReader(), clock.RealClock{}
	reconciler.Namespace = f.namespace
	reconciler.Issuer.Clock = clock.RealClock{}
	reconciler.Applier = apply.New(mgr.GetClient(), fieldOwner)
	for _, change := range changes {
		change(reconciler)
	}
	require.NoError(
		f.t,
		reconciler.SetupWithManager(mgr, f.workload, ctrlcontroller.Options{SkipNameValidation: new(true)}),
	)
	go func() { assert.NoError(f.t, mgr.Start(f.t.Context())) }()
	return counter
}

func (f *fixture) waitForCondition(conditionType string, status metav1.ConditionStatus, within time.Duration) {
	f.t.Helper()
	require.Eventually(f.t, func() bool {
		env.Get(f.t, f.controlPlane)
		for _, c := range f.controlPlane.Status.Conditions {
			if c.Type == conditionType {
				return c.Status == status
			}
		}
		return false
	}, within, 20*time.Millisecond, "%s does not become %s: %v", conditionType, status, f.controlPlane.Status.Conditions)
}

func (f *fixture) waitForObject(name string, object client.Object) {
	f.t.Helper()
	require.Eventually(f.t, func() bool {
		return env.Client.Get(f.t.Context(), client.ObjectKey{Namespace: f.namespace, Name: name}, object) == nil
	}, 20*time.Second, 20*time.Millisecond, "%T %s does not appear", object, name)
}

// bringUp simulates the load balancer and the pods until the control plane is available.
func (f *fixture) bringUp() {
	f.t.Helper()
	f.waitForObject(f.names().Etcd(), &appsv1.StatefulSet{})
	f.waitForObject(f.names().Service(), &corev1.Service{})
	f.assignAddress()
	f.waitForObject(f.names().Deployment(), &appsv1.Deployment{})
	f.workload.up()
	f.runEtcd(1)
	f.runK0s(1)
	f.waitForCondition(controlplanev1.AvailableCondition, metav1.ConditionTrue, 20*time.Second)
	f.waitForCondition(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionTrue, 20*time.Second)
}

func TestManager_StaysWithinRequestBudget(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	counter := f.start()
	f.bringUp()

	reads, writes := counter.take()
	t.Logf("%d reads, %d writes up to Available\n%s\n%s", len(reads), len(writes),
		strings.Join(reads, "\n"), strings.Join(writes, "\n"))
	assert.LessOrEqual(t, len(reads), 30+childCount, "each new child costs one ownership check")
	assert.LessOrEqual(t, len(writes), 30)

	time.Sleep(2 * time.Second) // Let pending reconciles finish.
	counter.take()
	before := f.versions()
	time.Sleep(5 * time.Second)
	reads, writes = counter.take()
	assert.Empty(t, reads, "an idle control plane must not cause reads")
	assert.Empty(t, writes, "an idle control plane must not cause writes")
	assert.Equal(t, before, f.versions())
}

// reconcileCounter is a clock that counts reconciles, each of which reads it once.
type reconcileCounter struct {
	clock.RealClock

	reconciles atomic.Int64
}

func (c *reconcileCounter) Now() time.Time {
	c.reconciles.Add(1)
	return c.RealClock.Now()
}

func TestManager_IgnoresCacheResyncs(t *testing.T) {
	t.Parallel()
	const period = 4 * time.Second
	f, counter := newFixture(t), &reconcileCounter{}
	f.start(func(r *controller.Reconciler) { r.Clock, r.SyncPeriod = counter, period })
	f.bringUp()
	time.Sleep(period) // Let pending reconciles finish.

	counter.reconciles.Store(0)
	start := time.Now()
	require.Eventually(t, func() bool { return counter.reconciles.Load() >= 4 }, time.Minute, 20*time.Millisecond)
	assert.Greater(t, time.Since(start), period, "reconciles must be at least half a period apart")
}

func TestWatches_TriggerReconcile(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.start()
	f.bringUp()

	f.runK0s(0)
	f.waitForCondition(controlplanev1.AvailableCondition, metav1.ConditionFalse, 15*time.Second)
	f.runK0s(1)
	f.waitForCondition(controlplanev1.AvailableCondition, metav1.ConditionTrue, 15*time.Second)

	// A deleted Secret is recreated.
	ca := f.secret("ca")
	require.NoError(t, env.Client.Delete(t.Context(), ca))
	f.waitForObject(ca.Name, &corev1.Secret{})

	pause := func(paused bool) {
		env.Change(t, f.cluster, func() { f.cluster.Spec.Paused = new(paused) })
	}
	pause(true)
	f.waitForCondition(controlplanev1.PausedCondition, metav1.ConditionTrue, 15*time.Second)
	pause(false)
	f.waitForCondition(controlplanev1.PausedCondition, metav1.ConditionFalse, 15*time.Second)

	// The deletion continues when the last Machine is gone.
	machine := testenv.Machine(f.namespace, "worker")
	env.Create(t, machine)
	time.Sleep(time.Second) // Let the Machine reach the cache.
	f.deleteCluster()
	f.waitForCondition(controlplanev1.DeletingCondition, metav1.ConditionTrue, 15*time.Second)
	require.NoError(t, env.Client.Delete(t.Context(), machine))
	require.Eventually(t, func() bool {
		err := env.Client.Get(
			t.Context(),
			client.ObjectKeyFromObject(f.controlPlane),
			&controlplanev1.K0smotronControlPlane{},
		)
		return client.IgnoreNotFound(err) == nil && err != nil
	}, 15*time.Second, 20*time.Millisecond)
}

func TestWatches_NodeTriggersReconcile(t *testing.T) {
	t.Parallel()
	f := newFixture(t, func(c *controlplanev1.K0smotronControlPlane) {
		c.Spec.Service.Type = controlplanev1.ServiceTypeNodePort
	})
	node := f.node("events-node", "10.99.0.1", corev1.ConditionFalse)
	f.start()
	f.waitForCondition(controlplanev1.EndpointReadyCondition, metav1.ConditionFalse, 15*time.Second)
	f.setReady(node, corev1.ConditionTrue)
	f.waitForCondition(controlplanev1.EndpointReadyCondition, metav1.ConditionTrue, 15*time.Second)
}
