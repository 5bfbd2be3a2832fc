// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/utils/clock"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/controllers/clustercache"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/testenv/double"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/events"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

const waitTimeout = 60 * time.Second

// requests records the manager's requests to the management cluster.
type requests struct {
	mutex sync.Mutex
	lines []string
}

// counted returns a transport that records requests, except for watches and discovery, which do not scale with control
// planes.
func (r *requests) counted(next http.RoundTripper) http.RoundTripper {
	return roundTripper(func(request *http.Request) (*http.Response, error) {
		query := request.URL.Query()
		informer := query.Get("watch") != "" || query.Get("resourceVersion") == "0" || query.Has("sendInitialEvents") ||
			query.Has("limit")
		if strings.Contains(request.URL.Path, "/namespaces/") && !informer {
			r.mutex.Lock()
			r.lines = append(r.lines, request.Method+" "+request.URL.Path)
			r.mutex.Unlock()
		}
		return next.RoundTrip(request)
	})
}

func (r *requests) take() []string {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	lines := r.lines
	r.lines = nil
	return lines
}

func writes(lines []string) []string {
	return slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return strings.HasPrefix(line, "GET ") })
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(request *http.Request) (*http.Response, error) { return f(request) }

// noConnections is a no-op, because the in-memory workload cluster cannot be watched.
type noConnections struct{}

func (noConnections) Source(handler.MapFunc) source.Source {
	return source.Func(func(context.Context, workqueue.TypedRateLimitingInterface[reconcile.Request]) error { return nil })
}

func (noConnections) Watch(context.Context, client.ObjectKey, clustercache.Watcher) error { return nil }

// start runs the controller in a manager with a cache, watches, the released RBAC role and the real clock.
func (f *fixture) start() *requests {
	f.t.Helper()
	counter := &requests{}
	config := env.WithRole(f.t, testenv.Role(f.t, managerRole)).Config
	config.Wrap(counter.counted)
	mgr := f.manager(config)
	f.double = double.New(double.Options{
		Management: env.Client, Workload: f.workload, Cluster: client.ObjectKeyFromObject(f.cluster),
		Clock: clock.RealClock{},
	})
	reconciler := newReconciler(mgr.GetClient(), mgr.GetAPIReader(), f.clock, fakeWorkloads{f})
	reconciler.Clock, reconciler.Issuer.Clock = clock.RealClock{}, clock.RealClock{}
	reconciler.Events = events.NewRecorder(mgr.GetClient(), fieldOwner)
	reconciler.Applier = apply.New(mgr.GetClient(), fieldOwner)
	require.NoError(f.t,
		reconciler.SetupWithManager(mgr, noConnections{}, controller.Options{SkipNameValidation: new(true)}))
	go func() { assert.NoError(f.t, mgr.Start(f.t.Context())) }()
	f.double.Start(f.t, 100*time.Millisecond)
	return counter
}

func (f *fixture) manager(config *rest.Config) ctrl.Manager {
	f.t.Helper()
	ofCluster, err := labels.Parse(clusterv1.ClusterNameLabel)
	require.NoError(f.t, err)
	mgr, err := ctrl.NewManager(config, ctrl.Options{
		Scheme: env.Scheme, Metrics: metricsserver.Options{BindAddress: "0"},
		Cache: cache.Options{
			DefaultNamespaces: map[string]cache.Config{f.namespace: {}},
			ByObject:          map[client.Object]cache.ByObject{&corev1.Secret{}: {Label: ofCluster}},
			DefaultTransform:  cache.TransformStripManagedFields(),
		},
		Client: client.Options{Cache: &client.CacheOptions{Unstructured: true}},
	})
	require.NoError(f.t, err)
	return mgr
}

func (f *fixture) waitForCondition(conditionType string, status metav1.ConditionStatus) {
	f.t.Helper()
	if !assert.Eventually(f.t, func() bool {
		env.Get(f.t, f.controlPlane)
		f.simulateCore()
		return meta.IsStatusConditionPresentAndEqual(f.controlPlane.Status.Conditions, conditionType, status)
	}, waitTimeout, 50*time.Millisecond) {
		require.FailNow(f.t, "timed out waiting", "%s=%s; conditions: %s", conditionType, status, f.conditions())
	}
}

func TestManager_ReactsToWatchEvents(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	counter := f.start()
	f.waitForCondition(controlplanev1.AvailableCondition, metav1.ConditionTrue)
	f.waitForCondition(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionUnknown)
	lines := counter.take()
	t.Logf("%d requests up to Available, %d of them writes\n%s", len(lines), len(writes(lines)), strings.Join(lines, "\n"))
	isEvent := func(line string) bool { return strings.HasSuffix(line, "/events") }
	assert.LessOrEqual(t, len(slices.DeleteFunc(writes(lines), isEvent)), 42)
	f.assertNoIdleRequests(counter)

	ca := get(f, pki.KubernetesCA.SecretName(f.cluster.Name), &corev1.Secret{})
	require.NoError(t, env.Client.Delete(t.Context(), ca.DeepCopy()))
	require.Eventually(t, func() bool { return !f.gone(ca.DeepCopy()) }, waitTimeout, 50*time.Millisecond)
	assert.Equal(t, ca.Data, get(f, ca.Name, &corev1.Secret{}).Data)

	worker := testenv.Machine(f.namespace, "worker")
	env.Create(t, worker)
	f.deleteCluster()
	f.waitForCondition(controlplanev1.DeletingCondition, metav1.ConditionTrue)
	require.NoError(t, env.Client.Delete(t.Context(), worker))
	require.Eventually(t, func() bool { return f.gone(f.controlPlane.DeepCopy()) }, waitTimeout, 50*time.Millisecond)
}

// assertNoIdleRequests verifies that an idle manager sends no requests to the management cluster.
func (f *fixture) assertNoIdleRequests(counter *requests) {
	f.t.Helper()
	before := f.versions()
	require.Eventually(f.t, func() bool {
		now := f.versions()
		same := equalMaps(before, now)
		before = now
		return same
	}, waitTimeout, 3*time.Second)
	counter.take()
	time.Sleep(12 * time.Second) // Long enough to include a lease check.
	assert.Empty(f.t, counter.take())
	assert.Equal(f.t, before, f.versions())
	env.Get(f.t, f.controlPlane)
	assert.Empty(f.t, records.ControlPlane.Get(f.controlPlane).NextMachine)
}
