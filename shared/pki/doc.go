// SPDX-License-Identifier: Apache-2.0

// Package pki issues, reads, verifies and renews the certificates of a k0s control plane.
//
// # Pairs and purposes
//
// Four key pairs are generated before a cluster is initialized. They are never regenerated, because that would
// invalidate all of the cluster's credentials. Each has a [Purpose]:
//
//	Purpose           Secret            files for k0s                 common name
//	KubernetesCA      <cluster>-ca      ca.crt, ca.key                kubernetes-ca
//	EtcdCA            <cluster>-etcd    etcd/ca.crt, etcd/ca.key      etcd-ca
//	FrontProxyCA      <cluster>-proxy   front-proxy-ca.crt, .key      kubernetes-front-proxy-ca
//	ServiceAccount    <cluster>-sa      sa.pub, sa.key                none: a bare key pair
//
// The common names matter. On every start, k0s reissues the leaf certificates whose issuer has one of these names or
// the name of the cluster CA. It never renews certificates from other issuers.
//
// # Leaf certificates
//
// k0s issues its own leaf certificates. The providers issue the rest: the certificates of a hosted etcd, the etcd
// client certificate of kube-apiserver, and the admin client certificate. A [Leaf] describes a certificate, an [Issuer]
// signs it, and [RenewalOf] decides when to replace it.
//
// # Keys
//
// Generated keys use ECDSA P-256, which has been tested with k0s, kube-apiserver and etcd. These keys are small and
// take microseconds to generate, while RSA-2048 can take hundreds of milliseconds. For user-provided keys, [Verify]
// accepts ECDSA and RSA with at least 2048 bits.
package pki
