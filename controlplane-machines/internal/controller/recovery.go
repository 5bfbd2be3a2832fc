// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/reconciliation"
)

// The recovery Secret contains a copy of the key pairs and the identity of an initialized cluster. It belongs to the
// Cluster and has a finalizer, so it survives the deletion of the control plane and of all Secrets together.

func (r *Reconciler) readRecoverySecret(ctx context.Context, o *observation) error {
	secret := &corev1.Secret{}
	_, err := lookup(ctx, r.Client, o.objectKey(contract.RecoverySecretName(o.Cluster.Name)), secret)
	if secret.Type == contract.RecoverySecretType {
		o.ownership.Recovery = secret
	}
	return err
}

// inheritRecords gives a renamed or recreated control plane the identity of the existing cluster.
func (r *Reconciler) inheritRecords(ctx context.Context, o *observation) error {
	secret := o.ownership.Recovery
	err := r.Applier.Edit(ctx, o.ControlPlane, func() {
		desired.CopyRecords(&secret.ObjectMeta, &o.ControlPlane.ObjectMeta)
	})
	if err == nil {
		r.Events.Normal(ctx, o.ControlPlane, eventIdentityRestored,
			"Restored the identity of the existing cluster from Secret "+secret.Name, "secret", secret.Name)
	}
	return err
}

// recoverPairs recreates the deleted Secrets of key pairs.
func (r *Reconciler) recoverPairs(ctx context.Context, o *observation) error {
	if !o.ownership.HasRecovery() {
		return nil
	}
	applier := r.Applier.WithObserver(r.Events.Observer(o.ControlPlane, "restored from Secret "+o.ownership.Recovery.Name))
	for _, purpose := range o.purposes() {
		secret := desired.RecoveredPair(o.Params, o.ownership.Recovery, purpose)
		if secret == nil {
			continue
		}
		exists, err := lookup(ctx, r.Client, o.objectKey(secret.Name), &corev1.Secret{})
		if err == nil && !exists {
			err = applier.Create(ctx, o.Cluster, secret)
		}
		if err != nil && !errors.Is(err, apply.ErrExists) {
			return err
		}
	}
	return nil
}

// reconcileRecoverySecret stores the verified key pairs and the records, once the cluster has responded.
func (r *Reconciler) reconcileRecoverySecret(ctx context.Context, o *observation) error {
	if !o.State.HasClusterUID || !o.Cluster.DeletionTimestamp.IsZero() {
		return nil
	}
	secretTypes := map[pki.Purpose]corev1.SecretType{}
	for purpose := range o.Pairs {
		secret := &corev1.Secret{}
		if exists, err := lookup(ctx, r.Client, o.objectKey(purpose.SecretName(o.Cluster.Name)), secret); !exists {
			return err // The watch reports the Secret when it reaches the cache.
		}
		secretTypes[purpose] = secret.Type
	}
	live, secret := o.ownership.Recovery, desired.RecoverySecret(o.Params, o.Pairs, secretTypes)
	if live != nil && live.DeletionTimestamp.IsZero() {
		return r.updateRecoverySecret(ctx, o, secret)
	}
	if live != nil {
		if err := r.releaseRecoverySecret(ctx, o); err != nil {
			return err
		}
	}
	return r.createRecoverySecret(ctx, o, secret)
}

// releaseRecoverySecret completes the deletion of the recovery Secret. It returns an error unless the Secret can be
// recreated immediately and every key pair has another copy. In a foreground deletion, neither is true at first.
func (r *Reconciler) releaseRecoverySecret(ctx context.Context, o *observation) error {
	recovery := o.ownership.Recovery
	if len(recovery.Finalizers) > 1 {
		return fmt.Errorf("waiting for the other finalizers of the deleted Secret %s", recovery.Name)
	}
	for _, purpose := range o.purposes() {
		key, secret := o.objectKey(purpose.SecretName(o.Cluster.Name)), &corev1.Secret{}
		exists, err := lookup(ctx, r.Live, key, secret)
		if err != nil {
			return err
		}
		if !exists || !secret.DeletionTimestamp.IsZero() {
			return fmt.Errorf("waiting to restore the deleted Secret %s from Secret %s", key.Name, recovery.Name)
		}
	}
	return r.Applier.RemoveFinalizer(ctx, recovery, contract.RecoveryFinalizer)
}

func (r *Reconciler) createRecoverySecret(ctx context.Context, o *observation, secret *corev1.Secret) error {
	observer := r.Events.Observer(o.ControlPlane, "copy of the CAs and the identity of the cluster")
	if err := r.Applier.WithObserver(observer).Create(ctx, o.Cluster, secret); !errors.Is(err, apply.ErrExists) {
		return err
	}
	live := &corev1.Secret{}
	exists, err := lookup(ctx, r.Live, o.objectKey(secret.Name), live)
	if exists && (live.Type != secret.Type || live.Labels[clusterv1.ClusterNameLabel] != o.Cluster.Name) {
		return fmt.Errorf("secret %s exists and does not belong to this cluster; rename it", secret.Name)
	}
	return err
}

func (r *Reconciler) updateRecoverySecret(ctx context.Context, o *observation, secret *corev1.Secret) error {
	live := o.ownership.Recovery
	if err := r.Applier.Adopt(ctx, o.Cluster, live); err != nil {
		return err
	}
	updated := live.DeepCopy()
	updated.Data = secret.Data
	if err := r.Applier.PatchData(ctx, live, updated); err != nil {
		return err
	}
	return r.Applier.Edit(ctx, updated, func() {
		desired.CopyRecords(&secret.ObjectMeta, &updated.ObjectMeta)
		controllerutil.AddFinalizer(updated, contract.RecoveryFinalizer)
	})
}

// setupRecoveryFinalizer registers [Reconciler.FinalizeRecoverySecret] as a controller of its own, because a Cluster or
// a namespace can be deleted while no control plane exists.
func (r *Reconciler) setupRecoveryFinalizer(mgr ctrl.Manager, options controller.Options) error {
	named := predicate.NewPredicateFuncs(func(secret client.Object) bool {
		return secret.GetName() == contract.RecoverySecretName(secret.GetLabels()[clusterv1.ClusterNameLabel])
	})
	err := ctrl.NewControllerManagedBy(mgr).
		Named("recoverysecret").
		For(&corev1.Secret{}, builder.WithPredicates(named)).
		WithOptions(controller.Options{SkipNameValidation: options.SkipNameValidation}).
		Complete(reconciliation.RequeueOnConflict(reconcile.Func(r.FinalizeRecoverySecret)))
	if err != nil {
		return fmt.Errorf("building the controller for recovery Secrets: %w", err)
	}
	return nil
}

// FinalizeRecoverySecret completes the deletion of a recovery Secret once its Cluster is deleted. Until then, only the
// control plane replaces the Secret, after it has restored the key pairs.
func (r *Reconciler) FinalizeRecoverySecret(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	secret, cluster := &corev1.Secret{}, &clusterv1.Cluster{}
	if _, err := lookup(ctx, r.Client, request.NamespacedName, secret); err != nil || secret.DeletionTimestamp.IsZero() {
		return ctrl.Result{}, err
	}
	key := client.ObjectKey{Namespace: secret.Namespace, Name: secret.Labels[clusterv1.ClusterNameLabel]}
	exists, err := lookup(ctx, r.Live, key, cluster)
	if err != nil {
		return ctrl.Result{}, err
	}
	if exists && cluster.DeletionTimestamp.IsZero() &&
		(state.Ownership{Cluster: cluster, Recovery: secret}).HasRecovery() {
		return ctrl.Result{RequeueAfter: inputPollInterval}, nil
	}
	return ctrl.Result{}, r.Applier.RemoveFinalizer(ctx, secret, contract.RecoveryFinalizer)
}
