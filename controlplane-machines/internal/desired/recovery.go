// SPDX-License-Identifier: Apache-2.0

package desired

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// RecordAnnotations returns the annotations of a K0sControlPlane that describe its cluster. They must survive the
// replacement of the K0sControlPlane.
func RecordAnnotations() []string {
	return []string{
		contract.OriginAnnotation, contract.KeysAnnotation, contract.ClusterUIDAnnotation, contract.EndpointAnnotation,
		contract.DatabaseAnnotation,
	}
}

// CopyRecords sets the [RecordAnnotations] of one object on another.
func CopyRecords(from, to *metav1.ObjectMeta) {
	records.CopyRemediation(from, to)
	for _, key := range RecordAnnotations() {
		if value, found := from.Annotations[key]; found {
			metav1.SetMetaDataAnnotation(to, key, value)
		}
	}
}

// RecoverySecret returns the Secret from which deleted key pairs and the records of a new K0sControlPlane are restored.
// secretTypes contains the type of each pair's Secret, which is immutable and may be specified in the user's manifest.
func RecoverySecret(
	p Params, pairs map[pki.Purpose]pki.Pair, secretTypes map[pki.Purpose]corev1.SecretType,
) *corev1.Secret {
	secret := p.secret(contract.RecoverySecretName(p.Cluster.Name), contract.RecoverySecretType)
	secret.Finalizers = []string{contract.RecoveryFinalizer}
	CopyRecords(&p.ControlPlane.ObjectMeta, &secret.ObjectMeta)
	for purpose, pair := range pairs {
		secret.Data[string(purpose)+".crt"], secret.Data[string(purpose)+".key"] = pair.Cert, pair.Key
		secret.Data[string(purpose)+".type"] = []byte(secretTypes[purpose])
	}
	return secret
}

// RecoveredPair returns the Secret of a key pair from the recovery Secret, or nil if the pair is not stored there.
func RecoveredPair(p Params, recovery *corev1.Secret, purpose pki.Purpose) *corev1.Secret {
	stored := func(suffix string) []byte { return recovery.Data[string(purpose)+suffix] }
	if len(stored(".key")) == 0 {
		return nil
	}
	secret := p.secret(purpose.SecretName(p.Cluster.Name), corev1.SecretType(stored(".type")))
	secret.Data[pki.CertKey], secret.Data[pki.PrivateKeyKey] = stored(".crt"), stored(".key")
	return secret
}

func (p Params) secret(name string, secretType corev1.SecretType) *corev1.Secret {
	return &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: p.Cluster.Namespace, Name: name, Labels: contract.ClusterLabels(p.Cluster.Name),
		},
		Type: secretType, Data: map[string][]byte{},
	}
}
