// SPDX-License-Identifier: Apache-2.0

package desired

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/identity"
)

// KeyStorage is the key in the identity Secret for the storage ID: the UID of the kube-system namespace, which is created
// exactly once per datastore. The key is absent until the cluster is initialized.
const KeyStorage = "storage"

// KeyOwner is the key for the UID of the first control plane. It identifies a new cluster in a shared external etcd.
const KeyOwner = "owner"

// Identity is recorded at initialization, on the control plane and in the identity Secret.
type Identity = identity.Record

// IdentitySecret returns the Secret from which pods read the cluster's identity.
func IdentitySecret(names Names, recorded Identity, owner types.UID) *corev1.Secret {
	secret := &corev1.Secret{
		ObjectMeta: names.Meta(RoleIdentity, names.Identity()), Type: clusterv1.ClusterSecretType,
		Data: map[string][]byte{KeyOwner: []byte(owner)},
	}
	secret.Finalizers = []string{contract.DataFinalizer}
	if recorded.Initialized() {
		secret.Data[KeyStorage], secret.Data[identity.SecretKey] = []byte(recorded.Storage), []byte(recorded.String())
	}
	return secret
}

// RecordedIdentity returns the identity in the control plane's annotation. If the annotation is missing or was copied from
// another Cluster, it returns the copy in secret, which may be nil.
func RecordedIdentity(cluster, controlPlane metav1.Object, secret *corev1.Secret) (Identity, error) {
	recorded := identity.Annotated(controlPlane)
	if !recorded.Describes(cluster) {
		recorded = identity.Stored(secret)
	}
	if recorded.Storage == controlPlane.GetAnnotations()[controlplanev1.ReinitializeAnnotation] {
		recorded.Storage = "" // Keep the CAs and the endpoint, which existing machines depend on.
	}
	return recorded, identity.Check(cluster, controlPlane, secret)
}
