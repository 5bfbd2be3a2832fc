// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
	"errors"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/workloadclient"
	"github.com/k0smotron/k0smotron/shared/autopilot"
)

// readAutopilot reads the Plan, and the other inputs of in-place updates if one is pending. With the strategy InPlace,
// the Plan is always read, because it can outlive its Machine and would then block the updates of workers.
func (r *Reconciler) readAutopilot(ctx context.Context, o *observation) error {
	o.checksums = r.readChecksums(ctx, o)
	ctx, cancel := context.WithTimeout(ctx, workloadclient.Timeout)
	defer cancel()
	plan, err := autopilot.ReadPlan(ctx, o.connection.Live)
	if err == nil && o.State.HasUpdates() {
		nodeNames := map[string]string{}
		for _, machine := range o.machines {
			if machine.Status.NodeRef.IsDefined() {
				nodeNames[machine.Name] = machine.Status.NodeRef.Name
			}
		}
		err = o.k0s.ReadForUpdate(ctx, o.connection.Live, nodeNames)
	}
	o.k0s.Autopilot.Plan, o.k0s.Autopilot.Observed = plan, err == nil
	return err
}

// readChecksums returns the checksum of the desired binary for each architecture that needs it.
func (r *Reconciler) readChecksums(ctx context.Context, o *observation) map[string]state.Checksum {
	checksums := map[string]state.Checksum{}
	for i := range o.State.Machines {
		m := &o.State.Machines[i]
		if !m.InPlace || m.Update.Installed || m.Update.Arch == "" {
			continue
		}
		sum, err := o.ControlPlane.Spec.K0sConfigSpec.BinaryChecksum(m.Update.Arch)
		if err == nil && sum == "" {
			sum, err = r.Checksums.Lookup(ctx, o.State.Updates.Release, m.Update.Arch)
		}
		if errors.Is(err, autopilot.ErrLookupPending) {
			o.requeueAfter(cacheDelay)
		}
		checksum := state.Checksum{SHA256: sum}
		if err != nil {
			checksum.Problem = err.Error()
		}
		checksums[m.Update.Arch] = checksum
	}
	return checksums
}

// executeUpdateStep performs one step of an in-place update.
func (r *Reconciler) executeUpdateStep(ctx context.Context, o *observation) error {
	bounded, cancel := context.WithTimeout(ctx, 2*workloadclient.Timeout)
	defer cancel()
	var err error
	switch m := o.State.Machine(o.Action.Machine); o.Action.Kind {
	case decide.StartUpdate:
		err = r.startUpdate(bounded, o, m)
	case decide.RemoveSignal:
		err = r.removeSignal(bounded, o, m)
	case decide.EndUpdate:
		err = r.endUpdate(bounded, o, m)
	case decide.RecordRelease:
		err = r.recordRelease(bounded, o, m)
	case decide.DeletePlan:
		err = r.workloadApplier(o).Delete(bounded, o.State.Updates.Plan.Object())
	default:
		err = r.recordUpdate(bounded, o, m)
	}
	if err == nil {
		r.emitAction(ctx, o)
	}
	return err
}

// recordUpdate stores the record of the action on the Machine.
func (r *Reconciler) recordUpdate(ctx context.Context, o *observation, m *state.Machine) error {
	return r.Applier.Edit(ctx, m.Object, func() {
		records.InPlace.Set(m.Object, o.Action.Update)
		m.Object.Spec.Version = cmp.Or(m.Update.IntermediateVersion, m.Object.Spec.Version)
		delete(m.Object.Annotations, controlplanev1.UnconfirmedBinaryAnnotation)
		if release := o.Action.UnconfirmedBinary; release != "" {
			m.Object.Annotations[controlplanev1.UnconfirmedBinaryAnnotation] = release
		}
		if started := o.Action.Update.Started; o.Action.Reason == decide.ReasonUpdated && !started.IsZero() {
			records.EditMachine(m.Object, func(c *records.Controller) { c.UpdatedAt = started })
		}
	})
}

// startUpdate validates the Plan first, so that a rejection remains visible in the status.
func (r *Reconciler) startUpdate(ctx context.Context, o *observation, m *state.Machine) error {
	plan, err := autopilot.NewPlan(o.Action.Update.ID, autopilot.Target{Role: autopilot.Controllers, Name: m.Name},
		autopilot.Binary{
			Version: o.Action.Update.Version, Arch: m.Update.Arch, SHA256: m.Update.Checksum.SHA256,
			URL: o.ControlPlane.Spec.K0sConfigSpec.BinaryURL(o.Action.Update.Version.Release(), m.Update.Arch),
		})
	if err != nil {
		return err
	}
	if err := r.workloadApplier(o).Validate(ctx, plan.DeepCopy()); err != nil {
		return err
	}
	if err := r.recordUpdate(ctx, o, m); err != nil {
		return err
	}
	return r.workloadApplier(o).Create(ctx, nil, plan)
}

// endUpdate writes the record last, so that the controller does not count toward quorum until its signal is removed.
func (r *Reconciler) endUpdate(ctx context.Context, o *observation, m *state.Machine) error {
	if err := r.removeSignal(ctx, o, m); err != nil {
		return err
	}
	return r.recordUpdate(ctx, o, m)
}

// removeSignal deletes the Plan and the signal of the action, and then uncordons the Node if requested.
func (r *Reconciler) removeSignal(ctx context.Context, o *observation, m *state.Machine) error {
	applier := r.workloadApplier(o)
	if plan := o.State.Updates.Plan; !plan.Foreign() && plan.ID == o.Action.Update.ID {
		if err := applier.Delete(ctx, plan.Object()); err != nil {
			return err
		}
	}
	controlNode, err := o.unchangedControlNode(ctx, m)
	if err != nil {
		return err
	}
	if err := autopilot.Clear(ctx, applier, controlNode, o.Action.Update.ID); err != nil {
		return err
	}
	if o.Action.Uncordon {
		node := &corev1.Node{}
		if _, err := lookup(ctx, o.connection.Live, client.ObjectKey{Name: m.Update.Node.Name}, node); err != nil {
			return err
		}
		if err := autopilot.Uncordon(ctx, applier, node); err != nil {
			return err
		}
	}
	return nil
}

// unchangedControlNode reads the ControlNode of m. It returns a conflict if autopilot has advanced since the decision.
func (o *observation) unchangedControlNode(ctx context.Context, m *state.Machine) (client.Object, error) {
	object := k0snode.ControlNodeObject(m.Name)
	if _, err := lookup(ctx, o.connection.Live, client.ObjectKey{Name: m.Name}, object); err != nil {
		return nil, err
	}
	if signal := autopilot.ParseSignal(object); signal.PlanID != m.Update.Signal.PlanID ||
		signal.Stage != m.Update.Signal.Stage {
		return nil, apierrors.NewConflict(schema.GroupResource{Resource: "controlnodes"}, m.Name,
			errors.New("the autopilot signal has changed"))
	}
	return object, nil
}

// recordRelease writes the desired release to the config, and then marks the Machine as up to date in one write.
func (r *Reconciler) recordRelease(ctx context.Context, o *observation, m *state.Machine) error {
	hash, err := desired.InputsHash(desired.ConfigSpec(o.ControlPlane))
	if err != nil {
		return err
	}
	config := byName(o.configs, m.Name)
	if err := r.Applier.PatchSpec(ctx, config, desired.ConfigWithRelease(o.Params, config)); err != nil {
		return err
	}
	return r.Applier.Edit(ctx, m.Object, func() { desired.SetRelease(o.Params, m.Object, hash) })
}
