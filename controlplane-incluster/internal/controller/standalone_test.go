// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/k0smotron/k0smotron/shared/testenv"
)

func TestStandalone_ControlPlaneBecomesInfrastructure(t *testing.T) {
	t.Parallel()
	type reference = clusterv1.ContractVersionedObjectReference
	f := newFixture(t).available()
	f.reconciler = newReconciler(env.WithRole(t, testenv.Role(t, managerRole)).Client, f.clock, f.workload)
	env.ChangeStatus(t, f.cluster, func() { f.cluster.Status.Initialization.ControlPlaneInitialized = new(true) })
	reconcileWith := func(ref reference) reference {
		env.Change(t, f.cluster, func() { f.cluster.Spec.InfrastructureRef = ref })
		f.reconcile()
		env.Get(t, f.cluster)
		return f.cluster.Spec.InfrastructureRef
	}
	infra, own := f.cluster.Spec.InfrastructureRef, f.cluster.Spec.ControlPlaneRef
	assert.Equal(t, infra, reconcileWith(infra))
	assert.Nil(t, f.controlPlane.Status.Initialization.Provisioned)

	assert.Equal(t, own, reconcileWith(reference{}))
	assert.Equal(t, new(true), f.controlPlane.Status.Initialization.Provisioned)
	assert.Equal(t, own, reconcileWith(reference{APIGroup: own.APIGroup, Kind: own.Kind, Name: "predecessor"}))

	env.Change(t, f.cluster, func() {
		f.cluster.Spec.Topology = clusterv1.Topology{ClassRef: clusterv1.ClusterClassRef{Name: "class"}, Version: "v1.36.3"}
	})
	assert.Zero(t, reconcileWith(reference{}), "the topology controller sets the reference")
}
