// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
)

func TestWatches_MapObjectsWithoutListing(t *testing.T) {
	t.Parallel()
	r := &Reconciler{Client: interceptor.NewClient(nil, interceptor.Funcs{
		Get: func(_ context.Context, _ client.WithWatch, key client.ObjectKey, object client.Object, _ ...client.GetOption) error {
			cluster, ok := object.(*clusterv1.Cluster)
			assert.True(t, ok, "%T", object)
			cluster.Namespace, cluster.Name = key.Namespace, key.Name
			cluster.Spec.ControlPlaneRef = clusterv1.ContractVersionedObjectReference{
				APIGroup: controlplanev1.GroupVersion.Group, Kind: kindName, Name: "cp",
			}
			return nil
		},
		List: func(_ context.Context, _ client.WithWatch, list client.ObjectList, _ ...client.ListOption) error {
			t.Errorf("%T is listed", list)
			return nil
		},
	})}
	meta := metav1.ObjectMeta{
		Namespace: "zoo", Name: "tiger-ca", Labels: map[string]string{clusterv1.ClusterNameLabel: "tiger"},
	}
	want := []reconcile.Request{{NamespacedName: client.ObjectKey{Namespace: "zoo", Name: "cp"}}}
	assert.Equal(t, want, r.forChild(t.Context(), &corev1.Secret{ObjectMeta: meta}))
	assert.Equal(t, want, r.forClusterLabel(t.Context(), &corev1.Pod{ObjectMeta: meta}))

	meta.Name = "machine-0"
	meta.OwnerReferences = []metav1.OwnerReference{{Kind: "K0sWorkerConfig", Name: "machine-0", Controller: new(true)}}
	assert.Empty(t, r.forChild(t.Context(), &corev1.Secret{ObjectMeta: meta}), "bootstrap data must be ignored")
}
