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

// startProber runs a Prober until the test ends, and returns it with the queue that it adds control planes to.
func startProber(t *testing.T) (*controller.Prober, workqueue.TypedRateLimitingInterface[reconcile.Request]) {
	t.Helper()
	queue := workqueue.NewTypedRateLimitingQueue(workqueue.DefaultTypedControllerRateLimiter[reconcile.Request]())
	t.Cleanup(queue.ShutDown)
	prober := controller.NewProber(workload.DirectOptions{}, fieldOwner)
	require.NoError(t, prober.Start(t.Context(), queue))
	return prober, queue
}

func TestProber_DetectsDriftOfOwnedConfigFields(t *testing.T) {
	t.Parallel()
	env.Create(t, testenv.ClusterConfigCRD())
	prober, _ := startProber(t)
	target := controller.ProbeTarget{
		ControlPlane: client.ObjectKey{Namespace: "zoo", Name: "lion"},
		Kubeconfig:   env.Kubeconfig(),
	}
	apply := func() string {
		t.Helper()
		require.Eventually(t, func() bool {
			hash, err := prober.ApplyConfig(t.Context(), target, testenv.ClusterConfig(map[string]any{"a": "1"}))
			return err == nil && hash != ""
		}, watchTimeout, 100*time.Millisecond)
		return prober.Latest(target).ConfigHash
	}
	prober.Latest(target)
	applied := apply()
	require.NotEmpty(t, applied)
	changed := func() bool { return prober.Latest(target).ConfigHash != applied }
	triggerProbe := func() { target.Routes = append(target.Routes, "another pod") }
	set := func(key, value string) {
		t.Helper()
		live := testenv.ClusterConfig(nil)
		env.Change(t, live, func() { require.NoError(t, unstructured.SetNestedField(live.Object, value, "spec", key)) })
	}

	set("b", "changed by the user")
	triggerProbe()
	require.Never(t, changed, time.Second, 10*time.Millisecond)
	set("a", "2")
	triggerProbe()
	require.Eventually(t, changed, watchTimeout, 10*time.Millisecond)
	applied = apply()
	require.NoError(t, env.Client.Delete(t.Context(), testenv.ClusterConfig(nil)))
	triggerProbe()
	require.Eventually(t, changed, watchTimeout, 10*time.Millisecond)
}

func TestProber_LatestDoesNotBlock(t *testing.T) {
	t.Parallel()
	unresponsive, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = unresponsive.Close() })
	issuer := pki.Issuer{Clock: clock.RealClock{}, Random: rand.Reader}
	ca, err := pki.ParseCA(newPair(t, pki.KubernetesCA, time.Now()))
	require.NoError(t, err)
	config, err := kubeconfig.Build(
		issuer,
		ca,
		kubeconfig.Admin{Cluster: "tiger", Server: "https://" + unresponsive.Addr().String()},
	)
	require.NoError(t, err)
	target := controller.ProbeTarget{ControlPlane: client.ObjectKey{Namespace: "zoo", Name: "tiger"}, Kubeconfig: config}

	prober, _ := startProber(t)
	assertNonBlocking := func() {
		t.Helper()
		before := time.Now()
		assert.Zero(t, prober.Latest(target))
		assert.Less(t, time.Since(before), time.Second)
	}
	assertNonBlocking()
	connection, err := unresponsive.Accept()
	require.NoError(t, err)
	t.Cleanup(func() { _ = connection.Close() })
	assertNonBlocking()
}

func TestProber_DiscardsResultWhenNoPodIsReady(t *testing.T) {
	t.Parallel()
	testenv.RequireAPIServer(t)
	prober, _ := startProber(t)
	hibernated := controller.ProbeTarget{ControlPlane: client.ObjectKey{Namespace: "zoo", Name: "bear"}}
	running := controller.ProbeTarget{ControlPlane: hibernated.ControlPlane, Kubeconfig: env.Kubeconfig()}
	healthy := func() bool { result := prober.Latest(running); return result.OK() && !result.Pending }
	require.Eventually(t, healthy, watchTimeout, 10*time.Millisecond)
	withoutKubeconfig := controller.ProbeTarget{ControlPlane: hibernated.ControlPlane, Routes: []string{"pod"}}
	assert.True(t, prober.Latest(withoutKubeconfig).OK(), "a deleted kubeconfig Secret must not reset the result")
	prober.Latest(hibernated)
	first := prober.Latest(running)
	assert.True(t, first.Pending)
	assert.False(t, first.OK())
	require.Eventually(t, healthy, watchTimeout, 10*time.Millisecond)
}
