// SPDX-License-Identifier: Apache-2.0

package encryption

import (
	"maps"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/record"
)

// SecretName returns the name of the Secret that contains the [Keyring] of a Cluster.
func SecretName(cluster string) string { return cluster + "-k0s-encryption" }

// Rotation is the latest change of the write key.
type Rotation struct {
	// WriteKey is the key with which new API servers write, or "" for plain text.
	WriteKey string `json:"writeKey,omitempty"`
	// ID is random, so that the [Progress] of another rotation in restored data never counts for this one.
	ID string `json:"id,omitempty"`
}

// Description completes a sentence about how Secrets are written.
func (r Rotation) Description() string { return describe(r.WriteKey) }

// RotationFormat returns the format of the entry next to the keys.
func RotationFormat() record.Format[Rotation] {
	return record.Format[Rotation]{Key: "rotation.json", Version: 1}
}

// Keyring is the content of the Secret. It has no keys if encryption was never enabled.
type Keyring struct {
	Rotation

	Keys Keys
}

// Check returns an error if a newer release wrote the keyring in a Secret, which may be nil.
func Check(secret *corev1.Secret) error {
	if secret == nil {
		return nil
	}
	_, err := RotationFormat().Decode(string(secret.Data[RotationFormat().Key]))
	return record.IgnoreMalformed(err)
}

// Read returns the keyring in the entries of a Secret that has passed [Check].
func Read(entries map[string][]byte) Keyring {
	rotation, _ := RotationFormat().Decode(string(entries[RotationFormat().Key]))
	return Keyring{Rotation: rotation, Keys: KeysIn(entries)}
}

// Setup returns the configuration for a new API server.
func (k Keyring) Setup() Setup { return Setup{Keys: k.Keys.Names(), WriteKey: k.WriteKey} }

// Spare returns the entries for the Secret that contains the spare copies of the CAs. They only depend on the [Setup].
func (k Keyring) Spare() map[string][]byte {
	k.ID = ""
	return k.entries()
}

func (k Keyring) entries() map[string][]byte {
	if len(k.Keys) == 0 {
		return nil
	}
	entries := maps.Clone(k.Keys)
	entries[RotationFormat().Key] = []byte(RotationFormat().Encode(k.Rotation))
	return entries
}

// NewSecret returns the Secret for the keyring. Its role label identifies the provider, and keeps users from copying the
// keys to the user data of a machine.
func (k Keyring) NewSecret(cluster types.NamespacedName, role string) *corev1.Secret {
	labels := contract.ClusterLabels(cluster.Name)
	labels[contract.RoleLabel] = role
	return &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: cluster.Namespace, Name: SecretName(cluster.Name), Labels: labels,
			Finalizers: []string{contract.DataFinalizer},
		},
		Type: clusterv1.ClusterSecretType, Data: k.entries(),
	}
}

// Updated returns a copy of a Secret with the keyring added to it.
func (k Keyring) Updated(live *corev1.Secret) *corev1.Secret {
	updated := live.DeepCopy()
	updated.Data = map[string][]byte{}
	maps.Copy(updated.Data, live.Data)
	maps.Copy(updated.Data, k.entries())
	return updated
}

// MissingLabels returns the apply configuration for a Secret that the user has recreated without labels, or nil.
func MissingLabels(live *corev1.Secret, cluster, role string) *corev1.Secret {
	if live.Labels[contract.RoleLabel] == role && live.Labels[clusterv1.ClusterNameLabel] == cluster {
		return nil
	}
	meta := Keyring{}.NewSecret(types.NamespacedName{Namespace: live.Namespace, Name: cluster}, role).ObjectMeta
	meta.Finalizers = nil
	return &corev1.Secret{ObjectMeta: meta}
}
