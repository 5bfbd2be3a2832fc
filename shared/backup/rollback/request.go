// SPDX-License-Identifier: Apache-2.0

// Package rollback contains the rules that both control plane providers apply when a restore replaces working data:
// the confirmation, the dry run, versions, the backup before an upgrade, and the comparison of Machines and Nodes.
package rollback

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

// Request is a restore object and the state of its cluster.
type Request struct {
	// Snapshot, Version and Confirmation are fields of the object's spec. The last two may be empty.
	Snapshot, Version, Confirmation string
	// Cluster is the UID of the Cluster, which changes in a move and in a restore of the management cluster.
	Cluster types.UID
	// Source is the UID of the oldest volume or Machine with the current data. A restore replaces that object, so its
	// confirmation remains invalid even if all records are lost.
	Source types.UID
	// Used is the number of confirmations that the cluster has used.
	Used int64
	// Running is the lowest Kubernetes minor version that serves the data.
	Running int
	// Workers are only needed to return to an earlier version.
	Workers Inventory
}

// ExpectedConfirmation returns the only value of spec.confirmation that is valid now. It is not a secret.
func (r Request) ExpectedConfirmation() string {
	sum := sha256.Sum256(fmt.Appendln(nil, r.Snapshot, r.Version, r.Cluster, r.Source, r.Used))
	return fmt.Sprintf("discard-%.6x", sum)
}

// CheckConfirmation returns an error unless the request is confirmed.
func (r Request) CheckConfirmation() error {
	if r.Confirmation == r.ExpectedConfirmation() {
		return nil
	}
	return fmt.Errorf("spec.confirmation %q was already used, or belongs to another request or an earlier state of the "+
		"cluster; kubectl create --dry-run=server prints the current value", r.Confirmation)
}

// Minor returns the Kubernetes minor version that must start on the restored data.
func (r Request) Minor() int {
	version, _ := k0sversion.Parse(r.Version) // CheckVersion reports the error.
	return cmp.Or(version.Minor(), r.Running)
}

// CheckVersion returns an error if [Request.Minor] cannot serve the snapshot or the workers.
func (r Request) CheckVersion() error {
	if r.Version != "" {
		version, err := k0sversion.Parse(r.Version)
		if err = cmp.Or(err, k0sversion.CheckSupported(version)); err != nil {
			return fmt.Errorf("spec.version: %w", err)
		}
	}
	switch taken, next := snapshots.LabelOf(r.Snapshot).Minor, r.Minor(); {
	case taken == 0 && next != r.Running:
		return errors.New("the name of the snapshot contains no Kubernetes version; remove spec.version from the restore")
	case taken == 0:
	case next != taken && (next != r.Running || next != taken+1):
		return fmt.Errorf("the snapshot is from Kubernetes v1.%d and cannot be restored with v1.%d; set spec.version of "+
			"the restore to a v1.%[1]d release", taken, next)
	case next < r.Running:
		return r.Workers.CheckDowngrade(next)
	}
	return nil
}

// Warnings returns the result of a dry run. effects are the provider's own sentences, such as what it restarts.
func (r Request) Warnings(now time.Time, effects ...string) []string {
	if err := r.CheckVersion(); err != nil {
		return []string{"This request would be skipped: " + err.Error()}
	}
	taken, since := snapshots.Time(r.Snapshot), "the snapshot was taken"
	if !taken.IsZero() {
		since = fmt.Sprintf("%s (%s ago)", taken.Format(time.RFC3339), now.Sub(taken).Round(time.Second))
	}
	warnings := append([]string{"Discards every change to the cluster's Kubernetes objects since " + since +
		", and revokes all join tokens. Pods created since then are stopped. The content of volumes is not restored"},
		effects...)
	if late := r.Workers.createdAfter(taken); len(late) > 0 && !taken.IsZero() {
		warnings = append(warnings, "These Machines are newer than the snapshot and lose their Nodes: "+summarize(late))
	}
	switch minor := snapshots.LabelOf(r.Snapshot).Minor; {
	case r.Minor() != r.Running:
		warnings = append(warnings, "Waits until you set spec.version of the control plane to "+r.Version)
	case minor != 0 && minor != r.Running:
		warnings = append(warnings, fmt.Sprintf("The cluster remains on v1.%d. To return to v1.%d, set spec.version of "+
			"the restore", r.Running, minor))
	}
	if r.CheckConfirmation() != nil {
		warnings = append(warnings, "To confirm, set spec.confirmation to "+r.ExpectedConfirmation())
	}
	return warnings
}
