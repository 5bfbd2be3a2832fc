// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func (f *fixture) steps(count int) {
	f.t.Helper()
	for range count {
		f.step()
	}
}

// successor creates another control plane and points the Cluster at it.
func (f *fixture) successor(overrides ...func(*controlplanev1.K0sControlPlane)) *fixture {
	f.t.Helper()
	next := *f
	next.controlPlane = newControlPlane(f.namespace, overrides...)
	next.controlPlane.Name = f.controlPlane.Name + "-renamed"
	testenv.OwnedBy(next.controlPlane, f.cluster, clusterv1.GroupVersion.WithKind("Cluster"))
	env.Create(f.t, next.controlPlane)
	next.reference()
	return &next
}

func (f *fixture) reference() {
	f.t.Helper()
	env.Change(f.t, f.cluster, func() { f.cluster.Spec.ControlPlaneRef.Name = f.controlPlane.Name })
}

// keys returns the data of the key pairs.
func (f *fixture) keys() map[pki.Purpose]map[string][]byte {
	f.t.Helper()
	keys := map[pki.Purpose]map[string][]byte{}
	for _, purpose := range pki.Purposes() {
		keys[purpose] = get(f, purpose.SecretName(f.cluster.Name), &corev1.Secret{}).Data
	}
	return keys
}

func TestReconcile_SuccessorAdoptsMachines(t *testing.T) {
	t.Parallel()
	old := newFixture(t)
	old.reconciler = old.newReconciler(env.WithRole(t, testenv.Role(t, managerRole)).Client)
	names, keys := old.settled().names(), old.keys()
	next := old.successor().settled()
	assert.True(t, metav1.IsControlledBy(&next.machines()[0], next.controlPlane))
	assert.Equal(
		t,
		next.controlPlane.Name,
		next.infrastructure(names[0]).GetLabels()[clusterv1.MachineControlPlaneNameLabel],
	)
	assert.Subset(t, next.eventReasons(""), []string{"IdentityRestored", "MachineAdopted"})
	old.step()
	assert.Equal(t, controlplanev1.NotReferencedReason, old.condition(controlplanev1.AvailableCondition).Reason)

	// Revert, starting with a deletion that admission would reject.
	require.NoError(t, env.Client.Delete(t.Context(), next.controlPlane))
	next.steps(2)
	assert.Equal(t, controlplanev1.DeletionBlockedReason, next.condition(controlplanev1.DeletingCondition).Reason)
	old.reference()
	old.settled()
	next.finishDeletion()
	old.requireCondition(controlplanev1.AvailableCondition, metav1.ConditionTrue)
	assert.Equal(t, names, old.names())
	assert.Nil(t, old.machines()[0].DeletionTimestamp)
	assert.Equal(t, keys, old.keys())
}

func TestReconcile_IncompatibleSuccessorReplacesNothing(t *testing.T) {
	t.Parallel()
	f := newFixture(t).settled()
	names := f.names()
	f.remove(names[0])
	for message, change := range map[string]func(*controlplanev1.K0sControlPlane){
		"cannot be downgraded": func(c *controlplanev1.K0sControlPlane) { c.Spec.Version = "v1.35.5" },
		"skips a minor":        func(c *controlplanev1.K0sControlPlane) { c.Spec.Version = "v1.38.0" },
		"storage":              k0s(`{"spec":{"storage":{"type":"kine","kine":{"dataSource":"postgres://db/new"}}}}`),
	} {
		f = f.successor(change)
		f.steps(8)
		assert.Equal(t, names, f.names())
		assert.Contains(t, f.conditions(), message)
	}
}

func TestReconcile_SurvivesForegroundDeletionOfSecrets(t *testing.T) {
	t.Parallel()
	f := newFixture(t).settled()
	keys, recovery := f.keys(), contract.RecoverySecretName(f.cluster.Name)
	names := []string{recovery, pki.KubernetesCA.SecretName(f.cluster.Name)}
	for _, name := range names {
		require.NoError(t, env.Client.Delete(t.Context(), get(f, name, &corev1.Secret{}),
			client.PropagationPolicy(metav1.DeletePropagationForeground)))
	}
	for _, name := range names { // Simulate a slow garbage collector.
		f.steps(2)
		require.Contains(t, get(f, recovery, &corev1.Secret{}).Finalizers, contract.DataFinalizer)
		secret := get(f, name, &corev1.Secret{})
		secret.Finalizers = slices.DeleteFunc(secret.Finalizers, func(finalizer string) bool {
			return finalizer == metav1.FinalizerDeleteDependents
		})
		require.NoError(t, env.Client.Update(t.Context(), secret))
	}
	f.steps(3)
	assert.Equal(t, keys, f.keys())
	assert.Nil(t, get(f, recovery, &corev1.Secret{}).DeletionTimestamp)
}

func TestReconcile_SurvivesDeletionOfAllChildren(t *testing.T) {
	t.Parallel()
	f := newFixture(t, replicas(3)).settled()
	names, keys := f.names(), f.keys()
	for _, kind := range []client.Object{&corev1.Secret{}, &bootstrapv1.K0sControllerConfig{}, &clusterv1.Machine{}} {
		require.NoError(t, env.Client.DeleteAllOf(t.Context(), kind, client.InNamespace(f.namespace)))
	}
	f.reconciler = f.newReconciler(env.Client)
	request := ctrl.Request{NamespacedName: client.ObjectKey{
		Namespace: f.namespace, Name: contract.RecoverySecretName(f.cluster.Name),
	}}
	_, err := f.reconciler.Finalizer().Reconcile(t.Context(), request)
	require.NoError(t, err)
	f.until("the Machines are replaced", func() bool {
		return !slices.ContainsFunc(f.names(), func(name string) bool { return slices.Contains(names, name) })
	})
	assert.Equal(t, keys, f.keys())
	recovery := get(f, request.Name, &corev1.Secret{})
	assert.Nil(t, recovery.DeletionTimestamp)
	require.ErrorIs(t, contract.CheckSource(t.Context(), env.Client, recovery, "ca.key"), contract.ErrClusterCredential)

	f.deleteCluster()
	require.NoError(t, env.Client.Delete(t.Context(), recovery))
	_, err = f.reconciler.Finalizer().Reconcile(t.Context(), request)
	require.NoError(t, err)
	assert.True(t, f.gone(recovery))
}

func TestReconcile_DoesNotOverwriteForeignSecrets(t *testing.T) {
	t.Parallel()
	for _, name := range []func(string) string{contract.KubeconfigName, contract.JoinInfoName, contract.RecoverySecretName} {
		f := newFixture(t)
		foreign := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: name(f.cluster.Name)}}
		env.Create(t, foreign)
		for range 12 {
			_, _ = f.tryReconcile()
			f.advance()
		}
		assert.Equal(t, foreign.ResourceVersion, get(f, foreign.Name, &corev1.Secret{}).ResourceVersion)
		assert.Contains(t, f.conditions(), foreign.Name)
	}
}

func TestReconcile_DoesNotOverwriteMachineWithReservedName(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.reconcile()
	worker := testenv.Machine(f.namespace, records.ControlPlane.Get(f.controlPlane).NextMachine)
	env.Create(t, worker)
	f.steps(2)
	assert.Len(t, f.names(), 1)
	assert.NotContains(t, f.names(), worker.Name)
}
