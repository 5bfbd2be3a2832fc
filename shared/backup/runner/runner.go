// SPDX-License-Identifier: Apache-2.0

// Package runner reads and writes the objects of a provider's backup controller. Package runs makes the decisions.
package runner

import (
	"cmp"
	"context"
	"errors"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/util/workqueue"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/queue"
	"github.com/k0smotron/k0smotron/shared/backup/runs"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/events"
	"github.com/k0smotron/k0smotron/shared/manager"
	"github.com/k0smotron/k0smotron/shared/podstatus"
)

// Runner performs one reconcile of a cluster's backups.
type Runner struct {
	// Live bypasses the Cache.
	Cache, Live client.Reader
	Applier     *apply.Applier
	Events      *events.Recorder
	Slots       *queue.Queue

	State *runs.State
	// ControlPlaneKind is the provider's kind. The catalogs of Clusters with another kind belong to the other provider.
	ControlPlaneKind string
	// Cluster is nil if it does not exist.
	Cluster *clusterv1.Cluster
	// JobOwner replaces the Cluster as the owner of Jobs that run in another cluster.
	JobOwner client.Object
	// JobName returns the name of the Job for a run. NewObject returns a backup request for the Cluster without metadata.
	JobName   func(id string) string
	NewObject func() runs.Object

	// stored is the catalog Secret after the latest write.
	stored *corev1.Secret
}

// Watch adds the watches for the catalog, the pods of the Jobs and the queue to a controller whose requests name a Cluster.
func Watch(mgr ctrl.Manager, b *ctrl.Builder, slots *queue.Queue) {
	for _, kind := range []client.Object{&corev1.Secret{}, &corev1.Pod{}} {
		b.WatchesRawSource(manager.WatchChanges(mgr.GetCache(), kind, forChild))
	}
	b.WatchesRawSource(source.Func(func(_ context.Context, q workqueue.TypedRateLimitingInterface[ctrl.Request]) error {
		slots.OnOffer(func(cluster client.ObjectKey) { q.Add(ctrl.Request{NamespacedName: cluster}) })
		return nil
	}))
}

// PodSelector matches the pods of backup and restore Jobs.
func PodSelector() labels.Selector {
	selector, _ := labels.Parse(
		contract.RoleLabel + " in (" + runs.Role + "," + runs.RestoreRole + ")",
	) // A valid constant.
	return selector
}

func forChild(_ context.Context, object manager.Header) []ctrl.Request {
	name := object.GetLabels()[clusterv1.ClusterNameLabel]
	if name == "" || object.GetLabels()[contract.RoleLabel] != runs.Role {
		return nil
	}
	return []ctrl.Request{{NamespacedName: client.ObjectKey{Namespace: object.GetNamespace(), Name: name}}}
}

// Advance decides on the basis of the State, and applies the decision.
func (r *Runner) Advance(ctx context.Context) (ctrl.Result, error) {
	decision, err := runs.Decide(r.State, r.Slots)
	if err == nil && r.State.ControlPlane != nil {
		err = r.storeCatalog(ctx, decision.Catalog)
	}
	if err != nil {
		if r.State.Job == nil {
			r.ReleaseSlot() // The next reconcile acquires a slot again before it creates the Job.
		}
		return ctrl.Result{}, err
	}
	if r.State.ControlPlane != nil {
		r.emit(ctx, decision.Events)
		err = errors.Join(r.applyJob(ctx, decision), r.applyGenerated(ctx, decision.Catalog))
	}
	if !decision.Queued {
		r.Slots.Update(decision.Slot, r.State.Now)
	}
	for _, before := range r.State.Objects {
		after, _ := before.DeepCopyObject().(runs.Object)
		err = errors.Join(err, r.ReportObject(ctx, before, after, runs.ReportBackup(after, r.State, decision.Catalog)))
	}
	if err != nil {
		return ctrl.Result{}, err
	}
	return ctrl.Result{RequeueAfter: decision.RequeueAfter}, nil
}

// ReleaseSlot removes the cluster from the queue.
func (r *Runner) ReleaseSlot() { r.Slots.Update(queue.Job{Cluster: r.State.Cluster}, r.State.Now) }

func (r *Runner) labels() map[string]string { return runs.Labels(r.State.Cluster.Name, runs.Role) }

func (r *Runner) writer(cause string) *apply.Applier {
	return r.Applier.WithObserver(r.Events.Observer(r.State.ControlPlane.Object, cause))
}

// create makes the Cluster the owner, so that the object is moved and deleted with it.
func (r *Runner) create(ctx context.Context, object client.Object, cause string) error {
	if _, isJob := object.(*batchv1.Job); isJob && r.JobOwner != nil {
		return r.writer(cause).Create(ctx, r.JobOwner, object)
	}
	object.SetOwnerReferences([]metav1.OwnerReference{{
		APIVersion: clusterv1.GroupVersion.String(), Kind: clusterv1.ClusterKind, Name: r.Cluster.Name, UID: r.Cluster.UID,
	}})
	return r.writer(cause).Create(ctx, nil, object)
}

func (r *Runner) applyGenerated(ctx context.Context, c catalog.Catalog) error {
	missing, obsolete := runs.GeneratedObjects(r.State, c)
	var errs []error
	for _, name := range missing {
		object := r.NewObject()
		object.SetNamespace(r.State.Cluster.Namespace)
		object.SetName(name)
		object.SetLabels(r.labels())
		if err := r.create(ctx, object, "a snapshot was scheduled or found"); !errors.Is(err, apply.ErrExists) {
			errs = append(errs, err)
		}
	}
	for _, object := range obsolete {
		errs = append(errs, r.writer("the catalog no longer lists it").Delete(ctx, object))
	}
	return errors.Join(errs...)
}

// storeCatalog fails if the Secret has changed since it was read, so no Job starts on the basis of a stale catalog.
func (r *Runner) storeCatalog(ctx context.Context, c catalog.Catalog) error {
	before := cmp.Or(r.stored, r.State.CatalogSecret)
	if before == nil {
		return r.createCatalog(ctx, c)
	}
	r.stored = before.DeepCopy()
	r.stored.Data = c.Data()
	if err := r.Applier.PatchData(ctx, before, r.stored); err != nil {
		return err
	}
	return r.Applier.AddOwner(ctx, r.Cluster, r.stored)
}

func (r *Runner) createCatalog(ctx context.Context, c catalog.Catalog) error {
	key := r.State.Cluster
	r.stored = &corev1.Secret{Type: clusterv1.ClusterSecretType, Data: c.Data(), ObjectMeta: metav1.ObjectMeta{
		Namespace: key.Namespace, Name: runs.CatalogName(key.Name), Labels: r.labels(),
	}}
	return r.create(ctx, r.stored, "it tracks the cluster's backups")
}

func (r *Runner) emit(ctx context.Context, all []runs.Event) {
	for _, event := range all {
		record := r.Events.Normal
		if event.Warning {
			record = r.Events.Warning
		}
		record(ctx, r.State.ControlPlane.Object, event.Reason, event.Message)
	}
}

func (r *Runner) applyJob(ctx context.Context, decision runs.Decision) error {
	if decision.CreateJob == nil {
		return r.writer(decision.Cause).Delete(ctx, decision.DeleteJob)
	}
	err := r.create(ctx, decision.CreateJob, decision.Cause)
	if apierrors.IsForbidden(err) || apierrors.IsInvalid(err) || apierrors.IsBadRequest(err) { // A quota or a policy.
		updated := decision.Catalog
		updated.Run.Problem = podstatus.Excerpt(err.Error())
		return r.storeCatalog(ctx, updated)
	}
	return err
}

// ReportObject writes the status last, so that an object that shows a result also has the durable copy of it.
func (r *Runner) ReportObject(ctx context.Context, before, after client.Object, result string) (err error) {
	if r.State.ControlPlane != nil {
		if err = r.Applier.AddOwner(ctx, r.Cluster, after); err == nil && result != "" {
			err = r.Applier.Annotate(ctx, after, catalog.ResultAnnotation, result)
		}
	}
	if err == nil {
		err = r.Applier.PatchStatus(ctx, before, after)
	}
	return client.IgnoreNotFound(err)
}
