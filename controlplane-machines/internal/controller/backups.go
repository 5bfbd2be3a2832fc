// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/backup"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/report"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/queue"
	"github.com/k0smotron/k0smotron/shared/backup/runner"
	"github.com/k0smotron/k0smotron/shared/backup/runs"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/manager"
	"github.com/k0smotron/k0smotron/shared/reconciliation"
)

// Backups, their Jobs, and the causes of pods that cannot start:
// +kubebuilder:rbac:groups=controlplane.cluster.x-k8s.io,resources=k0sbackups,verbs=get;list;watch;create;patch;delete
// +kubebuilder:rbac:groups=controlplane.cluster.x-k8s.io,resources=k0sbackups/status,verbs=patch
// +kubebuilder:rbac:groups=batch,resources=jobs,verbs=get;create;delete
// +kubebuilder:rbac:groups="",resources=pods,verbs=get;list;watch
// +kubebuilder:rbac:groups="",resources=events,verbs=list

// BackupKind is the name of the backup controller in flags and logs.
const BackupKind = "k0sbackup"

// BackupReconciler runs the backups of clusters and reports the status of K0sBackups. Its requests name a Cluster, so a
// cluster's backups run one at a time and do not depend on one control plane object.
type BackupReconciler struct {
	base  *Reconciler
	slots *queue.Queue
}

// Backups returns the backup reconciler, which shares the clients and settings of r. slots limits its Jobs.
func (r *Reconciler) Backups(slots *queue.Queue) BackupReconciler {
	return BackupReconciler{base: r, slots: slots}
}

// SetupWithManager registers the controller and its watches.
func (r BackupReconciler) SetupWithManager(mgr ctrl.Manager, options controller.Options) error {
	b := ctrl.NewControllerManagedBy(mgr).Named(BackupKind).WithOptions(options).
		WithEventFilter(predicate.ResourceVersionChangedPredicate{})
	for _, kind := range []client.Object{&clusterv1.Cluster{}, &controlplanev1.K0sControlPlane{}, &controlplanev1.K0sBackup{}} {
		b.Watches(kind, handler.EnqueueRequestsFromMapFunc(forBackups))
	}
	runner.Watch(mgr, b, r.slots)
	b.WatchesRawSource(manager.WatchChanges(mgr.GetCache(), &corev1.Secret{}, forRestoreSecret))
	if err := b.Complete(reconciliation.RequeueOnConflict(r)); err != nil {
		return fmt.Errorf("building controller %s: %w", BackupKind, err)
	}
	return nil
}

// forBackups maps an object to the Cluster whose backups it affects.
func forBackups(_ context.Context, object client.Object) []ctrl.Request {
	key := client.ObjectKeyFromObject(object)
	switch typed := object.(type) {
	case *controlplanev1.K0sBackup:
		key.Name = typed.Spec.ClusterName
	case *controlplanev1.K0sControlPlane:
		key.Name = clusterName(typed)
	}
	if key.Name == "" {
		return nil
	}
	return []ctrl.Request{{NamespacedName: key}}
}

// Reconcile advances the backups of one Cluster.
func (r BackupReconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	if err := r.slots.Load(func() ([]queue.Job, error) { return r.startedJobs(ctx) }); err != nil {
		return ctrl.Result{}, err
	}
	run := &runner.Runner{
		Cache: r.base.Client, Live: r.base.Live, Applier: r.base.Applier, Events: r.base.Events, Slots: r.slots,
		State:            &runs.State{Now: r.base.Clock.Now(), Cluster: request.NamespacedName, Kind: backup.Kind},
		ControlPlaneKind: kindName,
		JobName:          func(id string) string { return backup.JobName(request.Name, runs.Role, id) },
		NewObject: func() runs.Object {
			return &controlplanev1.K0sBackup{Spec: controlplanev1.K0sBackupSpec{ClusterName: request.Name}}
		},
	}
	controlPlane, err := r.findControlPlane(ctx, run)
	if err := cmp.Or(err, run.ReadObjects(ctx, &controlplanev1.K0sBackupList{})); err != nil {
		return ctrl.Result{}, err
	}
	unused := len(run.State.Objects) == 0 && run.State.CatalogSecret == nil && controlPlane.Spec.Backup.Name() == ""
	if unused || !contract.IsWatched(controlPlane, r.base.WatchFilter) {
		run.ReleaseSlot()
		return ctrl.Result{}, nil
	}
	if err := cmp.Or(r.observe(ctx, run, controlPlane), run.ReadRun(ctx)); err != nil {
		return ctrl.Result{}, err
	}
	return run.Advance(ctx)
}

func (r BackupReconciler) startedJobs(ctx context.Context) ([]queue.Job, error) {
	all := &controlplanev1.K0sControlPlaneList{}
	if err := r.base.Client.List(ctx, all, client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("listing control planes: %w", err)
	}
	var clusters []client.ObjectKey
	for i := range all.Items {
		if item := &all.Items[i]; item.Spec.Backup.Name() != "" && contract.IsWatched(item, r.base.WatchFilter) {
			clusters = append(clusters, client.ObjectKey{Namespace: item.Namespace, Name: clusterName(item)})
		}
	}
	return runner.StartedJobs(ctx, r.base.Live, clusters)
}

// findControlPlane reads the Cluster and returns its K0sControlPlane, or an empty object if there is none.
func (r BackupReconciler) findControlPlane(
	ctx context.Context,
	run *runner.Runner,
) (*controlplanev1.K0sControlPlane, error) {
	cluster, controlPlane := &clusterv1.Cluster{}, &controlplanev1.K0sControlPlane{}
	found, err := lookup(ctx, r.base.Client, run.State.Cluster, cluster)
	if found {
		run.Cluster = cluster
	}
	for _, request := range forCluster(ctx, cluster) {
		_, err = lookup(ctx, r.base.Client, request.NamespacedName, controlPlane)
	}
	return controlPlane, err
}

// observe applies the rules of the control plane controller, so a copy never connects to the original or its snapshots.
func (r BackupReconciler) observe(
	ctx context.Context,
	run *runner.Runner,
	controlPlane *controlplanev1.K0sControlPlane,
) error {
	b := run.State
	if err := run.ReadCatalog(ctx, controlPlane); err != nil || b.Inactive != "" {
		return err
	}
	o := &observation{Input: report.Input{Params: desired.Params{ControlPlane: controlPlane}}, now: b.Now}
	if err := r.base.readOwnership(ctx, o); err != nil {
		return err
	}
	if !o.shouldReconcile() || o.Cluster.UID != run.Cluster.UID {
		b.Inactive = cmp.Or(o.Ownership.Message, "the control plane does not manage the Cluster yet")
		return nil
	}
	source := r.base.backupSource(o)
	source.Catalog = b.Stored
	b.ControlPlane = source.ForRuns()
	return run.ReadLocation(ctx, r.base.Live)
}

// backupSource requires readOwnership. The caller adds the catalog.
func (r *Reconciler) backupSource(o *observation) *backup.Source {
	return &backup.Source{
		Params:   o.Params,
		Now:      o.now,
		Machines: o.machines,
		Paused:   len(o.Paused) > 0,
		Image:    r.Image,
		Restore:  o.restores.Current,
	}
}

// readBackups reads the catalog for the control plane controller. A paused control plane also reports missed backups.
func (r *Reconciler) readBackups(ctx context.Context, o *observation) error {
	source := r.backupSource(o)
	if o.ControlPlane.Spec.Backup.Name() != "" && o.ownership.ClusterExists() {
		secret, err := runner.FindCatalog(ctx, r.Client, o.clusterKey())
		if err != nil {
			return err
		}
		source.Catalog, source.CatalogErr = catalog.Read(secret)
		o.requeueAfter(source.Summary().RecheckAfter())
	}
	o.Backups = source
	return nil
}
