// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// disown removes the owner reference and the label that Cluster API adds to a control plane.
func (f *fixture) disown() *fixture {
	f.t.Helper()
	f.change(func(c *controlplanev1.K0smotronControlPlane) { c.OwnerReferences, c.Labels = nil, nil })
	return f
}

func (f *fixture) changeControlPlaneRef(change func(*clusterv1.ContractVersionedObjectReference)) {
	f.t.Helper()
	env.Get(f.t, f.cluster)
	change(&f.cluster.Spec.ControlPlaneRef)
	require.NoError(f.t, env.Client.Update(f.t.Context(), f.cluster))
}

// createSecondCluster creates the Cluster lion, which references the same control plane.
func (f *fixture) createSecondCluster() {
	f.t.Helper()
	other := testenv.Cluster(f.namespace, func(c *clusterv1.Cluster) {
		c.Name, c.Spec.ControlPlaneRef = "lion", f.cluster.Spec.ControlPlaneRef
	})
	env.Create(f.t, other)
}

func (f *fixture) assertUntouched() {
	f.t.Helper()
	assert.Len(f.t, f.versions(), 1, "no child may exist")
	assert.Empty(f.t, f.controlPlane.Finalizers)
}

func TestCluster_StartsBeforeOwnerReferenceIsSet(t *testing.T) {
	t.Parallel()
	owned, early := newFixture(t).available(), newFixture(t).disown().available()
	want, got := owned.childLabels(), early.childLabels()
	require.NotEmpty(t, want)
	assert.Equal(t, want, got)

	// Setting the owner changes no child.
	before := early.versions()
	early.change(func(c *controlplanev1.K0smotronControlPlane) {
		testenv.OwnedBy(c, early.cluster, clusterv1.GroupVersion.WithKind("Cluster"))
		c.Labels = map[string]string{clusterv1.ClusterNameLabel: early.cluster.Name}
	})
	early.reconcile()
	after := early.versions()
	delete(before, "K0smotronControlPlaneList/"+early.controlPlane.Name)
	delete(after, "K0smotronControlPlaneList/"+early.controlPlane.Name)
	assert.Equal(t, before, after)
}

// childLabels asserts that the control plane owns every child, and returns their labels by kind and name.
func (f *fixture) childLabels() map[string]map[string]string {
	f.t.Helper()
	childLabels := map[string]map[string]string{}
	for _, child := range f.children() {
		assert.True(f.t, metav1.IsControlledBy(child, f.controlPlane), "%T %s", child, child.GetName())
		name := revisionName.ReplaceAllString(child.GetName(), "")
		childLabels[fmt.Sprintf("%T %s", child, name)] = child.GetLabels()
	}
	return childLabels
}

func TestCluster_WaitsForExactlyOneReference(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		change func(*fixture)
		want   string
	}{
		"NoReference": {
			change: func(f *fixture) {
				f.changeControlPlaneRef(func(r *clusterv1.ContractVersionedObjectReference) {
					*r = clusterv1.ContractVersionedObjectReference{}
				})
			},
			want: "Waiting for a Cluster to reference",
		},
		"OtherName": {
			change: func(f *fixture) {
				f.changeControlPlaneRef(func(r *clusterv1.ContractVersionedObjectReference) { r.Name = "lion" })
			},
			want: "Waiting for a Cluster to reference",
		},
		"OtherKind": {
			change: func(f *fixture) {
				f.changeControlPlaneRef(func(r *clusterv1.ContractVersionedObjectReference) { r.Kind = "K0sControlPlane" })
			},
			want: "Waiting for a Cluster to reference",
		},
		"OtherGroup": {
			change: func(f *fixture) {
				f.changeControlPlaneRef(func(r *clusterv1.ContractVersionedObjectReference) { r.APIGroup = "example.org" })
			},
			want: "Waiting for a Cluster to reference",
		},
		"TwoClusters": {
			change: func(f *fixture) { f.createSecondCluster() },
			want:   "Multiple Clusters (lion, tiger)",
		},
		"BeingDeleted": {
			change: func(f *fixture) {
				f.cluster.Finalizers = []string{"example.org/test"}
				require.NoError(f.t, env.Client.Update(f.t.Context(), f.cluster))
				require.NoError(f.t, env.Client.Delete(f.t.Context(), f.cluster))
			},
			want: "Waiting for a Cluster to reference",
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t).disown()
			tc.change(f)
			f.reconcile()
			assert.Contains(t, f.condition(controlplanev1.AvailableCondition, metav1.ConditionFalse).Message, tc.want)
			f.assertUntouched()
		})
	}
}

func TestCluster_OwnerTakesPrecedenceOverReferences(t *testing.T) {
	t.Parallel()
	t.Run("BothClustersReference", func(t *testing.T) {
		t.Parallel()
		f := newFixture(t)
		f.createSecondCluster()
		f.available()
		assert.Equal(t, newFixture(t).available().childLabels(), f.childLabels())
	})
	t.Run("OnlyOtherClusterReferences", func(t *testing.T) {
		t.Parallel()
		f := newFixture(t)
		f.createSecondCluster()
		f.changeControlPlaneRef(
			func(r *clusterv1.ContractVersionedObjectReference) { *r = clusterv1.ContractVersionedObjectReference{} },
		)
		f.reconcile()
		assert.NotNil(t, f.secret("ca"), "the CA must be named after the owner")
	})
	t.Run("OwnerDeleted", func(t *testing.T) {
		t.Parallel()
		f := newFixture(t)
		f.createSecondCluster()
		require.NoError(t, env.Client.Delete(t.Context(), f.cluster))
		f.reconcile()
		assert.Contains(
			t,
			f.condition(controlplanev1.AvailableCondition, metav1.ConditionFalse).Message,
			"Cluster tiger to exist",
		)
		f.assertUntouched()
	})
}

func TestCluster_PauseAppliesWithoutOwnerReference(t *testing.T) {
	t.Parallel()
	f := newFixture(t).disown()
	f.cluster.Spec.Paused = new(true)
	require.NoError(t, env.Client.Update(t.Context(), f.cluster))
	f.reconcile()
	f.condition(controlplanev1.PausedCondition, metav1.ConditionTrue)
	f.assertUntouched()
}

func TestDeletion_CleansUpWithoutOwnerReference(t *testing.T) {
	t.Parallel()
	f := newFixture(t).disown().available()
	set, claim := f.etcdSet(), f.createClaim()
	f.deleteCluster()
	f.reconcile()
	f.assertDeleted(set)
	f.assertDeleted(claim)
}

func TestCluster_CreationTriggersReconcile(t *testing.T) {
	t.Parallel()
	f := newFixture(t).disown()
	require.NoError(t, env.Client.Delete(t.Context(), f.cluster))
	f.start()
	f.waitForCondition(controlplanev1.AvailableCondition, metav1.ConditionFalse, watchTimeout)
	f.assertUntouched()

	recreated := f.cluster.DeepCopy()
	recreated.ResourceVersion, recreated.UID = "", ""
	start := time.Now()
	env.Create(t, recreated)
	f.waitForObject(f.names().Etcd(), &appsv1.StatefulSet{})
	assert.Less(t, time.Since(start), 5*time.Second, "the controller must not wait for a requeue")
}

func TestCluster_SuccessorTakesOverChildren(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	claim := f.createClaim()
	env.Create(t, testenv.Machine(f.namespace, "worker"))
	env.Change(t, f.cluster, func() { f.cluster.Spec.ControlPlaneRef.Name = "another" })
	f.reconcile()
	assert.NotEmpty(t, f.controlPlane.Finalizers, "the successor does not exist yet")
	assert.Contains(
		t,
		f.condition(controlplanev1.AvailableCondition, metav1.ConditionFalse).Message,
		"which does not exist",
	)
	another := newControlPlane(f.namespace, "another")
	testenv.OwnedBy(another, f.cluster, clusterv1.GroupVersion.WithKind("Cluster"))
	env.Create(t, another)
	before := f.deployment().Generation
	f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Version = "v1.36.3+k0s.3" })
	f.reconcile()
	assert.Contains(t, f.condition(controlplanev1.AvailableCondition, metav1.ConditionFalse).Message, "refers to another")
	assert.Equal(t, before, f.deployment().Generation)

	// Deleting the old control plane deletes nothing else.
	assert.Empty(t, f.controlPlane.Finalizers)
	require.NoError(t, env.Client.Delete(t.Context(), f.controlPlane))
	f.assertDeleted(f.controlPlane)
	assert.True(t, get(f, claim.Name, &corev1.PersistentVolumeClaim{}).DeletionTimestamp.IsZero())
	f.assertOwnedByClusterOnly(f.children()...)

	ca, address := f.secret("ca").Data, get(f, f.names().Service(), &corev1.Service{}).UID
	f.controlPlane = another
	for range 3 {
		f.reconcile()
	}
	f.condition(controlplanev1.AvailableCondition, metav1.ConditionTrue)
	assert.Equal(t, ca, f.secret("ca").Data)
	assert.Equal(t, address, get(f, f.names().Service(), &corev1.Service{}).UID)
	assert.True(t, metav1.IsControlledBy(f.secret("ca"), f.controlPlane))
	assert.True(t, metav1.IsControlledBy(f.deployment(), f.controlPlane))
}

func TestDeletion_OfCopyLeavesOriginalIntact(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	claim, before := f.createClaim(), f.versions()
	copied := f.controlPlane.DeepCopy()
	copied.Name, copied.UID, copied.ResourceVersion, copied.OwnerReferences = "tiger-v2", "", "", nil
	env.Create(t, copied)
	require.NoError(t, env.Client.Delete(t.Context(), copied))
	f.controlPlane = copied
	f.reconcile()
	f.assertDeleted(copied)
	assert.Equal(t, before, f.versions())
	assert.True(t, get(f, claim.Name, &corev1.PersistentVolumeClaim{}).DeletionTimestamp.IsZero())
}
