// SPDX-License-Identifier: Apache-2.0

package inplace

import (
	"context"
	"fmt"
	"strconv"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/utils/clock"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/annotations"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/predicate"

	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/autopilot"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/events"
	"github.com/k0smotron/k0smotron/shared/limits"
	"github.com/k0smotron/k0smotron/shared/reconciliation"
)

// Name identifies the extension as a field owner, user agent and Event source.
const Name = "k0smotron-bootstrap-in-place"

const (
	pollInterval = 3 * time.Second
	// idleInterval applies while an update is paused, overdue, or cannot be observed.
	idleInterval = 15 * time.Second
)

// Reconciler updates the workers that Cluster API has marked for an in-place update.
type Reconciler struct {
	// Cache and Live read the management cluster with and without a cache.
	Cache, Live client.Reader
	// Applier annotates Machines.
	Applier *apply.Applier
	// Connect gives access to workload clusters.
	Connect Connector
	// Checksums provides the checksums of official releases.
	Checksums *autopilot.Checksums
	// Recorder records Events on Machines.
	Recorder *events.Recorder
	// Clock measures the deadlines.
	Clock clock.PassiveClock
	// DownloadTimeout is how long a worker may take to download k0s.
	DownloadTimeout time.Duration
	// WatchFilter limits the controller to Clusters with this value of the label cluster.x-k8s.io/watch-filter.
	WatchFilter string
}

// SetupWithManager registers the controller. An update is polled once it has started, so a workload cluster cannot
// trigger reconciles by changing the recorded message.
func (r *Reconciler) SetupWithManager(mgr ctrl.Manager, options controller.Options) error {
	updating := func(object client.Object) bool {
		machine, ok := object.(*clusterv1.Machine)
		return ok && isUpdating(machine)
	}
	filter := predicate.NewPredicateFuncs(func(o client.Object) bool {
		machine, ok := o.(*clusterv1.Machine)
		return ok && (isUpdating(machine) || hasRecord(machine))
	})
	filter.UpdateFunc = func(e event.UpdateEvent) bool { return updating(e.ObjectOld) != updating(e.ObjectNew) }
	err := ctrl.NewControllerManagedBy(mgr).Named("inplace").For(&clusterv1.Machine{}, builder.WithPredicates(filter)).
		WithOptions(options).Complete(reconciliation.RequeueOnConflict(r))
	if err != nil {
		return fmt.Errorf("setting up the in-place update controller: %w", err)
	}
	return nil
}

// Reconcile performs one step of a Machine's update.
func (r *Reconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	machine, cluster := &clusterv1.Machine{}, &clusterv1.Cluster{}
	// Read from the API server: a stale record could repeat an update.
	if err := get(ctx, r.Live, request.Namespace, request.Name, machine); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	if !isUpdating(machine) && !hasRecord(machine) {
		return ctrl.Result{}, nil
	}
	err := get(ctx, r.Cache, machine.Namespace, machine.Spec.ClusterName, cluster)
	switch progress := readRecord(machine); {
	case err != nil || !contract.IsWatched(cluster, r.WatchFilter):
		return ctrl.Result{}, err
	case annotations.IsPaused(cluster, machine) || !machine.Status.NodeRef.IsDefined(): // A move discards the status.
		return ctrl.Result{RequeueAfter: idleInterval}, nil
	case updateFormat.Check(machine) != nil:
		return ctrl.Result{RequeueAfter: idleInterval}, nil //nolint:nilerr // The UpdateMachine hook reports it.
	case !isActive(machine):
		return ctrl.Result{}, r.forget(ctx, cluster, machine)
	case progress.Phase == done && !progress.Diverged:
		return ctrl.Result{RequeueAfter: idleInterval}, nil
	}
	d, err := r.step(ctx, cluster, machine)
	if apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) {
		return ctrl.Result{RequeueAfter: pollInterval}, nil
	}
	result := ctrl.Result{RequeueAfter: pollInterval}
	if err != nil || d.Overdue || d.Phase == done {
		result.RequeueAfter = idleInterval
	}
	if err != nil {
		d = decision{updateRecord: readRecord(machine)}.with(wait, "", "retrying after an error: "+err.Error()+seeGuide)
	}
	if err := r.report(ctx, machine, d); err != nil {
		return ctrl.Result{}, err
	}
	return result, nil
}

func (r *Reconciler) step(
	ctx context.Context, cluster *clusterv1.Cluster, machine *clusterv1.Machine,
) (decision, error) {
	remote, disconnect, err := r.Connect(ctx, cluster)
	if err != nil {
		return decision{}, err
	}
	defer disconnect()
	s, err := r.observe(ctx, remote, cluster, machine)
	if err != nil {
		return decision{}, err
	}
	d := decide(s)
	if d.action != wait { // The record must exist before a Plan does, and must contain the stage of a removed signal.
		intent := s.record
		intent.ID, intent.Stage, intent.Since = d.ID, d.Stage, d.Since
		if err := r.store(ctx, machine, intent); err != nil {
			return d, err
		}
	}
	return d, execute(ctx, apply.New(remote, Name), s, d.action)
}

// execute writes to the workload cluster. Every write fails if the Node or the Plan has been replaced or, for the Node,
// changed since it was observed.
func execute(ctx context.Context, remote *apply.Applier, s *state, a action) error {
	id, _ := s.attempt()
	switch a {
	case createPlan:
		plan, err := autopilot.NewPlan(s.idPrefix()+strconv.FormatInt(s.now.Unix(), 10), s.planTarget(), s.planBinary())
		if err != nil {
			return err
		}
		return remote.Create(ctx, nil, plan)
	case deleteOrphanedPlan:
		return remote.Delete(ctx, s.plan.Object())
	case removeAttempt:
		if s.plan.Target == s.planTarget() {
			if err := remote.Delete(ctx, s.plan.Object()); err != nil {
				return err
			}
		}
		return autopilot.Clear(ctx, remote, s.node, id)
	case uncordon:
		return autopilot.Uncordon(ctx, remote, s.node)
	case resume:
		return autopilot.Resume(ctx, remote, s.node, id, s.now)
	case wait:
	}
	return nil
}

func (r *Reconciler) report(ctx context.Context, machine *clusterv1.Machine, d decision) error {
	err := r.store(ctx, machine, d.updateRecord)
	switch {
	case d.event == "" || err != nil && d.action == wait: // The next reconcile repeats the decision.
	case d.event == eventStarted || d.event == eventCompleted:
		r.Recorder.Normal(ctx, machine, d.event, d.Message)
	default:
		r.Recorder.Warning(ctx, machine, d.event, d.Message)
	}
	return err
}

func (r *Reconciler) store(ctx context.Context, machine *clusterv1.Machine, progress updateRecord) error {
	progress.Message = limits.Line(progress.Message)
	return r.Applier.Annotate(ctx, machine, updateFormat.Key, updateFormat.Encode(progress))
}

// forget removes the record. If the update is incomplete, typically because the Machine is being deleted, it first
// removes the Plan, which would block the updates of other nodes.
func (r *Reconciler) forget(ctx context.Context, cluster *clusterv1.Cluster, machine *clusterv1.Machine) error {
	_, moving := machine.Annotations[clusterv1.UpdateInProgressAnnotation]
	deleting := !machine.DeletionTimestamp.IsZero()
	if moving && !deleting { // The next update takes over any attempt.
		return nil
	}
	if readRecord(machine).Phase == done || !cluster.DeletionTimestamp.IsZero() {
		return r.Applier.RemoveAnnotation(ctx, machine, updateFormat.Key)
	}
	remote, disconnect, err := r.Connect(ctx, cluster)
	if err != nil {
		return err
	}
	defer disconnect()
	s, err := observeAttempt(ctx, remote, machine)
	if err != nil {
		return err
	}
	if id, stage := s.attempt(); id != "" {
		applier := apply.New(remote, Name)
		err := execute(ctx, applier, s, removeAttempt)
		if err == nil && !deleting && stage.Cordons() {
			err = execute(ctx, applier, s, uncordon)
		}
		if err != nil {
			return err
		}
		r.Recorder.Warning(ctx, machine, eventAborted, "removed the autopilot Plan because the Machine is no longer updating")
	}
	return r.Applier.RemoveAnnotation(ctx, machine, updateFormat.Key)
}
