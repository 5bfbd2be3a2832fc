// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/report"
	"github.com/k0smotron/k0smotron/shared/record"
)

// checkRecords stops the management of a control plane whose records are unreadable, as after a provider downgrade.
func (o *observation) checkRecords() {
	err := cmp.Or(records.Check(o.ControlPlane, o.machines), o.restoresErr)
	if recovery := o.ownership.Recovery; err == nil && recovery != nil {
		err = record.IgnoreMalformed(records.ControlPlane.Check(recovery))
	}
	if err != nil && (o.mode == decide.Manage || o.mode == decide.Inherit) {
		o.mode, o.Ownership = decide.Standby, report.Problem{Reason: record.UnreadableReason, Message: err.Error()}
	}
}

// recordOnMachine changes the record of a Machine. It returns a conflict if machine is stale.
func (r *Reconciler) recordOnMachine(
	ctx context.Context, machine *clusterv1.Machine, change func(*records.Controller),
) error {
	return r.Applier.Edit(ctx, machine, func() { records.EditMachine(machine, change) })
}

func (r *Reconciler) recordNextMachine(ctx context.Context, o *observation, name string) error {
	return r.Applier.Edit(ctx, o.ControlPlane, func() { records.SetNextMachine(o.ControlPlane, name) })
}

// recordRemediation stores the remediation on the control plane, so that retries can be counted.
func (r *Reconciler) recordRemediation(ctx context.Context, o *observation) error {
	if o.Action.Remediation.Machine == "" {
		return nil
	}
	return r.Applier.Edit(ctx, o.ControlPlane, func() { records.SetRemediation(o.ControlPlane, o.Action.Remediation) })
}
