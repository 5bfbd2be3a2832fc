// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"maps"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
)

const (
	// restartInterval separates the restarts of two control planes. It is about the startup time of a pod.
	restartInterval = 10 * time.Second
	// restartSlotTTL is how long a slot remains valid, so that a failed reconcile can be retried in the same slot.
	restartSlotTTL = 5 * time.Minute
)

// RestartSchedule staggers restarts when many are due at the same time, for example after a long manager outage or with a
// shared spec.rollout.after. Slots depend only on time, so a stuck rollout delays no other. The zero value is usable.
type RestartSchedule struct {
	mutex sync.Mutex
	next  time.Time
	slots map[types.UID]time.Time
}

// reserve returns the start of the control plane's slot, and assigns the next free slot if it has none.
func (r *RestartSchedule) reserve(uid types.UID, now time.Time) time.Time {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	maps.DeleteFunc(r.slots, func(_ types.UID, start time.Time) bool { return now.Sub(start) > restartSlotTTL })
	if start, ok := r.slots[uid]; ok {
		return start
	}
	if r.slots == nil {
		r.slots = map[types.UID]time.Time{}
	}
	if r.next.Before(now) {
		r.next = now
	}
	r.slots[uid], r.next = r.next, r.next.Add(restartInterval)
	return r.slots[uid]
}

// readRestartTime delays a due restart until its slot. A control plane without a ready pod restarts immediately.
func (r *Reconciler) readRestartTime(s *state.State) {
	if !s.RestartDue() || !s.K0s.Ready() {
		return
	}
	if start := r.Restarts.reserve(s.ControlPlane.UID, s.Now); start.After(s.Now) {
		s.K0s.RestartAt = start
		poll(s, start.Sub(s.Now))
	}
}
