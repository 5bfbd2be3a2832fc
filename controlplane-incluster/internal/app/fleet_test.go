// SPDX-License-Identifier: Apache-2.0

package app_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/app"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/controller"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/testenv/host"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/testenv/k0scluster"
	"github.com/k0smotron/k0smotron/shared/testenv/program"
)

const (
	// fleetSize is the number of Clusters. The environment variable FLEET_SIZE overrides it.
	fleetSize = 500
	// unresponsiveClusters is the number of additional Clusters whose endpoint accepts connections but never responds.
	unresponsiveClusters = 20
	// createInterval is the time between the creation of two Clusters.
	createInterval = 2 * time.Second
	// idlePeriod is longer than the probe interval.
	idlePeriod = 30 * time.Second
	// syncInterval is the polling interval of the simulated pods. It is jittered to avoid coinciding with createInterval.
	syncInterval = 2 * time.Second
)

// BenchmarkFleet brings up 500 hosted control planes and then leaves them idle. Another 20 have an unresponsive endpoint
// and must not slow down the others. Run it on an otherwise idle machine.
//
// It runs the manager binary with its defaults and webhooks, without leader election, against envtest. Package host
// simulates the pods, and an in-memory k0s cluster serves each endpoint. createInterval leaves two cores about half
// idle. At one Cluster per second, reconciles would mostly wait for the CPU.
//
// See [program.Program.Measure] for the metrics.
func BenchmarkFleet(b *testing.B) {
	size := program.FleetSize(b, fleetSize)
	provider, err := app.Provider()
	require.NoError(b, err)
	manager := program.New(b, env, provider, "--pod-image=example.org/manager:v1")
	manager.Start(b, "../..")
	for b.Loop() {
		manager.Measure(b, &fleet{size: size, client: env.CachedClient(b)}, program.Limits{
			Controller: controller.Kind, P99: 100,
			Unit: "cluster", Units: size + unresponsiveClusters,
			Writes: 25,
			Memory: 100 + 0.1*float64(size), Round: idlePeriod,
		})
	}
}

// fleet simulates the manager's environment.
type fleet struct {
	size int
	// client is used by the simulation. It reads from a cache to minimize the load on the API server.
	client                client.Client
	healthy, unresponsive []client.ObjectKey
	// servers maps each cluster to its *k0scluster.Server.
	servers sync.Map
	// labels are added to new control planes.
	labels map[string]string
}

// Create creates the control planes one at a time, starting with the unresponsive ones.
func (f *fleet) Create(b *testing.B) {
	b.Helper()
	for range unresponsiveClusters {
		f.unresponsive = append(f.unresponsive, f.add(b, serveNothing))
		time.Sleep(createInterval)
	}
	for range f.size {
		f.healthy = append(f.healthy, f.add(b, f.serveAPI))
		time.Sleep(createInterval)
	}
}

// add creates a control plane for the port that listen returns, and simulates its pods.
func (f *fleet) add(t testing.TB, listen func(t testing.TB, cluster client.ObjectKey) int32) client.ObjectKey {
	t.Helper()
	key := client.ObjectKey{Namespace: env.Namespace(t), Name: testenv.ClusterName}
	port := listen(t, key)
	createCluster(t, key.Namespace, func(c *controlplanev1.K0smotronControlPlane) {
		c.Spec.Service.Type, c.Spec.Service.APIPort = controlplanev1.ServiceTypeLoadBalancer, port
		maps.Copy(c.Labels, f.labels)
	})
	pods := host.Host{
		Client: f.client, Names: desired.Names{Namespace: key.Namespace, Cluster: key.Name}, Address: "127.0.0.1",
	}
	// Stop polling once the control plane is up, to leave the CPU to the manager.
	seen := &controlplanev1.K0smotronControlPlane{}
	testenv.RunPeriodically(t, wait.Jitter(syncInterval, 0.5), func(ctx context.Context) error {
		if meta.IsStatusConditionTrue(seen.Status.Conditions, controlplanev1.ConfigurationAppliedCondition) {
			return nil
		}
		return errors.Join(f.client.Get(ctx, key, seen), pods.Sync(ctx))
	})
	return key
}

// serveAPI starts the API server of a workload cluster.
func (f *fleet) serveAPI(t testing.TB, cluster client.ObjectKey) int32 {
	t.Helper()
	workload := interceptor.NewClient(k0scluster.InMemory(), interceptor.Funcs{Get: withLeases})
	front := k0scluster.Serve(t, k0scluster.Options{Management: f.client, Cluster: cluster, Workload: workload})
	front.Open(true)
	f.servers.Store(cluster, front)
	return front.Endpoint().Port
}

// withLeases returns freshly renewed leases for the scheduler and the controller manager.
func withLeases(
	ctx context.Context, c client.WithWatch, key client.ObjectKey, object client.Object, options ...client.GetOption,
) error {
	lease, ok := object.(*unstructured.Unstructured)
	if !ok || lease.GetKind() != "Lease" {
		return c.Get(ctx, key, object, options...)
	}
	lease.SetName(key.Name)
	lease.Object["spec"] = map[string]any{"holderIdentity": "k0s", "renewTime": time.Now().Format(metav1.RFC3339Micro)}
	return nil
}

// serveNothing accepts connections and never responds.
func serveNothing(t testing.TB, _ client.ObjectKey) int32 {
	t.Helper()
	listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, listener.Close()) })
	return int32(netip.MustParseAddrPort(listener.Addr().String()).Port())
}

// Missing describes the first control plane that has not reached its expected state, or returns "".
func (f *fleet) Missing(b *testing.B) string {
	b.Helper()
	for _, key := range f.healthy {
		if missing := f.mismatch(b, key, controlplanev1.AvailableCondition, metav1.ConditionTrue); missing != "" {
			return missing
		}
		if missing := f.mismatch(b, key, controlplanev1.ConfigurationAppliedCondition, metav1.ConditionTrue); missing != "" {
			return missing
		}
	}
	for _, key := range f.unresponsive {
		if missing := f.mismatch(b, key, controlplanev1.InitializedCondition, metav1.ConditionFalse); missing != "" {
			return missing
		}
	}
	return ""
}

// mismatch describes a control plane whose condition does not have the expected status, or returns "".
func (f *fleet) mismatch(t testing.TB, key client.ObjectKey, condition string, want metav1.ConditionStatus) string {
	t.Helper()
	controlPlane := &controlplanev1.K0smotronControlPlane{}
	err := f.client.Get(t.Context(), key, controlPlane)
	if err == nil && meta.IsStatusConditionPresentAndEqual(controlPlane.Status.Conditions, condition, want) {
		return ""
	}
	return fmt.Sprintf("%s: %v", key, controlPlane.Status.Conditions)
}

// Touch modifies every Cluster to trigger a reconcile of its control plane.
func (f *fleet) Touch(b *testing.B) int {
	b.Helper()
	keys := slices.Concat(f.healthy, f.unresponsive)
	for _, key := range keys {
		testenv.Touch(b, f.client, key)
	}
	return len(keys)
}
