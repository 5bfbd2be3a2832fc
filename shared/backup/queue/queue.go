// SPDX-License-Identifier: Apache-2.0

// Package queue limits the backup and check Jobs that one manager runs at the same time. Restores do not use it.
//
//   - A cluster runs one Job at a time, and so does a claim that only one node can mount.
//   - A namespace gets another slot only while it has fewer than remain free. It therefore occupies at most half of the
//     slots, rounded up, however many of its Jobs are stuck.
//   - A free slot goes to the namespace with the fewest running Jobs. Equal namespaces take turns.
//
// The queue is in memory, so it does not depend on a cache. Every Job is recorded in its cluster's catalog before it is
// created, and a new manager loads those records before it starts another.
package queue

import (
	"cmp"
	"fmt"
	"maps"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"
)

const (
	// LimitFlag is the manager flag for the number of slots.
	LimitFlag = "max-concurrent-backups"
	// DefaultLimit is the default of LimitFlag.
	DefaultLimit = 8
	// offerTTL is how long a slot is reserved for a waiting cluster, whose reconciles may be failing.
	offerTTL = time.Minute
)

// Job is a cluster's request for a slot.
type Job struct {
	Cluster types.NamespacedName
	// ID distinguishes the Jobs of a cluster. A slot does not pass from one to the next.
	ID string
	// Claim is the name of a claim that the Job cannot share, or "".
	Claim string
	// Delay lets Jobs of the same namespace go first that arrive up to this much later.
	Delay time.Duration
	// Deadline is when the slot of a started Job expires unless it was released.
	Deadline time.Time
}

func (j Job) claim() types.NamespacedName {
	return types.NamespacedName{Namespace: j.Cluster.Namespace, Name: j.Claim}
}

type entry struct {
	Job

	arrived time.Time
	// expires is zero until the entry has a slot. started is false while that slot is only offered.
	expires time.Time
	started bool
}

func (e *entry) waiting() bool { return e.expires.IsZero() }

// Queue assigns the slots. It is safe for concurrent use.
type Queue struct {
	limit int

	mutex   sync.Mutex
	loaded  bool
	wake    func(types.NamespacedName)
	entries map[types.NamespacedName]*entry
	// turns contains the value of sequence at which each namespace arrived or last received a slot.
	turns    map[string]int64
	sequence int64
}

// New returns a Queue with limit slots.
func New(limit int) *Queue {
	return &Queue{
		limit: limit, wake: func(types.NamespacedName) {},
		entries: map[types.NamespacedName]*entry{}, turns: map[string]int64{},
	}
}

// OnOffer sets the function that makes a waiting cluster call Acquire again. It must not block or use the Queue.
func (q *Queue) OnOffer(wake func(cluster types.NamespacedName)) {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	q.wake = wake
}

// Load adds the Jobs that a previous manager has started. It must succeed before Acquire is called, and does nothing
// after that. It returns the error of read.
func (q *Queue) Load(read func() ([]Job, error)) error {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	if q.loaded {
		return nil
	}
	jobs, err := read()
	if err != nil {
		return err
	}
	for _, job := range jobs {
		q.start(job)
	}
	q.loaded = true
	return nil
}

// Acquire returns "" if the Job has a slot. Otherwise, it queues the Job and returns the cause of the wait, which names
// nothing in another namespace and does not change as the queue advances.
func (q *Queue) Acquire(job Job, now time.Time) string {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	q.expire(now)
	e := q.entries[job.Cluster]
	if e == nil || e.Claim != job.Claim || e.started && e.ID != job.ID {
		e = &entry{arrived: now}
		q.entries[job.Cluster] = e
	}
	e.Job = job
	if q.turns[job.Cluster.Namespace] == 0 {
		q.moveToBack(job.Cluster.Namespace)
	}
	switch u := q.dispatch(now); {
	case !e.waiting():
		q.start(job)
		return ""
	case u.claims[job.claim()]:
		return "the Job of another cluster is using PersistentVolumeClaim " + job.Claim + ", which is not ReadWriteMany"
	case u.free <= 0:
		return fmt.Sprintf("the manager has reached its limit of backup Jobs (--%s=%d)", LimitFlag, q.limit)
	}
	return fmt.Sprintf("this namespace has reached its share of the manager's backup Jobs (--%s=%d)", LimitFlag, q.limit)
}

// Update records the Job that a cluster is running. A Job without a Deadline releases the cluster's slot or its place
// in the queue.
func (q *Queue) Update(job Job, now time.Time) {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	if job.Deadline.After(now) {
		q.start(job)
	} else if q.entries[job.Cluster] != nil {
		delete(q.entries, job.Cluster)
		q.expire(now)
		q.dispatch(now)
	}
}

// Delays reports whether another cluster is waiting for a slot or for the claim of a running Job.
func (q *Queue) Delays(job Job) bool {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	u := q.usage()
	for _, e := range q.entries {
		if e.waiting() && (!u.claims[e.claim()] || e.claim() == job.claim()) {
			return true
		}
	}
	return false
}

// Starves reports whether a namespace without any slot is waiting, and the cluster's Job is the last of several in its
// own namespace. The first Job of a namespace never has to yield, so even the slowest backups finish.
func (q *Queue) Starves(cluster types.NamespacedName) bool {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	own, u := q.entries[cluster], q.usage()
	starved, several := false, false
	for key, e := range q.entries {
		switch {
		case e.waiting():
			starved = starved || u.namespaces[key.Namespace] == 0
		case own == nil || e == own || key.Namespace != cluster.Namespace:
		case cmp.Or(e.expires.Compare(own.expires), cmp.Compare(key.Name, cluster.Name)) > 0:
			return false
		default:
			several = true
		}
	}
	return starved && several
}

func (q *Queue) start(job Job) {
	q.entries[job.Cluster] = &entry{Job: job, expires: job.Deadline, started: true}
}

func (q *Queue) moveToBack(namespace string) {
	q.sequence++
	q.turns[namespace] = q.sequence
}

func (q *Queue) expire(now time.Time) {
	present := map[string]bool{}
	for cluster, e := range q.entries {
		if e.waiting() || e.expires.After(now) {
			present[cluster.Namespace] = true
		} else {
			delete(q.entries, cluster)
		}
	}
	maps.DeleteFunc(q.turns, func(namespace string, _ int64) bool { return !present[namespace] })
}

// usage counts the slots that are in use or offered.
type usage struct {
	free       int
	namespaces map[string]int
	claims     map[types.NamespacedName]bool
}

func (u usage) admits(e *entry) bool {
	return e.waiting() && !u.claims[e.claim()] && u.namespaces[e.Cluster.Namespace] < u.free
}

func (q *Queue) usage() usage {
	u := usage{free: q.limit, namespaces: map[string]int{}, claims: map[types.NamespacedName]bool{}}
	for cluster, e := range q.entries {
		if e.waiting() {
			continue
		}
		// A namespace user can forge records of running Jobs, so Jobs beyond the namespace's share take no slot.
		if 2*u.namespaces[cluster.Namespace] < q.limit {
			u.free--
		}
		u.namespaces[cluster.Namespace]++
		u.claims[e.claim()] = e.Claim != ""
	}
	return u
}

// dispatch offers the free slots, and returns the resulting usage.
func (q *Queue) dispatch(now time.Time) usage {
	for {
		var next *entry
		u := q.usage()
		for _, e := range q.entries {
			if u.admits(e) && (next == nil || q.precedes(e, next, u)) {
				next = e
			}
		}
		if next == nil {
			return u
		}
		next.expires = now.Add(offerTTL)
		q.moveToBack(next.Cluster.Namespace)
		q.wake(next.Cluster)
	}
}

func (q *Queue) precedes(a, b *entry, u usage) bool {
	return cmp.Or(
		cmp.Compare(u.namespaces[a.Cluster.Namespace], u.namespaces[b.Cluster.Namespace]),
		cmp.Compare(q.turns[a.Cluster.Namespace], q.turns[b.Cluster.Namespace]),
		a.arrived.Add(a.Delay).Compare(b.arrived.Add(b.Delay)),
		cmp.Compare(a.Cluster.Name, b.Cluster.Name),
	) < 0
}
