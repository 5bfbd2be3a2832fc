// SPDX-License-Identifier: Apache-2.0

package kubeconfig

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// SecretKey is the key of the kubeconfig in the Secret <cluster>-kubeconfig, as Cluster API reads it.
const SecretKey = "value"

// Store keeps the admin kubeconfigs of clusters in the Secrets that Cluster API expects.
type Store struct {
	// Reader reads the management cluster from the cache.
	Reader client.Reader
	// Live reads the management cluster without a cache. It is used only before issuing a kubeconfig.
	Live client.Reader
	// Writer writes to the management cluster.
	Writer *apply.Applier
	// Issuer issues the client certificate.
	Issuer pki.Issuer
}

// Result is the result of [Store.Ensure].
type Result struct {
	// Kubeconfig is the kubeconfig in the Secret.
	Kubeconfig []byte
	// RenewAt is the time of the next renewal.
	RenewAt time.Time
	// Secret is the live state of the Secret.
	Secret *corev1.Secret
	// Renewal is the reason why this call issued a kubeconfig. It is zero if the existing kubeconfig was kept.
	Renewal pki.Renewal
}

// Ensure returns the admin kubeconfig of a cluster and stores it in a Secret controlled by owner. It issues a new
// kubeconfig if [RenewalOf] requires one, and writes the Secret only if it differs.
func (s Store) Ensure(
	ctx context.Context, owner client.Object, cluster client.ObjectKey, ca pki.CA, server string,
) (Result, error) {
	input := RenewalInput{Now: s.Issuer.Clock.Now(), CA: ca, Admin: Admin{Cluster: cluster.Name, Server: server}}
	kubeconfig, renewal, err := s.getOrIssue(ctx, cluster, input)
	if err != nil {
		return Result{}, err
	}
	secret := Secret(cluster, kubeconfig)
	if err := s.Writer.Apply(ctx, owner, secret); err != nil {
		return Result{}, err
	}
	return newResult(secret, kubeconfig, renewal)
}

// getOrIssue returns the existing kubeconfig, or a new one and the reason for issuing it.
func (s Store) getOrIssue(
	ctx context.Context,
	cluster client.ObjectKey,
	input RenewalInput,
) ([]byte, pki.Renewal, error) {
	var renewal pki.Renewal
	for _, reader := range []client.Reader{s.Reader, s.Live} {
		current, err := current(ctx, reader, cluster)
		if err != nil {
			return nil, pki.Renewal{}, err
		}
		input.Current = current
		if renewal = RenewalOf(input); !renewal.Due() {
			return current, renewal, nil
		}
	}
	issued, err := Build(s.Issuer, input.CA, input.Admin)
	return issued, renewal, err
}

// Secret builds the Secret <cluster>-kubeconfig.
func Secret(cluster client.ObjectKey, kubeconfig []byte) *corev1.Secret {
	return &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: cluster.Namespace, Name: contract.KubeconfigName(cluster.Name),
			Labels: contract.ClusterLabels(cluster.Name),
		},
		Type: clusterv1.ClusterSecretType,
		Data: map[string][]byte{SecretKey: kubeconfig},
	}
}

func newResult(secret *corev1.Secret, kubeconfig []byte, renewal pki.Renewal) (Result, error) {
	content, err := Parse(kubeconfig)
	if err != nil {
		return Result{}, err
	}
	renewAt, err := RenewalTime(content)
	return Result{Kubeconfig: kubeconfig, RenewAt: renewAt, Secret: secret, Renewal: renewal}, err
}

// current returns the stored kubeconfig, or nil if there is none.
func current(ctx context.Context, reader client.Reader, cluster client.ObjectKey) ([]byte, error) {
	secret := &corev1.Secret{}
	key := client.ObjectKey{Namespace: cluster.Namespace, Name: contract.KubeconfigName(cluster.Name)}
	err := reader.Get(ctx, key, secret)
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("getting secret %s: %w", key.Name, err)
	}
	return secret.Data[SecretKey], nil
}
