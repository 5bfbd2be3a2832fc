// SPDX-License-Identifier: Apache-2.0

package v1beta2

// Condition types. Ready and Paused follow the Cluster API contract.
const (
	// ReadyCondition summarizes the other conditions. Cluster API mirrors it to the Machine as BootstrapConfigReady.
	ReadyCondition = "Ready"
	// DataSecretAvailableCondition reports whether the bootstrap data Secret has been created.
	DataSecretAvailableCondition = "DataSecretAvailable"
	// CertificatesAvailableCondition reports whether the required certificates exist and are valid: the cluster CA
	// certificate for a worker, and all CAs and the ServiceAccount key pair for a controller.
	CertificatesAvailableCondition = "CertificatesAvailable"
	// ControlPlaneJoinableCondition reports whether the machine can join the control plane, and any bootstrap failure
	// on the machine. For the first controller, it reports whether the machine may create the cluster.
	ControlPlaneJoinableCondition = "ControlPlaneJoinable"
	// PausedCondition reports whether reconciliation of the config is paused.
	PausedCondition = "Paused"
)

// Condition reasons. The reasons for waiting on Cluster API or on the control plane are defined in shared/contract and
// shared/workload.
const (
	// ReadyReason means that nothing blocks the bootstrap of the machine.
	ReadyReason = "Ready"
	// AvailableReason means that the bootstrap data Secret or the certificates exist.
	AvailableReason = "Available"
	// JoinableReason means that the machine can join or has joined.
	JoinableReason = "Joinable"
	// CreatesClusterReason means that this machine is the first controller and creates the cluster.
	CreatesClusterReason = "CreatesCluster"
	// InitLockHeldReason means that another Machine holds the init lock and creates the cluster.
	InitLockHeldReason = "InitLockHeld"
	// AlreadyInitializedReason means that the config has the role First, but the control plane is already initialized.
	AlreadyInitializedReason = "AlreadyInitialized"
	// WaitingForHealthyControllerReason means that there is no healthy controller through which this machine can join.
	WaitingForHealthyControllerReason = "WaitingForHealthyController"
	// CertificatesInvalidReason means that a certificate Secret contains a certificate or key that k0s cannot use.
	CertificatesInvalidReason = "CertificatesInvalid"
	// UnsupportedOwnerReason means that the owner does not use the config, or that a MachinePool owns a K0sControllerConfig.
	UnsupportedOwnerReason = "UnsupportedOwner"
	// VersionInvalidReason means that the k0s version is missing, malformed, unsupported, or different from the
	// Machine's version.
	VersionInvalidReason = "VersionInvalid"
	// FileSourceMissingReason means that a Secret, ConfigMap or key referenced by the spec does not exist.
	FileSourceMissingReason = "FileSourceMissing"
	// SpecInvalidReason means that the spec cannot be rendered as user data.
	SpecInvalidReason = "SpecInvalid"
	// UserDataTooLargeReason means that the user data exceeds the size limit of the infrastructure or of a Secret.
	UserDataTooLargeReason = "UserDataTooLarge"
	// SecretNameConflictReason means that a Secret with the config's name exists but is not owned by the config.
	SecretNameConflictReason = "SecretNameConflict"
	// DataSecretMissingReason means that the bootstrap data Secret was deleted before the machine joined.
	DataSecretMissingReason = "DataSecretMissing"
	// WorkerProfileNotFoundReason means that the control plane has no worker configuration for the worker's profile and
	// minor version.
	WorkerProfileNotFoundReason = "WorkerProfileNotFound"
	// BootstrapFailedReason means that the machine has reported a failing bootstrap step, before or after joining.
	BootstrapFailedReason = "BootstrapFailed"
	// JoinTimeoutReason means that the Machine has not joined within the join timeout.
	JoinTimeoutReason = "JoinTimeout"
	// ProviderIDMismatchReason means that the Node and the Machine have different provider IDs.
	ProviderIDMismatchReason = "ProviderIDMismatch"
	// JoinTokenMissingReason means that the Secret that stores the join token was deleted before the machine joined.
	JoinTokenMissingReason = "JoinTokenMissing"
)
