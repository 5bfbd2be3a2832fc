// SPDX-License-Identifier: Apache-2.0

// Package k0snode reads the objects that k0s creates for its controllers in the workload cluster. Package state
// interprets them.
package k0snode

import (
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/k0smotron/k0smotron/shared/autopilot"
	"github.com/k0smotron/k0smotron/shared/limits"
)

// Labels that k0s writes on EtcdMembers.
const (
	// leaseLabel names the lease that the controller of the member renews.
	leaseLabel = "k0s.k0sproject.io/controller-lease"
	// invocationLabel identifies the k0s process of the member. It matches the holder of the lease.
	invocationLabel = "k0s.k0sproject.io/shutdown-on-leave"
)

// LeasePrefix is the name prefix of the controller leases in the kube-node-lease namespace.
const LeasePrefix = "k0s-ctrl-"

// leaseTypeLabel identifies controller leases since k0s 1.37.
const leaseTypeLabel = "k0s.k0sproject.io/lease-type"

// etcdMemberKind and controlNodeKind are kinds that k0s writes. Neither is namespaced.
func etcdMemberKind() schema.GroupVersionKind {
	return schema.GroupVersionKind{Group: "etcd.k0sproject.io", Version: "v1beta1", Kind: "EtcdMember"}
}

func controlNodeKind() schema.GroupVersionKind {
	return schema.GroupVersionKind{Group: "autopilot.k0sproject.io", Version: "v1beta2", Kind: "ControlNode"}
}

// Joined is the status of the Joined condition of an EtcdMember.
type Joined string

// The values of Joined, as k0s writes them.
const (
	// JoinedTrue means that the member is a voter.
	JoinedTrue Joined = "True"
	// JoinedFalse means that the member has left or is no longer in etcd.
	JoinedFalse Joined = "False"
	// JoinedUnknown means that k0s has not set the condition.
	JoinedUnknown Joined = "Unknown"
)

// EtcdMember contains the relevant fields of an EtcdMember object.
type EtcdMember struct {
	// Name is the name of the member and of its Machine.
	Name string
	// Joined is the membership status.
	Joined Joined
	// Leave is true if the removal of the member was requested.
	Leave bool
	// Lease is the name of the controller's lease. It may be empty.
	Lease string
	// Invocation identifies the k0s process. It may be empty.
	Invocation string
	// PeerAddress is the address that other members connect to.
	PeerAddress string
	// Message is k0s's status message for the last request.
	Message string
}

// ControlNode contains the relevant fields of a ControlNode object.
type ControlNode struct {
	// Name is the name of the Machine.
	Name string
	// Version is the running k0s version.
	Version string
	// Arch is the architecture, or "" if it is unknown.
	Arch string
	// Signal is the last autopilot command.
	Signal autopilot.Signal
}

// Lease contains the relevant fields of a controller's Lease.
type Lease struct {
	// Name is the name of the lease.
	Name string
	// Holder identifies the k0s process that holds the lease. It is empty if the lease was released.
	Holder string
	// Renewed is the last renewal time by the controller's clock. Compare it only with earlier values of the same lease.
	Renewed time.Time
}

// parseEtcdMember ignores fields that are missing or have an unexpected type.
func parseEtcdMember(object *unstructured.Unstructured) EtcdMember {
	labels := object.GetLabels()
	leave, _, _ := unstructured.NestedBool(object.Object, "spec", "leave")
	return EtcdMember{
		Name:        object.GetName(),
		Joined:      parseJoined(object),
		Leave:       leave,
		Lease:       labels[leaseLabel],
		Invocation:  labels[invocationLabel],
		PeerAddress: nestedString(object, "status", "peerAddress"),
		Message:     nestedString(object, "status", "message"),
	}
}

func parseJoined(object *unstructured.Unstructured) Joined {
	list, _, _ := unstructured.NestedSlice(object.Object, "status", "conditions")
	for _, entry := range list {
		condition, _ := entry.(map[string]any)
		if condition["type"] != "Joined" {
			continue
		}
		status, _ := condition["status"].(string)
		if joined := Joined(status); joined == JoinedTrue || joined == JoinedFalse {
			return joined
		}
	}
	return JoinedUnknown
}

func parseControlNode(object *unstructured.Unstructured) ControlNode {
	return ControlNode{
		Name: object.GetName(), Version: nestedString(object, "status", "k0sVersion"),
		Arch: autopilot.Arch(object), Signal: autopilot.ParseSignal(object),
	}
}

func parseLease(object *coordinationv1.Lease) Lease {
	lease := Lease{Name: object.Name}
	if object.Spec.HolderIdentity != nil {
		lease.Holder = *object.Spec.HolderIdentity
	}
	if object.Spec.RenewTime != nil {
		lease.Renewed = object.Spec.RenewTime.Time
	}
	return lease
}

func nestedString(object *unstructured.Unstructured, path ...string) string {
	value, _, _ := unstructured.NestedString(object.Object, path...)
	return limits.Line(value)
}

// EtcdMemberObject returns an empty EtcdMember with the given name.
func EtcdMemberObject(name string) *unstructured.Unstructured { return named(etcdMemberKind(), name) }

// EvictionPatch returns an apply patch that clears the invocation label of an EtcdMember. With that label, k0s waits
// five minutes for a failed member to leave on its own.
func EvictionPatch(name string) *unstructured.Unstructured {
	member := EtcdMemberObject(name)
	member.SetLabels(map[string]string{invocationLabel: ""})
	return member
}

// ControlNodeObject returns an empty ControlNode with the given name.
func ControlNodeObject(name string) *unstructured.Unstructured { return named(controlNodeKind(), name) }

// LeaseObject returns an empty controller Lease with the given name.
func LeaseObject(name string) *coordinationv1.Lease {
	return &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: corev1.NamespaceNodeLease, Name: name}}
}

func named(kind schema.GroupVersionKind, name string) *unstructured.Unstructured {
	object := &unstructured.Unstructured{Object: map[string]any{}}
	object.SetGroupVersionKind(kind)
	object.SetName(name)
	return object
}
