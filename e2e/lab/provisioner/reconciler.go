// SPDX-License-Identifier: Apache-2.0

package provisioner

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

// Reconciler provisions and deletes PersistentVolumes.
type Reconciler struct {
	Client client.Client
	// Node is the name of the node that stores the volumes.
	Node string
	// Directory is the parent of the volume directories. It must have the same path on the node and in this container.
	Directory string
}

// ReconcileClaim provisions a volume for a pending claim.
func (r *Reconciler) ReconcileClaim(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	claim := &corev1.PersistentVolumeClaim{}
	if err := r.Client.Get(ctx, request.NamespacedName, claim); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	if !NeedsVolume(claim) {
		return ctrl.Result{}, nil
	}
	directory := filepath.Join(r.Directory, VolumeName(claim))
	if err := os.MkdirAll(directory, 0o755); err != nil {
		return ctrl.Result{}, fmt.Errorf("creating directory: %w", err)
	}
	err := r.Client.Create(ctx, BuildVolume(claim, r.Node, directory))
	if err != nil && !apierrors.IsAlreadyExists(err) {
		return ctrl.Result{}, fmt.Errorf("creating volume: %w", err)
	}
	return ctrl.Result{}, nil
}

// ReconcileVolume deletes the directory of a released volume and then the PersistentVolume.
func (r *Reconciler) ReconcileVolume(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	volume := &corev1.PersistentVolume{}
	if err := r.Client.Get(ctx, request.NamespacedName, volume); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	if !ShouldDelete(volume) {
		return ctrl.Result{}, nil
	}
	if err := os.RemoveAll(filepath.Join(r.Directory, volume.Name)); err != nil {
		return ctrl.Result{}, fmt.Errorf("removing directory: %w", err)
	}
	return ctrl.Result{}, client.IgnoreNotFound(r.Client.Delete(ctx, volume))
}

// Register adds the claim and volume controllers to a manager.
func (r *Reconciler) Register(manager ctrl.Manager) error {
	err := ctrl.NewControllerManagedBy(manager).For(&corev1.PersistentVolumeClaim{}).Named("claim").
		Complete(reconcile.Func(r.ReconcileClaim))
	if err != nil {
		return fmt.Errorf("registering the claim controller: %w", err)
	}
	return ctrl.NewControllerManagedBy(manager).For(&corev1.PersistentVolume{}).Named("volume").
		Complete(reconcile.Func(r.ReconcileVolume))
}
