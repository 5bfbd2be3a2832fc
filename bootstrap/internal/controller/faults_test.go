// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"errors"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/controller"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/testenv/faults"
)

// After any single fault, there must be at most one token, the bootstrap data must contain that token, and the data must
// not change after a machine has booted with it.
func TestFaults(t *testing.T) {
	t.Parallel()
	for testName, p := range map[string]*play{
		"Worker":            {world: workerWorld, kind: controller.Worker},
		"WorkerThatJoins":   {world: workerWorld, kind: controller.Worker, join: hasNode},
		"First":             {world: firstWorld, kind: controller.Controller},
		"FirstWithStaleLock": {world: inheritingWorld, kind: controller.Controller},
		"Joining":           {world: joiningWorld, kind: controller.Controller, join: healthy},
	} {
		t.Run(testName, func(t *testing.T) {
			t.Parallel()
			p.t, p.configs = t, []string{name}
			faults.Run(t, p.scenario())
		})
	}
}

// Exactly one of two first controllers must create the cluster. The winner depends on the fault, so the test compares only
// the normalized lock and counts the booted machines.
func TestFaultsOfTwoFirsts(t *testing.T) {
	t.Parallel()
	p := &play{t: t, world: twoFirstsWorld, kind: controller.Controller, configs: []string{name, other}}
	scenario := p.scenario()
	scenario.Kinds = []client.ObjectList{&corev1.ConfigMapList{}}
	faults.Run(t, scenario)
	for namespace, booted := range p.booted() {
		if booted != 1 {
			t.Errorf("%s: %d machines create a cluster", namespace, booted)
		}
	}
}

// simulator simulates Cluster API and the machines for all runs of a scenario.
type play struct {
	t       *testing.T
	world   func(tb testing.TB, namespace string)
	kind    controller.Kind
	configs []string
	// join marks a Machine as joined once it has bootstrap data. If it is nil, the Machine never joins.
	join func(*clusterv1.Machine)

	mutex sync.Mutex
	// namespaces contains the namespace of each run.
	namespaces []string
	// seen contains the user data that each machine has booted with, by namespace and name.
	seen map[string]string
}

func (p *play) scenario() faults.Scenario {
	return faults.Scenario{
		NewEnvironment: func(tb testing.TB) faults.Environment {
			tb.Helper()
			namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: "faults-"}}
			create(tb, namespace)
			p.world(tb, namespace.Name)
			p.mutex.Lock()
			defer p.mutex.Unlock()
			p.namespaces = append(p.namespaces, namespace.Name)
			return faults.Environment{Management: env.Client, Namespace: namespace.Name, Workload: newWorkload()}
		},
		Start:     p.start,
		Advance:   p.advance,
		Normalize: normalise,
		Kinds: []client.ObjectList{
			&bootstrapv1.K0sWorkerConfigList{}, &bootstrapv1.K0sControllerConfigList{},
			&corev1.SecretList{}, &corev1.ConfigMapList{},
		},
		WorkloadKinds: []client.ObjectList{&corev1.SecretList{}},
	}
}

func workerWorld(tb testing.TB, namespace string) {
	tb.Helper()
	create(tb, testenv.Cluster(namespace, testenv.Initialized("10.0.0.10", 6443)), joinInfo(tb, namespace))
	machine := workerMachine(namespace)
	create(tb, machine)
	create(tb, testenv.OwnedBy(newWorkerConfig(namespace), machine, machineKind))
}

func firstWorld(tb testing.TB, namespace string) {
	tb.Helper()
	create(tb, testenv.Cluster(namespace, beginning))
	create(tb, certificates(tb, namespace)...)
	createController(tb, namespace, name)
}

func inheritingWorld(tb testing.TB, namespace string) {
	tb.Helper()
	firstWorld(tb, namespace)
	create(tb, &corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: namespace, Name: lockName, Labels: map[string]string{clusterv1.ClusterNameLabel: testenv.ClusterName},
		},
		Data: map[string]string{contract.InitLockMachineKey: "gone", contract.InitLockMachineUIDKey: "1"},
	})
}

func twoFirstsWorld(tb testing.TB, namespace string) {
	tb.Helper()
	firstWorld(tb, namespace)
	createController(tb, namespace, other)
}

func joiningWorld(tb testing.TB, namespace string) {
	tb.Helper()
	create(tb, testenv.Cluster(namespace, testenv.Initialized("10.0.0.10", 6443)), member(namespace, "tiger-a", healthy))
	create(tb, certificates(tb, namespace)...)
	createController(tb, namespace, name, joins)
}

func createController(
	tb testing.TB, namespace, machineName string, overrides ...func(*bootstrapv1.K0sControllerConfig),
) {
	tb.Helper()
	machine := member(namespace, machineName, testenv.BootstrappedBy("K0sControllerConfig", machineName))
	create(tb, machine)
	create(tb, testenv.OwnedBy(newControllerConfig(namespace, machineName, overrides...), machine, machineKind))
}

func create(tb testing.TB, objects ...client.Object) {
	tb.Helper()
	if err := testenv.Create(tb.Context(), env.Client, objects...); err != nil {
		tb.Fatal(err)
	}
}

func (p *play) start(_ testing.TB, clients faults.Clients) faults.Reconcile {
	reconciler := newReconciler(p.kind, clients.Management, clients.ManagementLive, &clusters{connected: clients.Workload})
	return func(ctx context.Context) error {
		var all error
		for _, configName := range p.configs {
			_, err := reconciler.Reconcile(ctx, request(clients.Namespace, configName))
			all = errors.Join(all, err)
		}
		return all
	}
}

// advance boots each machine whose config reports bootstrap data.
func (p *play) advance(ctx context.Context, world faults.Environment) error {
	for _, machineName := range p.configs {
		if err := p.boot(ctx, world, machineName); err != nil {
			return err
		}
	}
	return nil
}

func (p *play) boot(ctx context.Context, world faults.Environment, machineName string) error {
	key := client.ObjectKey{Namespace: world.Namespace, Name: machineName}
	told, err := p.dataSecretName(ctx, world, key)
	if err != nil || told == "" {
		return err
	}
	secret, machine := &corev1.Secret{}, &clusterv1.Machine{}
	if err := world.Management.Get(ctx, key, secret); err != nil {
		return err
	}
	p.see(world.Namespace, machineName, string(secret.Data["value"]))
	if err := world.Management.Get(ctx, key, machine); err != nil || p.hasJoined(machine) {
		return err
	}
	p.checkToken(world, machineName) //nolint:contextcheck // Test helpers use the test's context.
	if p.join == nil {
		return nil
	}
	p.join(machine)
	if err := world.Management.Status().Update(ctx, machine); !apierrors.IsConflict(err) {
		return err
	}
	return nil
}

func (p *play) dataSecretName(ctx context.Context, world faults.Environment, key client.ObjectKey) (string, error) {
	if p.kind == controller.Controller {
		object := &bootstrapv1.K0sControllerConfig{}
		err := world.Management.Get(ctx, key, object)
		return object.Status.DataSecretName, err
	}
	object := &bootstrapv1.K0sWorkerConfig{}
	err := world.Management.Get(ctx, key, object)
	return object.Status.DataSecretName, err
}

func (p *play) hasJoined(machine *clusterv1.Machine) bool {
	return p.join != nil && contract.HasJoined(machine)
}

// checkToken verifies that the workload cluster contains the machine's token, if it has one, and no other token.
func (p *play) checkToken(world faults.Environment, machineName string) {
	files, known := filesIn(p.t, p.userData(world.Namespace, machineName)), tokens(p.t, world.Workload)
	if _, needed := files["/etc/k0s/join-token"]; !needed {
		if len(known) != 0 {
			p.t.Errorf("%s: a token was created for a machine that needs none", world.Namespace)
		}
		return
	}
	if len(known) != 1 || known[0].Name != joinIn(p.t, files).Token.SecretName() {
		p.t.Errorf("%s: the workload cluster must contain exactly the machine's token", world.Namespace)
	}
}

// booted returns the number of booted machines in each run.
func (p *play) booted() map[string]int {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	counts := map[string]int{}
	for _, namespace := range p.namespaces {
		counts[namespace] = 0
		for _, machineName := range p.configs {
			if p.seen[namespace+"/"+machineName] != "" {
				counts[namespace]++
			}
		}
	}
	return counts
}

func (p *play) userData(namespace, machineName string) string {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	return p.seen[namespace+"/"+machineName]
}

func (p *play) see(namespace, machineName, userData string) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if p.seen == nil {
		p.seen = map[string]string{}
	}
	key := namespace + "/" + machineName
	if before, booted := p.seen[key]; booted && before != userData {
		p.t.Errorf("%s: the bootstrap data changed after the machine had booted with it", key)
	}
	p.seen[key] = userData
}

// normalize masks random values and the holder of the init lock.
func normalise(object *unstructured.Unstructured) {
	hideRandom(object)
	data, _, _ := unstructured.NestedMap(object.Object, "data")
	if _, held := data[contract.InitLockMachineUIDKey]; held && object.GetKind() == "ConfigMap" {
		data[contract.InitLockMachineUIDKey] = "random"
		data[contract.InitLockMachineKey] = "either"
		_ = unstructured.SetNestedMap(object.Object, data, "data")
	}
}
