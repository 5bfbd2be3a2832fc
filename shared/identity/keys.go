// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"errors"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// The CAs and the ServiceAccount key are generated once, because new keys would lock out every node and invalidate every
// token. Each pair has its Cluster API Secret and a spare copy. The spare copy of a hosted cluster is the revision Secret
// that its pods mount, and that of a cluster on Machines is the Secret <cluster>-k0s-recovery.
//
//   - If the control plane is deleted, the pairs are retained, because the Cluster owns both copies. The next control
//     plane of the Cluster finds the [Record] and uses them.
//   - If the Secret of a pair is deleted, it is recreated from the spare copy; see [ChoosePair].
//   - If both copies are deleted, [contract.DataFinalizer] keeps one of them until the other exists again. It is on the
//     managed Secrets of a hosted cluster's pairs, and on the recovery Secret.
//   - If the Cluster is deleted, so are both copies, and package finalizer releases them even without a control plane.
//     A Secret that the user supplied is retained; see [ManagesPair].

// PairSources contains the available copies of one key pair.
type PairSources struct {
	// SecretExists distinguishes an empty Secret from a missing one.
	SecretExists bool
	// Stored is from the Secret, Spare is the spare copy, and Restored is from existing etcd data.
	Stored, Spare, Restored pki.Pair
	// Recorded is the fingerprint that the pair must have, or "".
	Recorded string
	// InUse forbids generating the pair even without a fingerprint, because a machine may have received it.
	InUse bool
	// MustRestore forbids generating the pair, because existing data depends on it.
	MustRestore bool
	// FromSnapshot is true if Restored is from spec.restoreFrom. The pair on a retained volume may be outdated.
	FromSnapshot bool
	// Now is the time at which the pair must be valid.
	Now time.Time
}

// PairChoice is the result of [ChoosePair].
type PairChoice struct {
	// Use is the cluster's pair, or the zero value. If the Secret does not exist, the provider creates it with this pair.
	Use pki.Pair
	// Generate is true if the provider must generate the pair.
	Generate bool
	// Err describes a problem with the Secret. Use is then the spare copy.
	Err error
}

// ChoosePair selects the key pair for a purpose.
func ChoosePair(purpose pki.Purpose, in PairSources) PairChoice {
	recorded := in.Recorded != ""
	keepSpare := func(message string) PairChoice { return PairChoice{Use: in.Spare, Err: errors.New(message)} }
	switch replaced := recorded && in.Stored.Fingerprint() != in.Recorded; {
	case in.MustRestore && !in.SecretExists && in.Spare.IsZero():
		if in.Restored.IsZero() {
			return keepSpare("waiting to read the key pair from the existing etcd data; if no snapshot of that data " +
				"was ever taken, restore the Secret from a backup")
		}
		return PairChoice{Use: in.Restored}
	case in.Stored.IsZero() && (recorded || in.InUse) && in.Spare.IsZero():
		return keepSpare("the key pair is missing and cannot be regenerated for an initialized cluster; restore the " +
			"Secret from a backup")
	case in.Stored.IsZero() && in.SecretExists:
		return keepSpare("the Secret is empty; add tls.crt and tls.key, or delete it so that the controller recreates it")
	case in.Stored.IsZero():
		return PairChoice{Use: in.Spare, Generate: in.Spare.IsZero()}
	case in.differsFromSnapshot():
		return keepSpare("the key differs from that in the snapshot, which existing nodes and tokens depend on. Stop any " +
			"tool that updates the Secret, save a copy of the Secret, then delete it so that the controller restores the key. " +
			"To use other keys, create the cluster with spec.restoreFrom.certificates: Generate")
	case replaced && in.Spare.IsZero():
		return keepSpare("the key has changed since the cluster was initialized. Stop the tool that updates the Secret " +
			"(such as cert-manager), and restore the Secret from a backup")
	case replaced:
		return keepSpare("the key has changed since the cluster was initialized, so the cluster keeps using the " +
			"original key. Stop the tool that updates the Secret (such as cert-manager), save a copy of the Secret, then " +
			"delete it so that the controller recreates it with the original key")
	}
	err := pki.Verify(purpose, in.Stored, in.Now)
	if err == nil && recorded {
		err = pki.VerifyRenewal(in.Spare, in.Stored)
	}
	if err != nil {
		return PairChoice{Use: in.Spare, Err: err}
	}
	return PairChoice{Use: in.Stored}
}

// differsFromSnapshot reports whether an existing Secret would replace the key of a cluster that is being restored.
func (in PairSources) differsFromSnapshot() bool {
	return in.MustRestore && in.FromSnapshot && !in.Restored.IsZero() &&
		in.Stored.Fingerprint() != in.Restored.Fingerprint()
}

// IsLastCopy reports whether the Secret contains the only copy of the cluster's key, so that it must keep its finalizer.
func (in PairSources) IsLastCopy() bool {
	return !in.Stored.IsZero() && in.Stored.Fingerprint() == in.Recorded && in.Spare.IsZero()
}

// ManagesPair reports whether the Secret of a pair is adopted and deleted with the Cluster. controllerKind is the kind that
// controls the provider's Secrets. As in KubeadmControlPlane, a Secret of another type than Cluster API's belongs to the
// user. A managed Secret has no owner after a restore from a backup.
func ManagesPair(secret *corev1.Secret, controllerKind string) bool {
	owner := metav1.GetControllerOfNoCopy(secret)
	return secret.Type == clusterv1.ClusterSecretType && !UnrelatedToPair(secret) &&
		(owner == nil || owner.Kind == controllerKind)
}

// UnrelatedToPair reports whether a Secret only has the name of a pair, such as the password of an application's etcd.
func UnrelatedToPair(secret *corev1.Secret) bool {
	_, hasCert := secret.Data[pki.CertKey]
	_, hasKey := secret.Data[pki.PrivateKeyKey]
	return len(secret.Data) > 0 && !hasCert && !hasKey
}

// PairSecret returns the Cluster API Secret for a key pair.
func PairSecret(cluster types.NamespacedName, purpose pki.Purpose, pair pki.Pair) *corev1.Secret {
	return &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: cluster.Namespace, Name: purpose.SecretName(cluster.Name), Labels: contract.ClusterLabels(cluster.Name),
		},
		Type: clusterv1.ClusterSecretType,
		Data: map[string][]byte{pki.CertKey: pair.Cert, pki.PrivateKeyKey: pair.Key},
	}
}

// Fingerprints returns the value of Record.Keys for the pairs.
func Fingerprints(pairs map[pki.Purpose]pki.Pair) map[pki.Purpose]string {
	fingerprints := make(map[pki.Purpose]string, len(pairs))
	for purpose, pair := range pairs {
		fingerprints[purpose] = pair.Fingerprint()
	}
	return fingerprints
}
