// SPDX-License-Identifier: Apache-2.0

package v1beta2

import clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

// Condition types of a K0smotronControlPlane. They match KubeadmControlPlane wherever the meaning is the same.
const (
	// AvailableCondition is True if the control plane is initialized, its certificates exist, its datastore is healthy
	// and its API server is ready.
	AvailableCondition = clusterv1.AvailableCondition

	// InitializedCondition is True once the API server has responded through the control plane endpoint.
	InitializedCondition = "Initialized"

	// CertificatesAvailableCondition is True if all certificates exist and match the cluster's identity.
	CertificatesAvailableCondition = "CertificatesAvailable"

	// EtcdClusterHealthyCondition is True if the datastore responds and accepts writes. It also applies to kine.
	EtcdClusterHealthyCondition = "EtcdClusterHealthy"

	// ControlPlaneComponentsHealthyCondition is True while a control plane pod is ready, and the scheduler and the
	// controller manager are running.
	ControlPlaneComponentsHealthyCondition = "ControlPlaneComponentsHealthy"

	// EndpointReadyCondition is True if the control plane endpoint is known and, once a pod is ready, the API server
	// responds through it.
	EndpointReadyCondition = "EndpointReady"

	// KonnectivityReachableCondition is False if a worker is Ready but no konnectivity agent is connected. It does not
	// affect Available.
	KonnectivityReachableCondition = "KonnectivityReachable"
	// ConfigurationAppliedCondition is True if the k0s configuration matches the spec and k0s has reconciled its
	// cluster-wide part.
	ConfigurationAppliedCondition = "ConfigurationApplied"

	// BackedUpCondition is True if the most recent snapshot passed a test restore and still exists, and the schedule is
	// being met. It is present only with spec.backup.
	BackedUpCondition = "BackedUp"

	// RollingOutCondition is True while a pod is being replaced because its inputs changed.
	RollingOutCondition = clusterv1.RollingOutCondition

	// ScalingUpCondition is True while there are fewer pods than desired.
	ScalingUpCondition = clusterv1.ScalingUpCondition

	// ScalingDownCondition is True while there are more pods than desired.
	ScalingDownCondition = clusterv1.ScalingDownCondition

	// DeletingCondition is True while the control plane is being deleted. The message names any blocking objects.
	DeletingCondition = clusterv1.DeletingCondition

	// PausedCondition is True while reconciliation is paused.
	PausedCondition = clusterv1.PausedCondition
)

// Condition reasons of a K0smotronControlPlane.
const (
	// AvailableReason means that the control plane or its certificates are usable.
	AvailableReason = clusterv1.AvailableReason
	// NotAvailableReason means that the control plane or its certificates are not usable.
	NotAvailableReason = clusterv1.NotAvailableReason
	// InternalErrorReason means that a request failed and will be retried.
	InternalErrorReason = clusterv1.InternalErrorReason
	// InitializedReason means that the API server has responded through the endpoint.
	InitializedReason = "Initialized"
	// NotInitializedReason means that the API server has not yet responded through the endpoint.
	NotInitializedReason = "NotInitialized"
	// HealthyReason means that the component is ready.
	HealthyReason = "Healthy"
	// NotHealthyReason means that the component is not ready.
	NotHealthyReason = "NotHealthy"
	// ComponentFailedReason means that the scheduler or the controller manager has stopped or keeps exiting.
	ComponentFailedReason = "ComponentFailed"
	// ConnectedReason means that konnectivity agents are connected, or that none is expected yet.
	ConnectedReason = "Connected"
	// NotConnectedReason means that no konnectivity agent has connected in time.
	NotConnectedReason = "NotConnected"
	// NotUsedReason means that the component is disabled.
	NotUsedReason = "NotUsed"
	// NotIsolatedReason means that an external etcd is healthy, but lets this cluster access the keys of other clusters.
	NotIsolatedReason = "NotIsolated"
	// CopiedReason means that the control plane was copied from another namespace and is not started.
	CopiedReason = "Copied"
	// IncompatibleSpecReason means that a recreated control plane changes an immutable setting of the existing cluster.
	IncompatibleSpecReason = "IncompatibleSpec"
	// HostUnreachableReason means that the manager has no connection to the cluster in spec.remoteHostCluster.
	HostUnreachableReason = "HostUnreachable"
	// HostMismatchReason means that the remote host has no objects of this Cluster, or that they have another owner.
	HostMismatchReason = "HostMismatch"
	// MovedAwayReason means that the existing data was moved to another management cluster and is not started here.
	MovedAwayReason = "MovedAway"
	// NearlyFullReason means that etcd is healthy but its database is close to the quota.
	NearlyFullReason = "NearlyFull"
	// DegradedReason means that etcd has quorum, but a voting member is not ready.
	DegradedReason = "Degraded"
	// MajorityOnOneNodeReason means that etcd is healthy, but would lose quorum if one Node failed.
	MajorityOnOneNodeReason = "MajorityOnOneNode"
	// MajorityInOneZoneReason means that etcd is healthy, but would lose quorum if one zone failed.
	MajorityInOneZoneReason = "MajorityInOneZone"
	// HibernatedReason means that all pods are stopped because spec.replicas is 0.
	HibernatedReason = "Hibernated"
	// MovingReason means that the control plane is stopped for a move to another management cluster.
	MovingReason = "Moving"
	// WaitingReason means that a prerequisite is missing. The message names it.
	WaitingReason = "Waiting"
	// RejectedReason means that a policy or a quota rejected a child object. The message includes the response.
	RejectedReason = "Rejected"
	// InvalidConfigurationReason means that the spec cannot be applied. The message names the field, value and fix.
	InvalidConfigurationReason = "InvalidConfiguration"
	// EndpointKnownReason means that the endpoint has been determined and is in use.
	EndpointKnownReason = "EndpointKnown"
	// EndpointConflictReason means that the endpoint routes to another control plane with the same CA.
	EndpointConflictReason = "EndpointConflict"
	// EndpointUnreachableReason means that the endpoint no longer routes to the control plane.
	EndpointUnreachableReason = "EndpointUnreachable"
	// HostNameConflictReason means that a host name in spec.ingress belongs to another Cluster or namespace.
	HostNameConflictReason = "HostNameConflict"
	// RouteMissingReason means that the gateway has no working route for a host name in spec.ingress.
	RouteMissingReason = "RouteMissing"
	// RouteToOtherClusterReason means that the gateway routes a host name in spec.ingress to another control plane.
	RouteToOtherClusterReason = "RouteToOtherCluster"
	// TLSTerminatedReason means that the gateway decrypts connections instead of passing them through.
	TLSTerminatedReason = "TLSTerminated"
	// ReconciledReason means that k0s has applied the configuration.
	ReconciledReason = "Reconciled"
	// NotReconciledReason means that k0s has rejected the configuration.
	NotReconciledReason = "NotReconciled"
	// ReconciliationUnknownReason means that k0s has not reported a result yet.
	ReconciliationUnknownReason = "ReconciliationUnknown"
	// SnapshotVerifiedReason means that the most recent snapshot passed a test restore.
	SnapshotVerifiedReason = "SnapshotVerified"
	// SnapshotNotVerifiedReason means that the test restore of the most recent snapshot failed or never ran.
	SnapshotNotVerifiedReason = "SnapshotNotVerified"
	// NoSnapshotReason means that no snapshot exists or the latest one could not be taken.
	NoSnapshotReason = "NoSnapshot"
	// SnapshotMissingReason means that a verified snapshot no longer exists in the backup location.
	SnapshotMissingReason = "SnapshotMissing"
	// SnapshotUnreadableReason means that a verified snapshot is now truncated or cannot be decrypted.
	SnapshotUnreadableReason = "SnapshotUnreadable"
	// LocationUnavailableReason means that the volume or bucket cannot be read.
	LocationUnavailableReason = "LocationUnavailable"
	// ScheduleMissedReason means that a scheduled backup is overdue.
	ScheduleMissedReason = "ScheduleMissed"
	// RestoringReason means that etcd is being restored from a snapshot.
	RestoringReason = "Restoring"
	// RollingOutReason means that a pod is being replaced.
	RollingOutReason = clusterv1.RollingOutReason
	// NotRollingOutReason means that no pod is being replaced.
	NotRollingOutReason = clusterv1.NotRollingOutReason
	// ScalingUpReason means that there are fewer pods than desired.
	ScalingUpReason = clusterv1.ScalingUpReason
	// NotScalingUpReason means that there are at least as many pods as desired.
	NotScalingUpReason = clusterv1.NotScalingUpReason
	// ScalingDownReason means that there are more pods than desired.
	ScalingDownReason = clusterv1.ScalingDownReason
	// NotScalingDownReason means that there are at most as many pods as desired.
	NotScalingDownReason = clusterv1.NotScalingDownReason
	// NotDeletingReason means that the control plane is not being deleted.
	NotDeletingReason = clusterv1.NotDeletingReason
	// WaitingForWorkersDeletionReason means that worker Machines still exist. Deleting them requires the API server.
	WaitingForWorkersDeletionReason = "WaitingForWorkersDeletion"
	// DeletionCompletedReason means that all cleanup has finished.
	DeletionCompletedReason = clusterv1.DeletionCompletedReason
)

// Condition types and additional reasons of K0smotronBackups and K0smotronRestores.
const (
	// VerifiedCondition of a K0smotronBackup is True if its snapshot passed a test restore and still exists.
	VerifiedCondition = "Verified"
	// RestoredCondition of a K0smotronRestore is True once the snapshot is restored, and False if it will never run.
	RestoredCondition = "Restored"

	// RunningReason means that the backup Job is running.
	RunningReason = "Running"
	// ExpiredReason means that the retention policy has deleted the snapshot.
	ExpiredReason = "Expired"
	// NotTrackedReason means that the snapshot is in a location or directory that the cluster no longer uses.
	NotTrackedReason = "NotTracked"
	// RestoredReason means that the snapshot was restored.
	RestoredReason = "Restored"
	// SkippedReason means that the restore was unnecessary, outdated or canceled.
	SkippedReason = "Skipped"
	// RestoreFailedReason means that a rollback was abandoned, and the cluster has kept its data.
	RestoreFailedReason = "Failed"
	// WaitingForBackupReason means that a minor upgrade is waiting for a verified backup.
	WaitingForBackupReason = "WaitingForBackup"
)
