// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"maps"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/identity"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// RecoverySecret returns the Secret with the identity of a cluster and the spare copies of its key pairs. It stores the
// type of each pair's Secret, which is immutable and may be specified in the user's manifest.
func RecoverySecret(p Params, pairs map[pki.Purpose]*corev1.Secret) *corev1.Secret {
	secret := &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: p.Cluster.Namespace, Name: contract.RecoverySecretName(p.Cluster.Name),
			Labels: contract.ClusterLabels(p.Cluster.Name), Finalizers: []string{contract.DataFinalizer},
		},
		Type: contract.RecoverySecretType,
		Data: map[string][]byte{identity.SecretKey: []byte(p.ControlPlane.Annotations[identity.Annotation])},
	}
	records.CopyRemediation(&p.ControlPlane.ObjectMeta, &secret.ObjectMeta)
	if p.Encryption.Ready() {
		maps.Copy(secret.Data, p.Encryption.Spare())
	}
	for purpose, stored := range pairs {
		pair := pki.PairOf(purpose, stored)
		secret.Data[string(purpose)+".crt"], secret.Data[string(purpose)+".key"] = pair.Cert, pair.Key
		secret.Data[string(purpose)+".type"] = []byte(stored.Type)
	}
	return secret
}

// SparePair returns a key pair from the recovery Secret and the type of its Secret, or zero values.
func SparePair(recovery *corev1.Secret, purpose pki.Purpose) (pki.Pair, corev1.SecretType) {
	stored := func(suffix string) []byte { return recovery.Data[string(purpose)+suffix] }
	if len(stored(".key")) == 0 {
		return pki.Pair{}, ""
	}
	return pki.Pair{Cert: stored(".crt"), Key: stored(".key")}, corev1.SecretType(stored(".type"))
}

// Inherit copies the records in the recovery Secret to a control plane.
func Inherit(recovery *corev1.Secret, controlPlane *metav1.ObjectMeta) {
	identity.Format().Set(controlPlane, identity.Stored(recovery))
	records.CopyRemediation(&recovery.ObjectMeta, controlPlane)
}
