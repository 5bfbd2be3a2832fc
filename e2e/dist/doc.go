// SPDX-License-Identifier: Apache-2.0

// Package dist builds each provider's release artifacts: a clusterctl local repository, cluster templates, a Helm chart,
// image archives, SBOMs and checksums.
//
// The kustomize output is the source of truth. The version is the manager's image tag in that output, and the chart is
// generated from the same objects, so that clusterctl and Helm install identical resources.
package dist
