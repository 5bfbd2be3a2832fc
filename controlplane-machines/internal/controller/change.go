// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"slices"
	"time"

	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/contact"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
)

const (
	// cacheDelay gives the cache time to deliver what was seen live.
	cacheDelay = time.Second
	// startDelay is the pause between two looks at a cluster that is about to start.
	startDelay = 2 * time.Second
)

// initialise records, once, that the cluster is up: its first controller works, and the API server has answered through the
// endpoint, which is what the machines that join will use.
func (r *Reconciler) initialise(ctx context.Context, o *observation) (bool, error) {
	if o.ControlPlane.Initialized() || o.deleting() {
		return false, nil
	}
	if !o.State.WasInitialized() {
		awaited, err := r.awaited(ctx, o)
		if o.Awaited = awaited; awaited != "" || err != nil {
			return false, err
		}
	}
	o.ControlPlane.Status.Initialization.ControlPlaneInitialized = new(true)
	return true, nil
}

// awaited says what the cluster still waits for; nothing when it is up.
func (r *Reconciler) awaited(ctx context.Context, o *observation) (string, error) {
	if !o.hasHealthy() {
		if o.worthALook() {
			o.lookAfter(startDelay)
		}
		return "waiting for a controller to work", nil
	}
	ctx, cancel := context.WithTimeout(ctx, contact.Timeout)
	defer cancel()
	if evidence := r.Workloads.Ready(ctx, o.access); !evidence.OK() {
		o.lookAfter(startDelay)
		return "waiting for the API server to answer at " + o.server() + ": " + evidence.Message, nil
	}
	live, err := r.live(ctx, o)
	if err != nil || live.hasHealthy() {
		return "", err
	}
	o.lookAfter(startDelay)
	return "waiting for a controller to work: the one that did is being deleted", nil
}

// hasHealthy tells whether a controller works that stays.
func (o *observation) hasHealthy() bool {
	return o.State.Current && slices.ContainsFunc(o.State.Machines, func(m state.Machine) bool {
		return m.IsHealthy() && !m.IsDeleting()
	})
}

// live is the same pass with the Machines as they are now, and, before one is made to leave, the members: another may be leaving.
func (r *Reconciler) live(ctx context.Context, o *observation) (*observation, error) {
	machines, _, err := machinesOf(ctx, r.Live, o)
	if err != nil {
		return nil, err
	}
	live := *o
	live.machines = machines
	if o.Action.Kind == decide.RequestLeave || o.Action.Kind == decide.Evict {
		bounded, cancel := context.WithTimeout(ctx, contact.Timeout)
		defer cancel()
		live.k0s = new(*o.k0s)
		if live.k0s.Members, err = k0snode.Members(bounded, o.connection.Live); err != nil {
			return nil, err
		}
	}
	live.picture(r.JoinTimeout)
	return &live, nil
}

// change does the one thing that is decided, and tells whether there was one. Whoever decides from a cache may decide from
// yesterday: before anything is done, everything is read from the API server, and decided again. Only a name is recorded without
// that: it makes nothing, and the write fails when the control plane is not the one that was read.
func (r *Reconciler) change(ctx context.Context, o *observation) (bool, error) {
	o.Action = decide.Decide(o.State)
	o.lookAfter(o.Action.After)
	if !o.Action.Acts() {
		ctrl.LoggerFrom(ctx).V(4).Info("Changing nothing", "reason", o.Action.Reason, "message", o.Action.Message)
		return o.deleting(), r.end(ctx, o)
	}
	if o.Action.RecordsName() {
		return true, r.recordName(ctx, o)
	}
	current, err := r.isCurrent(ctx, o)
	if err != nil {
		return true, err
	}
	live, err := r.live(ctx, o)
	if err != nil {
		return true, err
	}
	live.Action = decide.Decide(live.State)
	if !current || !sameChange(live.Action, o.Action) {
		o.lookAfter(cacheDelay)
		return true, nil
	}
	ctrl.LoggerFrom(ctx).Info("Changing machines", "action", o.Action.Kind, "reason", o.Action.Reason,
		"machine", o.Action.Machine, "message", o.Action.Message)
	err = r.act(ctx, live)
	o.Bootstrap = live.Bootstrap
	if o.Action.Kind != decide.Create && o.Action.Kind != decide.Delete {
		o.lookAfter(leaveDelay)
	}
	return true, err
}

func (r *Reconciler) act(ctx context.Context, o *observation) error {
	switch o.Action.Kind {
	case decide.Create:
		return r.create(ctx, o)
	case decide.Delete:
		return r.remove(ctx, o)
	default:
		return r.leave(ctx, o)
	}
}

// sameChange leaves texts out: they count Machines.
func sameChange(a, b decide.Action) bool {
	a.Message, a.Reason, a.After = b.Message, b.Reason, b.After
	return a == b
}

// isCurrent tells whether the cache has the control plane as it is.
func (r *Reconciler) isCurrent(ctx context.Context, o *observation) (bool, error) {
	live := &controlplanev1.K0sControlPlane{}
	exists, err := lookup(ctx, r.Live, client.ObjectKeyFromObject(o.ControlPlane), live)
	if err != nil {
		return false, err
	}
	return exists && live.UID == o.ControlPlane.UID && live.ResourceVersion == o.ControlPlane.ResourceVersion, nil
}

// end ends the life of a control plane that is being deleted and of which nothing is left.
func (r *Reconciler) end(ctx context.Context, o *observation) error {
	if !o.deleting() || o.Action.Kind != decide.Nothing {
		return nil
	}
	live, err := r.live(ctx, o)
	if err != nil {
		return err
	}
	if len(live.machines) > 0 {
		o.lookAfter(cacheDelay)
		return nil
	}
	r.Workloads.Forget(o.clusterKey())
	r.memories.forget(client.ObjectKeyFromObject(o.ControlPlane))
	return r.Applier.RemoveFinalizer(ctx, o.ControlPlane, controlplanev1.ControlPlaneFinalizer)
}
