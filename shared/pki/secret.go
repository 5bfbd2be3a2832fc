// SPDX-License-Identifier: Apache-2.0

package pki

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// Store manages key pairs in the Secrets that Cluster API expects. Users can create these Secrets in advance, including
// with type kubernetes.io/tls. An existing pair is never overwritten.
type Store struct {
	// Reader reads the management cluster from the cache, which contains only Secrets with a cluster name label.
	Reader client.Reader
	// Live reads the management cluster without a cache. It is used only when an expected Secret is not cached.
	Live client.Reader
	// Writer writes to the management cluster. Its apply.Observer is notified of each Secret that is created.
	Writer *apply.Applier
	// Issuer generates new pairs.
	Issuer Issuer
}

// MissingError reports that a pair of an initialized cluster is missing. The pair is not regenerated, because that
// would invalidate the credentials of every machine and every token.
type MissingError struct {
	// Secret is the name of the Secret that is missing.
	Secret string
}

// Error returns a message for a condition.
func (e *MissingError) Error() string {
	return "secret " + e.Secret + " is missing and cannot be regenerated because the cluster was initialized with it; " +
		"restore it from a backup"
}

// SecretName returns the name of the pair's Secret. The contract defines the name, so it is never truncated.
func (p Purpose) SecretName(cluster string) string { return cluster + "-" + string(p) }

// Existing returns the pairs of an initialized cluster. It returns a *MissingError for a missing pair, and a wrapped
// *InvalidError for an unusable pair.
func (s Store) Existing(
	ctx context.Context, cluster client.ObjectKey, purposes ...Purpose,
) (map[Purpose]Pair, error) {
	pairs := make(map[Purpose]Pair, len(purposes))
	for _, purpose := range purposes {
		pair, err := s.find(ctx, cluster, purpose)
		if err != nil {
			return nil, err
		}
		if pair.IsZero() {
			return nil, &MissingError{Secret: purpose.SecretName(cluster.Name)}
		}
		pairs[purpose] = pair
	}
	return pairs, s.verify(cluster, purposes, pairs)
}

// Ensure returns the pairs of a cluster that is not initialized yet, and creates missing pairs with owner as their
// controller. It returns a wrapped *InvalidError for an unusable pair.
func (s Store) Ensure(
	ctx context.Context, owner client.Object, cluster client.ObjectKey, purposes ...Purpose,
) (map[Purpose]Pair, error) {
	pairs := make(map[Purpose]Pair, len(purposes))
	for _, purpose := range purposes {
		secret := &corev1.Secret{}
		cached, err := get(ctx, s.Reader, cluster, purpose, secret)
		pair := pairOf(secret)
		if err == nil && !cached {
			pair, err = s.create(ctx, owner, cluster, purpose)
		}
		if err != nil {
			return nil, err
		}
		pairs[purpose] = pair
	}
	return pairs, s.verify(cluster, purposes, pairs)
}

// Adopt makes owner the controller of Secrets that have no controller, as after a restore, and updates outdated
// references to owner. Like KubeadmControlPlane, it adopts only Secrets of type cluster.x-k8s.io/secret and treats
// others as user-managed. It sends a request only if a reference changes.
func (s Store) Adopt(ctx context.Context, owner client.Object, cluster client.ObjectKey, purposes ...Purpose) error {
	for _, purpose := range purposes {
		secret := &corev1.Secret{}
		cached, err := get(ctx, s.Reader, cluster, purpose, secret)
		if err != nil {
			return err
		}
		if !cached || secret.Type != clusterv1.ClusterSecretType {
			continue
		}
		err = s.Writer.Adopt(ctx, owner, secret)
		if _, alreadyOwned := errors.AsType[*controllerutil.AlreadyOwnedError](err); err != nil && !alreadyOwned {
			return err
		}
	}
	return nil
}

// find returns the pair, or the zero pair when neither the cache nor the API server has its Secret.
func (s Store) find(ctx context.Context, cluster client.ObjectKey, purpose Purpose) (Pair, error) {
	secret := &corev1.Secret{}
	cached, err := get(ctx, s.Reader, cluster, purpose, secret)
	if err != nil || cached {
		return pairOf(secret), err
	}
	return s.live(ctx, cluster, purpose)
}

// live reads a pair from the API server and labels its Secret so that it is cached from now on.
func (s Store) live(ctx context.Context, cluster client.ObjectKey, purpose Purpose) (Pair, error) {
	secret := &corev1.Secret{}
	found, err := get(ctx, s.Live, cluster, purpose, secret)
	if err != nil || !found {
		return Pair{}, err
	}
	return pairOf(secret), s.label(ctx, secret, cluster.Name)
}

// label adds the cluster name label to a user-provided Secret, which makes it visible to the cache.
func (s Store) label(ctx context.Context, secret *corev1.Secret, cluster string) error {
	if secret.Labels[clusterv1.ClusterNameLabel] == cluster {
		return nil // The cache is stale.
	}
	return s.Writer.Apply(ctx, nil, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{
		Namespace: secret.Namespace, Name: secret.Name, Labels: contract.ClusterLabels(cluster),
	}})
}

// create generates and stores a pair. If an uncached Secret already exists, it returns the pair from that Secret.
func (s Store) create(
	ctx context.Context, owner client.Object, cluster client.ObjectKey, purpose Purpose,
) (Pair, error) {
	pair, err := s.Issuer.Pair(purpose)
	if err != nil {
		return Pair{}, fmt.Errorf("creating the %s key pair: %w", purpose, err)
	}
	secret := &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: cluster.Namespace, Name: purpose.SecretName(cluster.Name), Labels: contract.ClusterLabels(cluster.Name),
		},
		Type: clusterv1.ClusterSecretType,
		Data: map[string][]byte{CertKey: pair.Cert, PrivateKeyKey: pair.Key},
	}
	err = s.Writer.Create(ctx, owner, secret)
	if !errors.Is(err, apply.ErrExists) {
		return pair, err
	}
	pair, err = s.live(ctx, cluster, purpose)
	if err == nil && pair.IsZero() {
		err = fmt.Errorf("creating secret %s: the Secret was created and deleted concurrently", secret.Name)
	}
	return pair, err
}

// verify also checks generated pairs, because a Secret can be edited at any time.
func (s Store) verify(cluster client.ObjectKey, purposes []Purpose, pairs map[Purpose]Pair) error {
	for _, purpose := range purposes {
		if err := Verify(purpose, pairs[purpose], s.Issuer.Clock.Now()); err != nil {
			return fmt.Errorf("secret %s: %w", purpose.SecretName(cluster.Name), err)
		}
	}
	return verifyFrontProxy(cluster, pairs)
}

// verifyFrontProxy checks the common name of the front proxy CA, because k0s renews a certificate only if it recognizes
// the issuer's name. The etcd CA is not checked, because the provider issues the certificates of a hosted etcd.
func verifyFrontProxy(cluster client.ObjectKey, pairs map[Purpose]Pair) error {
	proxy, ca := pairs[FrontProxyCA], pairs[KubernetesCA]
	if proxy.IsZero() || ca.IsZero() {
		return nil
	}
	name := FrontProxyCA.SecretName(cluster.Name)
	certificate, err := ParseCertificate(proxy.Cert)
	if err != nil {
		return fmt.Errorf("secret %s: %w", name, err)
	}
	clusterCA, err := ParseCertificate(ca.Cert)
	if err != nil {
		return fmt.Errorf("secret %s: %w", KubernetesCA.SecretName(cluster.Name), err)
	}
	if err := VerifyName(FrontProxyCA, certificate, clusterCA); err != nil {
		return fmt.Errorf("secret %s: %w", name, err)
	}
	return nil
}

// get reads the Secret of a pair and reports whether it exists.
func get(
	ctx context.Context, reader client.Reader, cluster client.ObjectKey, purpose Purpose, secret *corev1.Secret,
) (bool, error) {
	key := client.ObjectKey{Namespace: cluster.Namespace, Name: purpose.SecretName(cluster.Name)}
	err := reader.Get(ctx, key, secret)
	if client.IgnoreNotFound(err) != nil {
		return false, fmt.Errorf("getting secret %s: %w", key.Name, err)
	}
	return err == nil, nil
}

func pairOf(secret *corev1.Secret) Pair {
	return Pair{Cert: secret.Data[CertKey], Key: secret.Data[PrivateKeyKey]}
}
