// SPDX-License-Identifier: Apache-2.0

// Package compat_test creates and deletes a control plane with the CRDs of every supported Cluster API release, and checks
// the contract fields that Cluster API reads.
package compat_test

import (
	"context"
	"crypto/rand"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/controllers/external"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/controller"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/prober"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/testenv/host"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/backup/rollback"
	"github.com/k0smotron/k0smotron/shared/clusterconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/workload"
)

const (
	fieldOwner = "k0smotron-controlplane-incluster"
	address    = "10.211.0.200"
)

var env *testenv.Environment

func TestMain(m *testing.M) {
	os.Exit(testenv.Main(m, testenv.Options{
		CRDPaths:    []string{"../../config/crd/bases"},
		AddToScheme: []func(*runtime.Scheme) error{controlplanev1.AddToScheme},
	}, func(e *testenv.Environment) { env = e }))
}

// healthyCluster is a fake workload cluster that passes every probe.
type healthyCluster struct{}

func (healthyCluster) Latest(prober.Target) state.Probe {
	return state.Probe{ProbeResult: workload.ProbeResult{StatusCode: http.StatusOK}, Storage: "uid"}
}

func (healthyCluster) ApplyConfig(context.Context, prober.Target, *unstructured.Unstructured) (string, error) {
	return "applied", nil
}

func (healthyCluster) Connect(prober.Target) (client.Client, func(), error) {
	return nil, nil, http.ErrNotSupported
}

func (healthyCluster) ProbeNow(client.ObjectKey) {}

func (healthyCluster) Nodes(context.Context, prober.Target) ([]rollback.Node, error) { return nil, nil }

func (healthyCluster) ConfigStatus(context.Context, prober.Target) (clusterconfig.Status, error) {
	return clusterconfig.Status{Outcome: clusterconfig.OutcomeReconciled}, nil
}

func (healthyCluster) Forget(client.ObjectKey) {}

type noNodeEvents struct{}

func (noNodeEvents) WatchNodes() error { return nil }

// fixture is one Cluster. It simulates Cluster API, the workload controllers and the load balancer.
type fixture struct {
	*testing.T

	cluster    *clusterv1.Cluster
	reconciler *controller.Reconciler
}

func TestControlPlaneUnderEachRelease(t *testing.T) {
	env.EachRelease(t, func(t *testing.T) {
		t.Helper()
		w := newFixture(t)
		w.provision()
		w.checkContract()
		w.deleteControlPlane()
	})
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	clock := testenv.Clock()
	w := &fixture{T: t, cluster: testenv.Cluster(env.Namespace(t), func(cluster *clusterv1.Cluster) {
		cluster.Finalizers = []string{clusterv1.ClusterFinalizer}
		cluster.Spec.ClusterNetwork.Pods.CIDRBlocks = []string{"10.10.0.0/16"}
		cluster.Spec.ControlPlaneRef = clusterv1.ContractVersionedObjectReference{
			APIGroup: controlplanev1.GroupVersion.Group, Kind: "K0smotronControlPlane", Name: testenv.ClusterName,
		}
	})}
	w.create(w.cluster)
	controlPlane := &controlplanev1.K0smotronControlPlane{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: w.cluster.Namespace, Name: w.cluster.Name,
			Labels: map[string]string{clusterv1.ClusterNameLabel: w.cluster.Name},
		},
		Spec: controlplanev1.K0smotronControlPlaneSpec{Version: "v1.36.3+k0s.2"},
	}
	controlPlane.Spec.Service.Type = controlplanev1.ServiceTypeLoadBalancer
	w.create(testenv.OwnedBy(controlPlane, w.cluster, clusterv1.GroupVersion.WithKind("Cluster")))
	w.reconciler = &controller.Reconciler{
		Client:    env.Client,
		Live:      env.Client,
		Applier:   apply.New(env.Client, fieldOwner),
		Workloads: healthyCluster{},
		Restarts:  &controller.RestartSchedule{},
		Nodes:     noNodeEvents{},
		Issuer:    pki.Issuer{Clock: clock, Random: rand.Reader},
		Clock:     clock,
		Provider:  desired.Provider{Image: "registry.example.org/manager:v0.1.0"},
	}
	return w
}

// create uses strict field validation to detect fields that the Cluster API release does not have.
func (w *fixture) create(object client.Object) {
	w.Helper()
	require.NoError(w.T, client.WithFieldValidation(env.Client, metav1.FieldValidationStrict).Create(w.Context(), object))
}

func (w *fixture) reconcile() {
	w.Helper()
	_, err := w.reconciler.Reconcile(w.Context(), ctrl.Request{NamespacedName: client.ObjectKeyFromObject(w.cluster)})
	require.NoError(w.T, err)
}

func (w *fixture) provision() {
	w.Helper()
	names := desired.Names{Namespace: w.cluster.Namespace, Cluster: w.cluster.Name}
	pods := host.Host{Client: env.Client, Names: names, Address: address}
	for range 12 {
		w.reconcile()
		require.NoError(w.T, pods.Sync(w.Context()))
	}
}

// checkContract resolves the control plane through the CRD's contract label and reads its fields by path, as Cluster API
// does. Releases before 1.14 read status.version, and later releases read status.versions.
func (w *fixture) checkContract() {
	w.Helper()
	env.Get(w.T, w.cluster)
	controlPlane, err := external.GetObjectFromContractVersionedRef(
		w.Context(), env.Client, w.cluster.Spec.ControlPlaneRef, w.cluster.Namespace)
	require.NoError(w.T, err)
	for path, want := range map[string]any{
		"spec.controlPlaneEndpoint.host":                address,
		"spec.controlPlaneEndpoint.port":                int64(30443),
		"status.initialization.controlPlaneInitialized": true,
		"status.externalManagedControlPlane":            true,
		"status.version":                                "v1.36.3+k0s.2",
		"status.versions":                               []any{map[string]any{"version": "v1.36.3+k0s.2", "replicas": int64(1)}},
		"status.replicas":                               int64(1),
		"status.readyReplicas":                          int64(1),
		"status.availableReplicas":                      int64(1),
		"status.upToDateReplicas":                       int64(1),
	} {
		assert.Equal(w.T, want, fieldAt(controlPlane, path), path)
	}
	for conditionType, want := range map[string]string{
		"Available": "True", "RollingOut": "False", "ScalingUp": "False", "ScalingDown": "False",
	} {
		assert.Equal(w.T, want, condition(w.T, controlPlane, conditionType), conditionType)
	}

	// Update the Cluster as Cluster API would. This must not cause a write to the control plane.
	w.cluster.Spec.ControlPlaneEndpoint = clusterv1.APIEndpoint{Host: address, Port: 30443}
	require.NoError(w.T, env.Client.Update(w.Context(), w.cluster))
	w.cluster.Status.Initialization.ControlPlaneInitialized = new(true)
	require.NoError(w.T, env.Client.Status().Update(w.Context(), w.cluster))
	w.reconcile()
	kept, err := external.GetObjectFromContractVersionedRef(
		w.Context(), env.Client, w.cluster.Spec.ControlPlaneRef, w.cluster.Namespace)
	require.NoError(w.T, err)
	assert.Equal(w.T, controlPlane.GetResourceVersion(), kept.GetResourceVersion(), "nothing is left to write")
}

// deleteControlPlane checks that deletion waits for the last Machine and then completes.
func (w *fixture) deleteControlPlane() {
	w.Helper()
	machine := testenv.Machine(w.cluster.Namespace, "worker")
	w.create(machine)
	controlPlane := &controlplanev1.K0smotronControlPlane{
		ObjectMeta: metav1.ObjectMeta{Namespace: w.cluster.Namespace, Name: w.cluster.Name},
	}
	require.NoError(w.T, env.Client.Delete(w.Context(), w.cluster))
	require.NoError(w.T, env.Client.Delete(w.Context(), controlPlane))
	w.reconcile()
	env.Get(w.T, controlPlane)
	require.NoError(w.T, env.Client.Delete(w.Context(), machine))
	for range 10 {
		w.reconcile()
		err := env.Client.Get(w.Context(), client.ObjectKeyFromObject(controlPlane), controlPlane)
		if apierrors.IsNotFound(err) {
			env.Get(w.T, w.cluster)
			w.cluster.Finalizers = nil
			require.NoError(w.T, env.Client.Update(w.Context(), w.cluster))
			return
		}
		require.NoError(w.T, err)
		w.removePods()
	}
	require.Fail(w.T, "the control plane was not deleted", "%v", controlPlane.Status.Conditions)
}

// removePods simulates the garbage collector.
func (w *fixture) removePods() {
	w.Helper()
	for _, kind := range []client.Object{&appsv1.Deployment{}, &appsv1.StatefulSet{}, &corev1.Pod{}} {
		require.NoError(w.T, env.Client.DeleteAllOf(
			w.Context(), kind, client.InNamespace(w.cluster.Namespace), client.GracePeriodSeconds(0)))
	}
}

func fieldAt(object *unstructured.Unstructured, path string) any {
	value, _, err := unstructured.NestedFieldNoCopy(object.Object, strings.Split(path, ".")...)
	if err != nil {
		return err
	}
	return value
}

// condition returns the status of a condition, or nil if it is absent.
func condition(t *testing.T, object *unstructured.Unstructured, conditionType string) any {
	t.Helper()
	conditions, _, err := unstructured.NestedSlice(object.Object, "status", "conditions")
	require.NoError(t, err)
	for _, item := range conditions {
		if item, ok := item.(map[string]any); ok && item["type"] == conditionType {
			return item["status"]
		}
	}
	return nil
}
