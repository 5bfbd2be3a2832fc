// SPDX-License-Identifier: Apache-2.0

// Package stored defines the records that the provider keeps about the workloads of a hosted control plane.
//
// Each record has one kind of writer. [Rollout] and [Inputs] are part of the desired objects, and are written with
// server-side apply. [Membership] and [Volume] are patched with optimistic locking and must never be part of an applied
// object, because an apply that is based on a stale cache would revert them.
package stored

import (
	"encoding/json"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/k0smotron/k0smotron/shared/record"
)

// The formats of the records. state.State.CheckRecords checks them before any decision.
var (
	Rollout    = record.Format[RolloutRecord]{Key: "k0smotron.io/rollout", Version: 1}
	Inputs     = record.Format[InputsRecord]{Key: "k0smotron.io/inputs", Version: 1}
	Membership = record.Format[MembershipRecord]{Key: "k0smotron.io/membership", Version: 1}
	Volume     = record.Format[VolumeRecord]{Key: "k0smotron.io/volume", Version: 1}
	MovedData  = record.Format[MovedDataRecord]{Key: "k0smotron.io/moved-data", Version: 1}
	Revision   = record.Format[RevisionRecord]{Key: "revision.json", Version: 1}
	EtcdSize   = record.Format[EtcdSizeRecord]{Key: "etcd-size.json", Version: 1}
)

// RolloutRecord describes the pod template of a Deployment or StatefulSet. k0s uses only InputsHash.
type RolloutRecord struct {
	// InputsHash covers the inputs of the template. While it is unchanged, a provider upgrade restarts no pod.
	InputsHash string `json:"inputsHash,omitempty"`
	// ServedImage is the etcd image that ran before a pending image change.
	ServedImage string `json:"servedImage,omitempty"`
	// KnownGood is the hash of the last Template with which the etcd member was ready.
	KnownGood string `json:"knownGood,omitempty"`
	// InitialCluster is etcd's member list at the time when the member joined.
	InitialCluster string `json:"initialCluster,omitempty"`
	// Forced marks an etcd canary that was created for spec.rollout.after, or a member that still awaits that rollout.
	Forced bool `json:"forced,omitempty"`
	// Template is the rendered etcd pod template, without server defaults and the settings of individual members.
	Template json.RawMessage `json:"template,omitempty"`
}

// InputsRecord contains the inputs of a Secret, Job or pod that cannot be derived from its content.
type InputsRecord struct {
	// SettingsHash on a revision Secret is the hash of its inputs without credentials. The Job of a restore or a move is
	// recreated when its SettingsHash changes.
	SettingsHash string `json:"settingsHash,omitempty"`
	// Secret on the copy of a mounted Secret is the name of the original.
	Secret string `json:"secret,omitempty"`
	// KubeconfigGeneration on a k0s pod is the generation of the kubeconfigs that the pod accepts.
	KubeconfigGeneration string `json:"kubeconfigGeneration,omitempty"`
	// Replicated on a k0s pod is true if the control plane has ever had several replicas.
	Replicated bool `json:"replicated,omitempty"`
	// CAExpiry on an etcd pod restarts the pod when the etcd CA certificate is renewed.
	CAExpiry string `json:"caExpiry,omitempty"`
}

// MembershipRecord on an etcd StatefulSet is the intent of a membership change or a quorum recovery.
type MembershipRecord struct {
	Start StartMode `json:"start,omitempty"`
	// Leaving permits deleting the member's objects after it has left etcd.
	Leaving bool `json:"leaving,omitempty"`
}

// StartMode controls how an etcd member starts during and after a quorum recovery. It is empty otherwise.
type StartMode string

const (
	// Stopped stops a member for a recovery from another member.
	Stopped StartMode = "Stopped"
	// Abandoned keeps a member stopped after that recovery.
	Abandoned StartMode = "Abandoned"
	// ForceNewCluster starts a member as the only member of its cluster.
	ForceNewCluster StartMode = "ForceNewCluster"
)

// VolumeRecord on an etcd PVC describes its data; see state.Volume.
type VolumeRecord struct {
	State    string `json:"state"`
	Snapshot string `json:"snapshot,omitempty"`
}

// RevisionRecord is the part of a revision Secret that is not a file; see desired.Revision.
type RevisionRecord struct {
	Issued   metav1.Time     `json:"issued"`
	Template json.RawMessage `json:"template"`
}

// EtcdSizeRecord in the identity Secret is the number of etcd members before a hibernation.
type EtcdSizeRecord struct {
	Members int `json:"members"`
	// Replicas is the value of spec.replicas to which Members applies.
	Replicas int32 `json:"replicas"`
}

// MovedDataRecord is set on a control plane that is ready for clusterctl move, and removed once the target has restored it.
type MovedDataRecord struct {
	// Snapshot is the final snapshot. Source is the control plane that took it.
	Snapshot string    `json:"snapshot"`
	Source   types.UID `json:"source"`
}
