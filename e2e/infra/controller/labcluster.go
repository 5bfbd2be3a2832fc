// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"errors"
	"fmt"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/cluster-api/util/annotations"
	"sigs.k8s.io/cluster-api/util/patch"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/handler"

	infrav1 "github.com/k0smotron/k0smotron/e2e/infra/api/v1beta2"
	"github.com/k0smotron/k0smotron/e2e/lab/balancer"
)

// Balancers manages load balancers on the host.
type Balancers interface {
	EnsureBalancer(ctx context.Context, spec balancer.Spec) (balancer.State, error)
	RemoveBalancer(ctx context.Context, name string) error
}

// ClusterReconciler reconciles LabClusters.
type ClusterReconciler struct {
	Client client.Client
	Host   Balancers
}

// SetupWithManager registers the reconciler and watches LabClusters, Clusters and control plane LabMachines.
func (r *ClusterReconciler) SetupWithManager(ctx context.Context, mgr ctrl.Manager) error {
	toLabCluster := util.ClusterToInfrastructureMapFunc(
		ctx, infrav1.GroupVersion.WithKind("LabCluster"), mgr.GetClient(), &infrav1.LabCluster{})
	err := ctrl.NewControllerManagedBy(mgr).
		For(&infrav1.LabCluster{}).
		Watches(&clusterv1.Cluster{}, handler.EnqueueRequestsFromMapFunc(toLabCluster)).
		Watches(&infrav1.LabMachine{}, handler.EnqueueRequestsFromMapFunc(r.labMachineToLabCluster)).
		Complete(r)
	if err != nil {
		return fmt.Errorf("setting up the LabCluster controller: %w", err)
	}
	return nil
}

// clusterScope contains the objects read in one reconcile. cluster is nil if the LabCluster has no owner.
type clusterScope struct {
	labCluster *infrav1.LabCluster
	cluster    *clusterv1.Cluster
}

// Reconcile creates, updates or removes the load balancer of a LabCluster and patches the status, even after an error.
// It skips paused clusters.
func (r *ClusterReconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	s, err := r.observe(ctx, request)
	if err != nil || s == nil || s.isPaused() {
		return ctrl.Result{}, err
	}
	patcher, err := patch.NewHelper(s.labCluster, r.Client)
	if err != nil {
		return ctrl.Result{}, fmt.Errorf("creating the patch helper: %w", err)
	}
	result, err := r.apply(ctx, s)
	if err != nil {
		markNotReady(s.labCluster, infrav1.HostErrorReason, err.Error())
	}
	return result, joinPatchError(err, patcher.Patch(ctx, s.labCluster))
}

// observe returns nil if the LabCluster does not exist.
func (r *ClusterReconciler) observe(ctx context.Context, request ctrl.Request) (*clusterScope, error) {
	s := &clusterScope{labCluster: &infrav1.LabCluster{}}
	if err := r.Client.Get(ctx, request.NamespacedName, s.labCluster); err != nil {
		return nil, client.IgnoreNotFound(err)
	}
	var err error
	s.cluster, err = util.GetOwnerCluster(ctx, r.Client, s.labCluster.ObjectMeta)
	if client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("getting the Cluster: %w", err)
	}
	return s, nil
}

func (s *clusterScope) isPaused() bool {
	return s.cluster != nil && annotations.IsPaused(s.cluster, s.labCluster)
}

func (r *ClusterReconciler) apply(ctx context.Context, s *clusterScope) (ctrl.Result, error) {
	if !s.labCluster.DeletionTimestamp.IsZero() {
		return ctrl.Result{}, r.reconcileDelete(ctx, s.labCluster)
	}
	s.labCluster.Status.FailureDomains = s.labCluster.Spec.FailureDomains
	if s.labCluster.Spec.LoadBalancer == nil {
		reportCluster(s.labCluster, s.cluster)
		return ctrl.Result{}, nil
	}
	if controllerutil.AddFinalizer(s.labCluster, infrav1.ClusterFinalizer) {
		return ctrl.Result{}, nil // Persist the finalizer first. The update triggers another reconcile.
	}
	if s.cluster == nil {
		reportCluster(s.labCluster, s.cluster)
		return ctrl.Result{}, nil
	}
	return ctrl.Result{RequeueAfter: pollInterval}, r.reconcileLoadBalancer(ctx, s)
}

// reportCluster sets the status of a LabCluster that has no load balancer. It never resets provisioned.
func reportCluster(labCluster *infrav1.LabCluster, cluster *clusterv1.Cluster) {
	switch {
	case cluster == nil:
		markNotReady(labCluster, infrav1.WaitingForClusterReason, "Waiting for a Cluster to own this LabCluster")
	case !cluster.Spec.ControlPlaneEndpoint.IsValid():
		markNotReady(labCluster, infrav1.WaitingForControlPlaneEndpointReason,
			"Waiting for the control plane provider to set spec.controlPlaneEndpoint of the Cluster")
	default:
		labCluster.Status.Initialization.Provisioned = new(true)
		markReady(labCluster)
	}
}

func joinPatchError(err, patchErr error) error {
	if patchErr != nil {
		patchErr = fmt.Errorf("writing the status: %w", patchErr)
	}
	return errors.Join(err, patchErr)
}
