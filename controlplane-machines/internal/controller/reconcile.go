// SPDX-License-Identifier: Apache-2.0

// Package controller reconciles K0sControlPlane: a k0s control plane that runs on Machines.
//
// Every pass has four movements:
//
//	observe  all reads, also in the workload cluster      observe.go inputs.go workload.go
//	upkeep   what runs is looked after, whatever a wish   access.go machines.go workload.go upkeep.go
//	         has wrong with it
//	change   one thing happens to the Machines            change.go leave.go
//	report   all conditions and counters                  package report
//
// What exists is put together by package state, and judged by package decide: it says which Machine comes, which one goes, or
// why neither does. Infrastructure comes first: the endpoint is the infrastructure's, and it is in everything that a Machine
// is made of.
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
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/contact"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/report"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/jointoken"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/reconciliation"
)

// Workloads reaches the workload clusters of control planes.
type Workloads interface {
	// Ready asks the API server, through the endpoint of the Cluster, whether it is ready, and of which cluster it is.
	Ready(ctx context.Context, access contact.Access) contact.Answer
	// Reach lets look use a way into the cluster, and another one if it fails.
	Reach(ctx context.Context, access contact.Access, look contact.Look) error
	// Forget closes the connections to a cluster that is gone.
	Forget(cluster client.ObjectKey)
}

// Watcher makes events arrive of kinds that are not known when the manager starts. Every method may be called in every
// pass: a watch that exists costs nothing.
type Watcher interface {
	// WatchConfigs watches the configs of the bootstrap provider, once their kind is served.
	WatchConfigs() error
	// WatchInfrastructure watches the kind of an infrastructure object.
	WatchInfrastructure(ctx context.Context, object *unstructured.Unstructured) error
	// WatchWorkload watches what k0s writes in a workload cluster that is connected.
	WatchWorkload(ctx context.Context, cluster client.ObjectKey, kind *unstructured.Unstructured) error
}

// Reconciler reconciles K0sControlPlanes. All fields are needed.
type Reconciler struct {
	// Client reads from the cache.
	Client client.Reader
	// Live reads from the API server; only right before something is created or deleted.
	Live client.Reader
	// Applier is the only writer of objects.
	Applier *apply.Applier
	// Metadata writes, as a field owner of its own, the labels and annotations that users wish for objects whose other
	// fields are somebody else's by then.
	Metadata *apply.Applier
	// Tokens keeps the join tokens that bootstrap has made, so that one can be revoked.
	Tokens jointoken.Store
	// Workloads reaches the workload clusters.
	Workloads Workloads
	// Watcher makes events arrive.
	Watcher Watcher
	// FieldOwner is under which name objects are written to workload clusters.
	FieldOwner string
	// Issuer makes certificates.
	Issuer pki.Issuer
	// Clock gives the one time of each pass.
	Clock clock.PassiveClock
	// Random is the source of names: crypto/rand.Reader.
	Random io.Reader
	// JoinTimeout is how long a Machine may take to become a member.
	JoinTimeout time.Duration
	// WatchFilter limits the controller to objects with this value of the label cluster.x-k8s.io/watch-filter.
	WatchFilter string

	memories memories
}

// Reconcile brings one control plane one step nearer to what its spec asks for.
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
		return ctrl.Result{}, nil // An event of a child has led here.
	}
	return reconciliation.Run(ctx, r.Applier, controlPlane, func(ctx context.Context) (time.Duration, error) {
		o := &observation{Pass: report.Pass{Facts: desired.Facts{ControlPlane: controlPlane}}, now: r.Clock.Now()}
		err := r.observe(ctx, o)
		if err == nil && o.isServed() {
			err = r.serve(ctx, o)
		}
		o.failed(ctx, err)
		if !r.leavesReport(o) {
			o.Status()
		}
		return o.again, err
	})
}

// mostUnreported is how many passes in a row may leave the report to the next one.
const mostUnreported = 3

// leavesReport tells that the next pass reports in place of this one. What a pass records, or tells on a Machine, starts that one
// at once, so its own report would be true for a moment, and have Cluster API write the Cluster again. A new spec, the end of a
// pause, the initialisation and a failure are never left.
func (r *Reconciler) leavesReport(o *observation) bool {
	memory := r.memories.of(o.ControlPlane)
	leaves := o.followed && o.Failure == "" && memory.mayLeave > 0 &&
		o.ControlPlane.Status.ObservedGeneration == o.ControlPlane.Generation
	switch {
	case leaves:
		memory.mayLeave--
		o.lookAfter(cacheDelay)
	case o.isServed():
		memory.mayLeave = mostUnreported
	default:
		memory.mayLeave = 0
	}
	r.memories.keep(o.ControlPlane, memory)
	return leaves
}

// serve does what there is to do for a control plane that belongs to a Cluster and is not paused. Whatever is recorded ends
// the pass: the next one is decided with it.
func (r *Reconciler) serve(ctx context.Context, o *observation) error {
	switch finalized := controllerutil.ContainsFinalizer(o.ControlPlane, controlplanev1.ControlPlaneFinalizer); {
	case o.deleting() && !finalized:
		return nil
	case !finalized:
		return r.Applier.EnsureFinalizer(ctx, o.ControlPlane, controlplanev1.ControlPlaneFinalizer)
	case !o.deleting() && !o.Endpoint.IsZero():
		return nil
	}
	for _, record := range []func(context.Context, *observation) (bool, error){
		r.keepAccess, r.knowCluster, r.syncMachines, r.clearName,
	} {
		if news, err := record(ctx, o); news || err != nil {
			o.followed = err == nil
			return err
		}
	}
	if news, err := r.initialise(ctx, o); news || err != nil {
		o.followed = false
		return err
	}
	if acted, err := r.change(ctx, o); acted || err != nil {
		o.followed = err == nil && o.Action.Kind == decide.Create
		return err
	}
	r.configureCluster(ctx, o)
	r.rememberUpkeep(o)
	return nil
}
