// SPDX-License-Identifier: Apache-2.0

package controller

import (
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
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/report"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// syncMachines writes on each Machine what is known about its controller, and brings what may change in place to what the
// spec says today: on the Machine, its config and its infrastructure. What fails with one of them stops no other. It tells
// whether it has recorded which controllers were seen to vote, or to have left: their Machines follow in the next pass.
func (r *Reconciler) syncMachines(ctx context.Context, o *observation) (bool, error) {
	recorded, failed := false, make([]error, 0, len(o.machines))
	for i := range o.State.Machines {
		m := &o.State.Machines[i]
		if m.HalfMade() {
			continue
		}
		news, err := r.memberRecorded(ctx, o, m)
		if err == nil && !news {
			err = r.machineSynced(ctx, o, m)
		}
		if err != nil {
			failed = append(failed, fmt.Errorf("machine %s: %w", m.Name, err))
		}
		recorded = recorded || news
	}
	o.State.Obstacles = o.obstacles()
	if recorded {
		o.lookAfter(cacheDelay)
	}
	return recorded, errors.Join(failed...)
}

// memberRecorded records that a controller was seen voting, or to have left: its EtcdMember may be lost, and then it must
// not be taken for one that never joined. It tells whether that was news.
func (r *Reconciler) memberRecorded(ctx context.Context, o *observation, m *state.Machine) (bool, error) {
	var record string
	switch {
	case !o.State.Current:
	case m.Membership == state.Voting:
		record = contract.MemberJoined
	case m.Membership == state.Left:
		record = contract.MemberLeft
	}
	if record == "" || record == m.Object.Annotations[contract.WasMemberAnnotation] {
		return false, nil
	}
	return true, r.Applier.Annotate(ctx, m.Object, contract.WasMemberAnnotation, record)
}

// recordPeerAddress publishes the address of a voting member for joining controllers. The infrastructure provider may report an
// address on another network, or none.
func (r *Reconciler) recordPeerAddress(ctx context.Context, o *observation, m *state.Machine) error {
	if !o.State.Current || m.Membership != state.Voting || net.ParseIP(m.Address) == nil ||
		m.Address == contract.JoinAddress(m.Object) {
		return nil
	}
	return r.Applier.Annotate(ctx, m.Object, contract.PeerAddressAnnotation, m.Address)
}

// machineSynced leaves the objects behind a Machine to themselves while they go. A wish that an API server refuses is told,
// and no Machine is made with it.
func (r *Reconciler) machineSynced(ctx context.Context, o *observation, m *state.Machine) error {
	// Record the address first: the bootstrap provider uses it as soon as the conditions report a healthy member.
	if err := r.recordPeerAddress(ctx, o, m); err != nil {
		return err
	}
	told, before := report.MachineConditions(o.State, m), slices.Clone(m.Object.Status.Conditions)
	for _, condition := range told {
		o.followed = meta.SetStatusCondition(&before, condition) || o.followed
	}
	err := r.Applier.ApplyConditions(ctx, m.Object, told...)
	if err != nil || o.deleting() || o.inOrder {
		return err
	}
	err = r.updatedInPlace(ctx, o, m.Object)
	if apierrors.IsInvalid(err) || apierrors.IsBadRequest(err) || apierrors.IsForbidden(err) {
		o.refusals = []string{"what spec.machineTemplate asks for is refused: " + conditions.Stable(err.Error())}
		o.lookAfter(failureDelay)
		return nil
	}
	return err
}

func (r *Reconciler) updatedInPlace(ctx context.Context, o *observation, machine *clusterv1.Machine) error {
	if err := r.Applier.ApplyExisting(ctx, machine, desired.MachineInPlace(o.Facts, machine)); err != nil {
		return err
	}
	if config := byName(o.configs, machine.Name); config != nil && config.DeletionTimestamp.IsZero() {
		if err := r.labelled(ctx, o, config); err != nil {
			return err
		}
	}
	if infra := byName(o.infrastructure, machine.Name); infra != nil && infra.GetDeletionTimestamp().IsZero() {
		return r.labelled(ctx, o, infra)
	}
	return nil
}

// labelled gives an object behind a Machine the labels and annotations that the spec says today. It was made with ours, so
// while the user wishes for none, and has not before, there is nothing to do.
func (r *Reconciler) labelled(ctx context.Context, o *observation, live client.Object) error {
	wishes := o.ControlPlane.Spec.MachineTemplate.ObjectMeta
	if len(wishes.Labels)+len(wishes.Annotations) == 0 && !r.Metadata.HasApplied(live) {
		return nil
	}
	child := desired.Child{Kind: configKind(), Name: live.GetName()}
	if infrastructure, ok := live.(*unstructured.Unstructured); ok {
		child.Kind = infrastructure.GroupVersionKind()
	}
	if err := r.Metadata.ApplyExisting(ctx, live, desired.Metadata(o.Facts, child)); err != nil {
		return fmt.Errorf("labelling what belongs to Machine %s: %w", child.Name, err)
	}
	return nil
}

// recordName records a name that nobody has, and does no more: whatever happens next, it happens under this name.
func (r *Reconciler) recordName(ctx context.Context, o *observation) error {
	random, err := randomText(r.Random)
	if err != nil {
		return err
	}
	name := desired.MachineName(o.Facts, random)
	taken, err := lookup(ctx, r.Live, o.object(name), &clusterv1.Machine{})
	if err != nil {
		return err
	}
	if taken {
		return fmt.Errorf("the name %s, drawn for the next Machine, is taken: another one is drawn", name)
	}
	return r.Applier.Annotate(ctx, o.ControlPlane, contract.NextMachineAnnotation, name)
}

// alphabet is what names are drawn from: no vowels, so that no words come out.
const alphabet = "bcdfghjklmnpqrstvwxz2456789"

func randomText(random io.Reader) (string, error) {
	bytes := make([]byte, desired.RandomLength)
	if _, err := io.ReadFull(random, bytes); err != nil {
		return "", fmt.Errorf("drawing a name: %w", err)
	}
	for i := range bytes {
		bytes[i] = alphabet[int(bytes[i])%len(alphabet)]
	}
	return string(bytes), nil
}

// clearName forgets the recorded name once its Machine exists: nothing is removed or let go while a name could be used a
// second time.
func (r *Reconciler) clearName(ctx context.Context, o *observation) (bool, error) {
	recorded := o.ControlPlane.Annotations[contract.NextMachineAnnotation]
	if recorded == "" || byName(o.machines, recorded) == nil {
		return false, nil
	}
	return true, r.Applier.RemoveAnnotation(ctx, o.ControlPlane, contract.NextMachineAnnotation)
}

// create makes what is missing of a Machine: infrastructure, config, and last the Machine, which binds them. Until it is
// there neither of them does anything.
func (r *Reconciler) create(ctx context.Context, o *observation) error {
	hash, err := desired.InputsHash(desired.ConfigSpec(o.ControlPlane))
	if err != nil {
		return err
	}
	if err := r.infrastructureMade(ctx, o); err != nil {
		return err
	}
	if err := r.configMade(ctx, o); err != nil {
		return err
	}
	placement := desired.Placement{
		Name: o.Action.Machine, FailureDomain: o.Action.FailureDomain, Made: o.now, Replacements: o.Action.Replacements,
	}
	return r.Applier.Apply(ctx, nil, desired.Machine(o.Facts, placement, hash))
}

func (r *Reconciler) infrastructureMade(ctx context.Context, o *observation) error {
	name := o.Action.Machine
	if existing := byName(o.infrastructure, name); existing != nil {
		return r.labelled(ctx, o, existing)
	}
	machine, err := desired.InfraMachine(o.Facts, name, o.template)
	if err != nil {
		return err
	}
	err = r.Applier.Create(ctx, nil, machine)
	if errors.Is(err, apply.ErrExists) {
		err = r.isOursLive(ctx, o, machine)
	}
	if err != nil {
		return err
	}
	return r.labelled(ctx, o, machine)
}

// isOursLive tells an object of an earlier pass, which the cache does not hold yet, from somebody else's, and reads it.
func (r *Reconciler) isOursLive(ctx context.Context, o *observation, object *unstructured.Unstructured) error {
	kind, name := object.GetKind(), object.GetName()
	if err := r.Live.Get(ctx, client.ObjectKeyFromObject(object), object); err != nil {
		return fmt.Errorf("getting %s %s: %w", kind, name, err)
	}
	return o.checkOurs(kind, object)
}

// checkOurs refuses to use an object that bears the recorded name by chance.
func (o *observation) checkOurs(kind string, object client.Object) error {
	for key, value := range o.ownLabels() {
		if object.GetLabels()[key] != value {
			return fmt.Errorf("%s %s exists and does not belong to this control plane: remove it", kind, object.GetName())
		}
	}
	return nil
}

// configMade applies the config: an API server refuses fields that the installed bootstrap provider does not know, where
// it would drop them silently otherwise.
func (r *Reconciler) configMade(ctx context.Context, o *observation) error {
	name := o.Action.Machine
	config := &bootstrapv1.K0sControllerConfig{}
	exists, err := lookup(ctx, r.Live, o.object(name), config)
	switch {
	case err != nil:
	case exists:
		err = o.checkOurs("K0sControllerConfig", config)
	default:
		config, err = r.configApplied(ctx, o, name)
	}
	if err != nil {
		return err
	}
	return r.labelled(ctx, o, config)
}

func (r *Reconciler) configApplied(
	ctx context.Context, o *observation, name string,
) (*bootstrapv1.K0sControllerConfig, error) {
	config, err := desired.ControllerConfig(o.Facts, name, bootstrapv1.ControllerRole(o.Action.Role), o.configuration)
	if err != nil {
		return nil, err
	}
	err = r.Applier.Apply(ctx, nil, config)
	undeclared := err != nil && strings.Contains(err.Error(), "field not declared in schema")
	if undeclared || apierrors.IsInvalid(err) || apierrors.IsBadRequest(err) {
		o.Bootstrap = report.Problem{
			Reason: controlplanev1.InvalidConfigurationReason,
			Message: "the bootstrap provider refuses the config of a controller; if it is older than this provider, " +
				"upgrade it: " + conditions.Stable(err.Error()),
		}
	}
	return config, err
}

// remove takes away what there is of a name. The record of the name goes first: it could be used again otherwise.
func (r *Reconciler) remove(ctx context.Context, o *observation) error {
	name := o.Action.Machine
	if err := r.remedyRecorded(ctx, o); err != nil {
		return err
	}
	if o.ControlPlane.Annotations[contract.NextMachineAnnotation] == name {
		if err := r.Applier.RemoveAnnotation(ctx, o.ControlPlane, contract.NextMachineAnnotation); err != nil {
			return err
		}
	}
	if machine := byName(o.machines, name); machine != nil {
		return r.Applier.Delete(ctx, machine)
	}
	if config := byName(o.configs, name); config != nil {
		if err := r.Applier.Delete(ctx, config); err != nil {
			return err
		}
	}
	if infrastructure := byName(o.infrastructure, name); infrastructure != nil {
		return r.Applier.Delete(ctx, infrastructure)
	}
	return nil
}

// remedyRecorded records that a Machine is replaced because it does not work, so that retries are counted.
func (r *Reconciler) remedyRecorded(ctx context.Context, o *observation) error {
	if o.Action.Remedy.Machine == "" {
		return nil
	}
	record, err := o.Action.Remedy.Record()
	if err != nil {
		return err
	}
	return r.Applier.Annotate(ctx, o.ControlPlane, contract.LastRemediationAnnotation, record)
}
