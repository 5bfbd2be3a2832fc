// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"k8s.io/client-go/util/workqueue"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrlcontroller "sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/backup"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/remote"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/shard"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/queue"
	"github.com/k0smotron/k0smotron/shared/backup/runner"
	"github.com/k0smotron/k0smotron/shared/backup/runs"
	"github.com/k0smotron/k0smotron/shared/reconciliation"
)

// +kubebuilder:rbac:groups=controlplane.cluster.x-k8s.io,resources=k0smotronbackups,verbs=get;list;watch;create;patch;delete
// +kubebuilder:rbac:groups=controlplane.cluster.x-k8s.io,resources=k0smotronrestores,verbs=get;list;watch;patch;delete
// +kubebuilder:rbac:groups=controlplane.cluster.x-k8s.io,resources=k0smotronbackups/status;k0smotronrestores/status,verbs=patch
// Restores are never deleted, but OwnerReferencesPermissionEnforcement requires that permission to set their owner.

// BackupKind is the name of the backup controller in flags and logs.
const BackupKind = "k0smotronbackup"

// BackupReconciler runs the backups of hosted clusters and reports the status of K0smotronBackups and K0smotronRestores.
// Its requests name a Cluster, so a cluster's backups run one at a time and do not depend on one control plane object.
type BackupReconciler struct {
	base  *Reconciler
	slots *queue.Queue
}

// Backups returns the backup reconciler, which shares the clients and settings of r. slots limits its Jobs.
func (r *Reconciler) Backups(slots *queue.Queue) BackupReconciler {
	return BackupReconciler{base: r, slots: slots}
}

// SetupWithManager registers the controller and its watches.
func (r BackupReconciler) SetupWithManager(mgr ctrl.Manager, options ctrlcontroller.Options) error {
	options.RateLimiter = workqueue.NewTypedItemExponentialFailureRateLimiter[reconcile.Request](minBackoff, maxBackoff)
	b := ctrl.NewControllerManagedBy(mgr).Named(BackupKind).WithOptions(options).
		WithEventFilter(predicate.ResourceVersionChangedPredicate{})
	for _, kind := range []client.Object{
		&clusterv1.Cluster{}, &controlplanev1.K0smotronControlPlane{}, &controlplanev1.K0smotronBackup{},
		&controlplanev1.K0smotronRestore{},
	} {
		b.Watches(kind, handler.EnqueueRequestsFromMapFunc(forBackups))
	}
	runner.Watch(mgr, b, r.slots)
	if hosts := r.base.Hosts; hosts != nil {
		b.WatchesRawSource(hosts.Source(func(_, cluster client.ObjectKey) client.ObjectKey { return cluster }))
	}
	if err := b.Complete(reconciliation.RequeueOnConflict(r)); err != nil {
		return fmt.Errorf("building controller %s: %w", BackupKind, err)
	}
	return nil
}

// forBackups maps an object to the Cluster whose backups it affects.
func forBackups(_ context.Context, object client.Object) []reconcile.Request {
	name := object.GetLabels()[clusterv1.ClusterNameLabel]
	switch typed := object.(type) {
	case *clusterv1.Cluster:
		name = typed.Name
	case *controlplanev1.K0smotronBackup:
		name = typed.Spec.ClusterName
	case *controlplanev1.K0smotronRestore:
		name = typed.Spec.ClusterName
	case *controlplanev1.K0smotronControlPlane:
		name = cmp.Or(ownerClusterName(typed), name)
	}
	if name == "" {
		return nil
	}
	return requestFor(object.GetNamespace(), name)
}

// forRestore maps a K0smotronRestore to the control plane of its Cluster.
func (r *Reconciler) forRestore(ctx context.Context, object client.Object) []reconcile.Request {
	for _, request := range forBackups(ctx, object) {
		if cluster := (&clusterv1.Cluster{}); r.Client.Get(ctx, request.NamespacedName, cluster) == nil {
			return forCluster(ctx, cluster)
		}
	}
	return nil
}

// Reconcile advances the backups of one Cluster.
func (r BackupReconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	if err := r.slots.Load(func() ([]queue.Job, error) { return r.startedJobs(ctx) }); err != nil {
		return ctrl.Result{}, err
	}
	run := &backupReconcile{
		scope: r.base.newScope(),
		names: desired.Names{Namespace: request.Namespace, Cluster: request.Name},
	}
	run.state = &runs.State{Now: r.base.Clock.Now(), Cluster: request.NamespacedName, Kind: backup.Kind}
	run.runner = runner.Runner{
		Cache: run.Client, Live: run.Live, Applier: run.Applier, Events: run.Events, Slots: r.slots, State: run.state,
		JobName: run.names.BackupJob, ControlPlaneKind: "K0smotronControlPlane",
		NewObject: func() runs.Object {
			return &controlplanev1.K0smotronBackup{Spec: controlplanev1.K0smotronBackupSpec{ClusterName: request.Name}}
		},
	}
	controlPlane, err := run.findControlPlane(ctx)
	if err != nil {
		return ctrl.Result{}, err
	}
	if r.base.Shard.Next(controlPlane) != shard.Manage {
		run.runner.ReleaseSlot()
		return ctrl.Result{}, nil
	}
	return r.base.limitWorkers(ctx, controlPlane, run.reconcile)
}

// backupReconcile is one reconcile of the backup controller.
type backupReconcile struct {
	*scope

	runner runner.Runner
	state  *runs.State
	names  desired.Names
	// restoreRequests are sorted oldest first. restores is only read if there are any.
	restoreRequests []controlplanev1.K0smotronRestore
	restores        catalog.Restores
}

func (r *backupReconcile) reconcile(
	ctx context.Context, controlPlane *controlplanev1.K0smotronControlPlane,
) (ctrl.Result, error) {
	switch relevant, err := r.observeBackups(ctx, controlPlane); {
	case errors.Is(err, remote.ErrConnecting):
		return ctrl.Result{RequeueAfter: hostRetryInterval}, nil
	case err != nil:
		return ctrl.Result{}, err
	case !relevant:
		r.runner.ReleaseSlot()
		return ctrl.Result{}, nil
	}
	result, err := r.runner.Advance(ctx)
	for _, before := range r.restoreRequests {
		after := before.DeepCopy()
		err = errors.Join(err, r.runner.ReportObject(ctx, &before, after, backup.ReportRestore(after, r.state, r.restores)))
	}
	if err != nil {
		return ctrl.Result{}, err
	}
	return result, nil
}
