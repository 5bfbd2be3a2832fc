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

// PoolReconciler reconciles LabMachinePools. Their machines are <pool>-0, <pool>-1 and so on. Each boots with the bootstrap
// data that there is when it is made; those that exist are left as they are.
type PoolReconciler struct {
	Client client.Client
	// Live reads bootstrap data past the cache.
	APIReader client.Reader
	Host      Machines
}

// SetupWithManager makes mgr call the reconciler for LabMachinePools and whenever their MachinePool changes.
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
		return fmt.Errorf("setting up the controller of LabMachinePools: %w", err)
	}
	return nil
}

// Reconcile brings the machines of one pool closer to their number.
func (r *PoolReconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	pool := &infrav1.LabMachinePool{}
	if err := r.Client.Get(ctx, request.NamespacedName, pool); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	patcher, err := patch.NewHelper(pool, r.Client)
	if err != nil {
		return ctrl.Result{}, fmt.Errorf("preparing the status: %w", err)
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
		return nil // it is stored before there is anything to destroy; the change brings the next pass
	}
	owner, err := util.GetOwnerMachinePool(ctx, r.Client, pool.ObjectMeta)
	if err != nil {
		return fmt.Errorf("getting the MachinePool: %w", err)
	}
	if owner == nil || owner.Spec.Template.Spec.Bootstrap.DataSecretName == nil {
		markNotReady(pool, infrav1.WaitingForBootstrapDataReason, "waiting for the bootstrap data of the MachinePool")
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

// scale makes machines that are missing, and destroys those that are too many, the last one first.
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
