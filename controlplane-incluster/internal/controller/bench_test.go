// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/testenv/faults"
)

// BenchmarkIdle measures one reconcile of an idle control plane, which happens once per sync period.
func BenchmarkIdle(b *testing.B) {
	cluster := testenv.Cluster(controlPlaneKey.Namespace)
	cluster.UID = "cluster"
	controlPlane := newControlPlane(cluster.Namespace, cluster.Name)
	controlPlane.UID = "control-plane"
	testenv.OwnedBy(controlPlane, cluster, clusterv1.GroupVersion.WithKind("Cluster"))
	management := fake.NewClientBuilder().WithScheme(env.Scheme).WithObjects(cluster, controlPlane).
		WithStatusSubresource(controlPlane, &appsv1.Deployment{}, &appsv1.StatefulSet{}, &corev1.Service{}, &corev1.Pod{}).
		Build()
	up := &fakeWorkload{}
	up.up()
	reconciler := newReconciler(management, testenv.Clock(), up)
	request := ctrl.Request{NamespacedName: client.ObjectKeyFromObject(controlPlane)}
	sim := &simulator{pairs: map[string]string{}, data: newLedger()}
	for range 12 {
		_, err := reconciler.Reconcile(b.Context(), request)
		require.NoError(b, err)
		require.NoError(b, sim.advance(b.Context(), faults.Environment{Management: management}))
	}
	require.NoError(b, management.Get(b.Context(), controlPlaneKey, controlPlane))
	require.True(b, isUp(controlPlane))
	b.ReportAllocs()
	for b.Loop() {
		if _, err := reconciler.Reconcile(b.Context(), request); err != nil {
			b.Fatal(err)
		}
	}
}
