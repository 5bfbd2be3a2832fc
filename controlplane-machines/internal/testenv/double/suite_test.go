// SPDX-License-Identifier: Apache-2.0

package double_test

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	clocktesting "k8s.io/utils/clock/testing"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/testenv/double"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/testenv/k0scluster"
)

// newest is a release that writes all labels.
const newest = "v1.36.3+k0s.2"

var (
	env    *testenv.Environment
	server *double.Server
)

func TestMain(m *testing.M) {
	os.Exit(double.Main(m, testenv.Options{
		CRDPaths:       []string{"../../../testdata/bootstrap-crds"},
		AddToScheme:    []func(*runtime.Scheme) error{bootstrapv1.AddToScheme},
		ReuseResponses: true,
	}, func(e *testenv.Environment, s *double.Server) { env, server = e, s }))
}

// fixture is a Cluster whose control plane Machines the test creates directly.
type fixture struct {
	t         *testing.T
	namespace string
	clock     *clocktesting.FakeClock
	workload  client.WithWatch
	cluster   *clusterv1.Cluster
	*double.Double
}

func newFixture(t *testing.T, overrides ...func(*double.Options)) *fixture {
	t.Helper()
	f := &fixture{t: t, namespace: env.Namespace(t), clock: testenv.Clock()}
	f.cluster = testenv.Cluster(f.namespace, func(c *clusterv1.Cluster) {
		c.Spec.ControlPlaneRef = clusterv1.ContractVersionedObjectReference{
			APIGroup: "controlplane.cluster.x-k8s.io", Kind: "K0sControlPlane", Name: c.Name,
		}
		c.Status.Initialization.InfrastructureProvisioned = new(true)
	})
	env.Create(t, f.cluster)
	options := double.Options{Management: env.Client, Cluster: client.ObjectKeyFromObject(f.cluster), Clock: f.clock}
	for _, override := range overrides {
		override(&options)
	}
	if options.Workload == nil {
		options.Workload = server.Empty(t)
	}
	f.workload, _ = options.Workload.(client.WithWatch)
	f.Double = double.New(options)
	return f
}

// option modifies the Machine and config of a new controller.
type option func(*clusterv1.Machine, *bootstrapv1.K0sControllerConfig)

func k0s(document string) option {
	return func(_ *clusterv1.Machine, config *bootstrapv1.K0sControllerConfig) {
		config.Spec.K0s.Raw = []byte(document)
	}
}

func joins(_ *clusterv1.Machine, config *bootstrapv1.K0sControllerConfig) {
	config.Spec.Role = bootstrapv1.ControllerRoleJoining
}

// createController creates a Machine, its config and its infrastructure machine.
func (f *fixture) createController(name string, changes ...option) {
	f.t.Helper()
	machine := testenv.Machine(f.namespace, name, testenv.BootstrappedBy("K0sControllerConfig", name))
	machine.Labels[clusterv1.MachineControlPlaneLabel] = ""
	machine.Annotations = map[string]string{contract.LeaveHookAnnotation: ""}
	machine.Spec.Version = newest
	config := &bootstrapv1.K0sControllerConfig{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: f.namespace, Name: name, Labels: contract.ClusterLabels(f.cluster.Name),
			OwnerReferences: []metav1.OwnerReference{{
				APIVersion: "controlplane.cluster.x-k8s.io/v1beta2", Kind: "K0sControlPlane", Name: f.cluster.Name, UID: "1",
			}},
		},
		Spec: bootstrapv1.K0sControllerConfigSpec{Role: bootstrapv1.ControllerRoleFirst},
	}
	for _, change := range changes {
		change(machine, config)
	}
	env.Create(f.t, testenv.InfraMachine(f.namespace, name, ""), config, machine)
}

// markHealthy sets the health conditions of a Machine to True.
func (f *fixture) markHealthy(name string) {
	f.t.Helper()
	machine := f.machine(name)
	for _, condition := range []string{
		contract.APIServerHealthyCondition, contract.EtcdMemberHealthyCondition, contract.K0sControllerHealthyCondition,
	} {
		conditions.Set(machine, condition, conditions.True("Healthy", ""))
	}
	require.NoError(f.t, env.Client.Status().Update(f.t.Context(), machine))
}

// startMembers creates the named controllers and waits until they are voters.
func (f *fixture) startMembers(changes []option, names ...string) {
	f.t.Helper()
	f.createController(names[0], changes...)
	f.steps(2)
	f.markHealthy(names[0])
	for _, name := range names[1:] {
		f.createController(name, append([]option{joins}, changes...)...)
		f.steps(3)
	}
	require.Equal(f.t, names, f.Voters())
}

func (f *fixture) steps(count int) {
	f.t.Helper()
	for range count {
		require.NoError(f.t, f.Step(f.t.Context()))
	}
}

func (f *fixture) machine(name string) *clusterv1.Machine {
	f.t.Helper()
	machine := &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: name}}
	env.Get(f.t, machine)
	return machine
}

// etcdMember returns the named EtcdMember, or nil.
func (f *fixture) etcdMember(name string) *k0snode.EtcdMember {
	f.t.Helper()
	objects := f.objects()
	for i := range objects.Members {
		if objects.Members[i].Name == name {
			return &objects.Members[i]
		}
	}
	return nil
}

// objects returns the k0s objects as the provider reads them.
func (f *fixture) objects() k0snode.Objects {
	f.t.Helper()
	objects, err := k0snode.Reader{Objects: f.workload, Leases: f.workload}.Read(f.t.Context())
	require.NoError(f.t, err)
	return objects
}

// leases returns all controller leases.
func (f *fixture) leases() []coordinationv1.Lease {
	f.t.Helper()
	list := &coordinationv1.LeaseList{}
	require.NoError(f.t, f.workload.List(f.t.Context(), list, client.InNamespace(corev1.NamespaceNodeLease)))
	return list.Items
}

// requestLeave sets spec.leave, as the provider does.
func (f *fixture) requestLeave(name string) {
	f.t.Helper()
	object := k0snode.EtcdMemberObject(name)
	require.NoError(f.t, f.workload.Get(f.t.Context(), client.ObjectKey{Name: name}, object))
	require.NoError(f.t, unstructured.SetNestedField(object.Object, true, "spec", "leave"))
	require.NoError(f.t, f.workload.Update(f.t.Context(), object))
}

// observe returns the provider's state after the given number of reconciles, with one step before each.
func (f *fixture) observe(reconciles int, names ...string) state.State {
	f.t.Helper()
	var (
		memory state.History
		result state.State
	)
	objects := state.Objects{
		Cluster: testenv.Cluster(f.namespace), ControlPlane: &controlplanev1.K0sControlPlane{}, ManagesEtcd: true,
	}
	for _, name := range names {
		machine := testenv.Machine(f.namespace, name)
		machine.Spec.Bootstrap.DataSecretName = new(name)
		objects.Machines = append(objects.Machines, machine)
	}
	for range reconciles {
		f.steps(1)
		written := f.objects()
		objects.Now, objects.Workload = f.clock.Now(), &written
		result, memory = state.Build(objects, memory)
		f.clock.Step(reconcileInterval)
	}
	return result
}

// versions returns the resource versions of all objects except leases.
func (f *fixture) versions() string {
	f.t.Helper()
	var all strings.Builder
	note := func(reader client.Client, list client.ObjectList, options ...client.ListOption) {
		require.NoError(f.t, reader.List(f.t.Context(), list, options...))
		content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(list)
		require.NoError(f.t, err)
		items, _, _ := unstructured.NestedSlice(content, "items")
		for _, item := range items {
			object := unstructured.Unstructured{Object: item.(map[string]any)}
			all.WriteString(object.GetKind() + object.GetName() + object.GetResourceVersion() + "\n")
		}
	}
	inNamespace := client.InNamespace(f.namespace)
	note(env.Client, &clusterv1.MachineList{}, inNamespace)
	note(env.Client, &bootstrapv1.K0sControllerConfigList{}, inNamespace)
	note(env.Client, &corev1.SecretList{}, inNamespace)
	note(f.workload, &corev1.NodeList{})
	members, err := k0scluster.List(f.t.Context(), f.workload, k0scluster.EtcdMemberKind)
	require.NoError(f.t, err)
	nodes, err := k0scluster.List(f.t.Context(), f.workload, k0scluster.ControlNodeKind)
	require.NoError(f.t, err)
	for _, object := range append(members, nodes...) {
		all.WriteString(object.GetName() + object.GetResourceVersion() + "\n")
	}
	return all.String()
}
