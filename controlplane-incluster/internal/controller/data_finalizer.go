// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/reconciliation"
)

// finalizerPollInterval applies while a deleted object waits for the deletion of its Cluster.
const finalizerPollInterval = 5 * time.Second

// FinalizerReconciler removes [contract.DataFinalizer] from deleted Secrets and claims once their Cluster is gone. It
// completes the deletion of a Cluster or namespace that has no control plane object. It acts only on deleted objects, because
// a missing Cluster may not have been restored yet.
type FinalizerReconciler struct{ base *Reconciler }

// Finalizers returns the finalizer reconciler, which shares the clients of r.
func (r *Reconciler) Finalizers() FinalizerReconciler { return FinalizerReconciler{base: r} }

// SetupWithManager registers two controllers, so that unreachable remote hosts do not delay other deletions.
func (r FinalizerReconciler) SetupWithManager(mgr ctrl.Manager) error {
	return errors.Join(r.register(mgr, "datafinalizer", mayBeProtected), r.register(mgr, "hostcleanup", isHostAccess))
}

func isHostAccess(object client.Object) bool {
	return object.GetLabels()[contract.RoleLabel] == string(desired.RoleHost)
}

func (r FinalizerReconciler) register(mgr ctrl.Manager, name string, selects func(client.Object) bool) error {
	b := ctrl.NewControllerManagedBy(mgr).Named(name).
		WithEventFilter(predicate.ResourceVersionChangedPredicate{}).
		WithEventFilter(predicate.NewPredicateFuncs(selects))
	for _, kind := range protectedKinds() {
		b.Watches(kind, &handler.EnqueueRequestForObject{})
	}
	if err := b.Complete(reconciliation.RequeueOnConflict(r)); err != nil {
		return fmt.Errorf("building the finalizer controller: %w", err)
	}
	return nil
}

func protectedKinds() []client.Object {
	return []client.Object{&corev1.Secret{}, &corev1.PersistentVolumeClaim{}}
}

// mayBeProtected uses the name and labels, because predicates receive packed objects without finalizers.
func mayBeProtected(object client.Object) bool {
	role := desired.Role(object.GetLabels()[contract.RoleLabel])
	return role == desired.RoleEtcd || role == desired.RoleIdentity || hasPairName(object)
}

func hasPairName(object client.Object) bool {
	purpose := pki.Purpose(strings.TrimPrefix(object.GetName(), object.GetLabels()[clusterv1.ClusterNameLabel]+"-"))
	return slices.Contains(pki.Purposes(), purpose)
}

// ownedByEarlier reports whether the object belongs to a deleted Cluster that had the same name.
func ownedByEarlier(cluster *clusterv1.Cluster, object client.Object) bool {
	return slices.ContainsFunc(object.GetOwnerReferences(), func(owner metav1.OwnerReference) bool {
		return owner.Kind == clusterv1.ClusterKind && owner.UID != cluster.UID
	})
}

func awaitsRelease(object client.Object) bool {
	return !object.GetDeletionTimestamp().IsZero() && controllerutil.ContainsFinalizer(object, contract.DataFinalizer)
}

// Reconcile handles the Secret or claim that the request names.
func (r FinalizerReconciler) Reconcile(ctx context.Context, request ctrl.Request) (result ctrl.Result, _ error) {
	for _, object := range protectedKinds() {
		err := r.base.Client.Get(ctx, request.NamespacedName, object)
		if err == nil && awaitsRelease(object) {
			result.RequeueAfter, err = finalizerPollInterval, r.releaseWithoutCluster(ctx, object)
		}
		if client.IgnoreNotFound(err) != nil {
			return ctrl.Result{}, fmt.Errorf("releasing %s: %w", request.Name, err)
		}
	}
	return result, nil
}

func (r FinalizerReconciler) releaseWithoutCluster(ctx context.Context, object client.Object) error {
	key := client.ObjectKey{Namespace: object.GetNamespace(), Name: object.GetLabels()[clusterv1.ClusterNameLabel]}
	for _, reader := range []client.Reader{r.base.Client, r.base.Live} {
		cluster, err := find[clusterv1.Cluster](ctx, key, reader)
		if err != nil || cluster != nil && !ownedByEarlier(cluster, object) {
			return err
		}
	}
	if _, isClaim := object.(*corev1.PersistentVolumeClaim); isClaim {
		// This cluster can be the remote host of a Cluster in another management cluster.
		ownerKey := client.ObjectKey{Namespace: key.Namespace, Name: desired.Names{Cluster: key.Name}.Host()}
		if owner, err := find[corev1.ConfigMap](ctx, ownerKey, r.base.Live); err != nil || owner != nil {
			return err
		}
	}
	return r.release(ctx, object, key.Name)
}

func (r FinalizerReconciler) release(ctx context.Context, object client.Object, cluster string) error {
	if access, ok := object.(*corev1.Secret); ok && isHostAccess(access) {
		if err := r.base.cleanUpHost(ctx, access); err != nil {
			return fmt.Errorf("cleaning up the host cluster: %w", err)
		}
	}
	if err := r.base.Applier.RemoveFinalizer(ctx, object, contract.DataFinalizer); err != nil {
		return err
	}
	r.base.Events.Normal(ctx, object, plan.FinalizerRemoved, "Removed the finalizer: Cluster "+cluster+" was deleted")
	return nil
}
