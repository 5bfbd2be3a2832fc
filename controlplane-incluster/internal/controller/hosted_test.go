// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"crypto/rand"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/controller"
	"github.com/k0smotron/k0smotron/shared/kubeconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/workload"
)

// startClusters asks hosted clusters until the test ends. The queue has the control planes that were woken.
func startClusters(t *testing.T) (*controller.Clusters, workqueue.TypedRateLimitingInterface[reconcile.Request]) {
	t.Helper()
	queue := workqueue.NewTypedRateLimitingQueue(workqueue.DefaultTypedControllerRateLimiter[reconcile.Request]())
	t.Cleanup(queue.ShutDown)
	clusters := controller.NewClusters(workload.DirectOptions{}, fieldOwner)
	require.NoError(t, clusters.Start(t.Context(), queue))
	return clusters, queue
}

// TestConfigIsWatched: of the cluster-wide configuration it is seen when somebody changes or deletes what we have applied, and
// not what others set beside it.
func TestConfigIsWatched(t *testing.T) {
	t.Parallel()
	env.Create(t, testenv.ClusterConfigCRD())
	clusters, _ := startClusters(t)
	access := controller.Access{
		ControlPlane: client.ObjectKey{Namespace: "zoo", Name: "lion"},
		Kubeconfig:   env.Kubeconfig(),
	}
	apply := func() string {
		t.Helper()
		require.Eventually(t, func() bool {
			served, err := clusters.ApplyConfig(t.Context(), access, testenv.ClusterConfig(map[string]any{"a": "1"}))
			return err == nil && served
		}, soon, 100*time.Millisecond)
		return clusters.Answer(access).Config
	}
	clusters.Answer(access)
	applied := apply()
	require.NotEmpty(t, applied)
	changed := func() bool { return clusters.Answer(access).Config != applied }
	askAtOnce := func() { access.Paths = append(access.Paths, "another pod") }
	set := func(key, value string) {
		t.Helper()
		live := testenv.ClusterConfig(nil)
		env.Change(t, live, func() { require.NoError(t, unstructured.SetNestedField(live.Object, value, "spec", key)) })
	}

	set("b", "of somebody else")
	askAtOnce()
	require.Never(t, changed, time.Second, 10*time.Millisecond)
	set("a", "2")
	askAtOnce()
	require.Eventually(t, changed, soon, 10*time.Millisecond)
	applied = apply()
	require.NoError(t, env.Client.Delete(t.Context(), testenv.ClusterConfig(nil)))
	askAtOnce()
	require.Eventually(t, changed, soon, 10*time.Millisecond)
}

// TestSilenceHoldsUpNobody: what is known of a cluster is there at once, while its API server leaves a question unanswered.
func TestSilenceHoldsUpNobody(t *testing.T) {
	t.Parallel()
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = silent.Close() })
	issuer := pki.Issuer{Clock: clock.RealClock{}, Random: rand.Reader}
	ca, err := pki.ParseCA(newPair(t, pki.KubernetesCA, time.Now()))
	require.NoError(t, err)
	config, err := kubeconfig.Build(
		issuer,
		ca,
		kubeconfig.Admin{Cluster: "tiger", Server: "https://" + silent.Addr().String()},
	)
	require.NoError(t, err)
	access := controller.Access{ControlPlane: client.ObjectKey{Namespace: "zoo", Name: "tiger"}, Kubeconfig: config}

	clusters, _ := startClusters(t)
	ask := func() {
		t.Helper()
		before := time.Now()
		assert.Zero(t, clusters.Answer(access))
		assert.Less(t, time.Since(before), time.Second)
	}
	ask()
	question, err := silent.Accept()
	require.NoError(t, err)
	t.Cleanup(func() { _ = question.Close() })
	ask()
}

// TestAnswersEndWithTheirPods: what an API server said before all pods went says nothing about the next one.
func TestAnswersEndWithTheirPods(t *testing.T) {
	t.Parallel()
	clusters, _ := startClusters(t)
	asleep := controller.Access{ControlPlane: client.ObjectKey{Namespace: "zoo", Name: "bear"}}
	awake := controller.Access{ControlPlane: asleep.ControlPlane, Kubeconfig: env.Kubeconfig()}
	answers := func() bool { answer := clusters.Answer(awake); return answer.OK() && !answer.Awaited }
	require.Eventually(t, answers, soon, 10*time.Millisecond)
	keyless := controller.Access{ControlPlane: asleep.ControlPlane, Paths: []string{"pod"}}
	assert.True(t, clusters.Answer(keyless).OK(), "the Secret with the kubeconfig is deleted")
	clusters.Answer(asleep)
	first := clusters.Answer(awake)
	assert.True(t, first.Awaited)
	assert.False(t, first.OK())
	require.Eventually(t, answers, soon, 10*time.Millisecond)
}
