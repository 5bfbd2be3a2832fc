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
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/catalog"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/remote"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/contract"
)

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
	if b.CatalogSecret == nil && controlPlane.Name != "" { // The cache may lack the copy that replaceCatalog has written.
		if err := r.Live.Get(ctx, client.ObjectKeyFromObject(controlPlane), controlPlane); err != nil {
			return false, client.IgnoreNotFound(err)
		}
	}
	switch {
	case r.cluster == nil || !r.cluster.DeletionTimestamp.IsZero():
		b.Inactive = "Cluster " + b.Names.Cluster + " does not exist or is being deleted"
	case controlPlane.Name == "":
		b.Inactive = "Cluster " + b.Names.Cluster + " has no K0smotronControlPlane"
	case len(contract.PauseCauses(r.cluster, controlPlane)) > 0:
		b.Inactive = "reconciliation is paused"
	default:
		err = r.readHosted(ctx, controlPlane)
	}
	return true, err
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
		r.readIdentity, r.readEtcd, r.readK0s, r.readLocation, r.readRun,
	} {
		if err := read(ctx, s); err != nil {
			return err
		}
	}
	if detectCopiedChildren(s); s.CopyOf != "" {
		r.state.Inactive = "the control plane is a copy of another cluster's control plane"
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
	b, c := r.state, catalog.Read(r.state.CatalogSecret)
	id := cmp.Or(c.Run.ID, c.Aborted)
	if id == "" {
		return nil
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
