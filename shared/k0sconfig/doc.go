// SPDX-License-Identifier: Apache-2.0

// Package k0sconfig computes a cluster's k0s configuration from the user's ClusterConfig and the provider's [Inputs].
// It performs no I/O.
//
// # Provider-managed fields
//
// The provider manages the fields that other components depend on: the endpoint's address and ports, the datastore, and
// the networks in the Cluster object. A user may repeat a managed value. A different value is rejected with its path,
// value and fix instead of being overwritten, because components would otherwise disagree about it. The SANs of the API
// server certificate are merged.
//
// # Node-local and cluster-wide configuration
//
// Every controller runs with --enable-dynamic-config, so the configuration has two parts.
//
// NodeLocal is the k0s.yaml of every controller. It contains the fields that k0s reads only from that file: api,
// storage, installConfig and parts of network. It also contains the fields that k0s reads from both sources:
// network.provider, podCIDR, dualStack, the konnectivity ports and the feature gates of kube-apiserver. A change
// requires restarting the controllers.
//
// ClusterWide is the ClusterConfig kube-system/k0s in the workload cluster, written with server-side apply. It contains
// all fields that k0s reads from that object, and k0s reconciles changes without a restart. k0s creates the object from
// the first controller's file and therefore co-owns the fields that are in both parts. Package clusterconfig takes over
// those fields so that users can remove them.
//
// # Versions
//
// k0s does not start if its configuration has unknown keys. The provider sets only keys that all supported versions
// accept. User keys that require a newer k0s version are rejected here, where the user can see the error.
package k0sconfig
