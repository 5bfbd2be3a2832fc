// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"cmp"
	"encoding/json"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// KeyStorage is the key in the identity Secret for the storage ID: the UID of the kube-system namespace, which is created
// exactly once per datastore. The key is absent until the cluster is initialized.
const KeyStorage = "storage"

// KeyOwner is the key for the UID of the first control plane. It identifies a new cluster in a shared external etcd.
const KeyOwner = "owner"

// keyIdentity is the key for a backup copy of the complete Identity.
const keyIdentity = "identity.json"

// Identity uniquely identifies a cluster. It is recorded on the control plane at initialization. Data or certificates that
// do not match it are never served or rolled out.
type Identity struct {
	// Cluster is the [contract.ClusterHash] of the Cluster.
	Cluster string `json:"cluster"`
	// Namespace is the namespace of the Cluster.
	Namespace string `json:"namespace,omitempty"`
	// Storage is the UID of the namespace kube-system.
	Storage string `json:"storage"`
	// Prefix is the etcd key prefix of a cluster that was restored under a new name. It is empty otherwise.
	Prefix string `json:"prefix,omitempty"`
	// CAs are the fingerprints of the public keys of the CAs and the service account key pair.
	CAs map[pki.Purpose]string `json:"cas"`
	// Endpoint is the address that machines and kubeconfigs use.
	Endpoint Endpoint `json:"endpoint"`
}

// IsZero reports whether the cluster has never been initialized.
func (i Identity) IsZero() bool { return i.Storage == "" }

// KeyPrefix returns the cluster's key prefix in etcd.
func (i Identity) KeyPrefix(names Names) string { return cmp.Or(i.Prefix, "/"+names.Cluster) }

// readIdentity parses the output of [Identity.String]. An empty string yields the zero Identity.
func readIdentity(text string) (Identity, error) {
	identity := Identity{}
	if text == "" {
		return identity, nil
	}
	if err := json.Unmarshal([]byte(text), &identity); err != nil {
		return Identity{}, fmt.Errorf("reading the identity of the cluster: %w", err)
	}
	return identity, nil
}

// String returns the identity as JSON.
func (i Identity) String() string {
	text, err := json.Marshal(i)
	if err != nil { // Encoding strings and numbers cannot fail.
		return ""
	}
	return string(text)
}

// IdentitySecret returns the Secret from which pods read the cluster's identity.
func IdentitySecret(names Names, identity Identity, owner types.UID) *corev1.Secret {
	secret := &corev1.Secret{
		ObjectMeta: names.Meta(RoleIdentity, names.Identity()), Type: clusterv1.ClusterSecretType,
		Data: map[string][]byte{KeyOwner: []byte(owner)},
	}
	secret.Finalizers = []string{contract.DataFinalizer}
	if !identity.IsZero() {
		secret.Data[KeyStorage], secret.Data[keyIdentity] = []byte(identity.Storage), []byte(identity.String())
	}
	return secret
}

// RecordedIdentity returns the identity in the control plane's annotation. If the annotation is missing or was copied from
// another Cluster, it returns the copy in secret, which may be nil.
func RecordedIdentity(mark string, controlPlane metav1.Object, secret *corev1.Secret) (Identity, error) {
	identity, err := readIdentity(controlPlane.GetAnnotations()[contract.IdentityAnnotation])
	if err == nil && identity.Cluster != mark {
		copied := ""
		if secret != nil {
			copied = string(secret.Data[keyIdentity])
		}
		identity, err = readIdentity(copied)
	}
	if identity.Storage == controlPlane.GetAnnotations()[contract.ReinitializeAnnotation] {
		identity.Storage = "" // Keep the CAs and the endpoint, which existing machines depend on.
	}
	return identity, err
}

// Fingerprints returns the public key fingerprint of each pair.
func Fingerprints(pairs map[pki.Purpose]pki.Pair) map[pki.Purpose]string {
	fingerprints := make(map[pki.Purpose]string, len(pairs))
	for purpose, pair := range pairs {
		fingerprints[purpose] = pair.Fingerprint()
	}
	return fingerprints
}
