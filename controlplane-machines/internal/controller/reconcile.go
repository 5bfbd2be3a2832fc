// SPDX-License-Identifier: Apache-2.0

// Package controller reconciles K0sControlPlane: a k0s control plane that runs on Machines.
//
// A reconcile has four phases:
//
//  1. Observe: read the management cluster (ownership.go, inputs.go) and the workload cluster (workload.go).
//  2. Maintain: update Secrets and existing Machines, even if the spec is invalid (secrets.go, machines.go).
//  3. Act: execute one action (actions.go, etcd_members.go, in_place.go) and emit its Event (events.go).
//  4. Report: compute the status (package report).
//
// Package state builds the snapshot and package decide selects the action. Nothing is created until the infrastructure
// provider has set the control plane endpoint.
package controller

import (
	"context"
	"fmt"
	"io"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/utils/clock"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/report"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/workloadclient"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/autopilot"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/encryption/rewrite"
	"github.com/k0smotron/k0smotron/shared/events"
	"github.com/k0smotron/k0smotron/shared/jointoken"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/reconciliation"
)

// Workloads provides access to workload clusters.
type Workloads interface {
	// Ready probes the API server through the control plane endpoint and returns its readiness and cluster UID.
	Ready(ctx context.Context, access workloadclient.Access) workloadclient.Readiness
	// Reach calls read with a connection to the cluster, and retries with another connection on failure.
	Reach(ctx context.Context, access workloadclient.Access, read workloadclient.ReadFunc) error
	// Forget closes the connections to a cluster that is gone.
	Forget(cluster client.ObjectKey)
}

// Watcher adds watches for kinds that are unknown at startup. Its methods are idempotent.
type Watcher interface {
	// WatchConfigs watches the configs of the bootstrap provider, once their kind is served.
	WatchConfigs() error
	// WatchInfrastructure watches the kind of an infrastructure object.
	WatchInfrastructure(ctx context.Context, object *unstructured.Unstructured) error
	// WatchWorkload watches a k0s kind in a connected workload cluster.
	WatchWorkload(ctx context.Context, cluster client.ObjectKey, kind *unstructured.Unstructured) error
}

// Reconciler reconciles K0sControlPlanes. All fields except WatchFilter are required.
type Reconciler struct {
	// Client reads from the cache.
	Client client.Reader
	// Live reads directly from the API server, where a stale cache would be unsafe.
	Live client.Reader
	// Applier is the only writer of objects.
	Applier *apply.Applier
	// Metadata applies user-specified labels and annotations under a separate field owner.
	Metadata *apply.Applier
	// Events records each action as an Event and a log line.
	Events *events.Recorder
	// Tokens finds and revokes the join tokens that the bootstrap provider creates.
	Tokens jointoken.Store
	// Workloads provides access to workload clusters.
	Workloads Workloads
	// Rewrites rewrites Secrets after a key rotation.
	Rewrites rewrite.Submitter
	// Checksums looks up the checksums of official k0s releases.
	Checksums *autopilot.Checksums
	// Logs reads the result of a restore Job.
	Logs LogReader
	// Watcher adds watches at run time.
	Watcher Watcher
	// FieldOwner is the field owner for writes to workload clusters.
	FieldOwner string
	// Issuer issues certificates.
	Issuer pki.Issuer
	// Clock provides the current time.
	Clock clock.PassiveClock
	// Random is the source of the random suffix in Machine names, and of encryption keys.
	Random io.Reader
	// JoinTimeout is how long a Machine may take to become a member.
	JoinTimeout time.Duration
	// Image is the provider image, for the containers of Jobs.
	Image string
	// WatchFilter limits the controller to objects with this value of the label cluster.x-k8s.io/watch-filter.
	WatchFilter string

	memories memoryStore
}

// Reconcile moves one control plane a step toward its desired state.
func (r *Reconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	controlPlane := &controlplanev1.K0sControlPlane{}
	if err := r.Client.Get(ctx, request.NamespacedName, controlPlane); err != nil {
		if apierrors.IsNotFound(err) {
			r.memories.forget(request.NamespacedName)
			return ctrl.Result{}, nil
		}
		return ctrl.Result{}, fmt.Errorf("getting K0sControlPlane: %w", err)
	}
	if !contract.IsWatched(controlPlane, r.WatchFilter) {
		return ctrl.Result{}, nil // Watches on child objects are not filtered.
	}
	return reconciliation.Run(ctx, r.Applier, controlPlane, func(ctx context.Context) (time.Duration, error) {
		o := &observation{Input: report.Input{Params: desired.Params{ControlPlane: controlPlane}}, now: r.Clock.Now()}
		err := r.observe(ctx, o)
		if err == nil {
			err = r.act(ctx, o)
		}
		o.recordFailure(ctx, err)
		if !r.skipStatusUpdate(o) {
			o.SetStatus()
		}
		return o.requeueDelay, err
	})
}

// maxSkippedStatusUpdates is the maximum number of consecutive reconciles that skip the status update.
const maxSkippedStatusUpdates = 3

// skipStatusUpdate reports whether to leave the status to the next reconcile. If this reconcile has triggered another
// one, its status would be short-lived and would cause needless updates of the Cluster. A spec change, an unpause, the
// initialization and a failure are always reported.
func (r *Reconciler) skipStatusUpdate(o *observation) bool {
	memory := r.memories.get(o.ControlPlane)
	skip := o.triggeredReconcile && o.Failure == "" && memory.statusSkipsLeft > 0 &&
		o.ControlPlane.Status.ObservedGeneration == o.ControlPlane.Generation
	switch {
	case skip:
		memory.statusSkipsLeft--
		o.requeueAfter(cacheDelay)
	case o.shouldReconcile():
		memory.statusSkipsLeft = maxSkippedStatusUpdates
	default:
		memory.statusSkipsLeft = 0
	}
	r.memories.set(o.ControlPlane, memory)
	return skip
}

// maintainAndAct performs the writes of a reconcile. A step that records new state ends the reconcile, so that the
// next decision is based on that state.
func (r *Reconciler) maintainAndAct(ctx context.Context, o *observation) error {
	switch finalized := controllerutil.ContainsFinalizer(o.ControlPlane, controlplanev1.ControlPlaneFinalizer); {
	case o.deleting() && !finalized:
		return nil
	case !finalized:
		return r.Applier.EnsureFinalizer(ctx, o.ControlPlane, controlplanev1.ControlPlaneFinalizer)
	}
	if adopted, err := r.adoptMachines(ctx, o); adopted || err != nil || !o.deleting() && !o.Endpoint.IsZero() {
		return err
	}
	for _, record := range []func(context.Context, *observation) (bool, error){
		r.reconcileEncryption, r.reconcileSecrets, r.recordIdentity, r.syncMachines, r.clearReservedName,
	} {
		if changed, err := record(ctx, o); changed || err != nil {
			o.triggeredReconcile = err == nil
			return err
		}
	}
	if changed, err := r.markInitialized(ctx, o); changed || err != nil {
		o.triggeredReconcile = false
		return err
	}
	if acted, err := r.decideAndExecute(ctx, o); acted || err != nil || o.Action.AwaitsRestore() {
		o.triggeredReconcile = err == nil && o.Action.Kind == decide.Create
		return err
	}
	r.unblockK0s(ctx, o)
	r.reconcileClusterConfig(ctx, o)
	r.reconcileNodePolicy(ctx, o)
	r.recordMaintenance(o)
	return nil
}
