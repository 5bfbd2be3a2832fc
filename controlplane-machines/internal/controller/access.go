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

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/report"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/kubeconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// failureDelay is the pause until what has failed, and holds up nothing, is tried again.
const failureDelay = 15 * time.Second

// keepAccess keeps the CAs, the admin kubeconfig and the Secret that tells machines how to join, and makes the Cluster an owner
// of the template of the machines, as Cluster API's own providers do: so it is moved and deleted with the Cluster; with several
// that share it, with the last of them. A cluster that is up goes on when this fails. It tells whether keys or the kubeconfig are
// new: before a Machine is made, the next pass looks with them whether a cluster answers.
func (r *Reconciler) keepAccess(ctx context.Context, o *observation) (bool, error) {
	if o.deleting() || o.inOrder {
		return false, nil
	}
	keys, blind := o.ControlPlane.Annotations[contract.KeysAnnotation], len(o.access.Kubeconfig) == 0
	err := r.certificatesKept(ctx, o)
	o.State.Certificates = o.Pairs != nil
	if keys != o.ControlPlane.Annotations[contract.KeysAnnotation] {
		return true, err
	}
	if err == nil && o.Pairs != nil {
		err = r.secretsKept(ctx, o)
	}
	if err == nil && o.template != nil {
		err = r.Applier.AddOwner(ctx, o.Cluster, o.template)
	}
	news := blind && len(o.access.Kubeconfig) > 0
	if news {
		o.lookAfter(cacheDelay)
	}
	if err == nil || apierrors.IsConflict(err) || ctx.Err() != nil || !o.everInitialized() {
		return news, err
	}
	o.failed(ctx, err)
	o.lookAfter(failureDelay)
	return news, nil
}

// certificatesKept makes the pairs of a new cluster, and checks what is there. A pair that is missing from a cluster that was
// up is never made anew: that would cut off every machine and every token. Then no Machine is made or removed, but those that
// run are still looked at.
func (r *Reconciler) certificatesKept(ctx context.Context, o *observation) error {
	store := pki.Store{Reader: r.Client, Live: r.Live, Writer: r.Applier, Issuer: r.Issuer}
	purposes := o.purposes()
	if err := store.Adopt(ctx, o.ControlPlane, o.clusterKey(), purposes...); err != nil {
		return err
	}
	var err error
	if o.everInitialized() {
		o.Pairs, err = store.Existing(ctx, o.clusterKey(), purposes...)
	} else {
		o.Pairs, err = store.Ensure(ctx, o.ControlPlane, o.clusterKey(), purposes...)
	}
	if err == nil {
		err = r.keysKept(ctx, o)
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

// keysKept records the keys that a cluster begins with. A Secret that holds another one later is as good as missing.
func (r *Reconciler) keysKept(ctx context.Context, o *observation) error {
	recorded := strings.Fields(state.Recorded(o.ControlPlane, o.Cluster, contract.KeysAnnotation))
	keys := make([]string, 0, len(o.Pairs))
	for _, purpose := range o.purposes() {
		key := string(purpose) + "=" + o.Pairs[purpose].Fingerprint()
		if o.everInitialized() && len(recorded) > 0 && !slices.Contains(recorded, key) {
			return fmt.Errorf("secret %s: %w", purpose.SecretName(o.Cluster.Name), &pki.InvalidError{
				Key:     pki.PrivateKeyKey,
				Problem: "it is another one than the cluster was initialized with, which no machine would accept",
				Fix: "stop whatever writes the Secret, such as a cert-manager Certificate that rotates its key, and " +
					"restore it from a backup",
			})
		}
		keys = append(keys, key)
	}
	record := state.Record(o.Cluster, strings.Join(keys, " "))
	return r.Applier.Annotate(ctx, o.ControlPlane, contract.KeysAnnotation, record)
}

// purposes are the pairs that a control plane needs. A database behind kine needs no etcd CA.
func (o *observation) purposes() []pki.Purpose {
	return slices.DeleteFunc(pki.Purposes(), func(p pki.Purpose) bool { return p == pki.EtcdCA && !o.managesEtcd() })
}

func (r *Reconciler) secretsKept(ctx context.Context, o *observation) error {
	ca, err := pki.ParseCA(o.Pairs[pki.KubernetesCA])
	if err != nil {
		return fmt.Errorf("reading the cluster CA: %w", err)
	}
	store := kubeconfig.Store{Reader: r.Client, Live: r.Live, Writer: r.Applier, Issuer: r.Issuer}
	kept, err := store.Ensure(ctx, o.ControlPlane, o.clusterKey(), ca, o.server())
	if err != nil {
		return err
	}
	o.lookAfter(kept.RenewAt.Sub(o.now))
	o.access.Kubeconfig = kept.Kubeconfig
	return errors.Join(r.kubeconfigLabelled(ctx, o, kept.Secret), r.joinApplied(ctx, o, ca.PEM))
}

// kubeconfigLabelled gives the Secret the labels and annotations that the spec says today. While the user wishes for none,
// and has not before, there is nothing to do.
func (r *Reconciler) kubeconfigLabelled(ctx context.Context, o *observation, live *corev1.Secret) error {
	wishes := o.ControlPlane.Spec.KubeconfigSecretMetadata
	if len(wishes.Labels)+len(wishes.Annotations) == 0 && !r.Metadata.HasApplied(live) {
		return nil
	}
	return r.Metadata.ApplyExisting(ctx, live, desired.KubeconfigMetadata(o.Facts))
}

// joinApplied tells machines how to join. While the configuration cannot be used, what was told last stands.
func (r *Reconciler) joinApplied(ctx context.Context, o *observation, ca []byte) error {
	if !o.isConfigured() {
		return nil
	}
	join, err := desired.JoinSecret(o.Facts, o.configuration, ca)
	if err != nil {
		return err
	}
	return r.Applier.Apply(ctx, o.ControlPlane, join)
}

// server is the URL of the API server at the endpoint of the Cluster.
func (o *observation) server() string {
	return "https://" + o.Cluster.Spec.ControlPlaneEndpoint.String()
}
