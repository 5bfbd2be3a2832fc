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
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/jointoken"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

const other = "tiger-other"

func TestTheFirstControllerGetsItsData(t *testing.T) {
	t.Parallel()
	w := newControllers(t)
	w.clusters.connected = nil
	w.first(k0s(`{"spec":{"api":{"externalAddress":"10.0.0.10"},"storage":{"etcd":{"extraArgs":{"max-learners":"5"}}}}}`))
	assert.Zero(t, w.settle(), "no requeue is expected")

	config := w.controllerConfig(name)
	assert.Equal(t, name, config.Status.DataSecretName)
	assert.True(t, *config.Status.Initialization.DataSecretCreated)
	assert.Equal(t, config.Generation, config.Status.ObservedGeneration)
	assert.Equal(t, "True Ready", w.condition(bootstrapv1.ReadyCondition))
	assert.Equal(t, "True Available", w.condition(dataCondition))
	assert.Equal(t, "True Available", w.condition(certificatesCondition))
	assert.Equal(t, "True CreatesCluster", w.condition(joinableCondition))

	files := w.files()
	assert.Contains(t, files["/etc/k0s/k0s.yaml"], "name: "+name)
	assert.Contains(t, files["/etc/k0s/k0s.yaml"], "max-learners: \"5\"")
	assert.Equal(t, string(w.secret("tiger-ca").Data["tls.key"]), files["/var/lib/k0s/pki/ca.key"])
	assert.NotContains(t, files, "/etc/k0s/join-token")
	assert.Nil(t, w.secret(jointoken.RecordName(name)), "the first controller needs no token")
	assert.Empty(t, w.tokens())
	assert.Equal(t, "K0sControllerConfig", metav1.GetControllerOf(w.secret(name)).Kind)

	before := w.versions()
	w.settle()
	assert.Equal(t, before, w.versions(), "a second reconcile must not write")
}

func TestTheLockNamesTheMachineAndBelongsToTheCluster(t *testing.T) {
	t.Parallel()
	w := newControllers(t)
	w.first()
	_, err := w.reconcile(name)
	require.NoError(t, err)
	lock := w.lock()
	require.NotNil(t, lock)
	assert.Nil(t, w.secret(name), "the reconcile must stop after acquiring the lock")

	assert.Equal(t, map[string]string{"machine": name, "machine-uid": string(w.machine(name).UID)}, lock.Data)
	assert.Equal(t, map[string]string{clusterv1.ClusterNameLabel: testenv.ClusterName}, lock.Labels)
	require.Len(t, lock.OwnerReferences, 1)
	assert.Equal(t, clusterv1.ClusterKind, lock.OwnerReferences[0].Kind)
	assert.Nil(t, lock.OwnerReferences[0].Controller, "the Cluster must be a non-controller owner")

	w.settle()
	assert.True(t, w.isReady())
	assert.Equal(t, lock.ResourceVersion, w.lock().ResourceVersion)

	orphan := w.lock()
	orphan.OwnerReferences = nil
	require.NoError(t, env.Client.Update(t.Context(), orphan))
	w.settle()
	assert.Equal(t, lock.OwnerReferences, w.lock().OwnerReferences, "the owner reference must be restored")
}

func TestASecondFirstControllerWaits(t *testing.T) {
	t.Parallel()
	w := newControllers(t)
	w.first()
	w.settle()
	w.controller(other)
	w.settleOther()
	assert.Equal(t, "False InitLockHeld: Machine tiger-x7k2p holds the init lock (ConfigMap tiger-k0s-init) and is creating the cluster; "+
		"delete this Machine, or delete the lock holder if its bootstrap has failed", conditionOf(w.controllerConfig(other), joinableCondition))
	assert.Nil(t, w.secret(other))
}

func TestTheLockChangesHands(t *testing.T) {
	t.Parallel()
	w := newControllers(t)
	w.first()
	w.settle()
	require.NoError(t, env.Client.Delete(t.Context(), w.machine(name)))
	w.controller(other)
	w.settleOther()
	assert.Equal(t, other, w.lock().Data["machine"])
	assert.Equal(t, "True CreatesCluster", conditionOf(w.controllerConfig(other), joinableCondition))
	assert.NotNil(t, w.secret(other))
}

func TestTheLockIsNotInheritedAfterInitialization(t *testing.T) {
	t.Parallel()
	for testName, change := range map[string]func(*world){
		"MachineGone":         func(w *world) { require.NoError(w.t, env.Client.Delete(w.t.Context(), w.machine(name))) },
		"LockDeleted":         func(w *world) { require.NoError(w.t, env.Client.Delete(w.t.Context(), w.lock())) },
		"Unchanged": func(*world) {},
	} {
		t.Run(testName, func(t *testing.T) {
			t.Parallel()
			w := newControllers(t)
			w.first()
			w.settle()
			w.initialize()
			change(w)
			w.controller(other)
			w.settleOther()
			assert.Contains(t, conditionOf(w.controllerConfig(other), joinableCondition), "False AlreadyInitialized")
			assert.Contains(t, conditionOf(w.controllerConfig(other), joinableCondition), "delete the Machine")
			assert.Nil(t, w.secret(other))
		})
	}
}

// Restores and manual edits can leave a lock that does not match any current Machine UID.
func TestWhoHoldsTheLock(t *testing.T) {
	t.Parallel()
	for testName, test := range map[string]struct {
		holder  map[string]string
		becomes string
	}{
		"PreviousMachineWithSameName": {map[string]string{"machine": name, "machine-uid": "former"}, "True CreatesCluster"},
		"DeletedMachine":      {map[string]string{"machine": "gone", "machine-uid": "1"}, "True CreatesCluster"},
		"RestoredMachine":        {map[string]string{"machine": "tiger-a", "machine-uid": "former"}, "False InitLockHeld: Machine tiger-a"},
		"NoHolder":                  {nil, "False InitLockHeld: the init lock (ConfigMap tiger-k0s-init) has no holder"},
	} {
		t.Run(testName, func(t *testing.T) {
			t.Parallel()
			w := newControllers(t)
			w.first()
			w.create(member(w.namespace, "tiger-a"))
			lock := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: lockName}, Data: test.holder}
			w.create(lock)
			w.settle()
			assert.Contains(t, w.condition(joinableCondition), test.becomes)
			if test.becomes != "True CreatesCluster" {
				assert.Equal(t, lock.UID, w.lock().UID)
			}
		})
	}
}

func TestManyFirstControllersAtOnce(t *testing.T) {
	t.Parallel()
	for _, stale := range []bool{false, true} {
		w := newControllers(t)
		w.create(testenv.Cluster(w.namespace, beginning))
		w.create(certificates(t, w.namespace)...)
		if stale { // All configs compete to replace the stale lock.
			w.create(&corev1.ConfigMap{
				ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: lockName},
				Data:       map[string]string{"machine": "gone", "machine-uid": "1"},
			})
		}
		names := []string{name, other, "tiger-third", "tiger-fourth"}
		for _, machine := range names {
			w.controller(machine)
		}
		var running sync.WaitGroup
		for _, machine := range names {
			running.Go(func() {
				for range 8 {
					// In a manager, the work queue retries errors.
					_, _ = w.reconciler.Reconcile(t.Context(), request(w.namespace, machine))
				}
			})
		}
		running.Wait()
		for range 4 * len(names) { // Let all configs reach a steady state.
			for _, machine := range names {
				_, err := w.reconcile(machine)
				require.NoError(t, err)
			}
		}
		var created []string
		for _, machine := range names {
			if w.secret(machine) != nil {
				created = append(created, machine)
			}
		}
		require.Len(t, created, 1, "exactly one machine must create the cluster")
		assert.Equal(t, created[0], w.lock().Data["machine"])
	}
}

// Another config acquires the lock between the read and the write.
func TestBothReadNoLock(t *testing.T) {
	t.Parallel()
	w := newControllers(t)
	w.first()
	lost := false
	raced := interceptor.NewClient(env.Client, interceptor.Funcs{
		Create: func(ctx context.Context, c client.WithWatch, object client.Object, options ...client.CreateOption) error {
			if lock, is := object.(*corev1.ConfigMap); is && !lost {
				lost = true
				faster := lock.DeepCopy()
				faster.Data = map[string]string{
					contract.InitLockMachineKey: "tiger-a", contract.InitLockMachineUIDKey: "1",
				}
				require.NoError(t, c.Create(ctx, faster))
			}
			return c.Create(ctx, object, options...)
		},
	})
	w.create(member(w.namespace, "tiger-a"))
	w.reads(raced, env.Client)
	_, err := w.reconcile(name)
	require.NoError(t, err)
	assert.Contains(t, w.condition(joinableCondition), "False InitLockHeld: Machine tiger-a holds the init lock")
	assert.Nil(t, w.secret(name))
}

// Another config replaces the stale lock between the read and the deletion.
func TestALockThatChangedHandsIsNotDropped(t *testing.T) {
	t.Parallel()
	w := newControllers(t)
	w.first()
	gone := &corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: lockName}, Data: map[string]string{"machine": "gone"},
	}
	w.create(gone)
	raced := interceptor.NewClient(env.Client, interceptor.Funcs{
		Delete: func(ctx context.Context, c client.WithWatch, object client.Object, options ...client.DeleteOption) error {
			if object.GetUID() == gone.UID {
				require.NoError(t, c.Delete(ctx, gone.DeepCopy()))
				faster := &corev1.ConfigMap{
					ObjectMeta: metav1.ObjectMeta{
						Namespace: w.namespace,
						Name:      lockName,
					},
					Data: map[string]string{"machine": "tiger-a"},
				}
				require.NoError(t, c.Create(ctx, faster))
			}
			return c.Delete(ctx, object, options...)
		},
	})
	w.create(member(w.namespace, "tiger-a"))
	w.reads(raced, env.Client)
	result, err := w.reconcile(name)
	require.NoError(t, err, "a conflict must requeue without an error")
	assert.NotZero(t, result.RequeueAfter)
	w.settle()
	assert.Equal(t, "tiger-a", w.lock().Data["machine"])
	assert.Nil(t, w.secret(name))
}

// The stale cache still shows the control plane as uninitialized.
func TestTheCacheIsNotBelieved(t *testing.T) {
	t.Parallel()
	w := newControllers(t)
	w.first()
	old := testenv.Cluster(w.namespace, beginning)
	w.initialize()
	behind := interceptor.NewClient(env.Client, interceptor.Funcs{
		Get: func(
			ctx context.Context, c client.WithWatch, key client.ObjectKey, object client.Object, options ...client.GetOption,
		) error {
			if err := c.Get(ctx, key, object, options...); err != nil {
				return err
			}
			if cluster, is := object.(*clusterv1.Cluster); is {
				cluster.Status = old.Status
			}
			return nil
		},
	})
	w.reads(behind, env.Client)
	w.settle()
	assert.Contains(t, w.condition(joinableCondition), "False AlreadyInitialized")
	assert.Nil(t, w.lock())
}

// A second machine that booted with the data would create a second cluster.
func TestTheDataOfTheFirstIsNeverMadeAgain(t *testing.T) {
	t.Parallel()
	w := newControllers(t)
	w.first()
	w.settle()
	machine := w.machine(name)
	machine.Spec.Bootstrap.DataSecretName = new(name)
	require.NoError(t, env.Client.Update(t.Context(), machine))
	require.NoError(t, env.Client.Delete(t.Context(), w.secret(name)))
	w.settle()
	assert.Nil(t, w.secret(name))
	assert.Contains(t, w.condition(dataCondition), "False DataSecretMissing")
	assert.Contains(t, w.condition(dataCondition), "delete the Machine")
	assert.False(t, w.isReady())

	w.changeMachine(name, healthy)
	w.settle()
	assert.Equal(t, "True Available", w.condition(dataCondition), "a joined controller needs no bootstrap data")
	assert.True(t, w.isReady())
}

// settleOther reconciles the second config often enough to reach a steady state.
func (w *world) settleOther() {
	w.t.Helper()
	for range 5 {
		_, err := w.reconcile(other)
		require.NoError(w.t, err)
	}
}
