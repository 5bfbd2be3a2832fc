// SPDX-License-Identifier: Apache-2.0

// Package kubeconfig issues the admin kubeconfig that Cluster API expects in the Secret <cluster>-kubeconfig.
//
// The client certificate is signed by the provider, so the kubeconfig can be issued before the API server is
// running. The certificate is valid for one year. As in KubeadmControlPlane, it is renewed after six months, so a
// downloaded copy works for at least six months.
package kubeconfig
