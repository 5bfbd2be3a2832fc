// SPDX-License-Identifier: Apache-2.0

package app

import (
	"context"
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/jointoken"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/testenv/program"
)

const (
	// fleetSize is the default number of Machines. The environment variable FLEET_SIZE overrides it.
	fleetSize = 1000
	// createInterval is the time between the creation of two Machines.
	createInterval = 250 * time.Millisecond
	// joinInterval is how often the machines that have bootstrap data join.
	joinInterval = 2 * time.Second
)

// BenchmarkFleet joins 1000 workers to one cluster. One API server acts as both the management and the workload cluster,
// so the write count includes the bootstrap tokens.
//
// The benchmark runs the real manager binary and simulates Cluster API and the machines. Nodes register with a providerID,
// as with a cloud controller manager. [program.Program.Measure] describes the measurements.
func BenchmarkFleet(b *testing.B) {
	size := program.FleetSize(b, fleetSize)
	provider, err := Provider()
	require.NoError(b, err)
	manager := program.New(b, env, provider)
	manager.Start(b, "../..")
	for b.Loop() {
		manager.Measure(b, &fleet{size: size, namespace: env.Namespace(b), client: env.CachedClient(b)}, program.Limits{
			// Reconcile time has no limit, because it is dominated by the rate limit of 20 requests per second per cluster.
			Controller: kindWorkerConfig, P99: math.Inf(1),
			Unit: "machine", Units: size, Writes: 6,
			Memory: 100 + 0.1*float64(size), Round: 10 * time.Second,
		})
	}
}

// fleet simulates Cluster API and the machines.
type fleet struct {
	size      int
	namespace string
	// client is the cached client of the simulation.
	client client.Client
}

// Create creates the cluster, then one Machine per createInterval.
func (f *fleet) Create(b *testing.B) {
	b.Helper()
	env.Create(b, kubeconfig(b, f.namespace), joinInfo(b, f.namespace),
		testenv.Cluster(f.namespace, testenv.Initialized("10.0.0.10", 6443)))
	time.Sleep(joinInterval) // Wait for the manager to connect to the cluster.
	testenv.RunPeriodically(b, joinInterval, f.join)
	for i := range f.size {
		name := fmt.Sprintf("worker-%d", i)
		config := &bootstrapv1.K0sWorkerConfig{ObjectMeta: metav1.ObjectMeta{
			Namespace: f.namespace, Name: name, Labels: contract.ClusterLabels(testenv.ClusterName),
		}}
		machine := testenv.Machine(f.namespace, name, testenv.BootstrappedBy("K0sWorkerConfig", name))
		machine.Spec.Version = "v1.36.3"
		env.Create(b, config, machine)
		env.Change(b, config, func() { testenv.OwnedBy(config, machine, clusterv1.GroupVersion.WithKind("Machine")) })
		time.Sleep(createInterval)
	}
}

// join creates a Node for every Machine that has bootstrap data.
func (f *fleet) join(ctx context.Context) error {
	machines := &clusterv1.MachineList{}
	if err := f.client.List(ctx, machines, client.InNamespace(f.namespace)); err != nil {
		return err
	}
	for i := range machines.Items {
		if machine := &machines.Items[i]; !machine.Status.NodeRef.IsDefined() && f.isReady(ctx, machine) {
			if err := f.boot(ctx, machine); err != nil {
				return err
			}
		}
	}
	return nil
}

func (f *fleet) isReady(ctx context.Context, machine *clusterv1.Machine) bool {
	config := &bootstrapv1.K0sWorkerConfig{}
	return f.client.Get(ctx, client.ObjectKeyFromObject(machine), config) == nil &&
		meta.IsStatusConditionTrue(config.Status.Conditions, bootstrapv1.ReadyCondition)
}

func (f *fleet) boot(ctx context.Context, machine *clusterv1.Machine) error {
	machine.Spec.Bootstrap.DataSecretName, machine.Spec.ProviderID = new(machine.Name), "test://"+machine.Name
	if err := f.client.Update(ctx, machine); err != nil {
		return err
	}
	node := &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: machine.Name, Labels: map[string]string{contract.MachineNameLabel: machine.Name}},
		Spec:       corev1.NodeSpec{ProviderID: machine.Spec.ProviderID},
	}
	if err := f.client.Create(ctx, node); client.IgnoreAlreadyExists(err) != nil {
		return err
	}
	machine.Status.NodeRef.Name = node.Name
	return f.client.Status().Update(ctx, machine)
}

// Missing describes a Machine that has not joined or a token that is not revoked. It returns "" if there is none.
func (f *fleet) Missing(b *testing.B) string {
	b.Helper()
	for _, machine := range f.machines(b) {
		if !machine.Status.NodeRef.IsDefined() {
			return machine.Name + " has not joined"
		}
	}
	tokens := &corev1.SecretList{}
	require.NoError(b, f.client.List(b.Context(), tokens, client.InNamespace(jointoken.Namespace)))
	if len(tokens.Items) > 0 {
		return tokens.Items[0].Name + " is not revoked"
	}
	return ""
}

// Touch annotates every Machine to trigger a reconcile of its config.
func (f *fleet) Touch(b *testing.B) int {
	b.Helper()
	machines := f.machines(b)
	for i := range machines {
		metav1.SetMetaDataAnnotation(&machines[i].ObjectMeta, "touched", "true")
		require.NoError(b, f.client.Update(b.Context(), &machines[i]))
	}
	return len(machines)
}

func (f *fleet) machines(b *testing.B) []clusterv1.Machine {
	b.Helper()
	machines := &clusterv1.MachineList{}
	require.NoError(b, f.client.List(b.Context(), machines, client.InNamespace(f.namespace)))
	return machines.Items
}
