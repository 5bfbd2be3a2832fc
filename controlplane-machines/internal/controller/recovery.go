// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"errors"
	"fmt"
	"maps"

	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/restore"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/backup/staged"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/identity"
	"github.com/k0smotron/k0smotron/shared/identity/finalizer"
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
	err := r.Applier.Edit(ctx, o.ControlPlane, func() { desired.Inherit(secret, &o.ControlPlane.ObjectMeta) })
	if err == nil {
		r.Events.Normal(ctx, o.ControlPlane, eventIdentityRestored,
			"Restored the identity of the existing cluster from Secret "+secret.Name, "secret", secret.Name)
	}
	return err
}

// reconcileRecoverySecret stores the verified key pairs and the records, once the cluster has responded.
func (r *Reconciler) reconcileRecoverySecret(ctx context.Context, o *observation) error {
	if !o.State.HasClusterUID || !o.Cluster.DeletionTimestamp.IsZero() {
		return nil
	}
	live, secret := o.ownership.Recovery, desired.RecoverySecret(o.Params, o.pairSecrets)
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
	if !o.Encryption.Ready() {
		return fmt.Errorf("waiting to restore the encryption keys from the deleted Secret %s", recovery.Name)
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
	return r.Applier.RemoveFinalizer(ctx, recovery, contract.DataFinalizer)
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
	updated.Data = map[string][]byte{}
	maps.Copy(updated.Data, live.Data) // A newer release may have added keys.
	maps.Copy(updated.Data, secret.Data)
	if err := r.Applier.PatchData(ctx, live, updated); err != nil {
		return err
	}
	return r.Applier.Edit(ctx, updated, func() {
		records.CopyRemediation(&secret.ObjectMeta, &updated.ObjectMeta)
		controllerutil.AddFinalizer(updated, contract.DataFinalizer)
	})
}

// Finalizer returns the reconciler that completes the deletion of a recovery Secret with its Cluster. Until then, only the
// control plane replaces the Secret, after it has restored the key pairs.
func (r *Reconciler) Finalizer() finalizer.Reconciler {
	return finalizer.Reconciler{
		Client: r.Client, Live: r.Live, Applier: r.Applier, Events: r.Events, Kinds: []client.Object{&corev1.Secret{}},
		Expendable: func(cluster *clusterv1.Cluster, object client.Object) bool {
			secret, _ := object.(*corev1.Secret)
			if secret.Name == staged.SecretName(cluster.Name) {
				restores, err := restore.Read(secret)
				return !cluster.DeletionTimestamp.IsZero() || err != nil || restores.Current.Phase == ""
			}
			stored, err := identity.ReadStored(secret)
			// A foreground deletion of the Cluster waits for the Secret.
			return !cluster.DeletionTimestamp.IsZero() ||
				secret.Type == contract.RecoverySecretType && err == nil && !stored.Describes(cluster)
		},
	}
}

func (r *Reconciler) setupRecoveryFinalizer(mgr ctrl.Manager, options controller.Options) error {
	b := ctrl.NewControllerManagedBy(mgr).Named("datafinalizer").
		WithOptions(controller.Options{SkipNameValidation: options.SkipNameValidation})
	return r.Finalizer().Register(mgr.GetCache(), b, func(name string, labels map[string]string) bool {
		cluster := labels[clusterv1.ClusterNameLabel]
		return name == contract.RecoverySecretName(cluster) || name == staged.SecretName(cluster) ||
			labels[contract.RoleLabel] == roleEncryption
	})
}
