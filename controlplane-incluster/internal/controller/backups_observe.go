// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/validation"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/remote"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/shard"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/queue"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// startedJobs returns the Jobs that a previous manager has recorded. It bypasses the cache, which may lack that
// manager's last writes.
func (r BackupReconciler) startedJobs(ctx context.Context) (started []queue.Job, _ error) {
	all := &controlplanev1.K0smotronControlPlaneList{}
	if err := r.base.Client.List(
		ctx,
		all,
		client.InNamespace(r.base.Namespace),
		client.UnsafeDisableDeepCopy,
	); err != nil {
		return nil, fmt.Errorf("listing control planes: %w", err)
	}
	for i := range all.Items {
		controlPlane := &all.Items[i]
		key := client.ObjectKey{Namespace: controlPlane.Namespace, Name: ownerClusterName(controlPlane)}
		// An invalid owner reference must not make the request fail, which would stop the backups of all clusters.
		if controlPlane.Spec.Backup.Name() == "" || r.base.Shard.Next(controlPlane) != shard.Manage ||
			len(validation.IsDNS1123Subdomain(key.Name)) > 0 {
			continue
		}
		secret, err := findCatalog(ctx, r.base.Live, desired.Names{Namespace: key.Namespace, Cluster: key.Name})
		if err != nil {
			return nil, err
		}
		if c, err := catalog.Read(secret); err == nil && c.Unfinished().ID != "" {
			started = append(started, c.Slot(key, c.Unfinished()))
		}
	}
	return started, nil
}

// observeBackups fills in the snapshot. It returns false if this manager has nothing to do for the Cluster.
func (r *backupReconcile) observeBackups(
	ctx context.Context, controlPlane *controlplanev1.K0smotronControlPlane,
) (relevant bool, err error) {
	b := r.state
	if err := r.readObjects(ctx); err != nil {
		return false, err
	}
	if len(b.Objects)+len(b.RestoreRequests) == 0 && b.CatalogSecret == nil && controlPlane.Spec.Backup.Name() == "" {
		return false, nil
	}
	// A stale catalog could repeat a finished backup or recreate the object of an expired one.
	if b.CatalogSecret, err = findCatalog(ctx, r.Live, b.Names); err != nil {
		return false, err
	}
	b.Stored, b.CatalogErr = catalog.Read(b.CatalogSecret)
	if len(b.RestoreRequests) > 0 {
		if _, b.Restores, err = liveRestores(ctx, r.Live, b.Names, controlPlane); err != nil {
			return false, err
		}
	}
	switch {
	case b.CatalogErr != nil:
		b.Inactive = b.CatalogErr.Error()
	case r.cluster == nil || !r.cluster.DeletionTimestamp.IsZero():
		b.Inactive = "Cluster " + b.Names.Cluster + " does not exist or is being deleted"
	case controlPlane.Name == "":
		b.Inactive = "Cluster " + b.Names.Cluster + " has no K0smotronControlPlane"
	case len(contract.PauseCauses(r.cluster, controlPlane)) > 0:
		b.Inactive = "reconciliation is paused"
	default:
		err = r.readHosted(ctx, controlPlane)
	}
	if err == nil && b.Hosted == nil {
		err = r.readUnattendedJob(ctx, controlPlane)
	}
	return true, err
}

// readUnattendedJob reads the Job of a cluster that is not reconciled, so that its slot is released when it finishes.
func (r *backupReconcile) readUnattendedJob(
	ctx context.Context,
	controlPlane *controlplanev1.K0smotronControlPlane,
) (err error) {
	b := r.state
	b.JobUnknown = controlPlane.Spec.RemoteHostCluster.IsSet()
	if id := b.Stored.Unfinished().ID; id != "" && !b.JobUnknown {
		b.Job, err = find[batchv1.Job](
			ctx,
			client.ObjectKey{Namespace: b.Names.Namespace, Name: b.Names.BackupJob(id)},
			r.Live,
		)
	}
	return err
}

// findControlPlane reads the Cluster and returns its hosted control plane, or an empty object if there is none.
func (r *backupReconcile) findControlPlane(ctx context.Context) (_ *controlplanev1.K0smotronControlPlane, err error) {
	key := client.ObjectKey{Namespace: r.state.Names.Namespace, Name: r.state.Names.Cluster}
	controlPlane := &controlplanev1.K0smotronControlPlane{}
	if r.cluster, err = find[clusterv1.Cluster](
		ctx,
		key,
		r.Client,
	); r.cluster == nil ||
		controlPlaneName(r.cluster) == "" {
		return controlPlane, err
	}
	key.Name = controlPlaneName(r.cluster)
	found, err := find[controlplanev1.K0smotronControlPlane](ctx, key, r.Client)
	return cmp.Or(found, controlPlane), err
}

func (r *backupReconcile) readObjects(ctx context.Context) (err error) {
	b, list := r.state, &controlplanev1.K0smotronBackupList{}
	if err := r.Client.List(ctx, list, client.InNamespace(b.Names.Namespace), client.UnsafeDisableDeepCopy); err != nil {
		return fmt.Errorf("listing K0smotronBackups: %w", err)
	}
	for i := range list.Items {
		if object := &list.Items[i]; object.Spec.ClusterName == b.Names.Cluster && object.DeletionTimestamp.IsZero() {
			b.Objects = append(b.Objects, *object.DeepCopy())
		}
	}
	slices.SortFunc(b.Objects, func(x, y controlplanev1.K0smotronBackup) int { return byAge(&x, &y) })
	if b.RestoreRequests, err = listRestores(ctx, r.Client, b.Names); err != nil {
		return err
	}
	b.CatalogSecret, err = findCatalog(ctx, r.Client, b.Names)
	return err
}

func (r *backupReconcile) readHosted(ctx context.Context, controlPlane *controlplanev1.K0smotronControlPlane) error {
	s := &state.State{
		Now: r.state.Now, Provider: r.Provider, ControlPlane: controlPlane,
		Cluster: &state.Cluster{Name: r.cluster.Name, UID: r.cluster.UID},
	}
	if err := r.selectHost(ctx, s); err != nil || r.state.Inactive != "" {
		return err
	}
	for _, read := range []func(context.Context, *state.State) error{
		r.readIdentity, r.readEtcd, r.readK0s, r.readLocation, r.readRestorePods, r.readRun,
	} {
		if err := read(ctx, s); err != nil {
			return err
		}
	}
	if detectCopiedChildren(s); s.CopyOf != "" {
		r.state.Inactive = "the control plane is a copy of another cluster's control plane"
	} else if err := s.CheckRecords(); err != nil {
		r.state.Inactive = err.Error()
	} else {
		r.state.Hosted = s
	}
	return nil
}

// selectHost switches to the connection that the control plane's reconciler maintains.
func (r *backupReconcile) selectHost(ctx context.Context, s *state.State) (err error) {
	if err := r.readCopy(ctx, s); err != nil {
		return err
	}
	err = r.readHost(ctx, s, func([]byte) (*remote.Host, error) {
		return r.Hosts.Get(client.ObjectKeyFromObject(s.ControlPlane))
	})
	if s.HostStatus() != state.HostReady {
		r.state.Inactive = "the host cluster is unavailable"
	}
	return err
}

func (r *backupReconcile) readLocation(ctx context.Context, s *state.State) (err error) {
	switch location := s.ControlPlane.Spec.Backup; {
	case location.ClaimName != "":
		r.state.Claim, err = find[corev1.PersistentVolumeClaim](ctx, named(s, location.ClaimName), r.Live)
	case location.Bucket.SecretName != "":
		r.state.Credentials, err = r.findBucketSecret(ctx, s, location.Bucket.SecretName)
	}
	return err
}

func (r *backupReconcile) readRun(ctx context.Context, s *state.State) (err error) {
	b, c := r.state, r.state.Stored
	id := c.Unfinished().ID
	if id == "" {
		return r.readOrphanedJob(ctx, s)
	}
	if b.Job, err = find[batchv1.Job](ctx, named(s, b.Names.BackupJob(id)), r.Live); b.Job == nil {
		return err
	}
	if c.Run.ID == "" {
		return nil
	}
	reader := r.Client
	if b.Job.Status.Succeeded+b.Job.Status.Failed > 0 {
		reader = r.Live // The cached pod may not show the result yet.
	}
	pods, err := listPods(ctx, reader, s, desired.RoleBackup)
	for _, pod := range pods {
		if pod.Labels[batchv1.JobNameLabel] != b.Job.Name {
			continue
		}
		if pod.Status.Phase == corev1.PodPending {
			pod.Status.Message = cmp.Or(r.diagnose(ctx, s, &pod), pod.Status.Message)
		}
		b.Pods = append(b.Pods, pod)
	}
	if len(b.Pods) == 0 && b.Now.Sub(b.Job.CreationTimestamp.Time) >= stuckAfter {
		b.JobWarning = r.warning(ctx, b.Job)
	}
	return err
}

// readOrphanedJob finds the Job of a run that was lost with the catalog.
func (r *backupReconcile) readOrphanedJob(ctx context.Context, s *state.State) error {
	if r.state.Stored.Runs > 0 || s.IsMoveSource() {
		return nil
	}
	pods, err := listPods(ctx, r.Client, s, desired.RoleBackup)
	for _, pod := range pods {
		if name := pod.Labels[batchv1.JobNameLabel]; name != "" && err == nil && r.state.Job == nil {
			r.state.Job, err = find[batchv1.Job](ctx, named(s, name), r.Live)
		}
	}
	if job := r.state.Job; job != nil &&
		!labels.Set(s.Names().Selector(desired.RoleBackup)).AsSelector().Matches(labels.Set(job.Labels)) {
		r.state.Job = nil
	}
	return err
}

func (r *backupReconcile) readRestorePods(ctx context.Context, s *state.State) error {
	if r.state.Claim == nil {
		return nil
	}
	pods := &corev1.PodList{}
	err := r.Client.List(ctx, pods, client.InNamespace(s.ControlPlane.Namespace),
		client.MatchingLabels{contract.RoleLabel: string(desired.RoleRestore)})
	if err != nil {
		return fmt.Errorf("listing restore pods: %w", err)
	}
	slices.SortFunc(pods.Items, func(a, b corev1.Pod) int { return byAge(&a, &b) })
	r.state.RestorePods = pods.Items
	return nil
}

// liveRestores reads the identity Secret, which may be nil, and the recorded restores from the API server.
func liveRestores(
	ctx context.Context, live client.Reader, names desired.Names, controlPlane *controlplanev1.K0smotronControlPlane,
) (*corev1.Secret, catalog.Restores, error) {
	secret, err := find[corev1.Secret](ctx, client.ObjectKey{Namespace: names.Namespace, Name: names.Identity()}, live)
	var current *controlplanev1.K0smotronControlPlane
	if err == nil && controlPlane.Name != "" && (secret == nil || secret.Annotations[catalog.ResultAnnotation] == "") {
		current, err = find[controlplanev1.K0smotronControlPlane](ctx, client.ObjectKeyFromObject(controlPlane), live)
	}
	if err != nil {
		return nil, nil, err
	}
	restores, err := state.RecordedRestores(secret, cmp.Or(current, controlPlane))
	return secret, restores, err
}

// findCatalog ignores an unrelated Secret with the catalog's name, so that it is never overwritten.
func findCatalog(ctx context.Context, reader client.Reader, names desired.Names) (*corev1.Secret, error) {
	secret, err := find[corev1.Secret](
		ctx,
		client.ObjectKey{Namespace: names.Namespace, Name: names.BackupCatalog()},
		reader,
	)
	if secret != nil && secret.Labels[contract.RoleLabel] != string(desired.RoleBackup) {
		secret = nil
	}
	return secret, err
}

// listRestores returns a cluster's K0smotronRestores, oldest first.
func listRestores(
	ctx context.Context,
	from client.Reader,
	names desired.Names,
) ([]controlplanev1.K0smotronRestore, error) {
	list := &controlplanev1.K0smotronRestoreList{}
	if err := from.List(ctx, list, client.InNamespace(names.Namespace)); err != nil {
		return nil, fmt.Errorf("listing K0smotronRestores: %w", err)
	}
	slices.SortFunc(list.Items, func(a, b controlplanev1.K0smotronRestore) int { return byAge(&a, &b) })
	return slices.DeleteFunc(list.Items, func(object controlplanev1.K0smotronRestore) bool {
		return object.Spec.ClusterName != names.Cluster || !object.DeletionTimestamp.IsZero()
	}), nil
}

func byAge(a, b metav1.Object) int {
	return cmp.Or(a.GetCreationTimestamp().Compare(b.GetCreationTimestamp().Time), cmp.Compare(a.GetName(), b.GetName()))
}
