// SPDX-License-Identifier: Apache-2.0

package workload_test

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/workqueue"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/controllers/clustercache"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/manager"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/workload"
)

var env *testenv.Environment

func TestMain(m *testing.M) {
	os.Exit(testenv.Main(m, testenv.Options{}, func(e *testenv.Environment) { env = e }))
}

// fakeController counts the watches that are added to it.
type fakeController struct{ sources int }

func (w *fakeController) Watch(source.Source) error {
	w.sources++
	return nil
}

func nodeWatcher(w *fakeController) clustercache.Watcher {
	return clustercache.NewWatcher(clustercache.WatcherOptions{
		Name: "nodes", Watcher: w, Kind: &corev1.Node{}, EventHandler: &handler.EnqueueRequestForObject{},
	})
}

func TestDirectClient(t *testing.T) {
	t.Parallel()
	testenv.RequireAPIServer(t)
	direct, err := workload.NewDirect(env.Kubeconfig(), workload.DirectOptions{Scheme: env.Scheme})
	require.NoError(t, err)
	result := direct.Probe(t.Context(), "/readyz")
	assert.True(t, result.OK(), result.Message)
	c, err := direct.Client()
	require.NoError(t, err)
	config := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: env.Namespace(t), Name: "c"}}
	require.NoError(t, c.Create(t.Context(), config))
	require.NoError(t, c.Get(t.Context(), client.ObjectKeyFromObject(config), config))
	direct.Close()
}

func TestCache_ConnectsLimitsAndDisconnects(t *testing.T) {
	t.Parallel()
	ns := env.Namespace(t)
	options := manager.NewOptions()
	options.HealthAddress, options.DiagnosticsAddress, options.InsecureDiagnostics = "0", "0", true
	mgr, err := manager.New(env.Config, manager.Provider{Name: "test", Scheme: env.Scheme}, options)
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	clusters, err := workload.SetupCache(mgr, workload.CacheOptions{UserAgent: "test", QPS: 20, Burst: 30})
	require.NoError(t, err)
	key := client.ObjectKey{Namespace: ns, Name: testenv.ClusterName}
	_, clientErr := clusters.Client(ctx, key)
	_, liveErr := clusters.Live(ctx, key)
	for _, err := range []error{clientErr, liveErr, clusters.Watch(ctx, key, nodeWatcher(&fakeController{}))} {
		var wait *conditions.WaitError
		require.ErrorAs(t, err, &wait)
		assert.Equal(t, workload.NotConnected, wait.Reason)
	}
	queue := workqueue.NewTypedRateLimitingQueue(workqueue.DefaultTypedControllerRateLimiter[ctrl.Request]())
	defer queue.ShutDown()
	require.NoError(t, clusters.Source(func(context.Context, client.Object) []ctrl.Request {
		return []ctrl.Request{{NamespacedName: key}}
	}).Start(ctx, queue))
	done := make(chan error, 1)
	go func() { done <- mgr.Start(ctrl.LoggerInto(ctx, mgr.GetLogger())) }()
	t.Cleanup(func() {
		cancel()
		assert.NoError(t, <-done)
	})
	env.Create(
		t,
		testenv.Secret(
			ns,
			contract.KubeconfigName(testenv.ClusterName),
			map[string]string{"value": string(env.Kubeconfig())},
		),
		testenv.Cluster(ns, testenv.Initialized("127.0.0.1", 1)),
	)

	var connected client.Client
	require.Eventually(t, func() bool {
		connected, err = clusters.Client(t.Context(), key)
		return err == nil && queue.Len() == 1
	}, 60*time.Second, 100*time.Millisecond)
	require.NoError(t, connected.List(t.Context(), &clusterv1.ClusterList{}), "the client should use the manager's scheme")
	live, err := clusters.Live(t.Context(), key)
	require.NoError(t, err)
	require.NoError(t, live.List(t.Context(), &corev1.NodeList{}))
	w := &fakeController{}
	for range 2 {
		require.NoError(t, clusters.Watch(t.Context(), key, nodeWatcher(w)))
	}
	assert.Equal(t, 1, w.sources, "an existing watch should not be added again")

	isConnected := func() bool {
		_, err := clusters.Client(ctx, key)
		return err == nil
	}
	isDisconnected := func() bool { return !isConnected() }
	require.NoError(t, connected.List(ctx, &corev1.NodeList{}))
	for i := range 34 {
		env.Create(t, &corev1.Node{
			ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint("large-", i)},
			Spec:       corev1.NodeSpec{ProviderID: strings.Repeat("x", 1<<20)},
		})
	}
	require.Eventually(t, isDisconnected, time.Minute, 100*time.Millisecond, "the informer exceeds its limit")
	require.Eventually(t, isConnected, time.Minute, 100*time.Millisecond)
	require.NoError(t, clusters.Watch(ctx, key, nodeWatcher(w)))
	assert.Equal(t, 2, w.sources, "watches are added again after a reconnect")

	require.NoError(t, env.Client.Delete(ctx, testenv.Cluster(ns)))
	require.Eventually(t, isDisconnected, time.Minute, 100*time.Millisecond)
}
