// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/backup"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/remote"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/shard"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/queue"
	"github.com/k0smotron/k0smotron/shared/backup/runner"
)

// startedJobs returns the Jobs that a previous manager has recorded.
func (r BackupReconciler) startedJobs(ctx context.Context) ([]queue.Job, error) {
	all := &controlplanev1.K0smotronControlPlaneList{}
	if err := r.base.Client.List(
		ctx,
		all,
		client.InNamespace(r.base.Namespace),
		client.UnsafeDisableDeepCopy,
	); err != nil {
		return nil, fmt.Errorf("listing control planes: %w", err)
	}
	var clusters []client.ObjectKey
	for i := range all.Items {
		if item := &all.Items[i]; item.Spec.Backup.Name() != "" && r.base.Shard.Next(item) == shard.Manage {
			clusters = append(clusters, client.ObjectKey{Namespace: item.Namespace, Name: ownerClusterName(item)})
		}
	}
	return runner.StartedJobs(ctx, r.base.Live, clusters)
}

// observeBackups fills in the snapshot. It returns false if this manager has nothing to do for the Cluster.
func (r *backupReconcile) observeBackups(
	ctx context.Context, controlPlane *controlplanev1.K0smotronControlPlane,
) (relevant bool, err error) {
	b := r.state
	r.restoreRequests, err = listRestores(ctx, r.Client, r.names)
	if err := cmp.Or(err, r.runner.ReadObjects(ctx, &controlplanev1.K0smotronBackupList{})); err != nil {
		return false, err
	}
	if len(b.Objects)+len(r.restoreRequests) == 0 && b.CatalogSecret == nil && controlPlane.Spec.Backup.Name() == "" {
		return false, nil
	}
	err = r.runner.ReadCatalog(ctx, controlPlane)
	active := catalog.ResultsFormat().Get(controlPlane).Restores.Active()
	if err == nil && (len(r.restoreRequests) > 0 || active.Active()) {
		_, r.restores, err = liveRestores(ctx, r.Live, r.names, controlPlane)
	}
	if err == nil && b.Inactive == "" {
		err = r.readHosted(ctx, controlPlane)
	}
	b.JobUnknown = b.ControlPlane == nil && controlPlane.Spec.RemoteHostCluster.IsSet()
	if err != nil || b.JobUnknown {
		return true, err
	}
	return true, r.runner.ReadRun(ctx)
}

// findControlPlane reads the Cluster and returns its hosted control plane, or an empty object if there is none.
func (r *backupReconcile) findControlPlane(ctx context.Context) (_ *controlplanev1.K0smotronControlPlane, err error) {
	key := r.state.Cluster
	controlPlane := &controlplanev1.K0smotronControlPlane{}
	if r.runner.Cluster, err = find[clusterv1.Cluster](
		ctx,
		key,
		r.Client,
	); r.runner.Cluster == nil ||
		controlPlaneName(r.runner.Cluster) == "" {
		return controlPlane, err
	}
	key.Name = controlPlaneName(r.runner.Cluster)
	found, err := find[controlplanev1.K0smotronControlPlane](ctx, key, r.Client)
	return cmp.Or(found, controlPlane), err
}

func (r *backupReconcile) readHosted(ctx context.Context, controlPlane *controlplanev1.K0smotronControlPlane) error {
	s := &state.State{
		Now: r.state.Now, Provider: r.Provider, ControlPlane: controlPlane,
		Cluster: &state.Cluster{Name: r.runner.Cluster.Name, UID: r.runner.Cluster.UID},
	}
	if err := r.selectHost(ctx, s); err != nil || r.state.Inactive != "" {
		return err
	}
	for _, read := range []func(context.Context, *state.State) error{
		r.readIdentity, r.readEtcd, r.readK0s,
	} {
		if err := read(ctx, s); err != nil {
			return err
		}
	}
	if detectCopiedChildren(s); s.CopyOf != "" {
		r.state.Inactive = "the control plane is a copy of another cluster's control plane"
	} else if err := s.CheckRecords(); err != nil {
		r.state.Inactive = err.Error()
	}
	if r.state.Inactive != "" {
		return nil
	}
	s.Backup.RestoreRequests, s.Backup.Restores = r.restoreRequests, r.restores
	r.state.ControlPlane = backup.ControlPlane(s)
	if r.host == nil {
		return r.runner.ReadLocation(ctx, r.Live)
	}
	r.runner.Cache, r.runner.Live, r.runner.Applier, r.runner.JobOwner = r.Client, r.Live, r.Applier, s.Host.Owner
	return r.runner.ReadLocation(ctx, r.host.Live)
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
	slices.SortFunc(list.Items, func(a, b controlplanev1.K0smotronRestore) int { return runner.ByAge(&a, &b) })
	return slices.DeleteFunc(list.Items, func(object controlplanev1.K0smotronRestore) bool {
		return object.Spec.ClusterName != names.Cluster || !object.DeletionTimestamp.IsZero()
	}), nil
}
