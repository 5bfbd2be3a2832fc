// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/bootstrapdata"
	"github.com/k0smotron/k0smotron/bootstrap/internal/state"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func TestWatches_EnqueueDependentConfigs(t *testing.T) {
	t.Parallel()
	workers, controllers := reconcilerOf(state.Worker), reconcilerOf(state.Controller)
	configMap := func(name string) client.Object {
		return &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: name}}
	}
	secret := func(name string) client.Object { return testenv.Secret("default", name, nil) }
	tiger := client.ObjectKey{Namespace: "default", Name: testenv.ClusterName}
	bear := testenv.Cluster("default", func(cluster *clusterv1.Cluster) { cluster.Name = "bear" })
	pool := &clusterv1.MachinePool{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "pool"}}
	pool.Spec.Template.Spec.Bootstrap = machine(state.Worker).Spec.Bootstrap

	for name, test := range map[string]struct {
		dependentsOf handler.MapFunc
		object       client.Object
		want         []string
	}{
		"Cluster":                 {workers.dependentsOf("Cluster").ForObjects, testenv.Cluster("default"), []string{"done", "plain"}},
		"UnrelatedCluster":        {workers.dependentsOf("Cluster").ForObjects, bear, nil},
		"JoinInfo":                {workers.dependentsOf("Secret").ForObjects, secret("tiger-k0s-join"), []string{"plain"}},
		"CA":                      {workers.dependentsOf("Secret").ForObjects, secret("tiger-ca"), []string{"plain"}},
		"UnrelatedSecret":         {workers.dependentsOf("Secret").ForObjects, secret("tiger-etcd"), nil},
		"Source":                  {workers.dependentsOf("Secret").ForObjects, secret("source"), []string{"with-files"}},
		"SourceInOtherNamespace":  {workers.dependentsOf("Secret").ForObjects, testenv.Secret("elsewhere", "source", nil), nil},
		"SecretWithConfigMapName": {workers.dependentsOf("Secret").ForObjects, secret("settings"), nil},
		"ConfigMap":               {workers.dependentsOf("ConfigMap").ForObjects, configMap("settings"), []string{"with-files"}},
		"Machine":                 {workers.configOf, machine(state.Worker), []string{"plain"}},
		"MachinePool":             {workers.configOf, pool, []string{"plain"}},
		"OtherBootstrapProvider":  {workers.configOf, machine("KubeadmConfig"), nil},
		"UnrelatedKind":           {workers.configOf, configMap("settings"), nil},

		"Node":          {workers.configsOfNode(tiger), node("tiger-x"), []string{"plain"}},
		"UnrelatedNode": {workers.configsOfNode(tiger), node("tiger-y"), nil},

		"ControllersCluster":        {controllers.dependentsOf("Cluster").ForObjects, testenv.Cluster("default"), []string{"done", "plain"}},
		"ControllersCA":             {controllers.dependentsOf("Secret").ForObjects, secret("tiger-ca"), []string{"done", "plain"}},
		"ControllersEtcd":           {controllers.dependentsOf("Secret").ForObjects, secret("tiger-etcd"), []string{"done", "plain"}},
		"ControllersFrontProxy":     {controllers.dependentsOf("Secret").ForObjects, secret("tiger-proxy"), []string{"done", "plain"}},
		"ControllersServiceAccount": {controllers.dependentsOf("Secret").ForObjects, secret("tiger-sa"), []string{"done", "plain"}},
		"ControllersKubeconfig":     {controllers.dependentsOf("Secret").ForObjects, secret("tiger-kubeconfig"), nil},
		"ControllersSource":         {controllers.dependentsOf("Secret").ForObjects, secret("source"), []string{"with-files"}},
		"ControllersLock":           {controllers.dependentsOf("ConfigMap").ForObjects, configMap("tiger-k0s-init"), []string{"plain"}},
		"ControllersMachine":        {controllers.configOf, machine(state.Controller), []string{"plain"}},
		"OtherController":           {controllers.configsOfPeers, machine(state.Controller), []string{"plain"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var got []string
			for _, request := range test.dependentsOf(t.Context(), test.object) {
				got = append(got, request.Name)
			}
			assert.ElementsMatch(t, test.want, got)
		})
	}
}

func TestWatches_EnqueueNothingOnListError(t *testing.T) {
	t.Parallel()
	// List fails without the index.
	unindexed := fake.NewClientBuilder().WithScheme(testenv.MustScheme(bootstrapv1.AddToScheme)).Build()
	workers := &Reconciler{Kind: state.Worker, Client: unindexed}
	assert.Empty(t, workers.dependentsOf("Cluster")(t.Context(), testenv.Cluster("default")))
	assert.Empty(t, dependenciesOf(testenv.Cluster("default")), "only configs are indexed")
}

// reconcilerOf returns a reconciler with three configs: "plain" and "done" (which has bootstrap data) in one cluster, and
// "with-files" in another.
func reconcilerOf(kind state.Kind) *Reconciler {
	labeled := func(object state.Config, name, cluster string) state.Config {
		object.SetNamespace("default")
		object.SetName(name)
		object.SetLabels(map[string]string{clusterv1.ClusterNameLabel: cluster})
		return object
	}
	done := labeled(kind.NewObject(), "done", "tiger")
	state.StatusOf(done).DataSecretName = "done"
	withFiles := labeled(kind.NewObject(), "with-files", "lion")
	state.SpecOf(withFiles).Install.Files = []bootstrapv1.File{
		{Path: "/a", ContentFrom: bootstrapv1.FileSource{SecretRef: bootstrapv1.KeyReference{Name: "source", Key: "k"}}},
		{Path: "/b", ContentFrom: bootstrapv1.FileSource{ConfigMapRef: bootstrapv1.KeyReference{Name: "settings", Key: "k"}}},
	}
	return &Reconciler{Kind: kind, Client: fake.NewClientBuilder().
		WithScheme(testenv.MustScheme(bootstrapv1.AddToScheme)).
		WithIndex(kind.NewObject(), dependencyIndex, dependenciesOf).
		WithObjects(labeled(kind.NewObject(), "plain", "tiger"), done, withFiles, machine(kind)).Build()}
}

func node(machineName string) *corev1.Node {
	return &corev1.Node{ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{contract.MachineNameLabel: machineName}}}
}

func machine(kind state.Kind) *clusterv1.Machine {
	controller := testenv.Machine("default", "tiger-x", testenv.BootstrappedBy(string(kind), "plain"))
	controller.Labels[clusterv1.MachineControlPlaneLabel] = ""
	return controller
}

func TestClusterChanged(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		change func(*clusterv1.Cluster)
		want   bool
	}{
		"Paused":      {testenv.Paused, true},
		"Initialized": {testenv.Initialized("10.0.0.1", 6443), true},
		"Endpoint": {func(cluster *clusterv1.Cluster) {
			cluster.Spec.ControlPlaneEndpoint = clusterv1.APIEndpoint{Host: "a", Port: 1}
		}, true},
		"Heartbeat": {func(cluster *clusterv1.Cluster) { cluster.Status.Phase = "Provisioned" }, false},
	} {
		changed := clusterChanged().Update(event.UpdateEvent{
			ObjectOld: testenv.Cluster("default"), ObjectNew: testenv.Cluster("default", test.change),
		})
		assert.Equal(t, test.want, changed, name)
	}
}

func TestFailureChanged(t *testing.T) {
	t.Parallel()
	succeeding, failing := node("tiger-x"), node("tiger-x")
	failing.Annotations = map[string]string{bootstrapdata.ErrorAnnotation: "post-k0s-001: broken"}
	assert.True(
		t,
		failureChanged().Create(event.CreateEvent{Object: failing}),
		"an existing report must be noticed after a manager restart",
	)
	assert.False(t, failureChanged().Create(event.CreateEvent{Object: succeeding}))
	assert.True(t, failureChanged().Update(event.UpdateEvent{ObjectOld: succeeding, ObjectNew: failing}))
	assert.True(t, failureChanged().Update(event.UpdateEvent{ObjectOld: failing, ObjectNew: succeeding}))
	assert.False(
		t,
		failureChanged().Update(event.UpdateEvent{ObjectOld: failing, ObjectNew: failing}),
		"heartbeats must be ignored",
	)
	assert.True(t, failureChanged().Delete(event.DeleteEvent{Object: failing}))
}

func TestMetadataChanged(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		change func(*bootstrapv1.K0sWorkerConfig)
		want   bool
	}{
		"Paused": {func(config *bootstrapv1.K0sWorkerConfig) {
			config.Annotations = map[string]string{clusterv1.PausedAnnotation: ""}
		}, true},
		"Owner": {func(config *bootstrapv1.K0sWorkerConfig) {
			config.OwnerReferences = []metav1.OwnerReference{{Kind: "Machine"}}
		}, true},
		"OwnerRestored": {func(config *bootstrapv1.K0sWorkerConfig) { config.OwnerReferences[0].UID = "new" }, true},
		"Labels":        {func(config *bootstrapv1.K0sWorkerConfig) { config.Labels[clusterv1.WatchLabel] = "mine" }, true},
		"Annotation": {func(config *bootstrapv1.K0sWorkerConfig) {
			config.Annotations = map[string]string{"example.org/note": ""}
		}, false},
		"Status": {func(config *bootstrapv1.K0sWorkerConfig) { config.Status.DataSecretName = "x" }, false},
	} {
		before := &bootstrapv1.K0sWorkerConfig{ObjectMeta: metav1.ObjectMeta{
			Labels:          map[string]string{clusterv1.ClusterNameLabel: "tiger"},
			OwnerReferences: []metav1.OwnerReference{{Kind: "MachineSet", UID: "1"}},
		}}
		after := before.DeepCopy()
		test.change(after)
		assert.Equal(t, test.want, metadataChanged().Update(event.UpdateEvent{ObjectOld: before, ObjectNew: after}), name)
	}
}

func TestMemberChanged(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		change func(*clusterv1.Machine)
		want   bool
	}{
		"Health": {func(machine *clusterv1.Machine) {
			conditions.Set(machine, contract.EtcdMemberHealthyCondition, conditions.False("Test", ""))
		}, true},
		"FirstReport": {func(machine *clusterv1.Machine) {
			conditions.Set(machine, contract.K0sControllerHealthyCondition, conditions.True("Test", ""))
		}, true},
		"AnotherReason": {func(machine *clusterv1.Machine) {
			conditions.Set(machine, contract.EtcdMemberHealthyCondition, conditions.True("Other", "text"))
		}, false},
		"Deleted": {func(machine *clusterv1.Machine) {
			machine.DeletionTimestamp = &metav1.Time{Time: testenv.Now}
		}, true},
		"Address": {func(machine *clusterv1.Machine) {
			machine.Status.Addresses = clusterv1.MachineAddresses{{Type: clusterv1.MachineInternalIP, Address: "10.0.0.1"}}
		}, true},
		"Phase":         {func(machine *clusterv1.Machine) { machine.Status.Phase = "Running" }, false},
		"CoreReadiness": {func(machine *clusterv1.Machine) { conditions.Set(machine, "Ready", conditions.True("Test", "")) }, false},
	} {
		before := machine(state.Controller)
		conditions.Set(before, contract.EtcdMemberHealthyCondition, conditions.True("Test", ""))
		after := before.DeepCopy()
		test.change(after)
		assert.Equal(t, test.want, memberChanged().Update(event.UpdateEvent{ObjectOld: before, ObjectNew: after}), name)
	}
}

func TestIsController(t *testing.T) {
	t.Parallel()
	assert.True(t, isController(machine(state.Controller)))
	assert.False(t, isController(testenv.Machine("default", "worker")))
	assert.False(t, isController(testenv.Cluster("default")))
}
