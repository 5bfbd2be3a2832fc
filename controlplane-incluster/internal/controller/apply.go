// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcdclient"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/prober"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/clusterconfig"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/identity"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// errReconcileAgain means that the plan succeeded but made the snapshot too outdated to compute the status from it.
var errReconcileAgain = errors.New("the control plane must be reconciled again")

// executor executes one plan.
type executor struct {
	*Reconciler

	state  *state.State
	plan   *plan.Plan
	kinds  []childKind
	writer *apply.Applier
	// controlPlane is the writable copy of the control plane.
	controlPlane *controlplanev1.K0smotronControlPlane
	// copies maps objects in the snapshot to writable copies, which carry the resourceVersion from one write to the next.
	copies         map[client.Object]client.Object
	reconcileAgain bool

	// step and action are being executed, and changed reports whether the step has had an effect.
	step    plan.Step
	action  plan.Action
	changed bool
}

// apply executes the steps of p in order and records their failures in p. A failure skips the remaining steps of the
// same condition, but not those of other conditions.
func (r *Reconciler) apply(
	ctx context.Context,
	controlPlane *controlplanev1.K0smotronControlPlane,
	s *state.State,
	p *plan.Plan,
) error {
	e := &executor{
		Reconciler: r, state: s, plan: p, kinds: childKinds(), controlPlane: controlPlane,
		copies: map[client.Object]client.Object{s.ControlPlane: controlPlane},
	}
	e.writer = r.Applier.WithLive(r.Live).WithObserver(e.onChange)
	skipped := sets.KeySet(p.Failed)
	for _, step := range p.Steps {
		if skipped.Has(step.Condition) {
			continue
		}
		switch err := e.executeStep(ctx, step); {
		case err == nil:
		case step.Condition == plan.Required || errors.Is(err, apply.ErrExists):
			p.Failed[plan.Required] = err
			return err
		case step.Independent:
			p.Failed[step.Condition] = err
		default:
			p.Failed[step.Condition] = err
			skipped.Insert(step.Condition)
		}
	}
	if len(p.Failed) == 0 && e.reconcileAgain {
		return errReconcileAgain
	}
	return errors.Join(slices.Collect(maps.Values(p.Failed))...)
}

func (e *executor) executeStep(ctx context.Context, step plan.Step) error {
	e.step, e.changed = step, false
	for _, e.action = range step.Actions {
		if err := e.executeAction(ctx); err != nil {
			return err
		}
	}
	switch {
	case !e.changed || step.Event.Reason == "":
	case step.Event.Warning:
		e.Events.Warning(ctx, e.controlPlane, step.Event.Reason, step.Event.Message)
	default:
		e.Events.Normal(ctx, e.controlPlane, step.Event.Reason, step.Event.Message)
	}
	return nil
}

// onChange is called for each object that is created, applied or deleted. It emits the default Events.
func (e *executor) onChange(ctx context.Context, change apply.Change) {
	e.changed = true
	action, _ := e.action.(plan.Apply)
	generation := change.Object.GetGeneration()
	metadataOnly := action.Live != nil && generation > 0 && generation == action.Live.GetGeneration()
	if e.step.Event.Reason != "" || metadataOnly {
		return
	}
	cause := "it differed from the desired state"
	if change.Operation == apply.Created {
		cause = ""
	}
	e.Events.Observer(e.controlPlane, cmp.Or(e.step.Event.Message, cause))(ctx, change)
}

//nolint:funlen // One case for each kind of action.
func (e *executor) executeAction(ctx context.Context) error {
	switch action := e.action.(type) {
	case plan.Apply:
		return e.applyObject(ctx, action)
	case plan.DryRun:
		return e.writer.DryRun(ctx, e.prepareOwners(action.Object), action.Object)
	case plan.Create:
		return e.create(ctx, action)
	case plan.Delete:
		return e.writer.Delete(ctx, e.writable(action.Object))
	case plan.Adopt:
		err := e.writer.Adopt(ctx, e.controlPlane, e.writable(action.Object))
		if _, hasOtherOwner := errors.AsType[*controllerutil.AlreadyOwnedError](err); !hasOtherOwner {
			return err
		}
	case plan.PatchMetadata:
		return e.patchMetadata(ctx, action)
	case plan.PatchData:
		e.changed = true
		return e.writer.PatchData(ctx, action.Secret, action.Updated)
	case plan.RewriteSecrets:
		return e.rewriteSecrets()
	case plan.ExpandVolume:
		return e.expandVolume(ctx, action)
	case plan.MemberChange:
		return e.changeMember(ctx, action)
	case plan.Initialize:
		return e.initialize(ctx, action.Identity)
	case plan.ApplyClusterConfig:
		return e.applyClusterConfig(ctx, action)
	case plan.ProvisionInfrastructure:
		return e.provisionInfrastructure(ctx, action)
	case plan.SetInfrastructureRef:
		return e.setInfrastructureRef(ctx)
	case plan.OrphanChildren:
		return e.orphanChildren(ctx)
	case plan.SetClusterOwner:
		return e.setClusterOwner(ctx, action)
	case plan.OnHost:
		return e.executeOnHost(ctx, action.Action)
	case plan.StopProbing:
		e.Workloads.Forget(client.ObjectKeyFromObject(e.controlPlane))
	case plan.ReconcileAgain:
		e.reconcileAgain = true
	default:
		return fmt.Errorf("unknown action %T", action)
	}
	return nil
}

func (e *executor) writable(object client.Object) client.Object {
	if e.copies[object] == nil {
		e.copies[object], _ = object.DeepCopyObject().(client.Object)
	}
	return e.copies[object]
}

// prepareOwners returns the controller of a child object. In the management cluster, it adds the Cluster as a second owner.
func (e *executor) prepareOwners(child client.Object) client.Object {
	if e.host.has(child) {
		return e.state.Host.Owner
	}
	child.SetOwnerReferences(clusterOwner(e.state.Cluster))
	return e.controlPlane
}

func (e *executor) applyObject(ctx context.Context, action plan.Apply) error {
	var owner client.Object
	if !action.Unowned {
		owner = e.prepareOwners(action.Object)
	}
	err := e.checkChildKind(action.Object)
	switch {
	case err != nil:
	case action.Live != nil:
		err = e.writer.ApplyExistingOwned(ctx, owner, action.Live, action.Object)
	default:
		err = e.writer.Apply(ctx, owner, action.Object)
	}
	if action.SpecField != "" && apierrors.IsInvalid(err) {
		e.plan.Block(e.step.Condition, controlplanev1.InvalidConfigurationReason, action.SpecField+": "+err.Error())
		return nil
	}
	return err
}

func (e *executor) create(ctx context.Context, action plan.Create) error {
	if err := e.checkChildKind(action.Object); err != nil {
		return err
	}
	var owner client.Object
	if !action.Unowned {
		owner = e.prepareOwners(action.Object)
	}
	if err := e.writer.Create(ctx, owner, action.Object); !action.MayExist || !errors.Is(err, apply.ErrExists) {
		return err
	}
	return nil
}

func (e *executor) patchMetadata(ctx context.Context, action plan.PatchMetadata) error {
	object := e.writable(action.Object)
	changed := false
	err := e.writer.Edit(ctx, object, func() {
		annotations := labels.Merge(object.GetAnnotations(), action.SetAnnotations)
		delete(annotations, action.RemoveAnnotation)
		if changed = !maps.Equal(annotations, object.GetAnnotations()); changed {
			object.SetAnnotations(annotations)
		}
		if action.AddFinalizer != "" && object.GetDeletionTimestamp().IsZero() {
			changed = controllerutil.AddFinalizer(object, action.AddFinalizer) || changed
		}
		changed = controllerutil.RemoveFinalizer(object, action.RemoveFinalizer) || changed
	})
	e.changed = e.changed || changed && err == nil
	if onlyRemoves := len(action.SetAnnotations) == 0 && action.AddFinalizer == ""; onlyRemoves {
		return client.IgnoreNotFound(err)
	}
	return err
}

func (e *executor) expandVolume(ctx context.Context, action plan.ExpandVolume) error {
	err := e.writer.PatchSpec(ctx, action.Claim, action.Expanded)
	if apierrors.IsForbidden(err) || apierrors.IsInvalid(err) {
		e.plan.Block(e.step.Condition, controlplanev1.InvalidConfigurationReason,
			"spec.storage.etcd.persistence.size: cannot expand the volume: "+err.Error()+
				"; revert the size, or set allowVolumeExpansion on the StorageClass if its driver supports expansion")
		return nil
	}
	if e.changed = action.Expanded.ResourceVersion != action.Claim.ResourceVersion; err == nil && !e.changed {
		e.plan.Block(e.step.Condition, controlplanev1.RejectedReason, "spec.storage.etcd.persistence.size: an admission "+
			"policy resets the size of PersistentVolumeClaim "+action.Claim.Name+"; revert the size, or exempt the claim")
	}
	return err
}

// changeMember adds an error from etcd to the condition message instead of failing, because etcd itself is still healthy.
func (e *executor) changeMember(ctx context.Context, change plan.MemberChange) error {
	ca, err := pki.ParseCA(e.plan.Pairs[pki.EtcdCA])
	if err != nil {
		return fmt.Errorf("parsing the etcd CA: %w", err)
	}
	err = e.Members.Change(ctx, e.etcdAccess(e.state, ca), e.state.Probe.Etcd.Members, change)
	e.Workloads.ProbeNow(client.ObjectKeyFromObject(e.controlPlane))
	if e.changed = err == nil; !e.changed && !errors.Is(err, etcdclient.ErrNotReady) {
		e.plan.EtcdStep.Message += "; " + conditions.Stable(err.Error())
	}
	if errors.Is(err, etcdclient.ErrUnconfirmed) {
		e.Events.Warning(ctx, e.controlPlane, plan.EtcdChangeUnconfirmed,
			fmt.Sprintf("The request %s for member %s may have taken effect: %v", change.Kind, change.PeerURL, err))
	}
	return nil
}

func (e *executor) initialize(ctx context.Context, recorded identity.Record) error {
	if len(e.plan.Failed) > 0 {
		return nil
	}
	version := e.controlPlane.ResourceVersion
	err := e.writer.Edit(ctx, e.controlPlane, func() {
		identity.Format().Set(e.controlPlane, recorded)
		if endpoint := &e.controlPlane.Spec.ControlPlaneEndpoint; !endpoint.IsValid() {
			endpoint.Host, endpoint.Port = recorded.Endpoint.Host, recorded.Endpoint.Port
		}
		// The cluster has data again, so etcd must no longer start on an empty volume.
		delete(e.controlPlane.Annotations, controlplanev1.ReinitializeAnnotation)
	})
	if e.controlPlane.ResourceVersion != version {
		e.changed, e.reconcileAgain = true, true
	}
	return err
}

func (e *executor) applyClusterConfig(ctx context.Context, action plan.ApplyClusterConfig) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	hash, err := e.Workloads.ApplyConfig(ctx, prober.TargetOf(e.state), &unstructured.Unstructured{Object: action.Config})
	fingerprint := clusterconfig.Record.Encode(clusterconfig.Applied{Desired: action.Hash, Live: hash})
	if err != nil || hash == "" || fingerprint == e.state.Annotation(clusterconfig.Record.Key) {
		return err
	}
	e.changed, e.reconcileAgain = true, true
	return e.writer.Annotate(ctx, e.controlPlane, clusterconfig.Record.Key, fingerprint)
}
