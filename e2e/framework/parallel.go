// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"cmp"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"
)

// Parallel is like t.Parallel, but starts the longest tests first to shorten the total run time. estimate is the expected
// duration of the rest of the test. The -parallel flag limits how many tests run concurrently.
func (l *Lab) Parallel(t *testing.T, estimate time.Duration) {
	t.Helper()
	ready := l.scheduler.enqueue(estimate)
	t.Parallel()
	l.scheduler.dispatch()
	<-ready
	t.Cleanup(l.scheduler.release)
}

// takeOverParallel returns the value of -parallel and disables Go's own limit, which resumes tests in arbitrary order.
func takeOverParallel() (int, error) {
	flag.Parse() //nolint:revive // Called from TestMain, before the testing package parses flags.
	parallel := flag.Lookup("test.parallel").Value
	count, err := strconv.Atoi(parallel.String())
	if err != nil || count < 1 {
		return 0, fmt.Errorf("-parallel is %s; it must be at least 1", parallel)
	}
	return count, parallel.Set("1000")
}

// scheduler limits the number of concurrent tests and starts the longest first.
type scheduler struct {
	mutex   sync.Mutex
	free    int
	waiting []waiter
}

type waiter struct {
	estimate time.Duration
	ready    chan struct{}
}

// enqueue adds a test to the queue and returns a channel that is closed when the test may start.
func (s *scheduler) enqueue(estimate time.Duration) <-chan struct{} {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	ready := make(chan struct{})
	s.waiting = append(s.waiting, waiter{estimate, ready})
	slices.SortStableFunc(s.waiting, func(a, b waiter) int { return cmp.Compare(b.estimate, a.estimate) })
	return ready
}

// dispatch starts a waiting test for each free slot.
func (s *scheduler) dispatch() {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	for ; s.free > 0 && len(s.waiting) > 0; s.free-- {
		close(s.waiting[0].ready)
		s.waiting = s.waiting[1:]
	}
}

// release frees a slot and starts the next test.
func (s *scheduler) release() {
	s.mutex.Lock()
	s.free++
	s.mutex.Unlock()
	s.dispatch()
}
