// SPDX-License-Identifier: Apache-2.0

package queue_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/types"

	"github.com/k0smotron/k0smotron/shared/backup/queue"
)

var now = time.Unix(1_900_000_000, 0)

// job uses the first letter of name as the namespace.
func job(name string) queue.Job {
	return queue.Job{Cluster: types.NamespacedName{Namespace: name[:1], Name: name}, ID: "1", Deadline: now.Add(time.Hour)}
}

func TestQueue_AlternatesBetweenNamespaces(t *testing.T) {
	t.Parallel()
	q, order := queue.New(1), []string{}
	q.OnOffer(func(cluster types.NamespacedName) { order = append(order, cluster.Name) })
	for _, name := range []string{"a1", "a2", "a3", "a4", "b1", "b2", "c1"} {
		next := job(name)
		if name == "a2" {
			next.Delay = time.Minute
		}
		q.Acquire(next, now)
	}
	for i := range 7 {
		require.Empty(t, q.Acquire(job(order[i]), now))
		q.Update(queue.Job{Cluster: job(order[i]).Cluster}, now)
	}
	assert.Equal(t, []string{"a1", "a3", "b1", "c1", "a4", "b2", "a2"}, order)
}

func TestQueue_NamesCauseOfWait(t *testing.T) {
	t.Parallel()
	q := queue.New(2)
	onClaim := func(name string) queue.Job {
		j := job(name)
		j.Claim = "snapshots"
		return j
	}
	assert.Empty(t, q.Acquire(onClaim("a1"), now))
	assert.Contains(t, q.Acquire(onClaim("a2"), now), "PersistentVolumeClaim snapshots")
	assert.True(t, q.Delays(onClaim("a1")))
	assert.False(t, q.Delays(onClaim("b1")))
	assert.Contains(t, q.Acquire(job("a3"), now), "its share")
	assert.Empty(t, q.Acquire(onClaim("b1"), now))
	assert.Contains(t, q.Acquire(job("c1"), now), "its limit")
}

func TestQueue_ReclaimsSlots(t *testing.T) {
	t.Parallel()
	q, second := queue.New(1), job("a1")
	second.ID = "2"
	require.Empty(t, q.Acquire(job("a1"), now))
	require.NotEmpty(t, q.Acquire(job("b1"), now))
	require.Empty(t, q.Acquire(second, now), "the namespace arrived first")
	require.NotEmpty(t, q.Acquire(job("a1"), now), "a cluster must not keep its slot")
	require.Empty(t, q.Acquire(job("a1"), now.Add(time.Minute)), "an unused offer must expire")
	assert.Empty(t, q.Acquire(job("b1"), now.Add(time.Hour)), "a slot must expire at its deadline")
}

func TestQueue_ForgedJobsDoNotBlockOtherNamespaces(t *testing.T) {
	t.Parallel()
	q := queue.New(2)
	require.Error(t, q.Load(func() ([]queue.Job, error) { return nil, assert.AnError }))
	require.NoError(t, q.Load(func() ([]queue.Job, error) { return []queue.Job{job("a1"), job("a2"), job("a3")}, nil }))
	assert.Empty(t, q.Acquire(job("b1"), now))
	assert.NotEmpty(t, q.Acquire(job("c1"), now))
}
