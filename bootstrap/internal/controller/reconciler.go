// SPDX-License-Identifier: Apache-2.0

// Package controller reconciles K0sWorkerConfigs and K0sControllerConfigs. It performs all reads and writes, and delegates
// the logic to pure packages. A reconcile has four phases:
//
//  1. observe.go reads the related objects into a [state.State], including the errors of failed reads.
//  2. [decide.Next] selects at most one action and lists the blockers.
//  3. apply.go performs the action and records an Event.
//  4. [report.SetStatus] computes the status.
//
// JoinTokenRequests have the same phases, in the file token_request.go of each package.
package controller

import (
	"context"
	"errors"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/utils/clock"
	"sigs.k8s.io/cluster-api/controllers/clustercache"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/bootstrap/internal/decide"
	"github.com/k0smotron/k0smotron/bootstrap/internal/report"
	"github.com/k0smotron/k0smotron/bootstrap/internal/state"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/events"
	"github.com/k0smotron/k0smotron/shared/jointoken"
	"github.com/k0smotron/k0smotron/shared/workload"
)

// conflictDelay gives the cache time to catch up after a write conflict.
const conflictDelay = time.Second

// ownerGracePeriod delays reporting a missing owner, because Cluster API creates each config before its Machine.
const ownerGracePeriod = 5 * time.Second

// Reconciler reconciles the configs of one kind.
type Reconciler struct {
	// Kind is the kind of config to reconcile.
	Kind state.Kind
	// Client reads from the management cluster's cache.
	Client client.Reader
	// Live reads from the management cluster's API server.
	Live client.Reader
	// Applier writes to the management cluster.
	Applier *apply.Applier
	// Recorder records Events on configs.
	Recorder *events.Recorder
	// Workload provides clients for workload clusters.
	Workload workload.Clusters
	// Tokens stores join tokens.
	Tokens jointoken.Store
	// Clock provides the current time.
	Clock clock.PassiveClock
	// JoinTimeout is how long a Machine may take to join before its config reports a timeout. Zero disables the report.
	JoinTimeout time.Duration
	// WatchFilter limits the controller to configs with this value of the label cluster.x-k8s.io/watch-filter.
	WatchFilter string

	// watcher lets the workload cache add watches to this controller.
	watcher clustercache.SourceWatcher[ctrl.Request]
}

// scope contains the state, the decision and the workload cluster client of one reconcile.
type scope struct {
	*state.State
	decide.Decision

	// workload is nil if no connection was needed or available.
	workload client.Client
}

// Reconcile reconciles one config. A deleted config needs no cleanup: its Secrets are garbage collected, and its token in
// the workload cluster expires.
func (r *Reconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	config := r.Kind.NewObject()
	if err := r.Client.Get(ctx, request.NamespacedName, config); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	if !contract.IsWatched(config, r.WatchFilter) || !config.GetDeletionTimestamp().IsZero() {
		return ctrl.Result{}, nil
	}
	s := r.observeAndDecide(ctx, r.Client, config)
	if s.Owner.Err != nil && s.Now.Sub(config.GetCreationTimestamp().Time).Abs() < ownerGracePeriod {
		return ctrl.Result{RequeueAfter: ownerGracePeriod}, nil
	}
	if s.Action.CreatesOrDeletes() || s.Controller != nil && s.Action == decide.RefreshToken {
		// Confirm the decision against the API server. A stale cache could let two machines each create a cluster, restore
		// a controller's revoked token, or repeat a write.
		s = r.observeAndDecide(ctx, r.Live, config)
	}
	err := r.apply(ctx, s)
	if errors.Is(err, apply.ErrExists) {
		// The object was created concurrently. Read it so that the status can describe it.
		if s = r.observeAndDecide(ctx, r.Live, config); s.Action.IsPreparatory() {
			return ctrl.Result{RequeueAfter: conflictDelay}, nil
		}
		err = nil
	}
	return r.updateStatus(ctx, s, err)
}

func (r *Reconciler) observeAndDecide(ctx context.Context, reader client.Reader, config state.Config) scope {
	s, workloadClient := r.observe(ctx, reader, config)
	return scope{State: s, Decision: decide.Next(s), workload: workloadClient}
}

// updateStatus patches the status if it has changed, and returns the result of the reconcile. It skips the patch after a
// preparatory action, because another reconcile follows immediately.
func (r *Reconciler) updateStatus(ctx context.Context, s scope, applyErr error) (ctrl.Result, error) {
	switch {
	case apierrors.IsConflict(applyErr):
		return ctrl.Result{RequeueAfter: conflictDelay}, nil
	case applyErr == nil && s.Action.IsPreparatory(), ctx.Err() != nil:
		return ctrl.Result{}, applyErr
	}
	updated, ok := s.Config.DeepCopyObject().(state.Config)
	if !ok {
		return ctrl.Result{}, fmt.Errorf("deep copy of %T has an unexpected type", s.Config)
	}
	report.SetStatus(updated, s.State, s.Decision, applyErr)
	patchErr := r.Applier.PatchStatus(ctx, s.Config, updated)
	if apierrors.IsConflict(patchErr) {
		return ctrl.Result{RequeueAfter: conflictDelay}, nil
	}
	if updated.GetResourceVersion() != s.Config.GetResourceVersion() {
		r.Applier.WaitForCache(ctx, updated)
	}
	if err := errors.Join(applyErr, s.Decision.Err(), client.IgnoreNotFound(patchErr)); err != nil {
		return ctrl.Result{}, err
	}
	after := s.Decision.RequeueAfter(s.State)
	if s.Action == decide.RefreshToken || s.Action == decide.WriteData && s.Token.Value != nil {
		after = decide.Earliest(after, r.tokenStore(s).ExtendAfter(*s.Token.Value))
	}
	return ctrl.Result{RequeueAfter: after}, nil
}
