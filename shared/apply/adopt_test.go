// SPDX-License-Identifier: Apache-2.0

package apply_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"github.com/k0smotron/k0smotron/shared/testenv"
)

func TestAdopt(t *testing.T) {
	cluster := newCluster(t)
	beforeRestore := metav1.OwnerReference{
		APIVersion: "cluster.x-k8s.io/v1beta1",
		Kind:       "Cluster",
		Name:       cluster.Name,
		UID:        "from-a-backup",
		Controller: new(true),
	}
	other := metav1.OwnerReference{APIVersion: "v1", Kind: "ConfigMap", Name: "c", UID: "1"}
	clusterRef := metav1.OwnerReference{
		APIVersion: clusterv1.GroupVersion.String(), Kind: "Cluster", Name: cluster.Name, UID: cluster.UID,
		Controller: new(true), BlockOwnerDeletion: new(true),
	}
	outdated := clusterRef
	outdated.APIVersion = "cluster.x-k8s.io/v1alpha1"
	otherGroup := metav1.OwnerReference{
		APIVersion: "example.org/v1", Kind: "Cluster", Name: cluster.Name, UID: "2", Controller: new(true),
	}
	for name, test := range map[string]struct {
		reason       string
		before, want []metav1.OwnerReference
		writes       int
		alreadyOwned bool
	}{
		"Restored": {
			reason: "the new UID replaces the old one",
			before: []metav1.OwnerReference{beforeRestore, other}, want: []metav1.OwnerReference{other, clusterRef}, writes: 1,
		},
		"Orphan": {
			reason: "an object without a controller is adopted", before: []metav1.OwnerReference{other},
			want: []metav1.OwnerReference{other, clusterRef}, writes: 1,
		},
		"OldVersion": {
			reason: "the version in use replaces the old one",
			before: []metav1.OwnerReference{outdated, other}, want: []metav1.OwnerReference{other, clusterRef}, writes: 1,
		},
		"AlreadyAdopted": {reason: "no change is needed", before: []metav1.OwnerReference{clusterRef}, want: []metav1.OwnerReference{clusterRef}},
		"OtherController": {
			reason: "an owner in another API group is a different owner",
			before: []metav1.OwnerReference{otherGroup}, want: []metav1.OwnerReference{otherGroup}, alreadyOwned: true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			applier, writes := countingApplier(t)
			secret := testenv.Secret(cluster.Namespace, "", map[string]string{"k": "v"})
			secret.GenerateName, secret.OwnerReferences = "adopted-", test.before
			env.Create(t, secret)

			err := applier.Adopt(t.Context(), cluster, secret)
			var alreadyOwned *controllerutil.AlreadyOwnedError
			if test.alreadyOwned {
				require.ErrorAs(t, err, &alreadyOwned, test.reason)
			} else {
				require.NoError(t, err, test.reason)
			}
			assert.EqualValues(t, test.writes, writes.Load())
			live := secret.DeepCopy()
			env.Get(t, live)
			assert.Equal(t, test.want, live.OwnerReferences, test.reason)
			assert.Equal(t, live.ResourceVersion, secret.ResourceVersion)
			assert.Equal(t, "v", string(live.Data["k"]))
		})
	}
}

func TestDisown_KeepsOtherOwners(t *testing.T) {
	cluster := newCluster(t)
	applier, writes := countingApplier(t)
	another := metav1.OwnerReference{APIVersion: "v1", Kind: "Secret", Name: "another", UID: "2"}
	secret := testenv.Secret(cluster.Namespace, "", map[string]string{"k": "v"})
	secret.GenerateName, secret.OwnerReferences = "disowned-", []metav1.OwnerReference{another}
	env.Create(t, secret)
	require.NoError(t, applier.AddOwner(t.Context(), cluster, secret))
	for range 2 {
		require.NoError(t, applier.Disown(t.Context(), cluster, secret))
	}
	env.Get(t, secret)
	assert.Equal(t, []metav1.OwnerReference{another}, secret.OwnerReferences)
	assert.EqualValues(t, 2, writes.Load())
}

func TestAddOwner(t *testing.T) {
	cluster := newCluster(t)
	clusterRef := metav1.OwnerReference{
		APIVersion: clusterv1.GroupVersion.String(), Kind: "Cluster", Name: cluster.Name, UID: cluster.UID,
	}
	another := metav1.OwnerReference{APIVersion: clusterRef.APIVersion, Kind: "Cluster", Name: "another", UID: "2"}
	old, beforeRestore := clusterRef, clusterRef
	old.APIVersion, beforeRestore.UID = "cluster.x-k8s.io/v1alpha1", "from-a-backup"
	for name, test := range map[string]struct {
		before, want []metav1.OwnerReference
		writes       int
	}{
		"None":         {want: []metav1.OwnerReference{clusterRef}, writes: 1},
		"Another":      {before: []metav1.OwnerReference{another}, want: []metav1.OwnerReference{another, clusterRef}, writes: 1},
		"OldVersion":   {before: []metav1.OwnerReference{old, another}, want: []metav1.OwnerReference{clusterRef, another}, writes: 1},
		"Restored":     {before: []metav1.OwnerReference{beforeRestore}, want: []metav1.OwnerReference{clusterRef}, writes: 1},
		"AlreadyOwner": {before: []metav1.OwnerReference{another, clusterRef}, want: []metav1.OwnerReference{another, clusterRef}},
	} {
		t.Run(name, func(t *testing.T) {
			applier, writes := countingApplier(t)
			secret := testenv.Secret(cluster.Namespace, "", nil)
			secret.GenerateName, secret.OwnerReferences = "owned-", test.before
			env.Create(t, secret)
			for range 2 {
				require.NoError(t, applier.AddOwner(t.Context(), cluster, secret))
			}
			assert.EqualValues(t, test.writes, writes.Load())
			live := secret.DeepCopy()
			env.Get(t, live)
			assert.Equal(t, test.want, live.OwnerReferences)
			assert.Equal(t, live.ResourceVersion, secret.ResourceVersion)
		})
	}
}

// Another controller may have adopted the object since it was read.
func TestAdopt_ConflictsWithNewerObject(t *testing.T) {
	applier, _ := countingApplier(t)
	cluster := newCluster(t)
	secret := testenv.Secret(cluster.Namespace, "stale", nil)
	env.Create(t, secret)
	newer := secret.DeepCopy()
	newer.Labels["changed"] = ""
	require.NoError(t, env.Client.Update(t.Context(), newer))
	assert.True(t, apierrors.IsConflict(applier.Adopt(t.Context(), cluster, secret)))
	assert.Empty(t, secret.OwnerReferences)
}

func TestAdopt_RejectsUnknownOwnerKind(t *testing.T) {
	applier, _ := countingApplier(t)
	type unknown struct{ corev1.Secret }
	require.ErrorContains(t, applier.Adopt(t.Context(), &unknown{}, testenv.Secret("ns", "s", nil)), "adopting Secret s")
}
