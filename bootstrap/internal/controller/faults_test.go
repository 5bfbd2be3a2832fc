// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"errors"
	"sync"
	"testing"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/rand"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/state"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/testenv/exhaustive"
	"github.com/k0smotron/k0smotron/shared/testenv/faults"
)

// After any single fault, there must be at most one token, the bootstrap data must contain that token, and the data must
// not change after a machine has booted with it.
func TestReconcile_ConvergesAfterFaults(t *testing.T) {
	t.Parallel()
	for testName, sim := range map[string]*simulator{
		"Worker":             {setUp: workerScenario, kind: state.Worker},
		"WorkerThatJoins":    {setUp: workerScenario, kind: state.Worker, join: hasNode},
		"First":              {setUp: firstScenario, kind: state.Controller},
		"FirstWithStaleLock": {setUp: staleLockScenario, kind: state.Controller},
		"Joining":            {setUp: joiningScenario, kind: state.Controller, join: healthy},
	} {
		t.Run(testName, func(t *testing.T) {
			t.Parallel()
			sim.t, sim.configs = t, []string{name}
			faults.Run(t, sim.scenario())
		})
	}
}

// Exactly one of two first controllers must create the cluster. The winner depends on the fault, so the test compares only
// the normalized lock and counts the booted machines.
func TestInitLock_IsExclusiveUnderFaults(t *testing.T) {
	t.Parallel()
	sim := &simulator{t: t, setUp: twoFirstsScenario, kind: state.Controller, configs: []string{name, other}}
	scenario := sim.scenario()
	scenario.Kinds = []client.ObjectList{&corev1.ConfigMapList{}}
	faults.Run(t, scenario)
	for namespace, booted := range sim.booted() {
		if booted != 1 {
			t.Errorf("%s: %d machines create a cluster", namespace, booted)
		}
	}
}

// simulator simulates Cluster API and the machines for all runs of a scenario.
type simulator struct {
	t       *testing.T
	setUp   func(tb testing.TB, c client.Client, namespace string)
	kind    state.Kind
	configs []string
	// join marks a Machine as joined once it has bootstrap data. If it is nil, the Machine never joins.
	join func(*clusterv1.Machine)

	mutex sync.Mutex
	// namespaces contains the namespace of each run.
	namespaces []string
	// seen contains the user data that each machine has booted with, by namespace and name.
	seen map[string]string
}

func (sim *simulator) scenario() faults.Scenario {
	return faults.Scenario{
		NewEnvironment: func(tb testing.TB) faults.Environment {
			tb.Helper()
			c, namespace := managementForFaults(tb)
			sim.setUp(tb, c, namespace)
			sim.mutex.Lock()
			defer sim.mutex.Unlock()
			sim.namespaces = append(sim.namespaces, namespace)
			return faults.Environment{Management: c, Namespace: namespace, Workload: newWorkload()}
		},
		Start:     sim.start,
		Advance:   sim.advance,
		Normalize: normalize,
		Kinds: []client.ObjectList{
			&bootstrapv1.K0sWorkerConfigList{}, &bootstrapv1.K0sControllerConfigList{},
			&corev1.SecretList{}, &corev1.ConfigMapList{},
		},
		WorkloadKinds: []client.ObjectList{&corev1.SecretList{}},
	}
}

// managementForFaults returns a client and a new namespace. The exhaustive tests use an API server, because the fake
// client neither checks UID preconditions nor validates objects.
func managementForFaults(tb testing.TB) (client.WithWatch, string) {
	tb.Helper()
	if !exhaustive.Enabled() {
		return newManagement(), "faults-" + rand.String(8)
	}
	namespace := env.Namespace(tb)
	return env.Client, namespace
}

func workerScenario(tb testing.TB, c client.Client, namespace string) {
	tb.Helper()
	create(tb, c, testenv.Cluster(namespace, testenv.Initialized("10.0.0.10", 6443)), joinInfo(tb, namespace))
	machine := workerMachine(namespace)
	create(tb, c, machine)
	create(tb, c, testenv.OwnedBy(newWorkerConfig(namespace), machine, machineKind))
}

func firstScenario(tb testing.TB, c client.Client, namespace string) {
	tb.Helper()
	create(tb, c, testenv.Cluster(namespace, provisioned))
	create(tb, c, certificates(tb, namespace)...)
	createController(tb, c, namespace, name)
}

func staleLockScenario(tb testing.TB, c client.Client, namespace string) {
	tb.Helper()
	firstScenario(tb, c, namespace)
	create(tb, c, &corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: namespace, Name: lockName, Labels: map[string]string{clusterv1.ClusterNameLabel: testenv.ClusterName},
		},
		Data: map[string]string{state.InitLockMachineKey: "gone", state.InitLockMachineUIDKey: "1"},
	})
}

func twoFirstsScenario(tb testing.TB, c client.Client, namespace string) {
	tb.Helper()
	firstScenario(tb, c, namespace)
	createController(tb, c, namespace, other)
}

func joiningScenario(tb testing.TB, c client.Client, namespace string) {
	tb.Helper()
	create(tb, c, testenv.Cluster(namespace, testenv.Initialized("10.0.0.10", 6443)),
		member(namespace, "tiger-a", healthy))
	create(tb, c, certificates(tb, namespace)...)
	createController(tb, c, namespace, name, joiningRole)
}

func createController(
	tb testing.TB, c client.Client, namespace, machineName string, overrides ...func(*bootstrapv1.K0sControllerConfig),
) {
	tb.Helper()
	machine := member(namespace, machineName, testenv.BootstrappedBy("K0sControllerConfig", machineName))
	create(tb, c, machine)
	create(tb, c, testenv.OwnedBy(newControllerConfig(namespace, machineName, overrides...), machine, machineKind))
}

func create(tb testing.TB, c client.Client, objects ...client.Object) {
	tb.Helper()
	if err := testenv.Create(tb.Context(), c, objects...); err != nil {
		tb.Fatal(err)
	}
}

func (sim *simulator) start(_ testing.TB, clients faults.Clients) faults.Reconcile {
	reconciler := newReconciler(
		sim.kind,
		clients.Management,
		clients.ManagementLive,
		&clusters{connected: clients.Workload},
	)
	return func(ctx context.Context) error {
		var all error
		for _, configName := range sim.configs {
			_, err := reconciler.Reconcile(logr.NewContext(ctx, logr.Discard()), request(clients.Namespace, configName))
			all = errors.Join(all, err)
		}
		return all
	}
}

// advance boots each machine whose config reports bootstrap data.
func (sim *simulator) advance(ctx context.Context, run faults.Environment) error {
	for _, machineName := range sim.configs {
		if err := sim.boot(ctx, run, machineName); err != nil {
			return err
		}
	}
	return nil
}

func (sim *simulator) boot(ctx context.Context, run faults.Environment, machineName string) error {
	key := client.ObjectKey{Namespace: run.Namespace, Name: machineName}
	secretName, err := sim.dataSecretName(ctx, run, key)
	if err != nil || secretName == "" {
		return err
	}
	secret, machine := &corev1.Secret{}, &clusterv1.Machine{}
	if err := run.Management.Get(ctx, key, secret); err != nil {
		return err
	}
	sim.recordBoot(run.Namespace, machineName, string(secret.Data["value"]))
	if err := run.Management.Get(ctx, key, machine); err != nil || sim.hasJoined(machine) {
		return err
	}
	sim.checkToken(run, machineName) //nolint:contextcheck // Test helpers use the test's context.
	if sim.join == nil {
		return nil
	}
	sim.join(machine)
	if err := run.Management.Status().Update(ctx, machine); !apierrors.IsConflict(err) {
		return err
	}
	return nil
}

func (sim *simulator) dataSecretName(
	ctx context.Context,
	run faults.Environment,
	key client.ObjectKey,
) (string, error) {
	if sim.kind == state.Controller {
		object := &bootstrapv1.K0sControllerConfig{}
		err := run.Management.Get(ctx, key, object)
		return object.Status.DataSecretName, err
	}
	object := &bootstrapv1.K0sWorkerConfig{}
	err := run.Management.Get(ctx, key, object)
	return object.Status.DataSecretName, err
}

func (sim *simulator) hasJoined(machine *clusterv1.Machine) bool {
	return sim.join != nil && contract.HasJoined(machine)
}

// checkToken verifies that the workload cluster contains the machine's token, if it has one, and no other token.
func (sim *simulator) checkToken(run faults.Environment, machineName string) {
	files, known := filesIn(sim.t, sim.userData(run.Namespace, machineName)), tokens(sim.t.Context(), sim.t, run.Workload)
	if _, needed := files["/etc/k0s/join-token"]; !needed {
		if len(known) != 0 {
			sim.t.Errorf("%s: a token was created for a machine that needs none", run.Namespace)
		}
		return
	}
	if len(known) != 1 || known[0].Name != joinIn(sim.t, files).Token.SecretName() {
		sim.t.Errorf("%s: the workload cluster must contain exactly the machine's token", run.Namespace)
	}
}

// booted returns the number of booted machines in each run.
func (sim *simulator) booted() map[string]int {
	sim.mutex.Lock()
	defer sim.mutex.Unlock()
	counts := map[string]int{}
	for _, namespace := range sim.namespaces {
		counts[namespace] = 0
		for _, machineName := range sim.configs {
			if sim.seen[namespace+"/"+machineName] != "" {
				counts[namespace]++
			}
		}
	}
	return counts
}

func (sim *simulator) userData(namespace, machineName string) string {
	sim.mutex.Lock()
	defer sim.mutex.Unlock()
	return sim.seen[namespace+"/"+machineName]
}

func (sim *simulator) recordBoot(namespace, machineName, userData string) {
	sim.mutex.Lock()
	defer sim.mutex.Unlock()
	if sim.seen == nil {
		sim.seen = map[string]string{}
	}
	key := namespace + "/" + machineName
	if before, booted := sim.seen[key]; booted && before != userData {
		sim.t.Errorf("%s: the bootstrap data changed after the machine had booted with it", key)
	}
	sim.seen[key] = userData
}

// normalize masks random values and the holder of the init lock.
func normalize(object *unstructured.Unstructured) {
	hideRandom(object)
	data, _, _ := unstructured.NestedMap(object.Object, "data")
	if _, held := data[state.InitLockMachineUIDKey]; held && object.GetKind() == "ConfigMap" {
		data[state.InitLockMachineUIDKey] = "random"
		data[state.InitLockMachineKey] = "either"
		_ = unstructured.SetNestedMap(object.Object, data, "data")
	}
}
