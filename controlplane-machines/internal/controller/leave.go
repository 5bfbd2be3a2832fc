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

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/contact"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/jointoken"
)

// leaveDelay is the pause between two looks at a Machine that leaves, where no event tells.
const leaveDelay = 5 * time.Second

// leave goes one step further with a member that leaves.
func (r *Reconciler) leave(ctx context.Context, o *observation) error {
	name := o.Action.Machine
	ctx, cancel := context.WithTimeout(ctx, contact.Timeout)
	defer cancel()
	switch o.Action.Kind {
	case decide.RequestLeave, decide.Evict:
		return r.leaveRequested(ctx, o, name)
	case decide.RevokeToken:
		return r.tokenRevoked(ctx, o, byName(o.machines, name))
	case decide.AskEtcd:
		return r.workload(o).Apply(ctx, nil, k0snode.Question(o.now, o.Action.Address))
	case decide.RemoveObjects:
		return r.objectsRemoved(ctx, o, name)
	case decide.Release:
		return r.released(ctx, o, byName(o.machines, name))
	default:
		return fmt.Errorf("nobody knows how to do %s", o.Action.Kind)
	}
}

// workload writes to the workload cluster.
func (r *Reconciler) workload(o *observation) *apply.Applier {
	return apply.New(o.connection.Live, r.FieldOwner)
}

// leaveRequested asks k0s to let a member leave etcd; or to evict one that is down, without giving it time to leave by itself. A
// member that is gone meanwhile is not made again.
func (r *Reconciler) leaveRequested(ctx context.Context, o *observation, name string) error {
	live := k0snode.EtcdMemberObject(name)
	exists, err := lookup(ctx, o.connection.Live, client.ObjectKey{Name: name}, live)
	if err != nil || !exists {
		return err
	}
	if o.Action.Kind == decide.Evict {
		return r.workload(o).ApplyExisting(ctx, live, k0snode.Unguarded(name))
	}
	asked := live.DeepCopy()
	asked.Object["spec"] = map[string]any{"leave": true}
	return r.workload(o).PatchSpec(ctx, live, asked)
}

// tokenRevoked takes the join token of a machine that never joined, so that it cannot join any more, and then writes down
// when that was. A machine without a token has none to be taken. The record of the token stays: it is bootstrap's.
func (r *Reconciler) tokenRevoked(ctx context.Context, o *observation, machine *clusterv1.Machine) error {
	record, found, err := r.tokenOf(ctx, o, machine)
	if found && err == nil {
		err = r.Tokens.Invalidate(ctx, o.connection.Live, record)
	}
	if err != nil {
		return err
	}
	return r.Applier.Annotate(ctx, machine, contract.JoinRevokedAnnotation, o.now.UTC().Format(time.RFC3339))
}

// released lets Cluster API terminate the machine. The token of one that never joined is looked at a last time: a
// bootstrap manager that died in the middle of a pass may have made it valid again. Then it counts as not revoked.
func (r *Reconciler) released(ctx context.Context, o *observation, machine *clusterv1.Machine) error {
	if o.Action.Reason == decide.ReasonNeverJoined && o.connection.Live != nil {
		valid, err := r.tokenValid(ctx, o, machine)
		if err != nil {
			return err
		}
		if valid {
			return r.Applier.RemoveAnnotation(ctx, machine, contract.JoinRevokedAnnotation)
		}
	}
	return r.Applier.RemoveAnnotation(ctx, machine, contract.LeaveHookAnnotation)
}

func (r *Reconciler) tokenValid(ctx context.Context, o *observation, machine *clusterv1.Machine) (bool, error) {
	record, found, err := r.tokenOf(ctx, o, machine)
	if err != nil || !found {
		return false, err
	}
	return r.Tokens.IsValid(ctx, o.connection.Live, record)
}

// tokenOf is the recorded join token of a machine. The record belongs to the config and goes with it: without one there is
// none. Both are read live: a cache does not show what somebody has taken the labels off, and a token that is overlooked lets the
// machine join while it goes. What somebody else's kind of config looks like is not known, so no more than its metadata is read.
func (r *Reconciler) tokenOf(
	ctx context.Context, o *observation, machine *clusterv1.Machine,
) (jointoken.Record, bool, error) {
	config := &metav1.PartialObjectMetadata{}
	config.SetGroupVersionKind(configKind())
	err := r.Live.Get(ctx, o.object(machine.Name), config)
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

// objectsRemoved removes what k0s wrote about a controller that has left. The member goes last: it is by it that the
// others are found.
func (r *Reconciler) objectsRemoved(ctx context.Context, o *observation, name string) error {
	for _, object := range remains(o.State, name) {
		if err := r.workload(o).Delete(ctx, object); err != nil {
			return err
		}
	}
	return nil
}

func remains(s *state.State, name string) []client.Object {
	var objects []client.Object
	for _, m := range slices.Concat(s.Machines, s.Strays) {
		if m.Name != name {
			continue
		}
		if left := m.Leave.Remains; left.Lease != "" {
			objects = append(objects, k0snode.LeaseObject(left.Lease))
		}
		if left := m.Leave.Remains; left.ControlNode != "" {
			objects = append(objects, k0snode.ControlNodeObject(left.ControlNode))
		}
		if left := m.Leave.Remains; left.EtcdMember != "" {
			objects = append(objects, k0snode.EtcdMemberObject(left.EtcdMember))
		}
	}
	return objects
}
