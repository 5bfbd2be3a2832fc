// SPDX-License-Identifier: Apache-2.0

package desired

import (
	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// PairSecret is the Secret that Cluster API expects for a pair. Its name is part of the contract and never cut.
func PairSecret(names Names, purpose pki.Purpose, pair pki.Pair) *corev1.Secret {
	secret := &corev1.Secret{Type: clusterv1.ClusterSecretType, Data: map[string][]byte{
		pki.CertKey: pair.Cert, pki.PrivateKeyKey: pair.Key,
	}}
	secret.Namespace, secret.Name = names.Namespace, purpose.SecretName(names.Cluster)
	secret.Labels = contract.ClusterLabels(names.Cluster)
	return secret
}

// EtcdCertificate is a certificate of a member of etcd, and where it is kept.
type EtcdCertificate struct {
	// Leaf is what it should look like.
	Leaf pki.Leaf
	// CertKey and PrivateKeyKey are its keys in the Secret, and its files in the pod.
	CertKey, PrivateKeyKey string
}

// EtcdCertificates are the certificates of the members: the same for all, so that another member changes nothing.
func EtcdCertificates(names Names) []EtcdCertificate {
	client, members := names.EtcdService(), names.EtcdMemberHost("*")
	hosts := []string{client, client + "." + names.Namespace, names.EtcdHost(), members, "localhost", "127.0.0.1"}
	return []EtcdCertificate{
		{pki.EtcdServer(hosts...), etcd.FileServerCert, etcd.FileServerKey},
		{pki.EtcdPeer(names.Etcd(), members), etcd.FilePeerCert, etcd.FilePeerKey},
	}
}

// EtcdServerSecret is the Secret that the members mount.
func EtcdServerSecret(names Names, ca pki.CA, data map[string][]byte) *corev1.Secret {
	data[etcd.FileCA] = ca.PEM
	return &corev1.Secret{
		ObjectMeta: names.meta(RoleEtcdServer, names.EtcdServer()), Type: clusterv1.ClusterSecretType, Data: data,
	}
}
