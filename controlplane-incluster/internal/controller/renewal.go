// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"hash/fnv"
	"maps"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"
)

const (
	// turnPause is the least time between the renewals of two control planes: about what a new pod takes to serve.
	turnPause = 10 * time.Second
	// turnLife is how long a turn is good for: a pass that fails is repeated in the same one.
	turnLife = 5 * time.Minute
)

// turns lets the control planes of a fleet restart one after the other when many are due at once: after months without a manager,
// or with one spec.rollout.after for all. They go by time alone, so a rollout that hangs holds up nobody. A new manager deals them
// out anew. The zero value is ready.
type turns struct {
	mutex sync.Mutex
	next  time.Time
	of    map[types.UID]time.Time
}

// take gives a control plane the next free turn, unless it has one, and tells when that begins.
func (t *turns) take(id types.UID, now time.Time) time.Time {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	maps.DeleteFunc(t.of, func(_ types.UID, at time.Time) bool { return now.Sub(at) > turnLife })
	if at, has := t.of[id]; has {
		return at
	}
	if t.of == nil {
		t.of = map[types.UID]time.Time{}
	}
	if t.next.Before(now) {
		t.next = now
	}
	t.of[id], t.next = t.next, t.next.Add(turnPause)
	return t.of[id]
}

// readTurn finds out whether a renewal that is due has to wait for those of others. One of a control plane that does not serve
// never does.
func (r *Reconciler) readTurn(s *state) {
	if !renewalDue(s) || len(s.readyPods()) == 0 {
		return
	}
	if at := r.turns.take(s.controlPlane.UID, s.now); at.After(s.now) {
		s.turn = at
		s.lookAfter(at.Sub(s.now))
	}
}

// renewalDue tells whether the certificates of the revision that runs have to be issued anew, or the user asks for a rollout.
// k0s issues its own certificates at every start and at no other time, so a renewal is a restart.
func renewalDue(s *state) bool {
	if s.revision == nil || !s.turn.IsZero() {
		return false
	}
	return rolloutDue(s) || s.now.After(s.revision.Issued.Add(renewAfter(s.revision.LeafValidity(), s.controlPlane.UID)))
}

// rolloutDue tells whether a moment has passed at which the user wants everything rolled out anew.
func rolloutDue(s *state) bool {
	after := s.controlPlane.Spec.Rollout.After.Time
	return s.turn.IsZero() && !after.After(s.now) && s.revision != nil && s.revision.Issued.Before(after)
}

// renewAfter is the age at which certificates are renewed: at the latest when a third of their life is left. Clusters that
// were made together are spread over a tenth of it, so that they do not restart together.
func renewAfter(life time.Duration, id types.UID) time.Duration {
	hash := fnv.New32a()
	_, _ = hash.Write([]byte(id))
	spread := time.Duration(hash.Sum32()%1000) * (life / 10) / 1000
	return life*2/3 - spread
}
