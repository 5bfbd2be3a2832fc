// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/state"
	"github.com/k0smotron/k0smotron/shared/jointoken"
)

// restored returns a fixture with a joined worker whose config was recreated, as in a restore from a backup. The Secret's
// owner reference still has the old UID.
func restored(t *testing.T) *fixture {
	t.Helper()
	f := newServerFixture(t, state.Worker)
	f.setUpWorker()
	f.settle()
	f.changeMachine(name, hasNode)
	f.settle()
	before := f.workerConfig()
	require.NoError(t, f.management.Delete(t.Context(), before))
	after := newWorkerConfig(f.namespace)
	after.OwnerReferences = before.OwnerReferences
	f.create(after)
	require.NotEqual(t, before.UID, f.workerConfig().UID)
	return f
}

// Without adoption, the garbage collector would delete the Secret.
func TestRestore_AdoptsDataSecret(t *testing.T) {
	t.Parallel()
	f := restored(t)
	f.setDataSecretName()
	data := f.secret(name).Data
	f.settle()

	owner := metav1.GetControllerOf(f.secret(name))
	require.NotNil(t, owner)
	assert.Equal(t, f.workerConfig().UID, owner.UID)
	assert.Len(t, f.secret(name).OwnerReferences, 1, "the old owner reference must be removed")
	assert.Equal(t, data, f.secret(name).Data)
	assert.Equal(t, name, f.workerConfig().Status.DataSecretName)
	assert.True(t, f.isReady())
}

// Cluster API expects owner references to use the current API version.
func TestRestore_UpdatesOwnerAPIVersion(t *testing.T) {
	t.Parallel()
	f := newServerFixture(t, state.Worker)
	f.setUpWorker()
	f.settle()
	secret := f.secret(name)
	want := secret.OwnerReferences
	secret.OwnerReferences = slices.Clone(want)
	secret.OwnerReferences[0].APIVersion = "bootstrap.cluster.x-k8s.io/v1alpha1"
	require.NoError(t, f.management.Update(t.Context(), secret))
	f.settle()
	assert.Equal(t, want, f.secret(name).OwnerReferences)
	assert.True(t, f.isReady())
}

// The Machine does not reference the Secret, so the Secret belongs to an earlier Machine and its token is invalid.
func TestRestore_RejectsUnreferencedSecret(t *testing.T) {
	t.Parallel()
	f := restored(t)
	f.changeMachine(name, hasNoNode)
	f.settle()
	assert.Contains(t, f.condition(bootstrapv1.DataSecretAvailableCondition), "False SecretNameConflict")
	assert.Empty(t, f.workerConfig().Status.DataSecretName)
}

func TestRestore_RejectsSecretOwnedByOtherKind(t *testing.T) {
	t.Parallel()
	f := restored(t)
	f.changeMachine(name, hasNoNode)
	f.setDataSecretName()
	secret := f.secret(name)
	secret.OwnerReferences = []metav1.OwnerReference{{
		APIVersion: bootstrapv1.GroupVersion.String(), Kind: "KubeadmConfig", Name: name, UID: "1", Controller: new(true),
	}}
	require.NoError(t, f.management.Update(t.Context(), secret))
	f.settle()
	assert.Contains(t, f.condition(bootstrapv1.DataSecretAvailableCondition), "False SecretNameConflict")
	assert.Equal(t, "KubeadmConfig/"+name, controllerOf(f.secret(name)))
}

func TestRestore_JoinedMachineNeedsNoSecret(t *testing.T) {
	t.Parallel()
	f := restored(t)
	f.setDataSecretName()
	require.NoError(t, f.management.Delete(t.Context(), f.secret(name)))
	f.settle()
	assert.Equal(t, name, f.workerConfig().Status.DataSecretName, "the name must be taken from the Machine")
	assert.True(t, *f.workerConfig().Status.Initialization.DataSecretCreated)
	assert.Nil(t, f.secret(name))
	assert.True(t, f.isReady())
}

// Machine, Cluster and Secret events enqueue configs regardless of the watch filter, so Reconcile must check the filter.
func TestWorker_HonorsWatchFilter(t *testing.T) {
	t.Parallel()
	f := newWorkerFixture(t)
	f.reconciler.WatchFilter = "mine"
	f.setUpWorker()
	f.settle()
	assert.Empty(t, f.workerConfig().Status.Conditions)
	assert.Nil(t, f.secret(jointoken.RecordName(name)))

	config := f.workerConfig()
	config.Labels[clusterv1.WatchLabel] = "mine"
	require.NoError(t, f.management.Update(t.Context(), config))
	f.settle()
	assert.True(t, f.isReady())
}
