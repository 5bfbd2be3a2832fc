// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"strings"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/docs"
	"github.com/k0smotron/k0smotron/shared/identity"
	"github.com/k0smotron/k0smotron/shared/record"
)

// Mode is the extent to which a control plane may act on its cluster.
type Mode string

const (
	// Manage reconciles the Machines. If the control plane is being deleted, so are they.
	Manage Mode = "Manage"
	// Inherit copies the identity of the cluster from the recovery Secret to the control plane.
	Inherit Mode = "Inherit"
	// Standby changes nothing.
	Standby Mode = "Standby"
	// Finalize completes the deletion of the control plane and leaves all other objects in place.
	Finalize Mode = "Finalize"
	// Quarantine keeps other controllers from acting on the original through a copy of its objects.
	Quarantine Mode = "Quarantine"
)

// Authority is the mode of a control plane. Reason and Message explain Standby and Quarantine.
type Authority struct {
	Mode            Mode
	Reason, Message string
}

// Authorize selects the mode of a reconcile, before any other decision. The Machines belong to the Cluster: only the
// control plane that the Cluster references manages them, and they are deleted only with the Cluster.
func Authorize(o state.Ownership) Authority {
	// A copy is quarantined even if some of its other records are unreadable.
	if err := o.CheckIdentity(); err != nil && identity.Stored(o.Recovery).Classify(o.Cluster) != identity.Copied {
		return Authority{Standby, record.UnreadableReason, err.Error()}
	}
	if original, _ := o.CopyOf(); original != "" {
		return authorizeCopy(o)
	}
	_, foreign := o.Partition()
	switch {
	case !o.ControlPlane.DeletionTimestamp.IsZero():
		return authorizeDeletion(o)
	case state.OwnerName(o.ControlPlane) == "":
		return Authority{
			Standby, contract.WaitingForCluster,
			"Waiting for a Cluster to own this object; refer to it from spec.controlPlaneRef of the Cluster",
		}
	case !o.ClusterExists():
		return Authority{Standby, contract.WaitingForCluster, "Waiting for Cluster " + o.Cluster.Name + " to exist"}
	case !o.ControlPlane.IsReferencedBy(o.Cluster):
		return Authority{
			Standby, controlplanev1.NotReferencedReason,
			"spec.controlPlaneRef of Cluster " + o.Cluster.Name + " does not reference this K0sControlPlane",
		}
	case len(foreign) > 0:
		return Authority{
			Standby, controlplanev1.WaitingReason,
			"The Cluster has control plane Machines that this K0sControlPlane does not own and cannot adopt: " +
				strings.Join(foreign, ", ") + ". If spec.controlPlaneRef was changed, revert it",
		}
	case o.LacksRecords():
		return Authority{Mode: Inherit}
	default:
		return Authority{Mode: Manage}
	}
}

// authorizeDeletion keeps a control plane until a successor has adopted its Machines. Otherwise no controller would
// remove their hooks when the Cluster is deleted.
func authorizeDeletion(o state.Ownership) Authority {
	own, _ := o.Partition()
	switch {
	case !o.ClusterExists() && state.OwnerName(o.ControlPlane) == "": // The Cluster may not be restored yet.
		return Authority{Mode: Finalize}
	case !o.ClusterExists() || !o.Cluster.DeletionTimestamp.IsZero():
		return Authority{Mode: Manage}
	case len(own) == 0:
		return Authority{Mode: Finalize}
	default:
		return Authority{
			Standby, controlplanev1.DeletionBlockedReason,
			"This K0sControlPlane was deleted, but Cluster " + o.Cluster.Name + " was not. The Machines keep running " +
				"unmanaged until another K0sControlPlane adopts them; see " + docs.MachinesDeletion,
		}
	}
}

func authorizeCopy(o state.Ownership) Authority {
	original, children := o.CopyOf()
	message := "This control plane is a copy of " + original + " and is not reconciled. "
	switch {
	case !o.ControlPlane.DeletionTimestamp.IsZero() && (!children || !o.ClusterExists()):
		return Authority{Mode: Finalize}
	case children:
		return Authority{Quarantine, controlplanev1.CopiedReason, message + "Its Cluster is kept paused, because " +
			"deleting the copied objects could destroy the original's servers. To remove the copy, see " + docs.MachinesCopied}
	default:
		return Authority{Standby, controlplanev1.CopiedReason, message + "To create a new cluster from an exported " +
			"manifest, remove its endpoint and k0smotron.io annotations before you apply it; see " + docs.MachinesCopied}
	}
}
