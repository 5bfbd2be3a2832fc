// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
	"errors"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/report"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/identity"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// reconcileCertificates executes [identity.ChoosePair] and records the fingerprints. The bootstrap provider reads the
// Secrets, so no Machine is created or deleted while one of them is unusable. Health is still reported.
func (r *Reconciler) reconcileCertificates(ctx context.Context, o *observation) error {
	pairs := map[pki.Purpose]pki.Pair{}
	o.pairSecrets = map[pki.Purpose]*corev1.Secret{}
	for _, purpose := range o.purposes() {
		secret, err := r.ensurePairSecret(ctx, o, purpose)
		if err != nil {
			return err
		}
		choice := o.choosePair(purpose, secret)
		pairs[purpose], o.pairSecrets[purpose] = choice.Use, secret
		o.reportPair(purpose, choice.Err)
	}
	if o.reportPair(pki.FrontProxyCA, pki.VerifyIssuerName(pki.FrontProxyCA, pairs)); !o.Certificates.IsZero() {
		return nil
	}
	recorded := o.identity()
	o.Pairs, recorded.Keys = pairs, identity.Fingerprints(pairs)
	return r.Applier.Edit(ctx, o.ControlPlane, func() { identity.Format().Set(o.ControlPlane, recorded) })
}

// purposes returns the required key pairs. External storage needs no etcd CA.
func (o *observation) purposes() []pki.Purpose {
	return slices.DeleteFunc(pki.Purposes(), func(p pki.Purpose) bool { return p == pki.EtcdCA && !o.managesEtcd() })
}

// choosePair collects the copies of a pair. secret is nil if it does not exist.
func (o *observation) choosePair(purpose pki.Purpose, secret *corev1.Secret) identity.PairChoice {
	if secret != nil && identity.UnrelatedToPair(secret) {
		return identity.PairChoice{Err: conditions.NameInUse("Secret", secret.Name)}
	}
	sources := identity.PairSources{
		SecretExists: secret != nil, Stored: pki.PairOf(purpose, secret), InUse: o.everInitialized(), Now: o.now,
	}
	if o.ownership.HasRecovery() {
		sources.Spare, _ = desired.SparePair(o.ownership.Recovery, purpose)
	}
	// A control plane that was recreated before a restore may have generated keys that no controller uses.
	if sources.InUse && (o.State.HasClusterUID || state.IsRestored(o.Cluster, o.ControlPlane) || !o.State.Restored) {
		sources.Recorded = o.identity().Keys[purpose]
	}
	// The snapshot of a new cluster contains all pairs except the etcd CA.
	if from := o.ControlPlane.Spec.RestoreFrom; from.Snapshot != "" && from.Certificates != "Generate" && !sources.InUse {
		sources.FromSnapshot = true
		sources.MustRestore, sources.Restored = purpose != pki.EtcdCA, o.restores.Report.Record.Pairs[purpose]
	}
	return identity.ChoosePair(purpose, sources)
}

// reportPair keeps the first problem for the status.
func (o *observation) reportPair(purpose pki.Purpose, err error) {
	if err != nil {
		o.Certificates = cmp.Or(o.Certificates, report.Problem{
			Reason:  controlplanev1.NotAvailableReason,
			Message: "Secret " + purpose.SecretName(o.Cluster.Name) + ": " + conditions.Stable(err.Error()),
		})
		o.requeueAfter(inputPollInterval) // A Secret that the user creates has no label and is not watched.
	}
}

// ensurePairSecret returns the Secret of a pair, or nil if it is lost. It never overwrites an existing pair.
func (r *Reconciler) ensurePairSecret(
	ctx context.Context,
	o *observation,
	purpose pki.Purpose,
) (*corev1.Secret, error) {
	key, secret := o.objectKey(purpose.SecretName(o.Cluster.Name)), &corev1.Secret{}
	for _, reader := range []client.Reader{r.Client, r.Live} {
		if exists, err := lookup(ctx, reader, key, secret); err != nil {
			return nil, err
		} else if exists {
			return secret, r.adoptPairSecret(ctx, o, secret)
		}
	}
	created, err := r.createPairSecret(ctx, o, purpose)
	if errors.Is(err, apply.ErrExists) {
		return secret, r.Live.Get(ctx, key, secret)
	}
	return created, err
}

func (r *Reconciler) createPairSecret(
	ctx context.Context, o *observation, purpose pki.Purpose,
) (secret *corev1.Secret, err error) {
	choice, cause := o.choosePair(purpose, nil), "key pair for the new cluster"
	if choice.Generate {
		choice.Use, err = r.Issuer.Pair(purpose)
	}
	if choice.Use.IsZero() {
		return nil, err
	}
	secret = identity.PairSecret(o.clusterKey(), purpose, choice.Use)
	switch {
	case choice.Generate:
	case !o.ownership.HasRecovery():
		cause = "restored from snapshot " + o.restores.Current.From.Snapshot
	default:
		_, secret.Type = desired.SparePair(o.ownership.Recovery, purpose)
		cause = "restored from Secret " + o.ownership.Recovery.Name
	}
	return secret, r.Applier.WithObserver(r.Events.Observer(o.ControlPlane, cause)).Create(ctx, o.Cluster, secret)
}

// adoptPairSecret makes the Cluster the owner of a managed Secret, and labels a user's Secret so that it is cached.
func (r *Reconciler) adoptPairSecret(ctx context.Context, o *observation, secret *corev1.Secret) error {
	if identity.ManagesPair(secret, clusterv1.ClusterKind) {
		err := r.Applier.Adopt(ctx, o.Cluster, secret)
		if _, otherOwner := errors.AsType[*controllerutil.AlreadyOwnedError](err); err != nil && !otherOwner {
			return err
		}
	}
	if metav1.HasLabel(secret.ObjectMeta, clusterv1.ClusterNameLabel) || identity.UnrelatedToPair(secret) {
		return nil
	}
	return r.Applier.ApplyExisting(ctx, secret, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{
		Namespace: secret.Namespace, Name: secret.Name, Labels: contract.ClusterLabels(o.Cluster.Name),
	}})
}
