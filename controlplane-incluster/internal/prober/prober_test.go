// SPDX-License-Identifier: Apache-2.0

package prober_test

import (
	"crypto/rand"
	"crypto/tls"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/instance"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/prober"
	"github.com/k0smotron/k0smotron/shared/kubeconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/workload"
)

const watchTimeout = 30 * time.Second

var env *testenv.Environment

func TestMain(m *testing.M) {
	os.Exit(testenv.Main(m, testenv.Options{}, func(e *testenv.Environment) { env = e }))
}

// startProber runs a Prober until the test ends, and returns it with the queue that it adds control planes to.
func startProber(t *testing.T) (*prober.Prober, workqueue.TypedRateLimitingInterface[reconcile.Request]) {
	t.Helper()
	queue := workqueue.NewTypedRateLimitingQueue(workqueue.DefaultTypedControllerRateLimiter[reconcile.Request]())
	t.Cleanup(queue.ShutDown)
	probes := prober.New(workload.DirectOptions{}, "k0smotron")
	require.NoError(t, probes.Start(t.Context(), queue))
	return probes, queue
}

func TestProber_DetectsDriftOfOwnedConfigFields(t *testing.T) {
	t.Parallel()
	env.Create(t, testenv.ClusterConfigCRD())
	probes, _ := startProber(t)
	target := prober.Target{
		ControlPlane: client.ObjectKey{Namespace: "zoo", Name: "lion"},
		Kubeconfig:   env.Kubeconfig(),
	}
	apply := func() string {
		t.Helper()
		require.Eventually(t, func() bool {
			hash, err := probes.ApplyConfig(t.Context(), target, testenv.ClusterConfig(map[string]any{"a": "1"}))
			return err == nil && hash != ""
		}, watchTimeout, 100*time.Millisecond)
		return probes.Latest(target).ConfigHash
	}
	probes.Latest(target)
	applied := apply()
	require.NotEmpty(t, applied)
	changed := func() bool { return probes.Latest(target).ConfigHash != applied }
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
	root, err := issuer.Pair(pki.KubernetesCA)
	require.NoError(t, err)
	ca, err := pki.ParseCA(root)
	require.NoError(t, err)
	config, err := kubeconfig.Build(
		issuer,
		ca,
		kubeconfig.Admin{Cluster: "tiger", Server: "https://" + unresponsive.Addr().String()},
	)
	require.NoError(t, err)
	target := prober.Target{ControlPlane: client.ObjectKey{Namespace: "zoo", Name: "tiger"}, Kubeconfig: config}

	probes, _ := startProber(t)
	assertNonBlocking := func() {
		t.Helper()
		before := time.Now()
		assert.Zero(t, probes.Latest(target))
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
	probes, _ := startProber(t)
	hibernated := prober.Target{ControlPlane: client.ObjectKey{Namespace: "zoo", Name: "bear"}}
	running := prober.Target{ControlPlane: hibernated.ControlPlane, Kubeconfig: env.Kubeconfig()}
	healthy := func() bool { result := probes.Latest(running); return result.OK() && !result.Pending }
	require.Eventually(t, healthy, watchTimeout, 10*time.Millisecond)
	withoutKubeconfig := prober.Target{ControlPlane: hibernated.ControlPlane, Routes: []string{"pod"}}
	assert.True(t, probes.Latest(withoutKubeconfig).OK(), "a deleted kubeconfig Secret must not reset the result")
	probes.Latest(hibernated)
	first := probes.Latest(running)
	assert.True(t, first.Pending)
	assert.False(t, first.OK())
	require.Eventually(t, healthy, watchTimeout, 10*time.Millisecond)
}

func TestProber_SendsNoRequestToOtherControlPlane(t *testing.T) {
	t.Parallel()
	issuer := pki.Issuer{Clock: clock.RealClock{}, Random: rand.Reader}
	root, err := issuer.Pair(pki.KubernetesCA)
	require.NoError(t, err)
	ca, err := pki.ParseCA(root)
	require.NoError(t, err)
	pair, err := issuer.Issue(ca, pki.EtcdServer("127.0.0.1", instance.PodSAN("original")))
	require.NoError(t, err)
	serving, err := tls.X509KeyPair(pair.Cert, pair.Key)
	require.NoError(t, err)
	var received atomic.Int32
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		received.Add(1)
		_, _ = w.Write([]byte("{}"))
	}))
	server.TLS = &tls.Config{Certificates: []tls.Certificate{serving}}
	server.StartTLS()
	t.Cleanup(server.Close)
	config, err := kubeconfig.Build(issuer, ca, kubeconfig.Admin{Cluster: "tiger", Server: "https://tiger-api.invalid"})
	require.NoError(t, err)

	probes, _ := startProber(t)
	target := prober.Target{Kubeconfig: config, Server: server.URL, Pods: []string{"copy"}}
	require.Eventually(t, func() bool { return probes.Latest(target).Conflict() }, watchTimeout, 10*time.Millisecond)
	_, err = probes.ApplyConfig(t.Context(), target, testenv.ClusterConfig(nil))
	require.ErrorContains(t, err, workload.OtherControlPlane)
	assert.Zero(t, received.Load())

	target.Pods = []string{"original"}
	require.Eventually(t, func() bool { return probes.Latest(target).OK() }, watchTimeout, 10*time.Millisecond)
}
