// SPDX-License-Identifier: Apache-2.0

package finalizer_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/identity/finalizer"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func TestReconcile_KeepsFinalizerIfClusterIsOnlyMissingFromCache(t *testing.T) {
	t.Parallel()
	cluster := testenv.Cluster("zoo")
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{
		Namespace: "zoo", Name: "keys", Labels: contract.ClusterLabels(cluster.Name),
		Finalizers: []string{contract.DataFinalizer}, DeletionTimestamp: new(metav1.NewTime(testenv.Now)),
	}}
	scheme, key := testenv.MustScheme(), client.ObjectKeyFromObject(secret)
	live := fake.NewClientBuilder().WithScheme(scheme).WithObjects(secret, cluster).Build()
	result, err := finalizer.Reconciler{
		Client: fake.NewClientBuilder().WithScheme(scheme).WithObjects(secret).Build(),
		Live:   live, Applier: apply.New(live, "test"), Kinds: []client.Object{&corev1.Secret{}},
	}.Reconcile(t.Context(), reconcile.Request{NamespacedName: key})
	require.NoError(t, err)
	assert.Positive(t, result.RequeueAfter)
	assert.NoError(t, live.Get(t.Context(), key, secret))
}
