// SPDX-License-Identifier: Apache-2.0

package pki

// Purpose identifies one of a cluster's long-lived key pairs, which Cluster API expects in Secret <cluster>-<purpose>.
type Purpose string

const (
	// KubernetesCA signs the serving and client certificates of kube-apiserver.
	KubernetesCA Purpose = "ca"
	// EtcdCA signs the servers, peers and clients of etcd.
	EtcdCA Purpose = "etcd"
	// FrontProxyCA signs the aggregation layer's client certificate.
	FrontProxyCA Purpose = "proxy"
	// ServiceAccount is the key pair that signs ServiceAccount tokens. It has a public key instead of a certificate.
	ServiceAccount Purpose = "sa"
)

// Purposes returns all purposes, in the order in which their pairs are created and reported.
func Purposes() []Purpose {
	return []Purpose{KubernetesCA, EtcdCA, FrontProxyCA, ServiceAccount}
}

// IsCA reports whether the pair is a certificate authority.
func (p Purpose) IsCA() bool { return p != ServiceAccount }

// CommonName returns the common name that k0s expects for the CA, or "" for ServiceAccount.
func (p Purpose) CommonName() string {
	switch p {
	case KubernetesCA:
		return "kubernetes-ca"
	case EtcdCA:
		return "etcd-ca"
	case FrontProxyCA:
		return "kubernetes-front-proxy-ca"
	default:
		return ""
	}
}

// Files contains the paths of a pair, relative to <k0s data directory>/pki.
type Files struct {
	// Cert is the certificate, or the public key for ServiceAccount.
	Cert string
	// Key is the private key.
	Key string
}

// Files returns the paths from which k0s loads the pair.
func (p Purpose) Files() Files {
	switch p {
	case EtcdCA:
		return Files{Cert: "etcd/ca.crt", Key: "etcd/ca.key"}
	case FrontProxyCA:
		return Files{Cert: "front-proxy-ca.crt", Key: "front-proxy-ca.key"}
	case ServiceAccount:
		return Files{Cert: "sa.pub", Key: "sa.key"}
	default:
		return Files{Cert: "ca.crt", Key: "ca.key"}
	}
}
