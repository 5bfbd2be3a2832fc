// SPDX-License-Identifier: Apache-2.0

// Package backup describes the backups of a control plane on Machines for the shared backup controller, and builds their
// Jobs. It performs no I/O.
//
// The Jobs run in the management cluster and reach etcd through the API server of the workload cluster; see package pod.
package backup

import (
	"cmp"
	"slices"
	"strings"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/restore"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/runs"
	"github.com/k0smotron/k0smotron/shared/identity"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

// Kind is the kind of backup requests.
const Kind = "K0sBackup"

// Source contains the objects from which the backups of a cluster are planned.
type Source struct {
	desired.Params

	Now time.Time
	// Machines are the control plane Machines, oldest first.
	Machines []*clusterv1.Machine
	Paused   bool
	// Image is the provider image.
	Image string
	// Catalog and CatalogErr are the results of [catalog.Read].
	Catalog    catalog.Catalog
	CatalogErr error
	// Restore is the restore in progress, or the zero value.
	Restore restore.Operation
}

// ForRuns describes the control plane for [runs.Decide].
func (s *Source) ForRuns() *runs.ControlPlane {
	spec := &s.ControlPlane.Spec
	inputs, _ := k0sconfig.Hash("1", spec.Jobs) // API types can always be encoded.
	return &runs.ControlPlane{
		Object: s.ControlPlane, Settings: spec.Backup, Dir: s.Dir(), Blocker: s.blocker(),
		Idle: !s.identity().Initialized(), Inputs: inputs, Revision: strings.Join(s.nodes(), ","),
		Minor: s.minor(), Required: cmp.Or(s.Restore.RequiredBackup(), state.Upgrade(s.Params, s.Machines).Requirement()),
		Interrupts: s.Restore.Replacing(), Pinned: s.Restore.Pinned(),
		Job: func(run catalog.Run) (*batchv1.Job, error) {
			if run.Backup == "" {
				return s.checkJob(run), nil
			}
			return s.backupJob(run), nil
		},
	}
}

// Summary evaluates status.backup and the BackedUp condition.
func (s *Source) Summary() *runs.Summary {
	return &runs.Summary{
		Report:   catalog.Report{Catalog: s.Catalog, Now: s.Now, Kind: Kind, Blocker: s.blocker(), Paused: s.Paused},
		Settings: s.ControlPlane.Spec.Backup, CatalogErr: s.CatalogErr,
	}
}

// Dir returns the cluster's directory in the bucket.
func (s *Source) Dir() string { return runs.Dir(client.ObjectKeyFromObject(s.Cluster), s.identity()) }

func (s *Source) identity() identity.Record { return state.Identity(s.ControlPlane, s.Cluster) }

// blocker explains why the control plane cannot be backed up now, or returns "". A rollout, an invalid spec or an
// unhealthy member is no reason to wait.
func (s *Source) blocker() string {
	switch {
	case s.ControlPlane.Spec.Backup.Name() == "":
		return "the control plane has no spec.backup"
	case s.Paused:
		return "reconciliation is paused"
	case !s.identity().Initialized():
		return "the control plane is not initialized"
	case s.Restore.Replacing():
		return "a restore is replacing the controllers"
	case len(s.nodes()) == 0:
		return "no control plane Machine has a Node"
	}
	return ""
}

// nodes returns the Nodes of the controllers in the order in which a backup tries them: those that a rollout removes
// next come last. A deleted Machine is included, because it may be the only member.
func (s *Source) nodes() []string {
	var remaining, deleted []string
	for _, machine := range slices.Backward(s.Machines) {
		switch node := machine.Status.NodeRef.Name; {
		case node == "":
		case machine.DeletionTimestamp.IsZero():
			remaining = append(remaining, node)
		default:
			deleted = append(deleted, node)
		}
	}
	return append(remaining, deleted...)
}

// minor returns the lowest Kubernetes minor version of the controllers, or 0.
func (s *Source) minor() (lowest int) {
	for _, machine := range s.Machines {
		if version, err := k0sversion.Parse(machine.Spec.Version); err == nil && (lowest == 0 || version.Minor() < lowest) {
			lowest = version.Minor()
		}
	}
	return lowest
}

// stable reports whether no member is being added, removed or updated, so that one may be blocked for defragmentation.
func (s *Source) stable() bool {
	return !s.Restore.Active() && len(s.Machines) == int(s.ControlPlane.DesiredReplicas()) &&
		!slices.ContainsFunc(s.Machines, func(m *clusterv1.Machine) bool {
			return !m.DeletionTimestamp.IsZero() || m.Status.NodeRef.Name == "" || m.Annotations[records.InPlace.Key] != ""
		})
}

// StableNodes returns the Nodes of all controllers if their members may be defragmented, and otherwise nil.
func (s *Source) StableNodes() []string {
	if !s.stable() {
		return nil
	}
	return s.nodes()
}
