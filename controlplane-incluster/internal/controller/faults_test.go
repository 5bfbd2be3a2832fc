// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/backup/queue"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/clusterconfig"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/identity"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/testenv/faults"
)

// The fault injection tests need hundreds of runs and only depend on the order of requests, so they use the fake client.
// Every run must reach the same final state as a run without faults, and must never generate a key pair twice.

func TestFaults_Creation(t *testing.T) {
	t.Parallel()
	faults.Run(t, (&simulator{}).scenario())
}

func TestFaults_Deletion(t *testing.T) {
	t.Parallel()
	faults.Run(t, (&simulator{user: deleteWhenUp}).scenario())
}

// simulator simulates the controller's environment for all runs of a scenario.
type simulator struct {
	// override optionally modifies the initial control plane.
	override func(*controlplanev1.K0smotronControlPlane)
	// user optionally acts between two reconciles.
	user func(ctx context.Context, environment faults.Environment) error
	// injectAfter optionally delays faults until it returns true.
	injectAfter func(*controlplanev1.K0smotronControlPlane) bool
	// moves adds a second management cluster, which uses the scenario's otherwise unused workload client.
	moves bool
	// backups also runs the backup controller.
	backups bool
	// snapshots exist from the start, and record is the cluster identity stored in them.
	snapshots map[string]int
	record    *snapshots.Record

	pairs map[string]string
	data  ledger
	// lost reports whether loseData has erased the volumes.
	lost bool
}

func (sim *simulator) scenario() faults.Scenario {
	scenario := faults.Scenario{
		NewEnvironment: sim.newEnvironment,
		Start:          sim.start,
		Advance:        sim.advance,
		Normalize:      normalize,
		Kinds: []client.ObjectList{
			&controlplanev1.K0smotronControlPlaneList{},
			&corev1.SecretList{},
			&corev1.ServiceList{},
			&appsv1.DeploymentList{},
			&appsv1.StatefulSetList{},
			&networkingv1.NetworkPolicyList{},
			&policyv1.PodDisruptionBudgetList{},
			&corev1.PersistentVolumeClaimList{},
		},
	}
	if sim.moves {
		scenario.WorkloadKinds = scenario.Kinds
	}
	if sim.injectAfter != nil || sim.record != nil { // These runs are slow, and other scenarios cover all faults.
		scenario.Only = regexp.MustCompile(`^(FailWrite|KillBefore|KillAfter)/|^StaleRead/.* get Cluster `)
	}
	return scenario
}

func (sim *simulator) newEnvironment(tb testing.TB) faults.Environment {
	tb.Helper()
	namespace := controlPlaneKey.Namespace
	cluster := testenv.Cluster(namespace)
	cluster.UID, cluster.Finalizers = "cluster", []string{clusterv1.ClusterFinalizer}
	cluster.Spec.ControlPlaneRef = clusterv1.ContractVersionedObjectReference{
		APIGroup: controlplanev1.GroupVersion.Group, Kind: "K0smotronControlPlane", Name: cluster.Name,
	}
	controlPlane := newControlPlane(namespace, cluster.Name, withoutNetworkPolicies)
	controlPlane.UID = "control-plane"
	if sim.override != nil {
		sim.override(controlPlane)
	}
	testenv.OwnedBy(controlPlane, cluster, clusterv1.GroupVersion.WithKind("Cluster"))
	environment := faults.Environment{Management: newManagement(tb, cluster, controlPlane), Namespace: namespace}
	sim.pairs, sim.data, sim.lost = map[string]string{}, newLedger(), false
	if sim.moves {
		names := desired.Names{Namespace: namespace, Cluster: cluster.Name}
		environment.Workload = newManagement(tb, newClaim(names, names.EtcdClaim(0)))
		sim.data.volumes["target/"+names.EtcdClaim(0)] = 0
	}
	for name, writes := range sim.snapshots {
		sim.data.snapshots[name], sim.data.acknowledged = writes, writes
	}
	if sim.record != nil {
		for purpose, pair := range sim.record.Pairs {
			sim.pairs[purpose.SecretName(cluster.Name)] = string(pair.Cert)
		}
	}
	if sim.injectAfter != nil {
		sim.bringUp(tb, environment)
	}
	return environment
}

// withoutNetworkPolicies is required because the fake client adds a status to NetworkPolicies and then fails to apply them.
func withoutNetworkPolicies(c *controlplanev1.K0smotronControlPlane) {
	c.Spec.Isolation.Mode = controlplanev1.IsolationNone
}

// newManagement returns a fake API server. Its scheme is small because the fake client scans it on every write.
func newManagement(tb testing.TB, begins ...client.Object) client.WithWatch {
	tb.Helper()
	scheme := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{
		corev1.AddToScheme, appsv1.AddToScheme, batchv1.AddToScheme, policyv1.AddToScheme, clusterv1.AddToScheme,
		controlplanev1.AddToScheme, networkingv1.AddToScheme,
	} {
		require.NoError(tb, add(scheme))
	}
	withStatus := []client.Object{
		&controlplanev1.K0smotronControlPlane{}, &appsv1.Deployment{}, &appsv1.StatefulSet{},
		&batchv1.Job{}, &corev1.Service{}, &corev1.Pod{},
		&controlplanev1.K0smotronBackup{}, &controlplanev1.K0smotronRestore{},
	}
	return faults.CacheReads(
		fake.NewClientBuilder().WithScheme(scheme).WithObjects(begins...).WithStatusSubresource(withStatus...).Build())
}

// bringUp runs the scenario without faults until injectAfter returns true.
func (sim *simulator) bringUp(tb testing.TB, environment faults.Environment) {
	tb.Helper()
	reconcile := sim.start(tb, faults.Clients{
		Namespace: environment.Namespace, Management: environment.Management, ManagementLive: environment.Management,
		Workload: environment.Workload, WorkloadLive: environment.Workload,
	})
	controlPlane := &controlplanev1.K0smotronControlPlane{}
	for range 30 {
		require.NoError(tb, reconcile(tb.Context()))
		require.NoError(tb, sim.runComponents(tb.Context(), environment))
		var err error
		controlPlane, err = controlPlaneIn(tb.Context(), sitesOf(environment)[0])
		require.NoError(tb, err)
		if sim.injectAfter(controlPlane) {
			return
		}
		require.NoError(tb, sim.user(tb.Context(), environment))
	}
	require.Failf(tb, "injectAfter never returned true", "%v", controlPlane.Status.Conditions)
}

func isUp(controlPlane *controlplanev1.K0smotronControlPlane) bool {
	return conditions.IsTrue(controlPlane, controlplanev1.ConfigurationAppliedCondition)
}

// start creates a new manager for each management cluster. A simulated crash restarts all of them.
func (sim *simulator) start(_ testing.TB, clients faults.Clients) faults.Reconcile {
	source := sim.manager("source", clients.Management, clients.ManagementLive)
	if !sim.moves {
		return source
	}
	target := sim.manager("target", clients.Workload, clients.WorkloadLive)
	return func(ctx context.Context) error { return errors.Join(source(ctx), target(ctx)) }
}

func (sim *simulator) manager(site string, management client.Client, live client.Reader) faults.Reconcile {
	cluster := &fakeWorkload{}
	cluster.up()
	reconciler := newReconciler(management, testenv.Clock(), cluster)
	reconciler.Live, reconciler.Members = live, &fakeMembers{workload: cluster, record: sim.record}
	slots := queue.New(1)
	return func(ctx context.Context) error {
		cluster.result.Etcd.Members = sim.data.members[site]
		_, err := reconciler.Reconcile(ctx, ctrl.Request{NamespacedName: controlPlaneKey})
		if err == nil && sim.backups {
			_, err = reconciler.Backups(slots).Reconcile(ctx, ctrl.Request{NamespacedName: controlPlaneKey})
		}
		return err
	}
}

// advance runs the simulated Kubernetes components and then the user.
func (sim *simulator) advance(ctx context.Context, environment faults.Environment) error {
	if err := sim.runComponents(ctx, environment); err != nil || sim.user == nil {
		return err
	}
	return sim.user(ctx, environment)
}

func (sim *simulator) runComponents(ctx context.Context, environment faults.Environment) error {
	for _, at := range sitesOf(environment) {
		if err := sim.checkPairs(ctx, at); err != nil {
			return err
		}
		if err := sim.data.run(ctx, at); err != nil {
			return err
		}
	}
	return sim.data.write(ctx, sitesOf(environment))
}

// checkPairs fails if a key pair differs from the one that was first observed.
func (sim *simulator) checkPairs(ctx context.Context, at site) error {
	for _, purpose := range pki.Purposes() {
		secret, name := &corev1.Secret{}, purpose.SecretName(testenv.ClusterName)
		if err := at.Get(ctx, client.ObjectKey{Namespace: controlPlaneKey.Namespace, Name: name}, secret); err != nil {
			continue
		}
		known, seen := sim.pairs[name]
		if seen && known != string(secret.Data[pki.CertKey]) {
			return fmt.Errorf("pair %s was generated twice", purpose)
		}
		sim.pairs[name] = string(secret.Data[pki.CertKey])
	}
	return nil
}

func deleteWhenUp(ctx context.Context, environment faults.Environment) error {
	controlPlane, err := controlPlaneIn(ctx, sitesOf(environment)[0])
	if err == nil && isUp(controlPlane) && controlPlane.DeletionTimestamp.IsZero() {
		return errors.Join(environment.Management.Delete(ctx, testenv.Cluster(controlPlane.Namespace)),
			environment.Management.Delete(ctx, controlPlane))
	}
	return client.IgnoreNotFound(err)
}

// normalize masks keys, certificates and the values derived from them.
func normalize(object *unstructured.Unstructured) {
	if object.GetKind() == "Secret" {
		data, _, _ := unstructured.NestedMap(object.Object, "data")
		for key := range data {
			data[key] = "<random>"
		}
		_ = unstructured.SetNestedMap(object.Object, data, "data")
	}
	object.Object = maskHashes(object.Object).(map[string]any)
}

// revisionName matches the hash in the name of a revision, which depends on random keys.
var revisionName = regexp.MustCompile(`-k0s-[0-9a-f]{10}$`)

// snapshotDirName matches the hash in the path of a snapshot, which depends on the CA.
var snapshotDirName = regexp.MustCompile(`/[0-9a-f]{10}/`)

// inputsHash matches the hash in a rollout record, which depends on the keys.
var inputsHash = regexp.MustCompile(`"inputsHash":"[^"]*"`)

func maskHashes(value any) any {
	switch v := value.(type) {
	case string:
		v = inputsHash.ReplaceAllString(v, "<random>")
		return revisionName.ReplaceAllString(snapshotDirName.ReplaceAllString(v, "/<random>/"), "-k0s-<random>")
	case []any:
		for i := range v {
			v[i] = maskHashes(v[i])
		}
	case map[string]any:
		for key, field := range v {
			v[key] = maskHashes(field)
			switch key {
			case identity.Annotation, clusterconfig.Record.Key:
				v[key] = "<random>"
			}
		}
	}
	return value
}
