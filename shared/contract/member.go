// SPDX-License-Identifier: Apache-2.0

package contract

import (
	"encoding/json"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
)

// ControllerAnnotation contains the record that the control plane provider keeps on a controller Machine.
const ControllerAnnotation = "k0smotron.io/controller"

// Values of [Member.Membership].
const (
	// MemberJoined means that the controller was observed as a voting member.
	MemberJoined = "joined"
	// MemberLeft means that the controller's EtcdMember later reported that it left.
	MemberLeft = "left"
)

// Member contains the fields of [ControllerAnnotation] that the bootstrap provider reads. The providers are upgraded
// separately, so these fields keep their meaning in every version of the record.
type Member struct {
	// Membership is empty until the controller has joined. If the EtcdMember is lost, it prevents the deletion of the
	// Machine as if it had never joined.
	Membership string `json:"membership,omitempty"`
	// PeerAddress is the IP address of the etcd member, if that differs from the Machine's first InternalIP.
	PeerAddress string `json:"peerAddress,omitempty"`
}

// MemberOf returns the recorded etcd member of a Machine, or the zero value.
func MemberOf(machine *clusterv1.Machine) Member {
	var member Member
	// The control plane provider reports a malformed record.
	_ = json.Unmarshal([]byte(machine.Annotations[ControllerAnnotation]), &member)
	return member
}
