// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
)

// leaderLease is the name of the Lease that k0s uses for leader election.
const leaderLease = "k0s-endpoint-reconciler"

// runControllers runs everything that requires a ready API server: the Leases, the leader's periodic tasks, the
// configuration reconciler, the embedded worker and the status socket.
func (c *Controller) runControllers(ctx, processCtx context.Context) error {
	hostname, err := os.Hostname()
	if err != nil {
		return fmt.Errorf("reading hostname: %w", err)
	}
	group, ctx := errgroup.WithContext(ctx)
	isLeader := func() bool { return true }
	if c.Config.Spec.Storage.Joinable() {
		if _, err := c.elect(ctx, group, "k0s-ctrl-"+strings.ToLower(hostname)); err != nil {
			return err
		}
		elector, err := c.elect(ctx, group, leaderLease)
		if err != nil {
			return err
		}
		isLeader = elector.IsLeader
	}
	group.Go(func() error { return c.serveStatus(ctx) })
	if c.enabled("csr-approver") {
		group.Go(every(ctx, 10*time.Second, c.whenLeader(isLeader, c.approveNextCSR)))
	}
	if c.writesEndpoints() {
		group.Go(every(ctx, 10*time.Second, c.whenLeader(isLeader, c.writeEndpoints)))
	}
	if c.Worker != nil {
		group.Go(func() error { return c.Worker(ctx) })
	}
	group.Go(func() error { return c.runMembership(ctx, hostname, isLeader) })
	group.Go(func() error { return c.runConfigReconciler(ctx, processCtx, isLeader) })
	return group.Wait()
}

func (c *Controller) elect(
	ctx context.Context,
	group *errgroup.Group,
	lease string,
) (*leaderelection.LeaderElector, error) {
	elector, err := leaderelection.NewLeaderElector(leaderelection.LeaderElectionConfig{
		Lock: &resourcelock.LeaseLock{
			LeaseMeta:  metav1.ObjectMeta{Namespace: corev1.NamespaceNodeLease, Name: lease},
			Client:     c.client.CoordinationV1(),
			LockConfig: resourcelock.ResourceLockConfig{Identity: c.invocation},
		},
		LeaseDuration: 60 * time.Second, RenewDeadline: 15 * time.Second, RetryPeriod: 5 * time.Second,
		ReleaseOnCancel: true,
		Callbacks: leaderelection.LeaderCallbacks{
			OnStartedLeading: func(context.Context) { c.Log.Info("Acquired lease", "lease", lease) },
			OnStoppedLeading: func() { c.Log.Info("Stopped leading", "lease", lease) },
		},
	})
	if err != nil {
		return nil, fmt.Errorf("preparing lease %s: %w", lease, err)
	}
	group.Go(func() error {
		for ctx.Err() == nil {
			elector.Run(ctx)
		}
		return nil
	})
	return elector, nil
}

func (c *Controller) whenLeader(isLeader func() bool, task func(context.Context) error) func(context.Context) {
	return func(ctx context.Context) {
		if !isLeader() {
			return
		}
		if err := task(ctx); err != nil && ctx.Err() == nil {
			c.Log.Warn("Leader task failed", "error", err)
		}
	}
}

// every returns a function that calls work periodically. As in k0s, the first call happens after one period.
func every(ctx context.Context, period time.Duration, work func(context.Context)) func() error {
	return func() error {
		ticker := time.NewTicker(period)
		defer ticker.Stop()
		for {
			select {
			case <-ctx.Done():
				return nil
			case <-ticker.C:
				work(ctx)
			}
		}
	}
}
