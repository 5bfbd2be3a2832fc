// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"fmt"

	"github.com/k0smotron/k0smotron/shared/pki"
)

// Event reasons, in addition to the defaults <Kind>Created, <Kind>Updated and <Kind>Deleted.
const (
	Initialized               = "Initialized"
	InfrastructureProvisioned = "InfrastructureProvisioned"
	InfrastructureRefSet      = "InfrastructureRefSet"
	ShardChanged              = "ShardChanged"
	ClusterConfigApplied      = "ClusterConfigApplied"
	CertificateRenewed        = "CertificateRenewed"
	RolloutStarted            = "RolloutStarted"
	RolloutCompleted          = "RolloutCompleted"
	Scaled                    = "Scaled"
	ChildrenOrphaned          = "ChildrenOrphaned"
	HostAdopted               = "HostAdopted"

	EtcdMemberAdded           = "EtcdMemberAdded"
	EtcdMemberPromoted        = "EtcdMemberPromoted"
	EtcdChangeUnconfirmed     = "EtcdChangeUnconfirmed"
	EtcdMemberRemoved         = "EtcdMemberRemoved"
	EtcdMemberRestarted       = "EtcdMemberRestarted"
	EtcdLeadershipTransferred = "EtcdLeadershipTransferred"
	EtcdMemberStopped         = "EtcdMemberStopped"
	EtcdNewClusterForced      = "EtcdNewClusterForced"
	EtcdMemberAbandoned       = "EtcdMemberAbandoned"
	EtcdMemberResumed         = "EtcdMemberResumed"
	VolumeExpansionRequested  = "VolumeExpansionRequested"
	VolumeReleased            = "VolumeReleased"

	RestoreAccepted  = "RestoreAccepted"
	SnapshotRestored = "SnapshotRestored"
	RestoreSkipped   = "RestoreSkipped"
	RestoreFailed    = "RestoreFailed"
	NodesMismatched  = "NodesMismatched"
	ReadyToMove      = "ReadyToMove"
)

// Event describes how a step is reported in Kubernetes Events and in the log. With a Reason, the step emits one Event
// if it succeeds and changes anything. Without a Reason, it emits a default Event for each object that it creates,
// applies or deletes, with Message as the cause.
type Event struct {
	Reason, Message string
	Warning         bool
}

// Because returns the default Events with a cause.
func Because(cause string) Event { return Event{Message: cause} }

// Eventf returns a Normal Event with a formatted message.
func Eventf(reason, format string, args ...any) Event {
	return Event{Reason: reason, Message: fmt.Sprintf(format, args...)}
}

// RenewalEvent returns the Event for applying a Secret that contains a certificate.
func RenewalEvent(secret string, renewal pki.Renewal) Event {
	if !renewal.Due() || renewal.Reason == pki.RenewalMissing {
		return Event{}
	}
	return Eventf(CertificateRenewed, "Renewed the certificate in Secret %s: %s", secret, renewal.Message)
}
