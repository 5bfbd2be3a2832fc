// SPDX-License-Identifier: Apache-2.0

// Package jointoken creates the tokens that machines use to join a k0s cluster.
//
// A join token is a Kubernetes bootstrap token (an ID and a secret) in a kubeconfig, encoded as base64(gzip(YAML)). It
// is valid while the workload cluster has a matching Secret, so no k0s binary is needed to create one:
//
//	New              generates the ID and the secret
//	BootstrapSecret  builds the Secret for the workload cluster
//	Join.Encode      builds the token file for the machine
//
// Worker and controller tokens differ in the kubeconfig's user name, the port (kube-apiserver or the k0s join API) and
// the Secret's usage keys. k0s checks all three and rejects a token with the wrong role. kube-apiserver accepts both
// roles, so that any machine can report a bootstrap failure.
//
// The expiry time is stored in the Secret, not in the token. Deleting the Secret revokes the token immediately.
package jointoken
