// SPDX-License-Identifier: Apache-2.0

package rewrite

import (
	"context"
	"fmt"
	"runtime/debug"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/events"
	"github.com/k0smotron/k0smotron/shared/limits"
)

const (
	// workers is the number of clusters that are rewritten at the same time. A tenant can only occupy some of them.
	workers, workersPerNamespace = 16, 4
	// stepTimeout is long enough to defragment the largest databases.
	stepTimeout = 15 * time.Minute
	// The delay after a failure doubles from minBackoff to about five minutes.
	minBackoff, maxDoublings = 5 * time.Second, 6

	eventSecretsRewritten = "SecretsRewritten"
)

// Submitter runs tasks in the background.
type Submitter interface {
	// Submit starts one [Task.Step] if a worker is free, and returns the error of the previous step, or "". The work stops
	// when the caller stops submitting, for example because the Cluster is paused.
	Submit(task Task) string
}

// Queue is the Submitter of a manager.
type Queue struct {
	clock  clock.Clock
	events *events.Recorder
	queue  workqueue.TypedInterface[client.ObjectKey]
	// failures expire, so that deleted clusters need no cleanup.
	failures *cache.Expiring

	mutex sync.Mutex
	// tasks are running.
	tasks map[client.ObjectKey]Task
}

type failure struct {
	message string
	count   int
	retryAt time.Time
}

// AddQueue returns a Queue that runs while the manager is the leader.
func AddQueue(mgr manager.Manager, recorder *events.Recorder) (*Queue, error) {
	queue := NewQueue(clock.RealClock{}, recorder)
	if err := mgr.Add(queue); err != nil {
		return nil, fmt.Errorf("adding the queue for rewriting Secrets: %w", err)
	}
	return queue, nil
}

// NewQueue returns a Queue that has not been started.
func NewQueue(c clock.Clock, recorder *events.Recorder) *Queue {
	return &Queue{
		clock: c, events: recorder, queue: workqueue.NewTyped[client.ObjectKey](),
		failures: cache.NewExpiringWithClock(c), tasks: map[client.ObjectKey]Task{},
	}
}

// Submit implements Submitter.
func (q *Queue) Submit(task Task) string {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	key, last := client.ObjectKeyFromObject(task.ControlPlane), q.lastFailure(task)
	if q.hasRoom(key) && !q.clock.Now().Before(last.retryAt) {
		q.tasks[key] = task
		q.queue.Add(key)
	}
	return last.message
}

// hasRoom reports whether a task can start immediately. A task that waited could be outdated when it starts.
func (q *Queue) hasRoom(key client.ObjectKey) bool {
	inNamespace := 0
	for other := range q.tasks {
		if other.Namespace == key.Namespace {
			inNamespace++
		}
	}
	_, busy := q.tasks[key]
	return !busy && len(q.tasks) < workers && inNamespace < workersPerNamespace
}

func failureKey(task Task) string { return string(task.ControlPlane.GetUID()) + task.Rotation.ID }

func (q *Queue) lastFailure(task Task) failure {
	value, _ := q.failures.Get(failureKey(task))
	last, _ := value.(failure)
	return last
}

// Start implements manager.Runnable.
func (q *Queue) Start(ctx context.Context) error {
	context.AfterFunc(ctx, q.queue.ShutDown)
	var running sync.WaitGroup
	for range workers {
		running.Go(func() {
			for key, stopped := q.queue.Get(); !stopped; key, stopped = q.queue.Get() {
				q.run(ctx, key)
				q.queue.Done(key)
			}
		})
	}
	running.Wait()
	return nil
}

func (q *Queue) run(ctx context.Context, key client.ObjectKey) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	q.mutex.Lock()
	task := q.tasks[key]
	q.mutex.Unlock()
	completed, err := stepWithRecovery(ctx, task)
	if completed {
		q.events.Normal(ctx, task.ControlPlane, eventSecretsRewritten, "Rewrote all Secrets "+task.Rotation.Description())
	}
	next := failure{count: q.lastFailure(task).count}
	if err != nil {
		next = failure{
			message: limits.Line(conditions.Stable(err.Error())), count: next.count + 1,
			retryAt: q.clock.Now().Add(minBackoff << min(next.count, maxDoublings)),
		}
	}
	q.mutex.Lock()
	defer q.mutex.Unlock()
	q.failures.Set(failureKey(task), next, time.Hour)
	delete(q.tasks, key)
}

// stepWithRecovery keeps a malformed response of one cluster from crashing the manager. controller-runtime recovers
// only from panics in a reconcile.
func stepWithRecovery(ctx context.Context, task Task) (completed bool, err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("internal error: %v", cause)
			log.FromContext(ctx).Error(err, "Recovered from a panic while rewriting Secrets", "stack", string(debug.Stack()))
		}
	}()
	return task.Step(ctx)
}
