// SPDX-License-Identifier: Apache-2.0

// Package mgmt runs the lab's single-node management cluster. The Kubernetes components are detached host processes in
// a dedicated network namespace.
package mgmt
