// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/state"
	"github.com/k0smotron/k0smotron/shared/jointoken"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

const other = "tiger-other"

func TestFirstController_CreatesBootstrapData(t *testing.T) {
	t.Parallel()
	f := newServerFixture(t, state.Controller)
	f.clusters.connected = nil
	f.setUpFirst(
		k0s(`{"spec":{"api":{"externalAddress":"10.0.0.10"},"storage":{"etcd":{"extraArgs":{"max-learners":"5"}}}}}`),
	)
	assert.Zero(t, f.settle(), "no requeue is expected")

	config := f.controllerConfig(name)
	assert.Equal(t, name, config.Status.DataSecretName)
	assert.True(t, *config.Status.Initialization.DataSecretCreated)
	assert.Equal(t, config.Generation, config.Status.ObservedGeneration)
	assert.Equal(t, "True Ready", f.condition(bootstrapv1.ReadyCondition))
	assert.Equal(t, "True Available", f.condition(dataCondition))
	assert.Equal(t, "True Available", f.condition(certificatesCondition))
	assert.Equal(t, "True CreatesCluster", f.condition(joinableCondition))

	files := f.files()
	assert.Contains(t, files["/etc/k0s/k0s.yaml"], "name: "+name)
	assert.Contains(t, files["/etc/k0s/k0s.yaml"], "max-learners: \"5\"")
	assert.Equal(t, string(f.secret("tiger-ca").Data["tls.key"]), files["/var/lib/k0s/pki/ca.key"])
	assert.NotContains(t, files, "/etc/k0s/join-token")
	assert.Nil(t, f.secret(jointoken.RecordName(name)), "the first controller needs no token")
	assert.Empty(t, f.tokens())
	assert.Equal(t, "K0sControllerConfig", metav1.GetControllerOf(f.secret(name)).Kind)

	before := f.versions()
	f.settle()
	assert.Equal(t, before, f.versions(), "a second reconcile must not write")
}

func TestInitLock_RecordsHolderAndOwner(t *testing.T) {
	t.Parallel()
	f := newServerFixture(t, state.Controller)
	f.setUpFirst()
	_, err := f.reconcile(name)
	require.NoError(t, err)
	lock := f.lock()
	require.NotNil(t, lock)
	assert.Nil(t, f.secret(name), "the reconcile must stop after acquiring the lock")

	assert.Equal(t, map[string]string{"machine": name, "machine-uid": string(f.machine(name).UID)}, lock.Data)
	assert.Equal(t, map[string]string{clusterv1.ClusterNameLabel: testenv.ClusterName}, lock.Labels)
	require.Len(t, lock.OwnerReferences, 1)
	assert.Equal(t, clusterv1.ClusterKind, lock.OwnerReferences[0].Kind)
	assert.Nil(t, lock.OwnerReferences[0].Controller, "the Cluster must be a non-controller owner")

	f.settle()
	assert.True(t, f.isReady())
	assert.Equal(t, lock.ResourceVersion, f.lock().ResourceVersion)

	orphan := f.lock()
	orphan.OwnerReferences = nil
	require.NoError(t, f.management.Update(t.Context(), orphan))
	f.settle()
	assert.Equal(t, lock.OwnerReferences, f.lock().OwnerReferences, "the owner reference must be restored")
}

func TestInitLock_BlocksOtherMachines(t *testing.T) {
	t.Parallel()
	f := newControllerFixture(t)
	f.setUpFirst()
	f.settle()
	f.createController(other)
	f.settleOther()
	assert.Equal(
		t,
		"False InitLockHeld: Machine tiger-x7k2p holds the init lock (ConfigMap tiger-k0s-init) and is creating the cluster; "+
			"delete this Machine, or delete the lock holder if its bootstrap has failed",
		conditionOf(f.controllerConfig(other), joinableCondition),
	)
	assert.Nil(t, f.secret(other))
}

func TestInitLock_IsTakenOverAfterHolderDeletion(t *testing.T) {
	t.Parallel()
	f := newControllerFixture(t)
	f.setUpFirst()
	f.settle()
	require.NoError(t, f.management.Delete(t.Context(), f.machine(name)))
	f.createController(other)
	f.settleOther()
	assert.Equal(t, other, f.lock().Data["machine"])
	assert.Equal(t, "True CreatesCluster", conditionOf(f.controllerConfig(other), joinableCondition))
	assert.NotNil(t, f.secret(other))
}

// Restores and manual edits can leave a lock that does not match any current Machine UID.
func TestInitLock_MatchesHolderByName(t *testing.T) {
	t.Parallel()
	for testName, test := range map[string]struct {
		holder map[string]string
		want   string
	}{
		"PreviousMachineWithSameName": {map[string]string{"machine": name, "machine-uid": "former"}, "True CreatesCluster"},
		"DeletedMachine":              {map[string]string{"machine": "gone", "machine-uid": "1"}, "True CreatesCluster"},
		"RestoredMachine":             {map[string]string{"machine": "tiger-a", "machine-uid": "former"}, "False InitLockHeld: Machine tiger-a"},
		"NoHolder":                    {nil, "False InitLockHeld: the init lock (ConfigMap tiger-k0s-init) has no holder"},
	} {
		t.Run(testName, func(t *testing.T) {
			t.Parallel()
			f := newControllerFixture(t)
			f.setUpFirst()
			f.create(member(f.namespace, "tiger-a"))
			lock := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: lockName}, Data: test.holder}
			f.create(lock)
			f.settle()
			assert.Contains(t, f.condition(joinableCondition), test.want)
			if test.want != "True CreatesCluster" {
				assert.Equal(t, lock.UID, f.lock().UID)
			}
		})
	}
}

func TestInitLock_IsExclusiveUnderConcurrency(t *testing.T) {
	t.Parallel()
	for _, stale := range []bool{false, true} {
		f := newServerFixture(t, state.Controller)
		f.create(testenv.Cluster(f.namespace, provisioned))
		f.create(certificates(t, f.namespace)...)
		if stale { // All configs compete to replace the stale lock.
			f.create(&corev1.ConfigMap{
				ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: lockName},
				Data:       map[string]string{"machine": "gone", "machine-uid": "1"},
			})
		}
		names := []string{name, other, "tiger-third", "tiger-fourth"}
		for _, machine := range names {
			f.createController(machine)
		}
		var running sync.WaitGroup
		for _, machine := range names {
			running.Go(func() {
				for range 8 {
					// In a manager, the work queue retries errors.
					_, _ = f.reconciler.Reconcile(t.Context(), request(f.namespace, machine))
				}
			})
		}
		running.Wait()
		for range 4 * len(names) { // Let all configs reach a steady state.
			for _, machine := range names {
				_, err := f.reconcile(machine)
				require.NoError(t, err)
			}
		}
		var created []string
		for _, machine := range names {
			if f.secret(machine) != nil {
				created = append(created, machine)
			}
		}
		require.Len(t, created, 1, "exactly one machine must create the cluster")
		assert.Equal(t, created[0], f.lock().Data["machine"])
	}
}

// Another config acquires the lock between the read and the write.
func TestInitLock_HandlesCreateRace(t *testing.T) {
	t.Parallel()
	f := newServerFixture(t, state.Controller)
	f.setUpFirst()
	lost := false
	raced := interceptor.NewClient(f.management, interceptor.Funcs{
		Create: func(ctx context.Context, c client.WithWatch, object client.Object, options ...client.CreateOption) error {
			if lock, ok := object.(*corev1.ConfigMap); ok && !lost {
				lost = true
				competing := lock.DeepCopy()
				competing.Data = map[string]string{
					state.InitLockMachineKey: "tiger-a", state.InitLockMachineUIDKey: "1",
				}
				require.NoError(t, c.Create(ctx, competing))
			}
			return c.Create(ctx, object, options...)
		},
	})
	f.create(member(f.namespace, "tiger-a"))
	f.useClients(raced, f.management)
	_, err := f.reconcile(name)
	require.NoError(t, err)
	assert.Contains(t, f.condition(joinableCondition), "False InitLockHeld: Machine tiger-a holds the init lock")
	assert.Nil(t, f.secret(name))
}

// Another config replaces the stale lock between the read and the deletion.
func TestInitLock_HandlesDeleteRace(t *testing.T) {
	t.Parallel()
	f := newServerFixture(t, state.Controller)
	f.setUpFirst()
	staleLock := &corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: lockName}, Data: map[string]string{"machine": "gone"},
	}
	f.create(staleLock)
	raced := interceptor.NewClient(f.management, interceptor.Funcs{
		Delete: func(ctx context.Context, c client.WithWatch, object client.Object, options ...client.DeleteOption) error {
			if object.GetUID() == staleLock.UID {
				require.NoError(t, c.Delete(ctx, staleLock.DeepCopy()))
				competing := &corev1.ConfigMap{
					ObjectMeta: metav1.ObjectMeta{
						Namespace: f.namespace,
						Name:      lockName,
					},
					Data: map[string]string{"machine": "tiger-a"},
				}
				require.NoError(t, c.Create(ctx, competing))
			}
			return c.Delete(ctx, object, options...)
		},
	})
	f.create(member(f.namespace, "tiger-a"))
	f.useClients(raced, f.management)
	result, err := f.reconcile(name)
	require.NoError(t, err, "a conflict must requeue without an error")
	assert.NotZero(t, result.RequeueAfter)
	f.settle()
	assert.Equal(t, "tiger-a", f.lock().Data["machine"])
	assert.Nil(t, f.secret(name))
}

// The stale cache still shows the control plane as uninitialized.
func TestFirstController_BypassesStaleCache(t *testing.T) {
	t.Parallel()
	f := newControllerFixture(t)
	f.setUpFirst()
	old := testenv.Cluster(f.namespace, provisioned)
	f.initialize()
	staleCache := interceptor.NewClient(f.management, interceptor.Funcs{
		Get: func(
			ctx context.Context, c client.WithWatch, key client.ObjectKey, object client.Object, options ...client.GetOption,
		) error {
			if err := c.Get(ctx, key, object, options...); err != nil {
				return err
			}
			if cluster, ok := object.(*clusterv1.Cluster); ok {
				cluster.Status = old.Status
			}
			return nil
		},
	})
	f.useClients(staleCache, f.management)
	f.settle()
	assert.Contains(t, f.condition(joinableCondition), "False AlreadyInitialized")
	assert.Nil(t, f.lock())
}

// A second machine that booted with the data would create a second cluster.
func TestFirstController_DoesNotRecreateData(t *testing.T) {
	t.Parallel()
	f := newControllerFixture(t)
	f.setUpFirst()
	f.settle()
	machine := f.machine(name)
	machine.Spec.Bootstrap.DataSecretName = new(name)
	require.NoError(t, f.management.Update(t.Context(), machine))
	require.NoError(t, f.management.Delete(t.Context(), f.secret(name)))
	f.settle()
	assert.Nil(t, f.secret(name))
	assert.Contains(t, f.condition(dataCondition), "False DataSecretMissing")
	assert.Contains(t, f.condition(dataCondition), "delete the Machine")
	assert.False(t, f.isReady())

	f.changeMachine(name, healthy)
	f.settle()
	assert.Equal(t, "True Available", f.condition(dataCondition), "a joined controller needs no bootstrap data")
	assert.True(t, f.isReady())
}

// settleOther reconciles the second config often enough to reach a steady state.
func (f *fixture) settleOther() {
	f.t.Helper()
	for range 5 {
		_, err := f.reconcile(other)
		require.NoError(f.t, err)
	}
}
