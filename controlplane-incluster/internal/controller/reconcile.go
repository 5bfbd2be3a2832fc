// SPDX-License-Identifier: Apache-2.0

// Package controller reconciles K0smotronControlPlane: a k0s control plane that runs as pods in the management cluster.
//
// Every pass has four movements, with one value each:
//
//	observe  all reads, into a state            observe.go, cluster.go
//	decide   what is wanted, without any I/O    certificates.go service.go etcd.go k0s.go access.go infrastructure.go …
//	apply    the writes of the plan, in order   plan.go
//	report   all conditions and counters        status.go
//
// What the objects look like stands in package objects, in files of the same names. The parts are independent: whatever is
// wrong with one wish, what runs is looked after. The order in which a new control plane comes up follows from what each
// part needs:
//
//	CAs ─┬─ certificates of etcd ── etcd
//	     ├─ address of the Service ── endpoint ─┬─ revision ── Deployment of k0s ── API server answers ── initialised
//	     └──────────────────────────────────────┴─ kubeconfig, join information
//
// It never waits for infrastructure: infrastructure waits for the endpoint.
package controller

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/utils/clock"
	capilabels "sigs.k8s.io/cluster-api/util/labels"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/reconciliation"
)

// Reconciler reconciles K0smotronControlPlanes. All fields are needed.
type Reconciler struct {
	// Client reads from the cache.
	Client client.Reader
	// Live reads from the API server; only right before something is created or deleted.
	Live client.Reader
	// Applier is the only writer.
	Applier *apply.Applier
	// Logs reads the logs of control plane pods that do not start.
	Logs LogReader
	// Hosted reaches the API servers of hosted control planes.
	Hosted HostedClusters
	// Members changes who the members of etcd are.
	Members EtcdMembers
	// Nodes makes node events arrive.
	Nodes NodeWatcher
	// Issuer makes certificates.
	Issuer pki.Issuer
	// Clock gives the one time of each pass.
	Clock clock.PassiveClock
	// Provider is what this release brings into pods.
	Provider desired.Provider
	// WatchFilter limits the controller to objects with this value of the label cluster.x-k8s.io/watch-filter.
	WatchFilter string
	// StartTime is how long the status of a new control plane tells its first and its last step, and none between: each would
	// be true for a second, and have Cluster API write the Cluster and its Machines again. For that long its children are
	// made one in each pass.
	StartTime time.Duration
	// SyncPeriod is the longest time between two passes over a control plane; zero for no limit. Each comes at a moment of its own
	// in the second half of that time.
	SyncPeriod time.Duration

	turns turns
	// foreign holds a notOurs by the UID of a control plane.
	foreign sync.Map
}

// NodeWatcher starts watching the nodes of the management cluster when they first matter.
type NodeWatcher interface {
	// WatchNodes may be called any number of times.
	WatchNodes() error
}

// Reconcile brings one control plane to what its spec asks for.
func (r *Reconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	controlPlane := &controlplanev1.K0smotronControlPlane{}
	if err := r.Client.Get(ctx, request.NamespacedName, controlPlane); err != nil {
		if apierrors.IsNotFound(err) {
			return ctrl.Result{}, nil
		}
		return ctrl.Result{}, fmt.Errorf("getting K0smotronControlPlane: %w", err)
	}
	if r.WatchFilter != "" && !capilabels.HasWatchLabel(controlPlane, r.WatchFilter) {
		return ctrl.Result{}, nil // An event of a child has led here.
	}
	result, err := reconciliation.Run(ctx, r.Applier, controlPlane, func(ctx context.Context) (time.Duration, error) {
		seen, err := r.observe(ctx, controlPlane)
		if err != nil {
			reportUnread(controlPlane, err)
			return 0, err
		}
		wanted := decide(seen, r.Issuer, r.Provider)
		err = r.apply(ctx, seen, wanted)
		if !isStarting(seen, wanted, err) {
			report(seen, wanted)
		}
		seen.lookAfter(wanted.again)
		seen.lookAfter(seen.workers.again)
		seen.lookAfter(wait.Jitter(r.SyncPeriod/2, 1))
		return seen.again, err
	})
	if errors.Is(err, apply.ErrLimit) {
		return ctrl.Result{RequeueAfter: time.Millisecond}, nil
	}
	return result, err
}
