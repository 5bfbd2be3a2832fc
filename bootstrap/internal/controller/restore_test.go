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
	"github.com/k0smotron/k0smotron/shared/jointoken"
)

// restored returns a fixture with a joined worker whose config was recreated, as in a restore from a backup. The Secret's
// owner reference still has the old UID.
func restored(t *testing.T) *world {
	t.Helper()
	w := newWorkers(t)
	w.ready()
	w.settle()
	w.changeMachine(name, hasNode)
	w.settle()
	before := w.workerConfig()
	require.NoError(t, env.Client.Delete(t.Context(), before))
	after := newWorkerConfig(w.namespace)
	after.OwnerReferences = before.OwnerReferences
	w.create(after)
	require.NotEqual(t, before.UID, w.workerConfig().UID)
	return w
}

// Without adoption, the garbage collector would delete the Secret.
func TestARestoredDataSecretIsAdopted(t *testing.T) {
	t.Parallel()
	w := restored(t)
	w.machineUses()
	data := w.secret(name).Data
	w.settle()

	owner := metav1.GetControllerOf(w.secret(name))
	require.NotNil(t, owner)
	assert.Equal(t, w.workerConfig().UID, owner.UID)
	assert.Len(t, w.secret(name).OwnerReferences, 1, "the old owner reference must be removed")
	assert.Equal(t, data, w.secret(name).Data)
	assert.Equal(t, name, w.workerConfig().Status.DataSecretName)
	assert.True(t, w.isReady())
}

// Cluster API expects owner references to use the current API version.
func TestTheDataSecretFollowsTheVersionOfTheAPI(t *testing.T) {
	t.Parallel()
	w := newWorkers(t)
	w.ready()
	w.settle()
	secret := w.secret(name)
	want := secret.OwnerReferences
	secret.OwnerReferences = slices.Clone(want)
	secret.OwnerReferences[0].APIVersion = "bootstrap.cluster.x-k8s.io/v1alpha1"
	require.NoError(t, env.Client.Update(t.Context(), secret))
	w.settle()
	assert.Equal(t, want, w.secret(name).OwnerReferences)
	assert.True(t, w.isReady())
}

// The Machine does not reference the Secret, so the Secret belongs to an earlier Machine and its token is invalid.
func TestAFormerConfigsDataSecretIsNotUsed(t *testing.T) {
	t.Parallel()
	w := restored(t)
	w.changeMachine(name, hasNoNode)
	w.settle()
	assert.Contains(t, w.condition(bootstrapv1.DataSecretAvailableCondition), "False SecretNameConflict")
	assert.Empty(t, w.workerConfig().Status.DataSecretName)
}

func TestADataSecretOfAnotherKindIsNotAdopted(t *testing.T) {
	t.Parallel()
	w := restored(t)
	w.changeMachine(name, hasNoNode)
	w.machineUses()
	secret := w.secret(name)
	secret.OwnerReferences = []metav1.OwnerReference{{
		APIVersion: bootstrapv1.GroupVersion.String(), Kind: "KubeadmConfig", Name: name, UID: "1", Controller: new(true),
	}}
	require.NoError(t, env.Client.Update(t.Context(), secret))
	w.settle()
	assert.Contains(t, w.condition(bootstrapv1.DataSecretAvailableCondition), "False SecretNameConflict")
	assert.Equal(t, "KubeadmConfig/"+name, controllerOf(w.secret(name)))
}

func TestAJoinedMachineNeedsNoDataSecret(t *testing.T) {
	t.Parallel()
	w := restored(t)
	w.machineUses()
	require.NoError(t, env.Client.Delete(t.Context(), w.secret(name)))
	w.settle()
	assert.Equal(t, name, w.workerConfig().Status.DataSecretName, "the name must be taken from the Machine")
	assert.True(t, *w.workerConfig().Status.Initialization.DataSecretCreated)
	assert.Nil(t, w.secret(name))
	assert.True(t, w.isReady())
}

// Machine, Cluster and Secret events enqueue configs regardless of the watch filter, so Reconcile must check the filter.
func TestOtherManagersConfigs(t *testing.T) {
	t.Parallel()
	w := newWorkers(t)
	w.reconciler.WatchFilter = "mine"
	w.ready()
	w.settle()
	assert.Empty(t, w.workerConfig().Status.Conditions)
	assert.Nil(t, w.secret(jointoken.RecordName(name)))

	config := w.workerConfig()
	config.Labels[clusterv1.WatchLabel] = "mine"
	require.NoError(t, env.Client.Update(t.Context(), config))
	w.settle()
	assert.True(t, w.isReady())
}
