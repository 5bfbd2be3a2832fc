// SPDX-License-Identifier: Apache-2.0

package backup_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/backup"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/testenv/states"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/queue"
	"github.com/k0smotron/k0smotron/shared/backup/runs"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/backup/steps"
)

const (
	fleetSize   = 200
	tick        = 20 * time.Second
	jobDuration = time.Minute
)

// simulatedCluster is what the API server and the store contain for one cluster.
type simulatedCluster struct {
	runs.State

	// The pods of an unschedulable cluster never start, and those of a hanging cluster never finish.
	unschedulable, hanging bool
	// failures is the number of backup Jobs that will fail.
	failures int
	stored   []snapshots.Listed
	// reconcileAt is zero after a watch event.
	reconcileAt time.Time
}

// fleet simulates the Jobs of many clusters and the restarts of their manager.
type fleet struct {
	t        *testing.T
	now      time.Time
	random   *rand.Rand
	slots    *queue.Queue
	clusters []*simulatedCluster
	peak     int
}

// newFleet returns clusters that are all due at 13:00. Half of them are in one namespace, and the ten clusters in
// team-0 share a ReadWriteOnce claim.
func newFleet(t *testing.T) *fleet {
	t.Helper()
	s := states.Available(t, "backup: {claimName: snapshots, schedule: '0 13 * * *', checkIntervalSeconds: 14400}")
	f := &fleet{t: t, now: s.Now, random: rand.New(rand.NewPCG(1, 2))}
	for i := range fleetSize {
		c := &simulatedCluster{
			State: runs.State{ControlPlane: backup.ControlPlane(s.State), Claim: &corev1.PersistentVolumeClaim{}},
		}
		c.Cluster = types.NamespacedName{Namespace: fmt.Sprint("team-", min(i/10, 10)), Name: fmt.Sprint("cluster-", i)}
		c.Claim.Spec.AccessModes = []corev1.PersistentVolumeAccessMode{corev1.ReadWriteMany}
		if i < 10 {
			c.Claim.Spec.AccessModes[0] = corev1.ReadWriteOnce
		}
		f.clusters = append(f.clusters, c)
	}
	f.restart()
	return f
}

func (f *fleet) restart() {
	f.slots = queue.New(queue.DefaultLimit)
	byKey, started := map[types.NamespacedName]*simulatedCluster{}, []queue.Job{}
	for _, c := range f.clusters {
		byKey[c.Cluster], c.reconcileAt = c, time.Time{}
		if run := c.Stored.Unfinished(); run.ID != "" {
			started = append(started, c.Stored.Slot(c.Cluster, run))
		}
	}
	f.slots.OnOffer(func(key types.NamespacedName) { byKey[key].reconcileAt = time.Time{} })
	require.NoError(f.t, f.slots.Load(func() ([]queue.Job, error) { return started, nil }))
}

func (f *fleet) step() {
	f.now = f.now.Add(tick)
	for _, i := range f.random.Perm(fleetSize) {
		if c := f.clusters[i]; !c.reconcileAt.After(f.now) {
			f.runJob(c)
			f.reconcile(c)
		}
	}
}

func (f *fleet) reconcile(c *simulatedCluster) {
	c.Now = f.now
	decision, err := runs.Decide(&c.State, f.slots)
	require.NoError(f.t, err)
	c.reconcileAt = f.now.Add(decision.RequeueAfter)
	c.Stored, err = catalog.Read(&corev1.Secret{Data: decision.Catalog.Data()})
	require.NoError(f.t, err)
	switch {
	case decision.CreateJob != nil && f.random.IntN(50) == 0: // The manager exits between its two writes.
		f.restart()
		return
	case decision.CreateJob != nil:
		require.Nil(f.t, c.Job, "a cluster must run one Job at a time")
		c.Job = decision.CreateJob
		c.Job.CreationTimestamp = metav1.NewTime(f.now)
		f.checkLimits()
	case decision.DeleteJob != nil, c.Job != nil && len(c.Job.Status.Conditions) > 0:
		c.Job, c.Pods, c.reconcileAt = nil, nil, time.Time{}
	}
	if !decision.Queued {
		f.slots.Update(decision.Slot, f.now)
	}
}

func (f *fleet) checkLimits() {
	total, byNamespace := 0, map[string]int{}
	for _, c := range f.clusters {
		// The Job controller stops a Job at its deadline, even while the manager is down.
		if c.Job != nil && f.now.Unix() < c.Job.CreationTimestamp.Unix()+*c.Job.Spec.ActiveDeadlineSeconds {
			total++
			byNamespace[c.Cluster.Namespace]++
		}
	}
	f.peak = max(f.peak, total)
	require.LessOrEqual(f.t, total, queue.DefaultLimit)
	require.LessOrEqual(f.t, byNamespace["team-0"], 1, "Jobs on the ReadWriteOnce claim")
	require.LessOrEqual(f.t, byNamespace["team-10"], queue.DefaultLimit/2, "Jobs of one namespace")
}

func (f *fleet) runJob(c *simulatedCluster) {
	if c.Job == nil {
		return
	}
	c.Pods = []corev1.Pod{{Spec: c.Job.Spec.Template.Spec}}
	pod := &c.Pods[0]
	report := func(name string, now corev1.ContainerState) {
		pod.Status.ContainerStatuses = append(pod.Status.ContainerStatuses, corev1.ContainerStatus{Name: name, State: now})
	}
	exit := func(name, message string) {
		report(name, corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{Message: message}})
	}
	switch name := pod.Spec.Containers[0].Name; {
	case c.unschedulable:
	case name == snapshots.CommandList && !c.hanging:
		exit(name, snapshots.ListingFormat().Encode(snapshots.Listing{Snapshots: c.stored}))
	case c.hanging || f.now.Sub(c.Job.CreationTimestamp.Time) < jobDuration:
		report(name, corev1.ContainerState{Running: &corev1.ContainerStateRunning{}})
	case c.failures > 0:
		c.failures--
		c.Job.Status.Conditions = []batchv1.JobCondition{{Type: batchv1.JobFailed, Status: corev1.ConditionTrue}}
	default:
		file := snapshots.Name(f.now, 7)
		c.stored = append(c.stored, snapshots.Listed{File: file})
		exit(
			steps.ContainerSnapshot,
			snapshots.InfoFormat().Encode(snapshots.Info{Name: c.Stored.Destination.Dir + "/" + file}),
		)
		exit(name, "")
	}
}

func (c *simulatedCluster) lacksBackup() bool {
	return !c.unschedulable && !c.hanging && c.Stored.Latest(catalog.Entry.Verified).Name == ""
}

func TestFleet_BacksUpEveryClusterWithinLimit(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		outage  time.Duration
		prepare func(i int, c *simulatedCluster)
	}{
		"OnSchedule":           {0, func(int, *simulatedCluster) {}},
		"AllOverdue":           {2 * time.Hour, func(int, *simulatedCluster) {}},
		"Failures":             {2 * time.Hour, func(i int, c *simulatedCluster) { c.failures = i % 3 }},
		"HangingTenant":        {2 * time.Hour, func(i int, c *simulatedCluster) { c.hanging = i >= 100 }},
		"FourHangingTenants":   {2 * time.Hour, func(i int, c *simulatedCluster) { c.hanging = i >= 70 }},
		"UnschedulableTenants": {2 * time.Hour, func(i int, c *simulatedCluster) { c.unschedulable = i >= 20 || i == 0 }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if testing.Short() && name != "HangingTenant" {
				t.Skip("short mode runs one simulation")
			}
			f := newFleet(t)
			for i, c := range f.clusters {
				tc.prepare(i, c)
			}
			f.step()
			f.now = f.now.Add(tc.outage)
			start := f.now
			for slices.ContainsFunc(f.clusters, (*simulatedCluster).lacksBackup) {
				require.Less(t, f.now.Sub(start), 3*time.Hour, "a cluster has no backup")
				f.step()
			}
			for _, c := range f.clusters {
				assert.LessOrEqual(t, len(c.stored), 1, c.Cluster.Name)
			}
			assert.Equal(t, queue.DefaultLimit, f.peak)
			t.Log("The last backup finished at", f.now.Format(time.TimeOnly))
		})
	}
}
