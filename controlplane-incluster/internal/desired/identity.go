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

// KeyStorage is the key of the Secret from which pods learn whose data they must find: the UID of the namespace
// kube-system, which is made with a storage and never again. It is missing while there is no data to find.
const KeyStorage = "storage"

// KeyOwner is the key with the UID of the control plane, by which an etcd that others use, too, knows it until it has data.
const KeyOwner = "owner"

// keyIdentity is a second copy of the whole record.
const keyIdentity = "identity.json"

// Identity is what makes a cluster this one and no other. It is recorded on the control plane when the cluster is
// initialised, and compared ever after: whatever does not fit it is neither served nor rolled out.
type Identity struct {
	// Cluster is the [contract.ClusterMark] of the Cluster.
	Cluster string `json:"cluster"`
	// Storage is the UID of the namespace kube-system.
	Storage string `json:"storage"`
	// Prefix is what the keys of a cluster begin with that was restored from one of another name; empty: its own.
	Prefix string `json:"prefix,omitempty"`
	// CAs are the fingerprints of the public keys of all pairs.
	CAs map[pki.Purpose]string `json:"cas"`
	// Endpoint is what machines and kubeconfigs know.
	Endpoint Endpoint `json:"endpoint"`
}

// IsZero tells that the cluster has never been initialised.
func (i Identity) IsZero() bool { return i.Storage == "" }

// KeyPrefix is what the keys of the cluster begin with in its storage.
func (i Identity) KeyPrefix(names Names) string { return cmp.Or(i.Prefix, "/"+names.Cluster) }

// readIdentity reads what [Identity.String] wrote; nothing is the zero Identity.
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

// String is the identity as it is recorded.
func (i Identity) String() string {
	text, err := json.Marshal(i)
	if err != nil { // Strings and numbers can always be written.
		return ""
	}
	return string(text)
}

// IdentitySecret tells pods which cluster they belong to.
func IdentitySecret(names Names, identity Identity, owner types.UID) *corev1.Secret {
	secret := &corev1.Secret{
		ObjectMeta: names.meta(RoleIdentity, names.Identity()), Type: clusterv1.ClusterSecretType,
		Data: map[string][]byte{KeyOwner: []byte(owner)},
	}
	if !identity.IsZero() {
		secret.Data[KeyStorage], secret.Data[keyIdentity] = []byte(identity.Storage), []byte(identity.String())
	}
	return secret
}

// RecordedIdentity is the identity that is recorded on a control plane, or the copy in the Secret for pods when that is
// lost. One that came with a manifest copied from another Cluster does not count.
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
		identity.Storage = "" // CAs and endpoint stay: machines know them.
	}
	return identity, err
}

// Fingerprints are those of the keys of several pairs.
func Fingerprints(pairs map[pki.Purpose]pki.Pair) map[pki.Purpose]string {
	prints := make(map[pki.Purpose]string, len(pairs))
	for purpose, pair := range pairs {
		prints[purpose] = pair.Fingerprint()
	}
	return prints
}
