// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"crypto/tls"
	"errors"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/workloadclient"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// backup returns the Cluster, the control plane and their objects, with the Machines last.
func (f *fixture) backup() []unstructured.Unstructured {
	f.t.Helper()
	var objects []unstructured.Unstructured
	for _, kind := range []schema.GroupVersionKind{
		clusterv1.GroupVersion.WithKind("Cluster"), controlplanev1.GroupVersion.WithKind("K0sControlPlane"),
		corev1.SchemeGroupVersion.WithKind("Secret"), bootstrapv1.GroupVersion.WithKind("K0sControllerConfig"),
		testenv.InfraGroupVersion.WithKind(testenv.InfraMachineKind), clusterv1.GroupVersion.WithKind("Machine"),
	} {
		list := &unstructured.UnstructuredList{}
		list.SetGroupVersionKind(kind)
		require.NoError(f.t, env.Client.List(f.t.Context(), list, client.InNamespace(f.namespace)))
		objects = append(objects, list.Items...)
	}
	return objects
}

// loseManagementCluster removes all objects and leaves the machines running.
func (f *fixture) loseManagementCluster() {
	f.t.Helper()
	for _, object := range f.backup() {
		env.Change(f.t, &object, func() { object.SetFinalizers(nil) })
		require.NoError(f.t, env.Client.Delete(f.t.Context(), &object))
	}
	f.reconciler = f.newReconciler(env.Client)
}

// restore creates the objects without status and owners, and reconciles after each. Existing objects are skipped.
func (f *fixture) restore(objects []unstructured.Unstructured) {
	f.t.Helper()
	for _, saved := range objects {
		object := saved.DeepCopy()
		delete(object.Object, "status")
		for _, field := range []string{"uid", "resourceVersion", "ownerReferences", "managedFields"} {
			unstructured.RemoveNestedField(object.Object, "metadata", field)
		}
		object.SetNamespace(f.namespace)
		require.NoError(f.t, client.IgnoreAlreadyExists(env.Client.Create(f.t.Context(), object)))
		if !f.gone(f.cluster) && !f.gone(f.controlPlane) && len(f.controlPlane.OwnerReferences) == 0 {
			f.change(func(c *controlplanev1.K0sControlPlane) {
				testenv.OwnedBy(c, f.cluster, clusterv1.GroupVersion.WithKind("Cluster"))
			})
		}
		f.reconcile()
		f.reconcile()
	}
}

func TestRestore_ObjectByObject(t *testing.T) {
	t.Parallel()
	f := newFixture(t, replicas(3)).settled()
	names, keys, saved := f.names(), f.keys(), f.backup()
	for range 2 {
		f.loseManagementCluster()
		f.restore(saved)
		f.steps(3)
		f.settled().requireCondition(controlplanev1.AvailableCondition, metav1.ConditionTrue)
		assert.Equal(t, names, f.names())
		assert.Equal(t, keys, f.keys())
		for _, name := range names {
			assert.Equal(t, f.cluster.Name, state.OwnerName(f.infrastructure(name)))
		}
		slices.Reverse(saved)
	}
	assert.NotContains(t, f.eventReasons(""), "MachineDeleted")
}

func TestRestore_BackupFromBeforeInitialization(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.until("the first Machine", func() bool { return len(f.names()) == 1 })
	saved := f.backup()
	names := f.settled().names()
	f.double.Disconnect()
	f.loseManagementCluster()
	f.restore(saved)
	machine := get(f, names[0], &clusterv1.Machine{})
	for _, kind := range []string{clusterv1.MachineHealthCheckSucceededCondition, clusterv1.MachineOwnerRemediatedCondition} {
		conditions.Set(machine, kind, conditions.False(clusterv1.MachineHealthCheckNodeStartupTimeoutReason, ""))
	}
	f.updateStatus(machine)
	for range 3 {
		f.reconcile()
	}
	assert.Equal(t, names, f.names())
	assert.Nil(t, f.machines()[0].DeletionTimestamp)
	f.double.Connect()
	f.until("the cluster is recognized", func() bool { return f.controlPlane.Initialized() })
}

// failingWorkloads returns a fixed error for every read of a workload cluster, and counts the attempts.
type failingWorkloads struct {
	fakeWorkloads

	err      error
	attempts int
}

func (w *failingWorkloads) Reach(context.Context, workloadclient.Access, workloadclient.ReadFunc) error {
	w.attempts++
	return w.err
}

func TestRestore_CopyDoesNotActOnOriginal(t *testing.T) {
	t.Parallel()
	f := newFixture(t).settled()
	saved := f.backup()
	f.namespace = env.Namespace(t)
	f.cluster.Namespace, f.controlPlane.Namespace = f.namespace, f.namespace
	f.reconciler = f.newReconciler(env.WithRole(t, testenv.Role(t, managerRole)).Client)
	workloads := &failingWorkloads{fakeWorkloads: fakeWorkloads{f}, err: errors.ErrUnsupported}
	f.reconciler.Workloads = workloads
	f.restore(saved)
	assert.Equal(
		t,
		controlplanev1.CopiedReason,
		f.requireCondition(controlplanev1.AvailableCondition, metav1.ConditionFalse).Reason,
	)
	assert.Empty(t, get(f, contract.KubeconfigName(f.cluster.Name), &corev1.Secret{}).Data)

	env.Change(t, f.cluster, func() { f.cluster.Spec.Paused = nil })
	f.deleteCluster()
	f.reconcile()
	f.reconcile()
	assert.Equal(t, new(true), get(f, f.cluster.Name, &clusterv1.Cluster{}).Spec.Paused)
	assert.Nil(t, f.machines()[0].DeletionTimestamp)
	assert.Empty(t, f.machines()[0].OwnerReferences)
	assert.Zero(t, workloads.attempts)
}

func TestReconcile_ServerWithAnotherCABlocksInitialization(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	workloads := &failingWorkloads{fakeWorkloads: fakeWorkloads{f}}
	f.reconciler.Workloads = workloads
	for _, workloads.err = range []error{&tls.CertificateVerificationError{}, context.DeadlineExceeded} {
		f.steps(3)
		assert.Empty(t, f.names())
		assert.Equal(t, controlplanev1.EndpointConflictReason, f.condition(controlplanev1.EndpointReadyCondition).Reason)
	}
	f.change(func(c *controlplanev1.K0sControlPlane) {
		c.Annotations[controlplanev1.IgnoreEndpointConflictAnnotation] = ""
	})
	f.steps(3)
	assert.Len(t, f.names(), 1)
}

func TestReconcile_DeletesEtcdMemberOfAnotherCluster(t *testing.T) {
	t.Parallel()
	f := newFixture(t).settled()
	ghost := k0snode.EtcdMemberObject("ghost")
	ghost.SetLabels(f.k0sObjects("EtcdMember")[0].GetLabels()) // The old controller had the same hostname.
	require.NoError(t, f.workload.Create(t.Context(), ghost))
	f.until("the EtcdMember is deleted", func() bool {
		assert.NotContains(t, f.conditions(), "patch etcdmember")
		return len(f.k0sObjects("EtcdMember")) == 1
	})
	f.settled().requireCondition(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionTrue)
}
