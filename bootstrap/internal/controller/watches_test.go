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
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func TestEventsWakeTheRightConfigs(t *testing.T) {
	t.Parallel()
	workers, controllers := reconcilerOf(Worker), reconcilerOf(Controller)
	configMap := func(name string) client.Object {
		return &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: name}}
	}
	secret := func(name string) client.Object { return testenv.Secret("default", name, nil) }
	tiger := client.ObjectKey{Namespace: "default", Name: testenv.ClusterName}
	bear := testenv.Cluster("default", func(cluster *clusterv1.Cluster) { cluster.Name = "bear" })
	pool := &clusterv1.MachinePool{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "pool"}}
	pool.Spec.Template.Spec.Bootstrap = machine(Worker).Spec.Bootstrap

	for name, test := range map[string]struct {
		wokenBy handler.MapFunc
		object  client.Object
		want    []string
	}{
		"Cluster":              {workers.wokenBy("Cluster"), testenv.Cluster("default"), []string{"done", "plain"}},
		"UnrelatedCluster": {workers.wokenBy("Cluster"), bear, nil},
		"JoinInfo":             {workers.wokenBy("Secret"), secret("tiger-k0s-join"), []string{"plain"}},
		"CA":                   {workers.wokenBy("Secret"), secret("tiger-ca"), []string{"plain"}},
		"UnrelatedSecret":            {workers.wokenBy("Secret"), secret("tiger-etcd"), nil},
		"Source":               {workers.wokenBy("Secret"), secret("source"), []string{"with-files"}},
		"SourceInOtherNamespace":      {workers.wokenBy("Secret"), testenv.Secret("elsewhere", "source", nil), nil},
		"SecretWithConfigMapName":    {workers.wokenBy("Secret"), secret("settings"), nil},
		"ConfigMap":            {workers.wokenBy("ConfigMap"), configMap("settings"), []string{"with-files"}},
		"Machine":              {workers.configOf, machine(Worker), []string{"plain"}},
		"MachinePool":          {workers.configOf, pool, []string{"plain"}},
		"OtherBootstrapProvider":    {workers.configOf, machine("KubeadmConfig"), nil},
		"UnrelatedKind":   {workers.configOf, configMap("settings"), nil},

		"Node":          {workers.configsOfNode(tiger), node("tiger-x"), []string{"plain"}},
		"UnrelatedNode": {workers.configsOfNode(tiger), node("tiger-y"), nil},

		"ControllersCluster":        {controllers.wokenBy("Cluster"), testenv.Cluster("default"), []string{"done", "plain"}},
		"ControllersCA":             {controllers.wokenBy("Secret"), secret("tiger-ca"), []string{"done", "plain"}},
		"ControllersEtcd":           {controllers.wokenBy("Secret"), secret("tiger-etcd"), []string{"done", "plain"}},
		"ControllersFrontProxy":     {controllers.wokenBy("Secret"), secret("tiger-proxy"), []string{"done", "plain"}},
		"ControllersServiceAccount": {controllers.wokenBy("Secret"), secret("tiger-sa"), []string{"done", "plain"}},
		"ControllersKubeconfig":     {controllers.wokenBy("Secret"), secret("tiger-kubeconfig"), nil},
		"ControllersSource":         {controllers.wokenBy("Secret"), secret("source"), []string{"with-files"}},
		"ControllersLock":           {controllers.wokenBy("ConfigMap"), configMap("tiger-k0s-init"), []string{"plain"}},
		"ControllersMachine":        {controllers.configOf, machine(Controller), []string{"plain"}},
		"OtherController":           {controllers.configsOfOthers, machine(Controller), []string{"plain"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var got []string
			for _, request := range test.wokenBy(t.Context(), test.object) {
				got = append(got, request.Name)
			}
			assert.ElementsMatch(t, test.want, got)
		})
	}
}

func TestAFailedLookUpWakesNobody(t *testing.T) {
	t.Parallel()
	// List fails without the index.
	unindexed := fake.NewClientBuilder().WithScheme(testenv.MustScheme(bootstrapv1.AddToScheme)).Build()
	workers := &Reconciler{Kind: Worker, Client: unindexed}
	assert.Empty(t, workers.wokenBy("Cluster")(t.Context(), testenv.Cluster("default")))
	assert.Empty(t, wakersOf(testenv.Cluster("default")), "only configs are indexed")
}

// reconcilerOf returns a reconciler with three configs: "plain" and "done" (which has bootstrap data) in one cluster, and
// "with-files" in another.
func reconcilerOf(kind Kind) *Reconciler {
	labelled := func(object Config, name, cluster string) Config {
		object.SetNamespace("default")
		object.SetName(name)
		object.SetLabels(map[string]string{clusterv1.ClusterNameLabel: cluster})
		return object
	}
	done := labelled(kind.newObject(), "done", "tiger")
	statusOf(done).DataSecretName = "done"
	withFiles := labelled(kind.newObject(), "with-files", "lion")
	wishOf(withFiles).install.Files = []bootstrapv1.File{
		{Path: "/a", ContentFrom: bootstrapv1.FileSource{SecretRef: bootstrapv1.KeyReference{Name: "source", Key: "k"}}},
		{Path: "/b", ContentFrom: bootstrapv1.FileSource{ConfigMapRef: bootstrapv1.KeyReference{Name: "settings", Key: "k"}}},
	}
	return &Reconciler{Kind: kind, Client: fake.NewClientBuilder().
		WithScheme(testenv.MustScheme(bootstrapv1.AddToScheme)).
		WithIndex(kind.newObject(), wakersIndex, wakersOf).
		WithObjects(labelled(kind.newObject(), "plain", "tiger"), done, withFiles, machine(kind)).Build()}
}

func node(machineName string) *corev1.Node {
	return &corev1.Node{ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{contract.MachineNameLabel: machineName}}}
}

func machine(kind Kind) *clusterv1.Machine {
	controller := testenv.Machine("default", "tiger-x", testenv.BootstrappedBy(string(kind), "plain"))
	controller.Labels[clusterv1.MachineControlPlaneLabel] = ""
	return controller
}

func TestClusterMoved(t *testing.T) {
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
		moved := clusterMoved().Update(event.UpdateEvent{
			ObjectOld: testenv.Cluster("default"), ObjectNew: testenv.Cluster("default", test.change),
		})
		assert.Equal(t, test.want, moved, name)
	}
}

func TestProblemChanged(t *testing.T) {
	t.Parallel()
	well, fails := node("tiger-x"), node("tiger-x")
	fails.Annotations = map[string]string{bootstrapdata.ErrorAnnotation: "post-k0s-001: broken"}
	assert.True(t, problemChanged().Create(event.CreateEvent{Object: fails}), "an existing report must be noticed after a manager restart")
	assert.False(t, problemChanged().Create(event.CreateEvent{Object: well}))
	assert.True(t, problemChanged().Update(event.UpdateEvent{ObjectOld: well, ObjectNew: fails}))
	assert.True(t, problemChanged().Update(event.UpdateEvent{ObjectOld: fails, ObjectNew: well}))
	assert.False(t, problemChanged().Update(event.UpdateEvent{ObjectOld: fails, ObjectNew: fails}), "heartbeats must be ignored")
	assert.True(t, problemChanged().Delete(event.DeleteEvent{Object: fails}))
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
		before := machine(Controller)
		conditions.Set(before, contract.EtcdMemberHealthyCondition, conditions.True("Test", ""))
		after := before.DeepCopy()
		test.change(after)
		assert.Equal(t, test.want, memberChanged().Update(event.UpdateEvent{ObjectOld: before, ObjectNew: after}), name)
	}
}

func TestIsController(t *testing.T) {
	t.Parallel()
	assert.True(t, isController(machine(Controller)))
	assert.False(t, isController(testenv.Machine("default", "worker")))
	assert.False(t, isController(testenv.Cluster("default")))
}
