// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// deleteCluster starts the deletion of the Cluster and deletes its control plane, as Cluster API does.
func (f *fixture) deleteCluster(options ...client.DeleteOption) {
	f.t.Helper()
	env.Change(f.t, f.cluster, func() { f.cluster.Finalizers = []string{clusterv1.ClusterFinalizer} })
	require.NoError(f.t, env.Client.Delete(f.t.Context(), f.cluster))
	require.NoError(f.t, env.Client.Delete(f.t.Context(), f.controlPlane, options...))
}

// remove deletes an object and reconciles.
func (f *fixture) remove(object client.Object) {
	f.t.Helper()
	require.NoError(f.t, env.Client.Delete(f.t.Context(), object))
	f.reconcile()
}

// recreate deletes the control plane and creates one with another spec.
func (f *fixture) recreate(overrides ...func(*controlplanev1.K0smotronControlPlane)) {
	f.t.Helper()
	f.remove(f.controlPlane)
	f.controlPlane = newControlPlane(f.namespace, f.controlPlane.Name, overrides...)
	env.Create(f.t, f.controlPlane)
	f.reconcile()
}

func (f *fixture) assertOwnedByClusterOnly(objects ...client.Object) {
	f.t.Helper()
	for _, object := range objects {
		require.Len(f.t, object.GetOwnerReferences(), 1, "%T %s", object, object.GetName())
		assert.Equal(f.t, f.cluster.UID, object.GetOwnerReferences()[0].UID)
		assert.Nil(f.t, object.GetDeletionTimestamp())
	}
}

func TestTakeover_BlocksIncompatibleSpecUntilReverted(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	f.createClaim()
	env.Create(t, testenv.Machine(f.namespace, "worker"))
	revision := f.revision().Name
	for path, override := range map[string]func(*controlplanev1.K0smotronControlPlane){
		"storage.type":      kine,
		"storageClass":      specYAML(t, "storage: {etcd: {persistence: {storageClass: other}}}"),
		"version":           specYAML(t, "version: v1.35.5+k0s.0"),
		"service.type":      specYAML(t, "service: {type: ClusterIP}"),
		"loadBalancerClass": specYAML(t, "service: {type: LoadBalancer, loadBalancerClass: example.org/a}"),
		"externalAddress":   specYAML(t, "externalAddress: example.org"),
		"podCIDR":           k0sConfig(`{"spec":{"network":{"podCIDR":"10.1.0.0/16"}}}`),
	} {
		f.recreate(override)
		condition := f.condition(controlplanev1.AvailableCondition, metav1.ConditionFalse)
		assert.Equal(t, controlplanev1.IncompatibleSpecReason, condition.Reason)
		assert.Contains(t, condition.Message, path+" is ")
		f.assertOwnedByClusterOnly(append(f.children(), f.etcdClaim())...)
		assert.Contains(t, f.secret("identity").Annotations, contract.BlockMoveAnnotation)
	}
	f.recreate()
	f.condition(controlplanev1.AvailableCondition, metav1.ConditionTrue)
	assert.Equal(t, revision, f.revision().Name)
	assert.Empty(t, f.etcdClaim().OwnerReferences)
	assert.NotContains(t, f.secret("identity").Annotations, contract.BlockMoveAnnotation)
}

func TestTakeover_KeepsExternalDatastoreAndUserEndpoint(t *testing.T) {
	t.Parallel()
	f := newFixture(t, kine, specYAML(t, "externalAddress: example.org"))
	f.dataSource(f.databaseURL())
	f.bringUpWithoutEtcd()
	owner, revision := f.secret("identity").Data[desired.KeyOwner], f.revision().Name
	f.recreate(kine)
	f.condition(controlplanev1.AvailableCondition, metav1.ConditionTrue)
	assert.Equal(t, "example.org", f.controlPlane.Spec.ControlPlaneEndpoint.Host)
	assert.Equal(t, owner, f.secret("identity").Data[desired.KeyOwner])
	assert.Equal(t, revision, f.revision().Name)
}

func TestTakeover_CorrectsStorageClassBeforeInitialization(t *testing.T) {
	t.Parallel()
	f := newFixture(t, specYAML(t, "storage: {etcd: {persistence: {storageClass: typo}}}"))
	f.reconcile()
	claim, ca := f.createClaim(), f.secret("ca").Data
	f.recreate()
	f.assertDeleted(claim)
	assert.Nil(t, f.etcdSets()[0].Spec.VolumeClaimTemplates[0].Spec.StorageClassName)
	assert.Equal(t, ca, f.secret("ca").Data)
}

func TestDeletion_RetainsDataForControlPlaneOfAnotherKind(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	f.createClaim()
	f.changeControlPlaneRef(func(r *clusterv1.ContractVersionedObjectReference) { r.Kind = "K0sControlPlane" })
	f.reconcile()
	assert.Contains(
		t,
		f.condition(controlplanev1.AvailableCondition, metav1.ConditionFalse).Message,
		"K0sControlPlane tiger",
	)
	f.remove(f.controlPlane)
	f.assertOwnedByClusterOnly(f.etcdClaim(), f.secret("ca"), f.etcdSet())
}

func TestDeletion_RetainsDataUntilClusterIsRestored(t *testing.T) {
	t.Parallel()
	f := newFixture(t).disown().available()
	f.createClaim()
	f.remove(f.cluster)
	f.remove(f.controlPlane)
	assert.NotContains(t, f.versions(), "K0smotronControlPlaneList/tiger")
	assert.Nil(t, f.etcdClaim().DeletionTimestamp)
	assert.Nil(t, f.secret("ca").DeletionTimestamp)
}

func TestDeletion_InForegroundDoesNotWaitForWorkers(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	env.Create(t, testenv.Machine(f.namespace, "worker"))
	f.deleteCluster(client.PropagationPolicy(metav1.DeletePropagationForeground))
	f.reconcile()
	assert.Equal(t, []string{metav1.FinalizerDeleteDependents}, f.controlPlane.Finalizers)
	assert.NotContains(t, f.versions(), "SecretList/tiger-ca")
}

func TestChildren_UnrelatedObjectsAreNeverChanged(t *testing.T) {
	t.Parallel()
	for name, object := range map[string]client.Object{
		"tiger-api":         &corev1.Service{Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: 80}}}},
		"tiger-identity":    &corev1.Secret{},
		"tiger-etcd":        &corev1.Secret{StringData: map[string]string{"password": "a"}},
		"data-tiger-etcd-0": &corev1.PersistentVolumeClaim{Spec: newClaim(desired.Names{}, "").Spec},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t)
			object.SetNamespace(f.namespace)
			object.SetName(name)
			env.Create(t, object)
			version := object.GetResourceVersion()
			_, _ = f.tryReconcile()
			assert.True(t, slices.ContainsFunc(f.controlPlane.Status.Conditions, func(c metav1.Condition) bool {
				return c.Reason == conditions.NameConflict && strings.Contains(c.Message, name)
			}), f.controlPlane.Status.Conditions)
			f.deleteCluster()
			f.reconcile()
			assert.Equal(t, version, get(f, name, object).GetResourceVersion())
		})
	}
}

func TestEndpoint_RestoredServiceGetsPublishedAddress(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	service := get(f, f.names().Service(), &corev1.Service{})
	env.Change(t, service, func() { service.OwnerReferences = nil })
	env.ChangeStatus(t, service, func() { service.Status = corev1.ServiceStatus{} })
	f.reconcile()
	env.ChangeStatus(t, service, func() {
		service.Status.LoadBalancer.Ingress = []corev1.LoadBalancerIngress{{IP: "10.211.0.201"}}
	})
	f.reconcile()
	f.reconcile()
	assert.Equal(t, address, get(f, service.Name, &corev1.Service{}).Spec.LoadBalancerIP)
}

func TestMove_RecreatedSourceWaitsForOverride(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	claim := f.createClaim()
	env.Change(t, claim, func() { claim.Annotations = map[string]string{controlplanev1.MovedAwayAnnotation: "earlier"} })
	f.reconcile()
	assert.Equal(
		t,
		controlplanev1.MovedAwayReason,
		f.condition(controlplanev1.AvailableCondition, metav1.ConditionFalse).Reason,
	)
	assert.Empty(t, f.children())
	env.Change(t, claim, func() { claim.Annotations = nil })
	f.reconcile()
	assert.Len(t, f.etcdSets(), 1)
}
