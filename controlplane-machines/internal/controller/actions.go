// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"slices"
	"time"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/workloadclient"
	"github.com/k0smotron/k0smotron/shared/contract"
)

const (
	// cacheDelay is the time that the cache gets to catch up with the API server.
	cacheDelay = time.Second
	// initPollInterval is the interval between checks of a cluster that is initializing.
	initPollInterval = 2 * time.Second
)

// markInitialized sets controlPlaneInitialized once the first controller is healthy and the API server responds
// through the endpoint, which joining machines use. It returns true if it changed the status.
func (r *Reconciler) markInitialized(ctx context.Context, o *observation) (bool, error) {
	if o.ControlPlane.Initialized() || o.deleting() {
		return false, nil
	}
	if !o.State.WasInitialized() {
		pending, err := r.checkInitialization(ctx, o)
		if o.InitializationMessage = pending; pending != "" || err != nil {
			return false, err
		}
	}
	o.ControlPlane.Status.Initialization.ControlPlaneInitialized = new(true)
	return true, nil
}

// checkInitialization returns the reason why the cluster is not initialized yet, or "" if it is.
func (r *Reconciler) checkInitialization(ctx context.Context, o *observation) (string, error) {
	if !o.hasHealthyController() {
		if o.shouldReadWorkload() {
			o.requeueAfter(initPollInterval)
		}
		return "Waiting for a healthy controller", nil
	}
	ctx, cancel := context.WithTimeout(ctx, workloadclient.Timeout)
	defer cancel()
	if result := r.Workloads.Ready(ctx, o.access); !result.OK() {
		o.requeueAfter(initPollInterval)
		return "Waiting for the API server to respond at " + o.serverURL() + ": " + result.Message, nil
	}
	live, err := r.observeLive(ctx, o)
	if err != nil || live.hasHealthyController() {
		return "", err
	}
	o.requeueAfter(initPollInterval)
	return "Waiting for a healthy controller; the only healthy Machine is being deleted", nil
}

// hasHealthyController reports whether there is a healthy controller that is not being deleted.
func (o *observation) hasHealthyController() bool {
	return o.State.Reachable && slices.ContainsFunc(o.State.Machines, func(m state.Machine) bool {
		return m.IsHealthy() && !m.IsDeleting()
	})
}

// observeLive returns a copy of o with the Machines read from the API server. Before a member is removed or
// updated, it also rereads the EtcdMembers, because another member may be leaving.
func (r *Reconciler) observeLive(ctx context.Context, o *observation) (*observation, error) {
	live := *o
	err := live.readMachines(ctx, r.Live)
	if err != nil {
		return nil, err
	}
	if o.Action.Kind == decide.RequestLeave || o.Action.Kind == decide.Evict || o.Action.Kind == decide.StartUpdate {
		bounded, cancel := context.WithTimeout(ctx, workloadclient.Timeout)
		defer cancel()
		live.k0s = new(*o.k0s)
		if live.k0s.Members, err = k0snode.Members(bounded, o.connection.Live); err != nil {
			return nil, err
		}
	}
	live.buildState(r.JoinTimeout)
	return &live, nil
}

// decideAndExecute executes the next action, and returns true if the reconcile should end. The cache may be stale, so
// the decision is repeated with live objects first. Reserving a name skips that step: it creates nothing, and the
// write fails if the control plane has changed.
func (r *Reconciler) decideAndExecute(ctx context.Context, o *observation) (bool, error) {
	if restoring, err := r.reconcileRestore(ctx, o); restoring || err != nil {
		return true, err
	}
	o.Action = decide.Decide(o.State)
	o.requeueAfter(o.Action.RequeueAfter)
	if !o.Action.Mutates() {
		ctrl.LoggerFrom(ctx).V(4).Info("No action required", "reason", o.Action.Reason, "message", o.Action.Message)
		return o.deleting(), r.finishDeletion(ctx, o)
	}
	if o.Action.ReservesName() {
		return true, r.reserveName(ctx, o)
	}
	current, err := r.isCacheCurrent(ctx, o)
	if err != nil {
		return true, err
	}
	live, err := r.observeLive(ctx, o)
	if err != nil {
		return true, err
	}
	live.Action = decide.Decide(live.State)
	if !current || !sameAction(live.Action, o.Action) {
		o.requeueAfter(cacheDelay)
		return true, nil
	}
	err = r.execute(ctx, live)
	o.Bootstrap = live.Bootstrap
	if o.Action.Kind != decide.Create && o.Action.Kind != decide.Delete {
		o.requeueAfter(removalPollInterval)
	}
	return true, err
}

func (r *Reconciler) execute(ctx context.Context, o *observation) error {
	switch o.Action.Kind {
	case decide.Create:
		return r.createMachine(ctx, o)
	case decide.Delete:
		return r.deleteMachine(ctx, o)
	case decide.StartUpdate, decide.RecordStage, decide.RemoveSignal, decide.EndUpdate, decide.RecordRelease,
		decide.DeletePlan:
		return r.executeUpdateStep(ctx, o)
	default:
		return r.executeRemovalStep(ctx, o)
	}
}

// sameAction compares two actions, ignoring the fields that do not affect execution.
func sameAction(a, b decide.Action) bool {
	a.Message, a.Reason, a.RequeueAfter = b.Message, b.Reason, b.RequeueAfter
	return a == b
}

// isCacheCurrent reports whether the cached control plane matches the one in the API server, and whether the Cluster
// has neither been paused nor switched to another control plane.
func (r *Reconciler) isCacheCurrent(ctx context.Context, o *observation) (bool, error) {
	cluster := &clusterv1.Cluster{}
	if _, err := lookup(ctx, r.Live, o.clusterKey(), cluster); err != nil || cluster.UID != o.Cluster.UID ||
		cluster.Spec.ControlPlaneRef != o.Cluster.Spec.ControlPlaneRef ||
		len(contract.PauseCauses(cluster, o.ControlPlane)) > 0 {
		return false, err
	}
	live := &controlplanev1.K0sControlPlane{}
	exists, err := lookup(ctx, r.Live, client.ObjectKeyFromObject(o.ControlPlane), live)
	if err != nil {
		return false, err
	}
	return exists && live.UID == o.ControlPlane.UID && live.ResourceVersion == o.ControlPlane.ResourceVersion, nil
}

// finishDeletion removes the finalizer from a deleted control plane once it has no Machines.
func (r *Reconciler) finishDeletion(ctx context.Context, o *observation) error {
	if !o.deleting() || o.Action.Kind != decide.Nothing {
		return nil
	}
	live, err := r.observeLive(ctx, o)
	if err != nil {
		return err
	}
	if len(live.machines) > 0 {
		o.requeueAfter(cacheDelay)
		return nil
	}
	r.Workloads.Forget(o.clusterKey())
	r.memories.forget(client.ObjectKeyFromObject(o.ControlPlane))
	return r.Applier.RemoveFinalizer(ctx, o.ControlPlane, controlplanev1.ControlPlaneFinalizer)
}
