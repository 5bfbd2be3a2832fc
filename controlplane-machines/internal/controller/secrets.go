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
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/report"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/conditions"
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
	keys, hadNoKubeconfig := o.ControlPlane.Annotations[contract.KeysAnnotation], len(o.access.Kubeconfig) == 0
	err := r.reconcileCertificates(ctx, o)
	o.State.HasCertificates = o.Pairs != nil
	if keys != o.ControlPlane.Annotations[contract.KeysAnnotation] {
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

// reconcileCertificates generates the key pairs of a new cluster and validates existing ones. A pair that is missing
// after initialization is never regenerated, because that would invalidate every certificate and token. If it cannot be
// recovered, no Machine is created or deleted, but health is still reported.
func (r *Reconciler) reconcileCertificates(ctx context.Context, o *observation) error {
	store := pki.Store{Reader: r.Client, Live: r.Live, Writer: r.Applier, Issuer: r.Issuer}
	purposes := o.purposes()
	if err := r.recoverPairs(ctx, o); err != nil {
		return err
	}
	if err := store.Adopt(ctx, o.Cluster, o.clusterKey(), purposes...); err != nil {
		return err
	}
	var err error
	if o.everInitialized() {
		o.Pairs, err = store.Existing(ctx, o.clusterKey(), purposes...)
	} else {
		store.Writer = r.Applier.WithObserver(r.Events.Observer(o.ControlPlane, "key pair for the new cluster"))
		o.Pairs, err = store.Ensure(ctx, o.Cluster, o.clusterKey(), purposes...)
	}
	if err == nil {
		err = r.verifyKeys(ctx, o)
	}
	_, missing := errors.AsType[*pki.MissingError](err)
	_, invalid := errors.AsType[*pki.InvalidError](err)
	if !missing && !invalid {
		return err
	}
	o.Pairs = nil
	o.Certificates = report.Problem{Reason: controlplanev1.NotAvailableReason, Message: conditions.Stable(err.Error())}
	return nil
}

// verifyKeys records the key fingerprints of a new cluster, and returns an error if a key changes after
// initialization.
func (r *Reconciler) verifyKeys(ctx context.Context, o *observation) error {
	recorded := strings.Fields(state.Recorded(o.ControlPlane, o.Cluster, contract.KeysAnnotation))
	// A control plane that was recreated before a restore may have generated keys that no controller uses.
	restored := state.IsRestored(o.Cluster, o.ControlPlane)
	inUse := o.everInitialized() && (o.State.HasClusterUID || restored || !o.State.Restored)
	keys := make([]string, 0, len(o.Pairs))
	for _, purpose := range o.purposes() {
		key := string(purpose) + "=" + o.Pairs[purpose].Fingerprint()
		if inUse && len(recorded) > 0 && !slices.Contains(recorded, key) {
			return fmt.Errorf("secret %s: %w", purpose.SecretName(o.Cluster.Name), &pki.InvalidError{
				Key:     pki.PrivateKeyKey,
				Problem: "differs from the key that the cluster was initialized with",
				Fix: "stop the tool that updates the Secret, such as a cert-manager Certificate with key rotation, and " +
					"restore the Secret from a backup; or, if Secret " + contract.RecoverySecretName(o.Cluster.Name) +
					" exists, save a copy of the changed Secret and delete it",
			})
		}
		keys = append(keys, key)
	}
	record := state.FormatRecord(o.Cluster, strings.Join(keys, " "))
	return r.Applier.Edit(ctx, o.ControlPlane, func() {
		metav1.SetMetaDataAnnotation(&o.ControlPlane.ObjectMeta, contract.KeysAnnotation, record)
		if !restored {
			metav1.SetMetaDataAnnotation(&o.ControlPlane.ObjectMeta, contract.OriginAnnotation, desired.Origin(o.Cluster))
		}
	})
}

// purposes returns the required key pairs. External storage needs no etcd CA.
func (o *observation) purposes() []pki.Purpose {
	return slices.DeleteFunc(pki.Purposes(), func(p pki.Purpose) bool { return p == pki.EtcdCA && !o.managesEtcd() })
}

func (r *Reconciler) reconcileAccessSecrets(ctx context.Context, o *observation) error {
	ca, err := pki.ParseCA(o.Pairs[pki.KubernetesCA])
	if err != nil {
		return fmt.Errorf("reading the cluster CA: %w", err)
	}
	store := kubeconfig.Store{Reader: r.Client, Live: r.Live, Writer: r.Applier, Issuer: r.Issuer}
	result, err := store.Ensure(ctx, o.Cluster, o.clusterKey(), ca, o.serverURL())
	if err != nil {
		return err
	}
	r.emitKubeconfig(ctx, o, result.Renewal)
	o.requeueAfter(result.RenewAt.Sub(o.now))
	o.access.Kubeconfig = result.Kubeconfig
	return errors.Join(r.applyKubeconfigMetadata(ctx, o, result.Secret), r.applyJoinSecret(ctx, o, ca.PEM))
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
