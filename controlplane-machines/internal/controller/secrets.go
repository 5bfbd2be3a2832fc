// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/kubeconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// failureRetryInterval is the delay before a non-blocking failure is retried.
const failureRetryInterval = 15 * time.Second

// reconcileSecrets maintains the CAs, the admin kubeconfig and the join Secret. It also adds the Cluster as an owner
// of the machine template, so that the template is moved and deleted with the Cluster. Failures do not block an
// initialized cluster. The Secrets belong to the Cluster, so that they outlive the control plane object.
//
// It returns true if the keys or the kubeconfig are new. The next reconcile then uses them to check for a running
// cluster before it creates a Machine.
func (r *Reconciler) reconcileSecrets(ctx context.Context, o *observation) (bool, error) {
	if o.deleting() || o.maintenanceCurrent {
		return false, nil
	}
	keys, hadNoKubeconfig := o.identity().Keys, len(o.access.Kubeconfig) == 0
	err := r.reconcileCertificates(ctx, o)
	o.State.HasCertificates = o.Pairs != nil
	if !maps.Equal(keys, o.identity().Keys) {
		return true, err
	}
	if err == nil && o.Pairs != nil {
		err = errors.Join(r.reconcileRecoverySecret(ctx, o), r.reconcileAccessSecrets(ctx, o))
	}
	if err == nil && o.template != nil {
		err = r.Applier.AddOwner(ctx, o.Cluster, o.template)
	}
	changed := hadNoKubeconfig && len(o.access.Kubeconfig) > 0
	if changed {
		o.requeueAfter(cacheDelay)
	}
	if err == nil || apierrors.IsConflict(err) || ctx.Err() != nil || !o.everInitialized() {
		return changed, err
	}
	o.recordFailure(ctx, err)
	o.requeueAfter(failureRetryInterval)
	return changed, nil
}

func (r *Reconciler) reconcileAccessSecrets(ctx context.Context, o *observation) error {
	ca, err := pki.ParseCA(o.Pairs[pki.KubernetesCA])
	if err != nil {
		return fmt.Errorf("reading the cluster CA: %w", err)
	}
	input := kubeconfig.RenewalInput{
		Now: o.now, CA: ca, Admin: kubeconfig.Admin{Cluster: o.Cluster.Name, Server: o.serverURL()},
		Current: o.access.Kubeconfig,
	}
	if kubeconfig.RenewalOf(input).Due() { // The cache may not contain the last renewal yet.
		live := &corev1.Secret{}
		if _, err := lookup(ctx, r.Live, o.objectKey(contract.KubeconfigName(o.Cluster.Name)), live); err != nil {
			return err
		}
		input.Current = live.Data[kubeconfig.SecretKey]
	}
	result, err := kubeconfig.Renew(r.Issuer, input)
	if err != nil {
		return err
	}
	secret := kubeconfig.Secret(o.clusterKey(), result.Kubeconfig)
	if err := r.Applier.Apply(ctx, o.Cluster, secret); err != nil {
		return err
	}
	r.emitKubeconfig(ctx, o, result.Renewal)
	o.requeueAfter(result.RenewAt.Sub(o.now))
	o.access.Kubeconfig = result.Kubeconfig
	return errors.Join(r.applyKubeconfigMetadata(ctx, o, secret), r.applyJoinSecret(ctx, o, ca.PEM))
}

// applyKubeconfigMetadata applies spec.kubeconfigSecretMetadata. It skips the write if no metadata is or was
// specified.
func (r *Reconciler) applyKubeconfigMetadata(ctx context.Context, o *observation, live *corev1.Secret) error {
	metadata := o.ControlPlane.Spec.KubeconfigSecretMetadata
	if len(metadata.Labels)+len(metadata.Annotations) == 0 && !r.Metadata.HasApplied(live) {
		return nil
	}
	return r.Metadata.ApplyExisting(ctx, live, desired.KubeconfigMetadata(o.Params))
}

// applyJoinSecret publishes the join information. While the configuration is invalid, the Secret is left unchanged.
func (r *Reconciler) applyJoinSecret(ctx context.Context, o *observation, ca []byte) error {
	if !o.isConfigured() {
		return nil
	}
	join, err := desired.JoinSecret(o.Params, o.configuration, ca)
	if err != nil {
		return err
	}
	observer := r.Events.Observer(o.ControlPlane, "join information for new machines")
	return r.Applier.WithObserver(observer).Apply(ctx, o.Cluster, join)
}

// serverURL returns the API server URL at the control plane endpoint.
func (o *observation) serverURL() string {
	return "https://" + o.Cluster.Spec.ControlPlaneEndpoint.String()
}
