// SPDX-License-Identifier: Apache-2.0

package v1beta2

import clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

// Conditions of a K0sControlPlane. They use KubeadmControlPlane's names where the meaning is the same.
const (
	// AvailableCondition is True if the control plane is initialized and not being deleted, its certificates exist, etcd
	// has quorum, at least one controller is healthy, and the scheduler and the controller manager are running.
	AvailableCondition = clusterv1.AvailableCondition

	// InitializedCondition is True once the API server has responded through the control plane endpoint.
	InitializedCondition = "Initialized"

	// CertificatesAvailableCondition is True if all certificate authorities of the cluster exist and are valid.
	CertificatesAvailableCondition = "CertificatesAvailable"

	// CertificatesCurrentCondition is True if no certificate in use expires within 90 days. k0s renews its certificates
	// only at startup, so the message lists the Machines to replace.
	CertificatesCurrentCondition = "CertificatesCurrent"

	// EndpointReadyCondition is True if the control plane endpoint is set and routes to this cluster.
	EndpointReadyCondition = "EndpointReady"

	// BootstrapProviderReadyCondition is True if the bootstrap provider is installed and supports all K0sControllerConfig
	// fields that this provider sets.
	BootstrapProviderReadyCondition = "BootstrapProviderReady"

	// ConfigurationAppliedCondition is True if the k0s configuration in the spec is valid and k0s has accepted its
	// cluster-wide part.
	ConfigurationAppliedCondition = "ConfigurationApplied"

	// KonnectivityReachableCondition is True if a konnectivity agent on a worker is connected, or if konnectivity is
	// disabled. If it is False, the message contains the address that the load balancer must forward.
	KonnectivityReachableCondition = "KonnectivityReachable"

	// EtcdClusterHealthyCondition is True if every etcd member is a healthy voting member and has a Machine.
	EtcdClusterHealthyCondition = "EtcdClusterHealthy"

	// ControlPlaneComponentsHealthyCondition is True if k0s and the API server are healthy on every Machine, and the
	// scheduler and the controller manager are running.
	ControlPlaneComponentsHealthyCondition = "ControlPlaneComponentsHealthy"

	// MachinesReadyCondition summarizes the health of the controllers. It does not depend on the Ready condition of the
	// Machines, which remains Unknown for a controller without a Node.
	MachinesReadyCondition = clusterv1.MachinesReadyCondition

	// MachinesUpToDateCondition is True if every Machine matches the spec. It also reports two differences that do not
	// start a rollout: changed content of a referenced Secret or ConfigMap, and an unexpected running version.
	MachinesUpToDateCondition = clusterv1.MachinesUpToDateCondition

	// RollingOutCondition is True while there are Machines that are not up to date.
	RollingOutCondition = clusterv1.RollingOutCondition

	// ScalingUpCondition is True while there are fewer Machines than spec.replicas.
	ScalingUpCondition = clusterv1.ScalingUpCondition

	// ScalingDownCondition is True while there are more Machines than spec.replicas.
	ScalingDownCondition = clusterv1.ScalingDownCondition

	// DeletingCondition is True while the control plane is being deleted. The message lists the remaining objects.
	DeletingCondition = clusterv1.DeletingCondition

	// PausedCondition is True while reconciliation is paused.
	PausedCondition = clusterv1.PausedCondition
)

// Condition reasons.
const (
	// AvailableReason means that the control plane, certificates or provider that the condition describes can be used.
	AvailableReason = clusterv1.AvailableReason
	// NotAvailableReason means that the control plane or its certificates cannot be used. The message gives the cause.
	NotAvailableReason = clusterv1.NotAvailableReason
	// InternalErrorReason means that an API request failed and will be retried.
	InternalErrorReason = clusterv1.InternalErrorReason
	// ConnectionDownReason means that the workload cluster has been unreachable for longer than the grace period.
	ConnectionDownReason = clusterv1.ConnectionDownReason
	// InitializedReason means that the API server has responded through the endpoint.
	InitializedReason = "Initialized"
	// NotInitializedReason means that the API server has not responded through the endpoint yet.
	NotInitializedReason = "NotInitialized"
	// HealthyReason means that every member or component is healthy.
	HealthyReason = "Healthy"
	// NearlyFullReason means that etcd is healthy, but its database is approaching the quota.
	NearlyFullReason = "NearlyFull"
	// NotHealthyReason means that a member or component was observed to be unhealthy.
	NotHealthyReason = "NotHealthy"
	// ComponentFailedReason means that the scheduler or the controller manager has stopped or keeps exiting.
	ComponentFailedReason = "ComponentFailed"
	// HealthUnknownReason means that the health of a member or component cannot be determined.
	HealthUnknownReason = "HealthUnknown"
	// WaitingReason means that the controller is waiting for another object or component.
	WaitingReason = "Waiting"
	// InvalidConfigurationReason means that the spec cannot be applied. The message gives the field, the value and the
	// fix.
	InvalidConfigurationReason = "InvalidConfiguration"
	// EndpointKnownReason means that the endpoint is set and in use.
	EndpointKnownReason = "EndpointKnown"
	// ClusterMismatchReason means that a different cluster responds at the endpoint.
	ClusterMismatchReason = "ClusterMismatch"
	// EndpointConflictReason means that a server with another CA responds at the endpoint of a new control plane.
	EndpointConflictReason = "EndpointConflict"
	// CopiedReason means that the control plane was copied from another namespace and is not reconciled.
	CopiedReason = "Copied"
	// NotReferencedReason means that the Cluster references another control plane.
	NotReferencedReason = "NotReferenced"
	// DeletionBlockedReason means that the control plane was deleted, but its Cluster still needs the Machines.
	DeletionBlockedReason = "DeletionBlocked"
	// EndpointChangedReason means that the endpoint in the Cluster differs from the endpoint that the machines use.
	EndpointChangedReason = "EndpointChanged"
	// EndpointUnreachableReason means that the cluster is running, but the endpoint accepts no new connections.
	EndpointUnreachableReason = "EndpointUnreachable"
	// ExpiringReason means that a certificate expires soon.
	ExpiringReason = "Expiring"
	// NotInstalledReason means that a compatible bootstrap provider is not installed.
	NotInstalledReason = "NotInstalled"
	// ReconciledReason means that k0s has accepted the configuration.
	ReconciledReason = "Reconciled"
	// NotReconciledReason means that k0s has rejected the configuration.
	NotReconciledReason = "NotReconciled"
	// ReconciliationUnknownReason means that k0s has not processed the configuration yet.
	ReconciliationUnknownReason = "ReconciliationUnknown"
	// ConnectedReason means that konnectivity agents are connected.
	ConnectedReason = "Connected"
	// NotUsedReason means that konnectivity is disabled and the controllers connect to Nodes directly.
	NotUsedReason = "NotUsed"
	// NotConnectedReason means that no konnectivity agent has connected in time.
	NotConnectedReason = "NotConnected"
	// ReadyReason means that every Machine is ready.
	ReadyReason = clusterv1.ReadyReason
	// NotReadyReason means that a Machine is not ready.
	NotReadyReason = clusterv1.NotReadyReason
	// ReadyUnknownReason means that it is not known whether a Machine is ready.
	ReadyUnknownReason = clusterv1.ReadyUnknownReason
	// NoReplicasReason means that there are no Machines.
	NoReplicasReason = clusterv1.NoReplicasReason
	// UpToDateReason means that every Machine matches the spec.
	UpToDateReason = clusterv1.UpToDateReason
	// NotUpToDateReason means that a Machine does not match the spec. The message lists the differences.
	NotUpToDateReason = clusterv1.NotUpToDateReason
	// UpToDateUnknownReason means that the Machines cannot be compared with the spec.
	UpToDateUnknownReason = clusterv1.UpToDateUnknownReason
	// RollingOutReason means that Machines are being replaced or updated in place.
	RollingOutReason = clusterv1.RollingOutReason
	// NotRollingOutReason means that no Machine needs to be replaced.
	NotRollingOutReason = clusterv1.NotRollingOutReason
	// ScalingUpReason means that there are fewer Machines than desired.
	ScalingUpReason = clusterv1.ScalingUpReason
	// NotScalingUpReason means that no Machine is missing.
	NotScalingUpReason = clusterv1.NotScalingUpReason
	// ScalingDownReason means that there are more Machines than desired.
	ScalingDownReason = clusterv1.ScalingDownReason
	// NotScalingDownReason means that there are no surplus Machines.
	NotScalingDownReason = clusterv1.NotScalingDownReason
	// NotDeletingReason means that the object is not being deleted.
	NotDeletingReason = clusterv1.NotDeletingReason
	// WaitingForWorkersDeletionReason means that workers still exist. Deleting them requires the API server.
	WaitingForWorkersDeletionReason = "WaitingForWorkersDeletion"
	// WaitingForMachineDeletionReason means that control plane Machines still exist.
	WaitingForMachineDeletionReason = "WaitingForMachineDeletion"
	// DeletionCompletedReason means that nothing is left to delete.
	DeletionCompletedReason = clusterv1.DeletionCompletedReason
)
