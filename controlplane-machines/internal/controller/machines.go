// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/report"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// syncMachines updates the conditions and in-place fields of every Machine. A failure on one Machine does not affect
// the others. It returns true if it recorded a membership change; that Machine is then updated in the next reconcile.
func (r *Reconciler) syncMachines(ctx context.Context, o *observation) (bool, error) {
	recorded, failed := false, make([]error, 0, len(o.machines))
	for i := range o.State.Machines {
		m := &o.State.Machines[i]
		if m.IsPartial() {
			continue
		}
		changed, err := r.recordMembership(ctx, o, m)
		if err == nil && !changed {
			err = r.syncMachine(ctx, o, m)
		}
		if err != nil {
			failed = append(failed, fmt.Errorf("machine %s: %w", m.Name, err))
		}
		recorded = recorded || changed
	}
	o.State.Blockers = o.blockers()
	if recorded {
		o.requeueAfter(cacheDelay)
	}
	return recorded, errors.Join(failed...)
}

// recordMembership annotates a Machine when it becomes a voter or leaves etcd, so that a lost EtcdMember does not make
// it look as if it never joined. It returns true if the annotation changed.
func (r *Reconciler) recordMembership(ctx context.Context, o *observation, m *state.Machine) (bool, error) {
	var record string
	switch {
	case !o.State.Reachable:
	case m.Membership == state.Voting:
		record = contract.MemberJoined
	case m.Membership == state.Left:
		record = contract.MemberLeft
	}
	if record == "" || record == records.Machine.Get(m.Object).Membership {
		return false, nil
	}
	err := r.recordOnMachine(ctx, m.Object, func(c *records.Controller) { c.Membership = record })
	if err == nil && record == contract.MemberJoined {
		r.Events.Normal(ctx, o.ControlPlane, eventControllerJoined, "Machine "+m.Name+" joined the control plane",
			"machine", m.Name)
	}
	return true, err
}

// recordPeerAddress publishes the address of a voting member for joining controllers. The infrastructure provider may report an
// address on another network, or none.
func (r *Reconciler) recordPeerAddress(ctx context.Context, o *observation, m *state.Machine) error {
	if !o.State.Reachable || m.Membership != state.Voting || net.ParseIP(m.Address) == nil ||
		m.Address == contract.JoinAddress(m.Object) {
		return nil
	}
	return r.recordOnMachine(ctx, m.Object, func(c *records.Controller) { c.PeerAddress = m.Address })
}

// syncMachine updates the conditions and in-place fields of one Machine.
func (r *Reconciler) syncMachine(ctx context.Context, o *observation, m *state.Machine) error {
	// Record the address first: the bootstrap provider uses it as soon as the conditions report a healthy member.
	if err := r.recordPeerAddress(ctx, o, m); err != nil {
		return err
	}
	if err := r.recordContent(ctx, o, m); err != nil {
		return err
	}
	reported, before := report.MachineConditions(o.State, m), slices.Clone(m.Object.Status.Conditions)
	for _, condition := range reported {
		o.triggeredReconcile = meta.SetStatusCondition(&before, condition) || o.triggeredReconcile
	}
	// The template comes first, because writing the conditions makes m.Object stale.
	return cmp.Or(r.syncTemplate(ctx, o, m), r.Applier.ApplyConditions(ctx, m.Object, reported...))
}

// syncTemplate updates the in-place fields. If the API server rejects them, the error is reported and blocks new Machines.
func (r *Reconciler) syncTemplate(ctx context.Context, o *observation, m *state.Machine) error {
	if o.deleting() || o.maintenanceCurrent {
		return nil
	}
	err := r.applyMachineTemplate(ctx, o, m.Object)
	if isRejection(err) {
		o.rejections = []string{"spec.machineTemplate was rejected: " + conditions.Stable(err.Error())}
		o.requeueAfter(failureRetryInterval)
		return nil
	}
	return err
}

// isRejection reports whether validation or admission has rejected a write.
func isRejection(err error) bool {
	return apierrors.IsInvalid(err) || apierrors.IsBadRequest(err) || apierrors.IsForbidden(err)
}

func (r *Reconciler) applyMachineTemplate(ctx context.Context, o *observation, machine *clusterv1.Machine) error {
	if err := r.Applier.ApplyIfCurrent(ctx, machine, desired.MachineInPlace(o.Params, machine)); err != nil {
		return err
	}
	if config := byName(o.configs, machine.Name); config != nil && config.DeletionTimestamp.IsZero() {
		if err := r.applyMetadata(ctx, o, config); err != nil {
			return err
		}
	}
	if infra := byName(o.infrastructure, machine.Name); infra != nil && infra.GetDeletionTimestamp().IsZero() {
		return r.applyMetadata(ctx, o, infra)
	}
	return nil
}

// applyMetadata applies spec.machineTemplate.metadata to a config or infrastructure machine. It skips the write if no
// metadata is or was specified, unless the object has the label of a predecessor.
func (r *Reconciler) applyMetadata(ctx context.Context, o *observation, live client.Object) error {
	metadata := o.ControlPlane.Spec.MachineTemplate.ObjectMeta
	if len(metadata.Labels)+len(metadata.Annotations) == 0 && !r.Metadata.HasApplied(live) &&
		live.GetLabels()[clusterv1.MachineControlPlaneNameLabel] == contract.MachineNameValue(o.ControlPlane.Name) {
		return nil
	}
	child := desired.Child{Kind: configKind(), Name: live.GetName()}
	if infrastructure, ok := live.(*unstructured.Unstructured); ok {
		child.Kind = infrastructure.GroupVersionKind()
	}
	if err := r.Metadata.ApplyExisting(ctx, live, desired.Metadata(o.Params, child)); err != nil {
		return fmt.Errorf("applying metadata to the objects of Machine %s: %w", child.Name, err)
	}
	return nil
}

// reserveName generates an unused name for the next Machine and records it on the control plane.
func (r *Reconciler) reserveName(ctx context.Context, o *observation) error {
	random, err := randomSuffix(r.Random)
	if err != nil {
		return err
	}
	name := desired.MachineName(o.Params, random)
	taken, err := lookup(ctx, r.Live, o.objectKey(name), &clusterv1.Machine{})
	if err != nil {
		return err
	}
	if taken {
		return fmt.Errorf("generated Machine name %s is already in use; retrying with another name", name)
	}
	return r.recordNextMachine(ctx, o, name)
}

// alphabet contains the characters of the random suffix. It has no vowels, to avoid forming words.
const alphabet = "bcdfghjklmnpqrstvwxz2456789"

func randomSuffix(random io.Reader) (string, error) {
	bytes := make([]byte, desired.RandomLength)
	if _, err := io.ReadFull(random, bytes); err != nil {
		return "", fmt.Errorf("generating a Machine name: %w", err)
	}
	for i := range bytes {
		bytes[i] = alphabet[int(bytes[i])%len(alphabet)]
	}
	return string(bytes), nil
}

// clearReservedName removes the reservation once its Machine exists. It runs before any deletion, so that a name is
// never reused.
func (r *Reconciler) clearReservedName(ctx context.Context, o *observation) (bool, error) {
	recorded := records.ControlPlane.Get(o.ControlPlane).NextMachine
	if recorded == "" || byName(o.machines, recorded) == nil {
		return false, nil
	}
	return true, r.recordNextMachine(ctx, o, "")
}

// createMachine creates the infrastructure machine and the config if they are missing, and then the Machine. Providers
// ignore the first two until the Machine exists.
func (r *Reconciler) createMachine(ctx context.Context, o *observation) error {
	hash, err := desired.InputsHash(desired.ConfigSpec(o.ControlPlane))
	if err != nil {
		return err
	}
	taken, err := lookup(ctx, r.Live, o.objectKey(o.Action.Machine), &clusterv1.Machine{})
	if err != nil {
		return err
	}
	if taken { // Another Machine has taken the name since it was reserved.
		return r.reserveName(ctx, o)
	}
	if err := r.ensureInfraMachine(ctx, o); err != nil {
		return err
	}
	if err := r.ensureConfig(ctx, o); err != nil {
		return err
	}
	options := desired.MachineOptions{
		Name: o.Action.Machine, FailureDomain: o.Action.FailureDomain, CreatedAt: o.now, Replacements: o.Action.Replacements,
	}
	return r.emitOnChange(r.Applier, o).Apply(ctx, nil, desired.Machine(o.Params, options, hash))
}

func (r *Reconciler) ensureInfraMachine(ctx context.Context, o *observation) error {
	name := o.Action.Machine
	if existing := byName(o.infrastructure, name); existing != nil {
		return r.applyMetadata(ctx, o, existing)
	}
	machine, err := desired.InfraMachine(o.Params, name, o.template)
	if err != nil {
		return err
	}
	err = r.Applier.Create(ctx, nil, machine)
	if errors.Is(err, apply.ErrExists) {
		err = r.getOwnedLive(ctx, o, machine)
	}
	if err != nil {
		return err
	}
	return r.applyMetadata(ctx, o, machine)
}

// getOwnedLive reads an object that is not cached yet, and verifies that it belongs to the control plane.
func (r *Reconciler) getOwnedLive(ctx context.Context, o *observation, object *unstructured.Unstructured) error {
	kind, name := object.GetKind(), object.GetName()
	if err := r.Live.Get(ctx, client.ObjectKeyFromObject(object), object); err != nil {
		return fmt.Errorf("getting %s %s: %w", kind, name, err)
	}
	return o.checkOwned(kind, object)
}

// checkOwned returns an error for an unrelated object that happens to have the reserved name.
func (o *observation) checkOwned(kind string, object client.Object) error {
	for key, value := range o.ownLabels() {
		if object.GetLabels()[key] != value {
			return fmt.Errorf("%s %s exists and does not belong to this control plane: remove it", kind, object.GetName())
		}
	}
	return nil
}

// ensureConfig creates the config if it is missing. It uses server-side apply, which rejects fields that the installed
// bootstrap provider does not know instead of dropping them.
func (r *Reconciler) ensureConfig(ctx context.Context, o *observation) error {
	name := o.Action.Machine
	config := &bootstrapv1.K0sControllerConfig{}
	exists, err := lookup(ctx, r.Live, o.objectKey(name), config)
	switch {
	case err != nil:
	case exists:
		err = o.checkOwned("K0sControllerConfig", config)
	default:
		config, err = r.applyConfig(ctx, o, name)
	}
	if err != nil {
		return err
	}
	return r.applyMetadata(ctx, o, config)
}

func (r *Reconciler) applyConfig(
	ctx context.Context, o *observation, name string,
) (*bootstrapv1.K0sControllerConfig, error) {
	config, err := desired.ControllerConfig(o.Params, name, bootstrapv1.ControllerRole(o.Action.Role), o.configuration)
	if err != nil {
		return nil, err
	}
	err = r.Applier.Apply(ctx, nil, config)
	undeclared := err != nil && strings.Contains(err.Error(), "field not declared in schema")
	if undeclared || apierrors.IsInvalid(err) || apierrors.IsBadRequest(err) {
		o.Bootstrap = report.Problem{
			Reason: controlplanev1.InvalidConfigurationReason,
			Message: "The bootstrap provider rejected the K0sControllerConfig; upgrade it if it is older than " +
				"this provider: " + conditions.Stable(err.Error()),
		}
	}
	return config, err
}

// deleteMachine deletes a Machine, or the objects of a partially created one. It clears the name reservation first, so
// that the name is not reused.
func (r *Reconciler) deleteMachine(ctx context.Context, o *observation) error {
	name := o.Action.Machine
	if err := r.recordRemediation(ctx, o); err != nil {
		return err
	}
	if records.ControlPlane.Get(o.ControlPlane).NextMachine == name {
		if err := r.recordNextMachine(ctx, o, ""); err != nil {
			return err
		}
	}
	applier := r.emitOnChange(r.Applier, o)
	if machine := byName(o.machines, name); machine != nil {
		return applier.Delete(ctx, machine)
	}
	if config := byName(o.configs, name); config != nil {
		if err := applier.Delete(ctx, config); err != nil {
			return err
		}
	}
	if infrastructure := byName(o.infrastructure, name); infrastructure != nil {
		return applier.Delete(ctx, infrastructure)
	}
	return nil
}
