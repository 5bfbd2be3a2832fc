// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/workqueue"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrlcontroller "sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/backup"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/remote"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/shard"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/queue"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/manager"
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
	for _, kind := range []client.Object{&corev1.Secret{}, &corev1.Pod{}} {
		b.WatchesRawSource(manager.WatchChanges(mgr.GetCache(), kind, forBackupChild))
	}
	b.WatchesRawSource(source.Func(func(_ context.Context, q workqueue.TypedRateLimitingInterface[ctrl.Request]) error {
		r.slots.OnOffer(func(cluster client.ObjectKey) { q.Add(ctrl.Request{NamespacedName: cluster}) })
		return nil
	}))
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

func forBackupChild(_ context.Context, object manager.Header) []reconcile.Request {
	name := object.GetLabels()[clusterv1.ClusterNameLabel]
	if name == "" || object.GetLabels()[contract.RoleLabel] != string(desired.RoleBackup) {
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
	run := &backupReconcile{slots: r.slots, scope: r.base.newScope(), state: &state.Backups{
		Now: r.base.Clock.Now(), Names: desired.Names{Namespace: request.Namespace, Cluster: request.Name},
	}}
	controlPlane, err := run.findControlPlane(ctx)
	if err != nil {
		return ctrl.Result{}, err
	}
	if r.base.Shard.Next(controlPlane) != shard.Manage {
		run.releaseSlot()
		return ctrl.Result{}, nil
	}
	return r.base.limitWorkers(ctx, controlPlane, run.reconcile)
}

// backupReconcile is one reconcile of the backup controller.
type backupReconcile struct {
	*scope

	state   *state.Backups
	cluster *clusterv1.Cluster
	slots   *queue.Queue
	// stored is the catalog Secret after the latest write.
	stored *corev1.Secret
}

func (r *backupReconcile) reconcile(
	ctx context.Context, controlPlane *controlplanev1.K0smotronControlPlane,
) (ctrl.Result, error) {
	relevant, err := r.observeBackups(ctx, controlPlane)
	if errors.Is(err, remote.ErrConnecting) {
		return ctrl.Result{RequeueAfter: hostRetryInterval}, nil
	}
	if err != nil {
		return ctrl.Result{}, err
	}
	if !relevant {
		r.releaseSlot()
		return ctrl.Result{}, nil
	}
	decision, err := backup.Decide(r.state, r.slots)
	if err == nil && r.state.Hosted != nil {
		err = r.storeCatalog(ctx, decision.Catalog)
	}
	if err != nil {
		if r.state.Job == nil {
			r.releaseSlot() // The next reconcile acquires a slot again before it creates the Job.
		}
		return ctrl.Result{}, err
	}
	if err := r.applyDecision(ctx, decision); err != nil {
		return ctrl.Result{}, err
	}
	return ctrl.Result{RequeueAfter: decision.RequeueAfter}, nil
}

func (r *backupReconcile) applyDecision(ctx context.Context, decision backup.Decision) (err error) {
	if r.state.Hosted != nil {
		r.emit(ctx, decision.Events)
		err = errors.Join(r.applyJob(ctx, decision), r.applyGenerated(ctx, decision.Catalog))
	}
	if !decision.Queued {
		r.slots.Update(decision.Slot, r.state.Now)
	}
	return errors.Join(err, r.reportObjects(ctx, decision.Catalog))
}

func (r *backupReconcile) releaseSlot() {
	r.slots.Update(queue.Job{Cluster: r.state.ClusterKey()}, r.state.Now)
}

func (r *backupReconcile) writer(cause string) *apply.Applier {
	return r.Applier.WithObserver(r.Events.Observer(r.state.Hosted.ControlPlane, cause))
}

// create makes the Cluster the owner, so that the object is moved and deleted with it.
func (r *backupReconcile) create(ctx context.Context, object client.Object, cause string) error {
	if r.host.has(object) {
		return r.writer(cause).Create(ctx, r.state.Hosted.Host.Owner, object)
	}
	object.SetOwnerReferences(clusterOwner(&state.Cluster{Name: r.cluster.Name, UID: r.cluster.UID}))
	return r.writer(cause).Create(ctx, nil, object)
}

// storeCatalog fails if the Secret has changed since it was read, so no Job starts on the basis of a stale catalog.
func (r *backupReconcile) storeCatalog(ctx context.Context, c catalog.Catalog) error {
	before := cmp.Or(r.stored, r.state.CatalogSecret)
	if before == nil {
		return r.createCatalog(ctx, c)
	}
	r.stored = before.DeepCopy()
	r.stored.Data = c.Data()
	if err := r.Applier.PatchData(ctx, before, r.stored); err != nil {
		return err
	}
	return r.Applier.AddOwner(ctx, r.cluster, r.stored)
}

func (r *backupReconcile) createCatalog(ctx context.Context, c catalog.Catalog) error {
	names := r.state.Names
	r.stored = &corev1.Secret{Type: clusterv1.ClusterSecretType, Data: c.Data(), ObjectMeta: metav1.ObjectMeta{
		Namespace: names.Namespace, Name: names.BackupCatalog(), Labels: names.Selector(desired.RoleBackup),
	}}
	return r.create(ctx, r.stored, "it tracks the cluster's backups")
}

func (r *backupReconcile) emit(ctx context.Context, all []plan.Event) {
	for _, event := range all {
		record := r.Events.Normal
		if event.Warning {
			record = r.Events.Warning
		}
		record(ctx, r.state.Hosted.ControlPlane, event.Reason, event.Message)
	}
}

func (r *backupReconcile) applyJob(ctx context.Context, decision backup.Decision) error {
	if decision.CreateJob == nil {
		return r.writer(decision.Cause).Delete(ctx, decision.DeleteJob)
	}
	err := r.create(ctx, decision.CreateJob, decision.Cause)
	if apierrors.IsForbidden(err) || apierrors.IsInvalid(err) || apierrors.IsBadRequest(err) { // A quota or a policy.
		updated := decision.Catalog
		updated.Run.Problem = state.Excerpt(err.Error())
		return r.storeCatalog(ctx, updated)
	}
	return err
}

func (r *backupReconcile) applyGenerated(ctx context.Context, c catalog.Catalog) error {
	missing, obsolete := backup.GeneratedObjects(r.state, c)
	var errs []error
	for _, object := range missing {
		if err := r.create(ctx, object, "a snapshot was scheduled or found"); !errors.Is(err, apply.ErrExists) {
			errs = append(errs, err)
		}
	}
	for _, object := range obsolete {
		errs = append(errs, r.writer("the catalog no longer lists it").Delete(ctx, object))
	}
	return errors.Join(errs...)
}

func (r *backupReconcile) reportObjects(ctx context.Context, c catalog.Catalog) error {
	var errs []error
	for _, before := range r.state.Objects {
		after := before.DeepCopy()
		errs = append(errs, r.reportObject(ctx, &before, after, backup.ReportBackup(after, r.state, c)))
	}
	for _, before := range r.state.RestoreRequests {
		after := before.DeepCopy()
		errs = append(errs, r.reportObject(ctx, &before, after, backup.ReportRestore(after, r.state)))
	}
	return errors.Join(errs...)
}

// reportObject writes the status last, so that an object that shows a result also has the durable copy of it.
func (r *backupReconcile) reportObject(ctx context.Context, before, after client.Object, result string) (err error) {
	if r.state.Hosted != nil {
		if err = r.Applier.AddOwner(ctx, r.cluster, after); err == nil && result != "" {
			err = r.Applier.Annotate(ctx, after, catalog.ResultAnnotation, result)
		}
	}
	if err == nil {
		err = r.Applier.PatchStatus(ctx, before, after)
	}
	return client.IgnoreNotFound(err)
}
