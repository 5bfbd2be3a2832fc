// SPDX-License-Identifier: Apache-2.0

package contract

import (
	"context"
	"errors"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// IssuanceAnnotation contains the bootstrap provider's record of a join token or of bootstrap data. For other providers,
// it marks a Secret as a credential.
const IssuanceAnnotation = "k0smotron.io/issuance"

// ErrClusterCredential is returned by [CheckSource].
var ErrClusterCredential = errors.New("the Secret contains credentials of a Cluster and cannot be used in user data; " +
	"if the machine needs the value, copy it to a separate Secret")

// CheckSource returns [ErrClusterCredential] if a key of a Secret must not be copied to a machine: a Cluster's private
// keys, kubeconfig, join tokens or bootstrap data. Certificates are public and allowed.
func CheckSource(ctx context.Context, reader client.Reader, secret *corev1.Secret, key string) error {
	switch {
	case key == corev1.TLSCertKey || key == corev1.ServiceAccountRootCAKey:
		return nil
	case metav1.HasLabel(secret.ObjectMeta, RoleLabel), secret.Type == RecoverySecretType,
		metav1.HasAnnotation(secret.ObjectMeta, IssuanceAnnotation),
		secret.Type == clusterv1.ClusterSecretType && (secret.Data["format"] != nil || secret.Data["token-secret"] != nil):
		return ErrClusterCredential
	}
	// A user-provided CA can have any type and no labels.
	for _, suffix := range []string{suffixCA, "-etcd", "-proxy", "-sa", RecoverySecretName(""), suffixKubeconfig} {
		name, found := strings.CutSuffix(secret.Name, suffix)
		if !found {
			continue
		}
		err := reader.Get(ctx, client.ObjectKey{Namespace: secret.Namespace, Name: name}, &clusterv1.Cluster{})
		if err == nil || secret.Labels[clusterv1.ClusterNameLabel] == name {
			return ErrClusterCredential
		}
		if client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("getting Cluster %s: %w", name, err)
		}
	}
	return nil
}
