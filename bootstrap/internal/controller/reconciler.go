// SPDX-License-Identifier: Apache-2.0

// Package config serves K0sWorkerConfigs and K0sControllerConfigs: it makes the bootstrap data with which a machine
// becomes a node, and looks after the join token in it.
//
// A pass has four movements, each in a file of its own:
//
//	observe.go  reads the objects that matter into one state; what could not be read is a fact, too
//	decide.go   says which one thing is written now, or what keeps the bootstrap data from being made
//	apply.go    writes it
//	report.go   computes the whole status from these three
//
// The bootstrap data of a Machine is made once. A machine boots with it, so no later change of the config, the cluster
// or this program touches it. That of a MachinePool is for machines that are still to come: it is made anew with a new
// token long before the old one ends.
package controller

import (
	"context"
	"errors"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/utils/clock"
	"sigs.k8s.io/cluster-api/controllers/clustercache"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/jointoken"
	"github.com/k0smotron/k0smotron/shared/workload"
)

// conflictDelay gives the cache time to deliver the version that a write collided with.
const conflictDelay = time.Second

// ownerDelay is how long a new config says nothing of a missing owner: Cluster API makes every config before its Machine.
const ownerDelay = 5 * time.Second

// Reconciler serves the configs of one kind.
type Reconciler struct {
	// Kind is the kind.
	Kind Kind
	// Client reads the management cluster from a cache.
	Client client.Reader
	// Live reads it without a cache.
	Live client.Reader
	// Applier writes to it.
	Applier *apply.Applier
	// Workload gives access to workload clusters.
	Workload workload.Clusters
	// Tokens keeps the join tokens.
	Tokens jointoken.Store
	// Clock tells the time.
	Clock clock.PassiveClock
	// JoinTimeout is how long a Machine may take to join before its config reports a timeout. Zero disables the report.
	JoinTimeout time.Duration
	// WatchFilter limits the controller to configs with this value of the label cluster.x-k8s.io/watch-filter.
	WatchFilter string

	// watcher is the controller, as the workload cache needs it.
	watcher clustercache.SourceWatcher[ctrl.Request]
}

// Reconcile serves one config. A config that is being deleted is left alone: its Secrets go with it, and the token in the
// workload cluster expires by itself.
func (r *Reconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	object := r.Kind.newObject()
	if err := r.Client.Get(ctx, request.NamespacedName, object); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	if !contract.IsWatched(object, r.WatchFilter) || !object.GetDeletionTimestamp().IsZero() {
		return ctrl.Result{}, nil
	}
	s, d := r.look(ctx, r.Client, object)
	if s.owner.err != nil && s.now.Sub(object.GetCreationTimestamp().Time).Abs() < ownerDelay {
		return ctrl.Result{RequeueAfter: ownerDelay}, nil
	}
	if d.createsOrDeletes() || s.controller != nil && d.step == keepToken {
		// The cache says when it is worth to look, the API server what is true: two first controllers are two clusters under one
		// name, for ever, and every other write would be repeated until the cache has it.
		s, d = r.look(ctx, r.Live, object)
	}
	err := r.apply(ctx, s, d)
	if errors.Is(err, apply.ErrExists) {
		// The cache was behind, or it does not hold what has taken the name.
		if s, d = r.look(ctx, r.Live, object); d.isIntent() {
			return ctrl.Result{RequeueAfter: conflictDelay}, nil
		}
		err = nil
	}
	return r.finish(ctx, s, d, err)
}

func (r *Reconciler) look(ctx context.Context, from client.Reader, object Config) (*state, decision) {
	s := r.observe(ctx, from, object)
	return s, decide(s)
}

// finish writes the status, if it is another one. A pass that has written something on its way to the bootstrap data is
// followed by the next one at once, which will have more to say.
func (r *Reconciler) finish(ctx context.Context, s *state, d decision, err error) (ctrl.Result, error) {
	switch {
	case apierrors.IsConflict(err):
		return ctrl.Result{RequeueAfter: conflictDelay}, nil
	case err == nil && d.isIntent(), ctx.Err() != nil:
		return ctrl.Result{}, err
	}
	after, ok := s.object.DeepCopyObject().(Config)
	if !ok {
		return ctrl.Result{}, errors.New("the copy of a config is no config")
	}
	report(s, d, err, after)
	patchErr := r.Applier.PatchStatus(ctx, s.object, after)
	if apierrors.IsConflict(patchErr) {
		return ctrl.Result{RequeueAfter: conflictDelay}, nil
	}
	if after.GetResourceVersion() != s.object.GetResourceVersion() {
		r.Applier.WaitForCache(ctx, after)
	}
	if err := errors.Join(err, d.failure(), client.IgnoreNotFound(patchErr)); err != nil {
		return ctrl.Result{}, err
	}
	return ctrl.Result{RequeueAfter: r.again(s, d)}, nil
}

// again is when the config has to be looked at though nothing has happened; 0 means never.
func (r *Reconciler) again(s *state, d decision) time.Duration {
	after := d.again()
	if d.step == keepToken || d.step == makeData && s.token.value != nil {
		if extend := r.tokens(s).ExtendAfter(*s.token.value); after == 0 || extend < after {
			after = extend
		}
	}
	if s.awaitsArrival() && s.workload.err == nil && (after == 0 || after > arrivalInterval) {
		after = arrivalInterval
	}
	if left, _ := s.untilJoinTimeout(); left > 0 && (after == 0 || left < after) {
		after = left
	}
	return after
}
