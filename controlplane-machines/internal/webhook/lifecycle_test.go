// SPDX-License-Identifier: Apache-2.0

package webhook_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/identity"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func createControlPlane(t *testing.T) *unstructured.Unstructured {
	t.Helper()
	o, err := create(t, minimal)
	require.NoError(t, err)
	return o
}

func TestAdmission_Deletion(t *testing.T) {
	t.Parallel()
	o := createControlPlane(t)
	remove := func() error { return env.Client.Delete(t.Context(), o.DeepCopy(), client.DryRunAll) }
	require.NoError(t, remove(), "no Cluster")

	cluster := testenv.Cluster(o.GetNamespace())
	cluster.Name, cluster.Finalizers = o.GetName(), []string{clusterv1.ClusterFinalizer}
	cluster.Spec.ControlPlaneRef = clusterv1.ContractVersionedObjectReference{
		APIGroup: controlplanev1.GroupVersion.Group, Kind: o.GetKind(), Name: o.GetName(),
	}
	env.Create(t, cluster)
	require.ErrorContains(t, remove(), "while Cluster "+cluster.Name+" references it")
	assert.True(t, apierrors.IsForbidden(remove()))

	env.Change(t, o, func() { o.SetAnnotations(map[string]string{contract.DeleteForMoveAnnotation: ""}) })
	require.NoError(t, remove(), "clusterctl move")
	env.Change(t, o, func() {
		o.SetAnnotations(nil)
		testenv.OwnedBy(o, cluster, clusterv1.GroupVersion.WithKind("Cluster"))
	})
	o.Object["status"] = map[string]any{"replicas": int64(1)}
	require.NoError(t, env.Client.Status().Update(t.Context(), o))

	reference := func(name string) { env.Change(t, cluster, func() { cluster.Spec.ControlPlaneRef.Name = name }) }
	reference("typo")
	require.ErrorContains(t, remove(), "can adopt its Machines")
	reference(createControlPlane(t).GetName())
	require.NoError(t, remove(), "renamed")
	reference(o.GetName())
	require.NoError(t, env.Client.Delete(t.Context(), cluster))
	require.NoError(t, remove(), "the Cluster is being deleted")
}

func TestAdmission_ReplaceWithManifestChangesNothing(t *testing.T) {
	t.Parallel()
	o := createControlPlane(t)
	manifest := o.DeepCopy()
	env.Change(t, o, func() {
		annotations := o.GetAnnotations()
		annotations[identity.Annotation] = identity.Record{Storage: "uid"}.String()
		o.SetAnnotations(annotations)
		o.SetLabels(contract.ClusterLabels("tiger"))
		o.SetFinalizers([]string{controlplanev1.ControlPlaneFinalizer})
		o.SetOwnerReferences([]metav1.OwnerReference{{APIVersion: "a/v1", Kind: "Cluster", Name: "tiger", UID: "1"}})
	})
	manifest.SetAnnotations(nil)
	manifest.SetResourceVersion(o.GetResourceVersion())
	require.NoError(t, env.Client.Update(t.Context(), manifest))
	manifest.SetManagedFields(o.GetManagedFields())
	manifest.SetResourceVersion(o.GetResourceVersion())
	assert.Equal(t, o, manifest)
}
