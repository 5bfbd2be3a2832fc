// SPDX-License-Identifier: Apache-2.0

package contract

import (
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
)

// ControlPlaneInitialized reports whether the Cluster's API server has ever been reachable. It never reverts to false.
func ControlPlaneInitialized(cluster *clusterv1.Cluster) bool {
	return deref(cluster.Status.Initialization.ControlPlaneInitialized)
}

// InfrastructureProvisioned reports whether the Cluster's infrastructure is provisioned.
func InfrastructureProvisioned(cluster *clusterv1.Cluster) bool {
	return deref(cluster.Status.Initialization.InfrastructureProvisioned)
}

func deref(b *bool) bool { return b != nil && *b }
