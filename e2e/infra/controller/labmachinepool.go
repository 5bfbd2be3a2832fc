// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"errors"
	"fmt"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/cluster-api/util/patch"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/handler"

	infrav1 "github.com/k0smotron/k0smotron/e2e/infra/api/v1beta2"
	"github.com/k0smotron/k0smotron/e2e/lab/machine"
)

// PoolReconciler reconciles LabMachinePools. Machines are named <pool>-0, <pool>-1 and so on. Changes to the bootstrap
// data apply only to new machines.
type PoolReconciler struct {
	Client client.Client
	// APIReader reads bootstrap data without the cache.
	APIReader client.Reader
	Host      Machines
}

// SetupWithManager registers the reconciler and watches LabMachinePools and MachinePools.
func (r *PoolReconciler) SetupWithManager(mgr ctrl.Manager) error {
	err := ctrl.NewControllerManagedBy(mgr).
		For(&infrav1.LabMachinePool{}).
		Watches(&clusterv1.MachinePool{}, handler.EnqueueRequestsFromMapFunc(
			func(_ context.Context, object client.Object) []ctrl.Request {
				pool, _ := object.(*clusterv1.MachinePool)
				name := pool.Spec.Template.Spec.InfrastructureRef.Name
				return []ctrl.Request{{NamespacedName: client.ObjectKey{Namespace: pool.Namespace, Name: name}}}
			})).
		Complete(r)
	if err != nil {
		return fmt.Errorf("setting up the LabMachinePool controller: %w", err)
	}
	return nil
}

// Reconcile scales the pool to the replica count of its MachinePool.
func (r *PoolReconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	pool := &infrav1.LabMachinePool{}
	if err := r.Client.Get(ctx, request.NamespacedName, pool); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	patcher, err := patch.NewHelper(pool, r.Client)
	if err != nil {
		return ctrl.Result{}, fmt.Errorf("creating the patch helper: %w", err)
	}
	if err = r.apply(ctx, pool); err != nil {
		markNotReady(pool, infrav1.HostErrorReason, err.Error())
	}
	return ctrl.Result{}, joinPatchError(err, patcher.Patch(ctx, pool))
}

func (r *PoolReconciler) apply(ctx context.Context, pool *infrav1.LabMachinePool) error {
	if !pool.DeletionTimestamp.IsZero() {
		if err := r.scale(ctx, pool, 0, nil); err != nil {
			return err
		}
		controllerutil.RemoveFinalizer(pool, infrav1.MachineFinalizer)
		return nil
	}
	if controllerutil.AddFinalizer(pool, infrav1.MachineFinalizer) {
		return nil // Persist the finalizer first. The update triggers another reconcile.
	}
	owner, err := util.GetOwnerMachinePool(ctx, r.Client, pool.ObjectMeta)
	if err != nil {
		return fmt.Errorf("getting the MachinePool: %w", err)
	}
	if owner == nil || owner.Spec.Template.Spec.Bootstrap.DataSecretName == nil {
		markNotReady(pool, infrav1.WaitingForBootstrapDataReason, "Waiting for the bootstrap data of the MachinePool")
		return nil
	}
	userData, err := bootstrapData(ctx, r.APIReader, pool.Namespace, *owner.Spec.Template.Spec.Bootstrap.DataSecretName)
	if err != nil {
		return err
	}
	if err := r.scale(ctx, pool, int(*owner.Spec.Replicas), userData); err != nil {
		return err
	}
	pool.Status.Ready, pool.Status.Initialization.Provisioned = new(true), new(true)
	markReady(pool)
	return nil
}

// scale creates missing machines, or destroys excess machines starting with the highest index.
func (r *PoolReconciler) scale(ctx context.Context, pool *infrav1.LabMachinePool, replicas int, userData []byte) error {
	name := func(i int) string { return fmt.Sprintf("%s-%d", pool.Name, i) }
	existing := 0
	for ; ; existing++ {
		state, err := r.Host.Get(ctx, name(existing))
		if errors.Is(err, machine.ErrNotFound) || err == nil && state.Owner != ownerID(pool) {
			break
		}
		if err != nil {
			return err
		}
	}
	for ; existing > replicas; existing-- {
		if err := r.Host.Destroy(ctx, name(existing-1)); err != nil {
			return err
		}
	}
	for ; existing < replicas; existing++ {
		spec := machine.Spec{Name: name(existing), Owner: ownerID(pool), UserData: userData}
		if _, err := r.Host.Ensure(ctx, spec); err != nil {
			return err
		}
	}
	pool.Spec.ProviderIDList = nil
	for i := range replicas {
		pool.Spec.ProviderIDList = append(pool.Spec.ProviderIDList, infrav1.ProviderIDPrefix+name(i))
	}
	pool.Status.Replicas = new(int32(replicas))
	return nil
}
