// SPDX-License-Identifier: Apache-2.0

// Package finalizer removes [contract.DataFinalizer] from deleted objects once their Cluster is gone. It is a controller
// of its own, because a Cluster or a namespace can be deleted while no control plane exists.
package finalizer

import (
	"context"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/events"
	"github.com/k0smotron/k0smotron/shared/identity"
	"github.com/k0smotron/k0smotron/shared/manager"
	"github.com/k0smotron/k0smotron/shared/reconciliation"
)

const (
	// pollInterval applies while a deleted object waits for the deletion of its Cluster.
	pollInterval = 5 * time.Second

	eventFinalizerRemoved = "FinalizerRemoved"
)

// Reconciler acts only on deleted objects, because a missing Cluster may not have been restored yet.
type Reconciler struct {
	// Client reads from the cache, and Live from the API server.
	Client, Live client.Reader
	// Applier removes the finalizer.
	Applier *apply.Applier
	// Events records the removal.
	Events *events.Recorder
	// Kinds contains an empty object of each protected kind.
	Kinds []client.Object
	// Expendable reports whether an object is released although its Cluster exists. It is optional.
	Expendable func(cluster *clusterv1.Cluster, object client.Object) bool
	// Prepare runs before an object is released, and returns false to keep the finalizer. It is optional.
	Prepare func(ctx context.Context, object client.Object) (bool, error)
}

// Register completes a controller for the objects that selects accepts. Both control plane providers can be installed,
// so each must select only its own objects.
func (r Reconciler) Register(
	objects cache.Cache, b *ctrl.Builder, selects func(name string, labels map[string]string) bool,
) error {
	for _, kind := range r.Kinds {
		b.WatchesRawSource(manager.WatchChanges(objects, kind, func(_ context.Context, o manager.Header) []ctrl.Request {
			if !selects(o.GetName(), o.GetLabels()) {
				return nil
			}
			return []ctrl.Request{{NamespacedName: client.ObjectKey{Namespace: o.GetNamespace(), Name: o.GetName()}}}
		}))
	}
	if err := b.Complete(reconciliation.RequeueOnConflict(r)); err != nil {
		return fmt.Errorf("building the finalizer controller: %w", err)
	}
	return nil
}

// Reconcile handles the objects that the request names.
func (r Reconciler) Reconcile(ctx context.Context, request ctrl.Request) (result ctrl.Result, _ error) {
	for _, kind := range r.Kinds {
		object, _ := kind.DeepCopyObject().(client.Object)
		err := r.Client.Get(ctx, request.NamespacedName, object)
		if err == nil && !object.GetDeletionTimestamp().IsZero() &&
			controllerutil.ContainsFinalizer(object, contract.DataFinalizer) {
			result.RequeueAfter, err = pollInterval, r.release(ctx, object)
		}
		if client.IgnoreNotFound(err) != nil {
			return ctrl.Result{}, fmt.Errorf("releasing %s: %w", request.Name, err)
		}
	}
	return result, nil
}

func (r Reconciler) release(ctx context.Context, object client.Object) error {
	key := client.ObjectKey{Namespace: object.GetNamespace(), Name: object.GetLabels()[clusterv1.ClusterNameLabel]}
	// The API server confirms the result from the cache, because the deletion cannot be undone.
	for _, reader := range []client.Reader{r.Client, r.Live} {
		cluster := &clusterv1.Cluster{}
		if err := reader.Get(ctx, key, cluster); !apierrors.IsNotFound(err) && (err != nil || r.needs(cluster, object)) {
			return err
		}
	}
	if r.Prepare != nil {
		if ready, err := r.Prepare(ctx, object); err != nil || !ready {
			return err
		}
	}
	if err := r.Applier.RemoveFinalizer(ctx, object, contract.DataFinalizer); err != nil {
		return err
	}
	r.Events.Normal(ctx, object, eventFinalizerRemoved,
		"Removed the finalizer: Cluster "+key.Name+" was deleted or does not use this object")
	return nil
}

func (r Reconciler) needs(cluster *clusterv1.Cluster, object client.Object) bool {
	return !identity.OwnedByEarlier(cluster, object) && (r.Expendable == nil || !r.Expendable(cluster, object))
}
