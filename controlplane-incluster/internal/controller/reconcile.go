// SPDX-License-Identifier: Apache-2.0

// Package controller performs all I/O for K0smotronControlPlane, a k0s control plane that runs as pods in the
// management cluster or on a remote host. Each reconcile has four phases:
//
//	observe  read everything into a state.State    observe.go, cluster.go
//	decide   compute a plan.Plan from the State    packages decide, datastore and backup
//	apply    execute the Plan and emit Events      apply.go
//	report   compute the status                    package report
//
// children.go lists the kinds of child objects and explains how to add one.
package controller

import (
	"cmp"
	"context"
	"errors"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/utils/clock"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/remote"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/report"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/shard"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/encryption/rewrite"
	"github.com/k0smotron/k0smotron/shared/events"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/quorum"
	"github.com/k0smotron/k0smotron/shared/reconciliation"
)

// requestTimeout limits each request to a workload cluster or its etcd.
const requestTimeout = 3 * time.Second

// Reconciler reconciles K0smotronControlPlanes. Events, Shard and SyncPeriod are optional. Each reconcile
// works on a [scope], so state that outlives it must be behind a pointer.
type Reconciler struct {
	// Client reads from the cache.
	Client client.Reader
	// Live reads from the API server. It is used for uncached objects and where a stale read would be harmful.
	Live client.Reader
	// Applier performs all writes to the management cluster.
	Applier   *apply.Applier
	Events    *events.Recorder
	Logs      LogReader
	Workloads WorkloadClusters
	Members   EtcdMembers
	Rewrites  rewrite.Submitter
	Restarts  *RestartSchedule
	// Nodes is set by SetupWithManager.
	Nodes  NodeWatcher
	Issuer pki.Issuer
	// Clock is read once per reconcile.
	Clock    clock.PassiveClock
	Provider desired.Provider
	// Shard selects the control planes of this manager. DefaultLease is the leader election Lease of the default shard.
	Shard        shard.Shard
	DefaultLease client.ObjectKey
	// Namespace is the namespace to which the manager is limited, or "".
	Namespace string
	// SyncPeriod is the maximum time between two reconciles of a control plane, or 0 for no limit. The actual interval
	// is random and at least half as long.
	SyncPeriod time.Duration
	// MetricsClientsFile contains the certificates of the clients that may read component metrics.
	MetricsClientsFile string
	// RecordQuorum receives the etcd member counts of each reconcile. It is optional.
	RecordQuorum func(controlPlane client.ObjectKey, votes quorum.Votes)
	// EtcdStatus returns the last probed database usage, which determines the resources of backups. It is optional.
	EtcdStatus func(controlPlane client.ObjectKey) (quorum.Votes, etcd.Usage)

	// Hosts and Management, the client of Applier, are only needed for spec.remoteHostCluster.
	Hosts      *remote.Pool
	Management client.Client

	// host is set by [scope.useHost].
	host *hostClients
}

// Reconcile moves one control plane toward its spec and updates its status.
func (r *Reconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	controlPlane, err := find[controlplanev1.K0smotronControlPlane](ctx, request.NamespacedName, r.Client)
	if err != nil {
		return ctrl.Result{}, err
	}
	if controlPlane != nil && r.Shard.Next(controlPlane) == shard.Manage {
		return r.limitWorkers(ctx, controlPlane, r.newScope().run)
	}
	// Another manager is responsible, or another client may have removed the finalizer.
	r.Workloads.Forget(request.NamespacedName)
	r.Hosts.Forget(request.NamespacedName)
	if controlPlane == nil {
		return ctrl.Result{}, nil
	}
	return r.changeShard(ctx, controlPlane)
}

func (r *scope) run(ctx context.Context, controlPlane *controlplanev1.K0smotronControlPlane) (ctrl.Result, error) {
	result, err := reconciliation.Run(ctx, r.Applier, controlPlane, func(ctx context.Context) (time.Duration, error) {
		s, err := r.observe(ctx, controlPlane.DeepCopy())
		if errors.Is(err, remote.ErrConnecting) {
			return 0, errHostUnavailable
		}
		if err != nil {
			report.ObservationFailed(controlPlane, err)
			return 0, err
		}
		p := decide.Decide(s, r.Issuer)
		if err = r.apply(ctx, controlPlane, s, p); !errors.Is(err, errReconcileAgain) {
			report.Status(controlPlane, s, p)
		}
		if s.HostStatus() != state.HostReady {
			return 0, cmp.Or(err, errHostUnavailable)
		}
		p.Requeue(s.PollAfter)
		p.Requeue(wait.Jitter(r.SyncPeriod/2, 1))
		return p.RequeueAfter, err
	})
	if errors.Is(err, errReconcileAgain) {
		return ctrl.Result{RequeueAfter: time.Millisecond}, nil
	}
	if errors.Is(err, errHostUnavailable) {
		return ctrl.Result{RequeueAfter: hostRetryInterval}, nil
	}
	return result, err
}
