// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/workloadclient"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/jointoken"
)

// removalPollInterval is the requeue delay during a member removal, because not every step triggers a watch.
const removalPollInterval = 5 * time.Second

// executeRemovalStep performs one step of removing an etcd member.
func (r *Reconciler) executeRemovalStep(ctx context.Context, o *observation) error {
	name := o.Action.Machine
	ctx, cancel := context.WithTimeout(ctx, workloadclient.Timeout)
	defer cancel()
	switch o.Action.Kind {
	case decide.RequestLeave, decide.Evict:
		return r.requestLeave(ctx, o, name)
	case decide.RevokeToken:
		return r.revokeToken(ctx, o, byName(o.machines, name))
	case decide.QueryEtcd:
		return r.queryEtcd(ctx, o)
	case decide.RemoveObjects:
		return r.deleteK0sObjects(ctx, o, name)
	case decide.Release:
		return r.releaseMachine(ctx, o, byName(o.machines, name))
	default:
		return fmt.Errorf("unknown action %s", o.Action.Kind)
	}
}

// queryEtcd requests the member list, and the removal of a member if the action has an address.
func (r *Reconciler) queryEtcd(ctx context.Context, o *observation) error {
	object := k0snode.MemberListObject()
	if err := o.connection.Live.Get(ctx, client.ObjectKeyFromObject(object), object); err != nil {
		return fmt.Errorf("requesting the etcd member list: %w", err)
	}
	err := r.workloadApplier(o).Edit(ctx, object, func() { k0snode.RequestMemberList(object, o.now, o.Action.Address) })
	if err == nil && o.Action.Address != "" {
		r.emitAction(ctx, o)
	}
	return err
}

// workloadApplier returns an Applier for the workload cluster.
func (r *Reconciler) workloadApplier(o *observation) *apply.Applier {
	return apply.New(o.connection.Live, r.FieldOwner)
}

// requestLeave requests the removal or eviction of a member through its EtcdMember. It does not recreate a deleted
// EtcdMember.
func (r *Reconciler) requestLeave(ctx context.Context, o *observation, name string) error {
	live := k0snode.EtcdMemberObject(name)
	exists, err := lookup(ctx, o.connection.Live, client.ObjectKey{Name: name}, live)
	if err != nil || !exists {
		return err
	}
	if o.Action.Kind == decide.Evict {
		return r.emitOnChange(r.workloadApplier(o), o).ApplyExisting(ctx, live, k0snode.EvictionPatch(name))
	}
	updated := live.DeepCopy()
	updated.Object["spec"] = map[string]any{"leave": true}
	if err := r.workloadApplier(o).PatchSpec(ctx, live, updated); err != nil {
		return err
	}
	r.emitAction(ctx, o)
	return nil
}

// revokeToken invalidates the join token of a Machine, if it has one, and records the time. The token record belongs
// to the bootstrap provider and is kept.
func (r *Reconciler) revokeToken(ctx context.Context, o *observation, machine *clusterv1.Machine) error {
	record, found, err := r.findToken(ctx, o, machine)
	if found && err == nil {
		tokens := r.Tokens
		tokens.Observer = func(ctx context.Context, _ apply.Change) { r.emitAction(ctx, o) }
		err = tokens.Invalidate(ctx, o.connection.Live, record)
	}
	if err != nil {
		return err
	}
	return r.recordOnMachine(ctx, machine, func(c *records.Controller) { c.TokenRevokedAt = records.Timestamp(o.now) })
}

// releaseMachine removes the pre-terminate hook. For a Machine that never joined, it first checks the token again,
// because an interrupted bootstrap reconcile may have recreated it. In that case the revocation starts over.
func (r *Reconciler) releaseMachine(ctx context.Context, o *observation, machine *clusterv1.Machine) error {
	if o.Action.Reason == decide.ReasonNeverJoined && o.connection.Live != nil {
		valid, err := r.isTokenValid(ctx, o, machine)
		if err != nil {
			return err
		}
		if valid {
			return r.recordOnMachine(ctx, machine, func(c *records.Controller) { c.TokenRevokedAt = time.Time{} })
		}
	}
	if err := r.Applier.RemoveAnnotation(ctx, machine, contract.LeaveHookAnnotation); err != nil {
		return err
	}
	r.emitAction(ctx, o)
	return nil
}

func (r *Reconciler) isTokenValid(ctx context.Context, o *observation, machine *clusterv1.Machine) (bool, error) {
	record, found, err := r.findToken(ctx, o, machine)
	if err != nil || !found {
		return false, err
	}
	return r.Tokens.IsValid(ctx, o.connection.Live, record)
}

// findToken returns the join token record of a Machine, which is owned by its config. Both are read live: the cache
// omits objects without labels, and a missed token would let the machine join during its deletion. Only the config's
// metadata is read, because the CRD may belong to another provider.
func (r *Reconciler) findToken(
	ctx context.Context, o *observation, machine *clusterv1.Machine,
) (jointoken.Record, bool, error) {
	config := &metav1.PartialObjectMetadata{}
	config.SetGroupVersionKind(configKind())
	err := r.Live.Get(ctx, o.objectKey(machine.Name), config)
	if apierrors.IsNotFound(err) || meta.IsNoMatchError(err) {
		return jointoken.Record{}, false, nil
	}
	if err != nil {
		return jointoken.Record{}, false, fmt.Errorf("getting K0sControllerConfig %s: %w", machine.Name, err)
	}
	tokens := r.Tokens
	tokens.Reader = r.Live
	return tokens.Find(ctx, config)
}

// deleteK0sObjects deletes the objects that k0s created for a removed controller. The EtcdMember is deleted last,
// because it is needed to find the others.
func (r *Reconciler) deleteK0sObjects(ctx context.Context, o *observation, name string) error {
	applier := r.emitOnChange(r.workloadApplier(o), o)
	for _, object := range k0sObjects(o.State, name) {
		if err := applier.Delete(ctx, object); err != nil {
			return err
		}
	}
	return nil
}

func k0sObjects(s *state.State, name string) []client.Object {
	var objects []client.Object
	for _, m := range slices.Concat(s.Machines, s.OrphanedMembers) {
		if m.Name != name {
			continue
		}
		if names := m.Leave.Objects; names.Lease != "" {
			objects = append(objects, k0snode.LeaseObject(names.Lease))
		}
		if names := m.Leave.Objects; names.ControlNode != "" {
			objects = append(objects, k0snode.ControlNodeObject(names.ControlNode))
		}
		if names := m.Leave.Objects; names.EtcdMember != "" {
			objects = append(objects, k0snode.EtcdMemberObject(names.EtcdMember))
		}
	}
	return objects
}
