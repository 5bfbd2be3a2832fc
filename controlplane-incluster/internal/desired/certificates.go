// SPDX-License-Identifier: Apache-2.0

package desired

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/identity"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// PairSecret returns the Cluster API Secret for a key pair. Its name is part of the contract and is never truncated.
func PairSecret(names Names, purpose pki.Purpose, pair pki.Pair) *corev1.Secret {
	secret := identity.PairSecret(types.NamespacedName{Namespace: names.Namespace, Name: names.Cluster}, purpose, pair)
	secret.Finalizers = []string{contract.DataFinalizer}
	return secret
}

// EtcdCertificate describes an etcd server or peer certificate.
type EtcdCertificate struct {
	// Leaf specifies the subject, SANs and usages.
	Leaf pki.Leaf
	// CertKey and PrivateKeyKey are the keys in the Secret, and the file names in the pod.
	CertKey, PrivateKeyKey string
}

// EtcdCertificates returns the server and peer certificates. All members share them, so scaling needs no new certificate.
func EtcdCertificates(names Names) []EtcdCertificate {
	client, members := names.EtcdService(), names.EtcdMemberHost("*")
	hosts := []string{client, client + "." + names.Namespace, names.EtcdHost(), members, "localhost", "127.0.0.1"}
	return []EtcdCertificate{
		{pki.EtcdServer(hosts...), etcd.FileServerCert, etcd.FileServerKey},
		{pki.EtcdPeer(names.Etcd(), members), etcd.FilePeerCert, etcd.FilePeerKey},
	}
}

// EtcdServerSecret returns the certificate Secret that etcd members mount. It adds the CA certificate to data.
func EtcdServerSecret(names Names, ca pki.CA, data map[string][]byte) *corev1.Secret {
	data[etcd.FileCA] = ca.PEM
	return &corev1.Secret{
		ObjectMeta: names.Meta(RoleEtcdServer, names.EtcdServer()), Type: clusterv1.ClusterSecretType, Data: data,
	}
}
