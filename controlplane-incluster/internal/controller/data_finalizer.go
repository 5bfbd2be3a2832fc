// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/identity/finalizer"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// Finalizers returns the reconciler that releases deleted Secrets and claims once their Cluster is gone.
func (r *Reconciler) Finalizers() finalizer.Reconciler {
	return finalizer.Reconciler{
		Client: r.Client, Live: r.Live, Applier: r.Applier, Events: r.Events, Prepare: r.prepareRelease,
		Kinds: []client.Object{&corev1.Secret{}, &corev1.PersistentVolumeClaim{}},
	}
}

// SetupFinalizers registers two controllers, so that unreachable remote hosts do not delay other deletions.
func (r *Reconciler) SetupFinalizers(mgr ctrl.Manager) error {
	if !r.Shard.ReleasesOrphans() {
		return nil
	}
	return errors.Join(
		r.Finalizers().Register(mgr.GetCache(), ctrl.NewControllerManagedBy(mgr).Named("datafinalizer"), mayBeProtected),
		r.Finalizers().Register(mgr.GetCache(), ctrl.NewControllerManagedBy(mgr).Named("hostcleanup"), isHostAccess))
}

func isHostAccess(_ string, labels map[string]string) bool {
	return labels[contract.RoleLabel] == string(desired.RoleHost)
}

func mayBeProtected(name string, labels map[string]string) bool {
	role := desired.Role(labels[contract.RoleLabel])
	return role == desired.RoleEtcd || role == desired.RoleIdentity || role == desired.RoleEncryption ||
		hasPairName(name, labels)
}

func hasPairName(name string, labels map[string]string) bool {
	return slices.Contains(pki.Purposes(), pki.Purpose(strings.TrimPrefix(name, labels[clusterv1.ClusterNameLabel]+"-")))
}

// prepareRelease handles remote hosts, and reports whether the object may be released.
func (r *Reconciler) prepareRelease(ctx context.Context, object client.Object) (bool, error) {
	secret, isSecret := object.(*corev1.Secret)
	if !isSecret { // This cluster can be the remote host of a Cluster in another management cluster.
		names := desired.Names{Cluster: object.GetLabels()[clusterv1.ClusterNameLabel]}
		owner, err := find[corev1.ConfigMap](
			ctx,
			client.ObjectKey{Namespace: object.GetNamespace(), Name: names.Host()},
			r.Live,
		)
		return owner == nil, err
	}
	if isHostAccess(secret.Name, secret.Labels) {
		if err := r.cleanUpHost(ctx, secret); err != nil {
			return false, fmt.Errorf("cleaning up the host cluster: %w", err)
		}
	}
	return true, nil
}
