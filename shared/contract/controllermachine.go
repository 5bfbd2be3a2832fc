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
	// LeaveHookAnnotation is a pre-terminate hook on every Machine of a K0sControlPlane. The provider removes it after all
	// other hooks, once the controller has left etcd. A member that is terminated without leaving still counts toward
	// quorum.
	LeaveHookAnnotation = clusterv1.PreTerminateDeleteHookAnnotationPrefix + "/k0smotron-leave"
)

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
	if address := MemberOf(machine).PeerAddress; address != "" {
		return address
	}
	for _, address := range machine.Status.Addresses {
		if address.Type == clusterv1.MachineInternalIP {
			return address.Address
		}
	}
	return ""
}
