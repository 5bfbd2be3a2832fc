// SPDX-License-Identifier: Apache-2.0

package app_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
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
	// fleetSize is the number of Clusters; the environment variable FLEET_SIZE says another.
	fleetSize = 500
	// silentSites are more Clusters, whose address takes connections and never answers.
	silentSites = 20
	// arrival is the time between two Clusters.
	arrival = 2 * time.Second
	// round is longer than the pause between two questions to a hosted cluster.
	round = 30 * time.Second
	// turn is how often those who run pods look at their objects. Each takes up to half as long again, or all would
	// act in the moment in which the next Cluster arrives.
	turn = 2 * time.Second
)

// BenchmarkFleet lets the manager bring up 500 hosted control planes, one asked for every arrival, and leaves them alone
// then. 20 more have an address that does not answer: they must not cost the others anything. It fails when a limit is
// broken, and wants a machine that does nothing else: passes wait for whatever holds up the API server.
//
// What is ours is the program as it is shipped, with all defaults and its webhooks; only leader election is off. It has the
// real API server of envtest as management cluster. Package host plays what runs pods, and a k0s cluster in memory is
// behind the address of each control plane.
//
// As in the benchmark of control planes on Machines, the Clusters come so that two cores have half of their time left. With one
// a second they have less than a third by the end, and a pass mostly waits for a core.
//
// What is measured is told at [program.Program.Measure].
func BenchmarkFleet(b *testing.B) {
	size := program.FleetSize(b, fleetSize)
	provider, err := app.Provider()
	require.NoError(b, err)
	manager := program.New(b, env, provider, "--pod-image=example.org/manager:v1")
	manager.Start(b, "../..")
	for b.Loop() {
		manager.Measure(b, &fleet{size: size, outside: env.CachedClient(b)}, program.Limits{
			Controller: controller.Kind, P99: 100,
			Unit: "cluster", Units: size + silentSites, Writes: 25,
			Memory: 100 + 0.1*float64(size), Round: round,
		})
	}
}

// fleet is the world around the manager.
type fleet struct {
	size int
	// outside reads and writes for everybody but the manager, from a cache, so that the outside costs little.
	outside client.Client
	// up are those that come up, silent those that cannot.
	up, silent []client.ObjectKey
}

// Create asks for one control plane after the other, the silent ones first, and runs the pods of all.
func (f *fleet) Create(b *testing.B) {
	b.Helper()
	for range silentSites {
		f.silent = append(f.silent, f.add(b, silence))
		time.Sleep(arrival)
	}
	for range f.size {
		f.up = append(f.up, f.add(b, f.answer))
		time.Sleep(arrival)
	}
}

// add asks for a control plane at the port on which somebody listens for it.
func (f *fleet) add(b *testing.B, listen func(b *testing.B, cluster client.ObjectKey) int32) client.ObjectKey {
	b.Helper()
	key := client.ObjectKey{Namespace: env.Namespace(b), Name: testenv.ClusterName}
	port := listen(b, key)
	createCluster(b, key.Namespace, func(c *controlplanev1.K0smotronControlPlane) {
		c.Spec.Service.Type, c.Spec.Service.APIPort = controlplanev1.ServiceTypeLoadBalancer, port
	})
	pods := host.Host{
		Client: f.outside, Names: desired.Names{Namespace: key.Namespace, Cluster: key.Name}, Address: "127.0.0.1",
	}
	// Real ones wait for events. Looking at all pods that are up would take time from the same cores.
	seen := &controlplanev1.K0smotronControlPlane{}
	testenv.RunPeriodically(b, wait.Jitter(turn, 0.5), func(ctx context.Context) error {
		if meta.IsStatusConditionTrue(seen.Status.Conditions, controlplanev1.ConfigurationAppliedCondition) {
			return nil
		}
		return errors.Join(f.outside.Get(ctx, key, seen), pods.Sync(ctx))
	})
	return key
}

// answer is the API server of a hosted cluster.
func (f *fleet) answer(b *testing.B, cluster client.ObjectKey) int32 {
	b.Helper()
	workload := interceptor.NewClient(k0scluster.InMemory(), interceptor.Funcs{List: withLeases})
	front := k0scluster.Serve(b, k0scluster.Options{Management: f.outside, Cluster: cluster, Workload: workload})
	front.Open(true)
	return front.Endpoint().Port
}

// withLeases lets the components beside the API server have renewed theirs just now.
func withLeases(ctx context.Context, c client.WithWatch, list client.ObjectList, options ...client.ListOption) error {
	leases, ok := list.(*unstructured.UnstructuredList)
	if !ok || leases.GetKind() != "LeaseList" {
		return c.List(ctx, list, options...)
	}
	for _, name := range []string{"kube-controller-manager", "kube-scheduler"} {
		leases.Items = append(leases.Items, unstructured.Unstructured{Object: map[string]any{
			"metadata": map[string]any{"name": name},
			"spec":     map[string]any{"renewTime": time.Now().Format(metav1.RFC3339Micro)},
		}})
	}
	return nil
}

// silence takes connections and never says anything.
func silence(b *testing.B, _ client.ObjectKey) int32 {
	b.Helper()
	listener, err := (&net.ListenConfig{}).Listen(b.Context(), "tcp", "127.0.0.1:0")
	require.NoError(b, err)
	b.Cleanup(func() { assert.NoError(b, listener.Close()) })
	return int32(netip.MustParseAddrPort(listener.Addr().String()).Port())
}

// Missing tells about a control plane that is not up yet, or a silent one that is not said to be silent.
func (f *fleet) Missing(b *testing.B) string {
	b.Helper()
	for _, key := range f.up {
		if missing := f.waitsFor(b, key, controlplanev1.AvailableCondition, metav1.ConditionTrue); missing != "" {
			return missing
		}
		if missing := f.waitsFor(b, key, controlplanev1.ConfigurationAppliedCondition, metav1.ConditionTrue); missing != "" {
			return missing
		}
	}
	for _, key := range f.silent {
		if missing := f.waitsFor(b, key, controlplanev1.InitializedCondition, metav1.ConditionFalse); missing != "" {
			return missing
		}
	}
	return ""
}

// waitsFor tells about a control plane while a condition has not the wanted status.
func (f *fleet) waitsFor(b *testing.B, key client.ObjectKey, condition string, wanted metav1.ConditionStatus) string {
	b.Helper()
	controlPlane := &controlplanev1.K0smotronControlPlane{}
	err := f.outside.Get(b.Context(), key, controlPlane)
	if err == nil && meta.IsStatusConditionPresentAndEqual(controlPlane.Status.Conditions, condition, wanted) {
		return ""
	}
	return fmt.Sprintf("%s: %v", key, controlPlane.Status.Conditions)
}

// Touch changes every Cluster a little: each control plane is looked at because of that.
func (f *fleet) Touch(b *testing.B) int {
	b.Helper()
	keys := slices.Concat(f.up, f.silent)
	for _, key := range keys {
		testenv.Touch(b, f.outside, key)
	}
	return len(keys)
}
