// SPDX-License-Identifier: Apache-2.0

package contract

import (
	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/k0smotron/k0smotron/shared/conditions"
)

// Conditions that the control plane provider sets on controller Machines. A controller without a kubelet has no Node,
// so Cluster API's Ready, NodeHealthy and nodeRef do not reflect its health. All of these conditions are written in one
// patch.
const (
	// APIServerHealthyCondition is True while the controller's own kube-apiserver responds.
	APIServerHealthyCondition = "APIServerHealthy"
	// EtcdMemberHealthyCondition is True while the controller is a voting member of an etcd cluster that has quorum. It is
	// absent only with kine or an external etcd.
	EtcdMemberHealthyCondition = "EtcdMemberHealthy"
	// K0sControllerHealthyCondition is True while k0s on the machine renews its Lease.
	K0sControllerHealthyCondition = "K0sControllerHealthy"
)

const (
	// NextMachineAnnotation on a K0sControlPlane is the name of the next Machine. It is written before the Machine is
	// created, so that a retry cannot create a second Machine.
	NextMachineAnnotation = "k0smotron.io/next-machine"
	// LeaveHookAnnotation is a pre-terminate hook on every Machine of a K0sControlPlane. The provider removes it after all
	// other hooks, once the controller has left etcd. A member that is terminated without leaving still counts toward
	// quorum.
	LeaveHookAnnotation = clusterv1.PreTerminateDeleteHookAnnotationPrefix + "/k0smotron-leave"
	// WasMemberAnnotation is set on a Machine when its controller is first observed as a voting etcd member. Its value is
	// MemberJoined or MemberLeft. If the EtcdMember object is lost, the annotation prevents the provider from deleting the
	// Machine as if it had never joined.
	WasMemberAnnotation = "k0smotron.io/etcd-member"
	// PeerAddressAnnotation is the IP address of a Machine's etcd member. It is set if that differs from the Machine's first
	// InternalIP.
	PeerAddressAnnotation = "k0smotron.io/peer-address"
	// KonnectivityDefaultAnnotation is the default of a K0sControlPlane's spec.konnectivity. The admission webhook sets it at
	// creation and restores it on every update.
	KonnectivityDefaultAnnotation = "k0smotron.io/konnectivity-default"
	// LastRemediationAnnotation on a K0sControlPlane contains status.lastRemediation as JSON. It is written before the
	// Machine is deleted, and survives the loss of the status.
	LastRemediationAnnotation = "k0smotron.io/last-remediation"
	// CreatedAtAnnotation on a Machine is its original creation time in RFC 3339 format, from which certificate expiry is
	// computed. clusterctl move resets creationTimestamp.
	CreatedAtAnnotation = "k0smotron.io/created-at"
	// InPlaceUpdateAnnotation on a control plane Machine records the progress of its in-place update as JSON. Removing it
	// after a failure retries the update immediately.
	InPlaceUpdateAnnotation = "k0smotron.io/in-place-update"
	// UnconfirmedBinaryAnnotation on a control plane Machine is a k0s release that an interrupted in-place update may have
	// left on the disk. The user removes it after verifying that the binary matches the running version.
	UnconfirmedBinaryAnnotation = "k0smotron.io/unconfirmed-binary"
	// UpdatedAtAnnotation on a control plane Machine is the start time of its last successful in-place update, in RFC 3339
	// format. The update renews the k0s certificates.
	UpdatedAtAnnotation = "k0smotron.io/updated-at"
	// OriginAnnotation on a K0sControlPlane, its Machines and its recovery Secret is "<namespace>/<name>/<UID>" of the
	// Cluster for which the object was created. Another UID indicates a restore or a move, and another namespace a copy.
	OriginAnnotation = "k0smotron.io/origin"
	// IgnoreEndpointConflictAnnotation is set by the user on a K0sControlPlane to initialize a cluster although another
	// TLS server responds at its endpoint.
	IgnoreEndpointConflictAnnotation = "k0smotron.io/ignore-endpoint-conflict"
	// RecoveryFinalizer keeps the recovery Secret of a Cluster until the CAs in it are no longer needed.
	RecoveryFinalizer = "k0smotron.io/recovery"
	// ReplacementsAnnotation on a Machine that replaces a failed Machine is the number of consecutive replacements.
	ReplacementsAnnotation = "k0smotron.io/replacements"
	// JoinRevokedAnnotation is set on a Machine that is deleted before it has joined etcd. Its value is the time at which
	// the join token was revoked, in RFC 3339 format. It starts a grace period for a join that is already in progress.
	JoinRevokedAnnotation = "k0smotron.io/join-token-revoked"
)

// Values of WasMemberAnnotation.
const (
	// MemberJoined means that the controller was observed as a voting member.
	MemberJoined = "joined"
	// MemberLeft means that the controller's EtcdMember later reported that it left.
	MemberLeft = "left"
)

const suffixInitLock = "-k0s-init"

// Keys of the init lock.
const (
	// InitLockMachineKey contains the name of the Machine that initializes the cluster, for information.
	InitLockMachineKey = "machine"
	// InitLockMachineUIDKey contains the UID of that Machine. A Machine that is recreated with the same name has an empty
	// disk, so the name alone does not identify the holder.
	InitLockMachineUIDKey = "machine-uid"
)

// InitLockName returns the name of the ConfigMap that ensures that only one Machine initializes the cluster. The
// bootstrap provider acquires this lock before creating the first controller's bootstrap data. The Cluster owns the
// lock, so the two are moved and deleted together.
func InitLockName(cluster string) string { return cluster + suffixInitLock }

// RecoverySecretType distinguishes the recovery Secret from an unrelated Secret with the same name.
const RecoverySecretType corev1.SecretType = "k0smotron.io/recovery" //nolint:gosec // This is not a credential.

// RecoverySecretName returns the name of the Secret that contains a copy of the CAs and the identity of a cluster on
// Machines.
func RecoverySecretName(cluster string) string { return cluster + "-k0s-recovery" }

// IsControlPlaneMachine reports whether the Machine has the control plane label, with any value.
func IsControlPlaneMachine(machine *clusterv1.Machine) bool {
	_, labeled := machine.Labels[clusterv1.MachineControlPlaneLabel]
	return labeled
}

// IsHealthyMember reports whether a controller's API server, k0s process and etcd member, if it has one, are healthy.
// It returns false if any of their conditions is Unknown or the Machine is being deleted.
func IsHealthyMember(machine *clusterv1.Machine) bool {
	return machine.DeletionTimestamp.IsZero() && isHealthy(machine)
}

// IsLeavingMember reports whether a controller is healthy while the leave hook blocks the deletion of its Machine. If
// no other controller is healthy, a new controller joins through this one: the last member waits for its successor so
// that no data is lost.
func IsLeavingMember(machine *clusterv1.Machine) bool {
	_, hasHook := machine.Annotations[LeaveHookAnnotation]
	return hasHook && !machine.DeletionTimestamp.IsZero() && isHealthy(machine)
}

func isHealthy(machine *clusterv1.Machine) bool {
	etcd := conditions.Get(machine, EtcdMemberHealthyCondition)
	return conditions.IsTrue(machine, APIServerHealthyCondition) &&
		conditions.IsTrue(machine, K0sControllerHealthyCondition) &&
		(etcd == nil || conditions.IsTrue(machine, EtcdMemberHealthyCondition))
}

// HasJoined reports whether a controller no longer needs its join token. That is the case if k0s and its etcd member,
// if any, are healthy, or if the controller has a Node, which k0s registers last. A controller that has joined is not
// necessarily healthy.
func HasJoined(machine *clusterv1.Machine) bool {
	etcd := conditions.Get(machine, EtcdMemberHealthyCondition)
	return machine.Status.NodeRef.IsDefined() ||
		conditions.IsTrue(machine, K0sControllerHealthyCondition) &&
			(etcd == nil || conditions.IsTrue(machine, EtcdMemberHealthyCondition))
}

// JoinAddress returns the IP address at which other controllers reach this controller, or "" if none is known.
func JoinAddress(machine *clusterv1.Machine) string {
	if address := machine.Annotations[PeerAddressAnnotation]; address != "" {
		return address
	}
	for _, address := range machine.Status.Addresses {
		if address.Type == clusterv1.MachineInternalIP {
			return address.Address
		}
	}
	return ""
}
