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

// Beside lets the rest of a test run beside others, once all that want the lab for themselves have had it. As many run at a
// time as -parallel says. Those that take longest begin first, so that none is left to run alone at the end: takes is about
// how long the rest of this one is.
func (l *Lab) Parallel(t *testing.T, takes time.Duration) {
	t.Helper()
	turn := l.lanes.join(takes)
	t.Parallel()
	l.lanes.fill()
	<-turn
	t.Cleanup(l.lanes.leave)
}

// takeOverParallel returns the value of -parallel and lifts that limit of Go's own, which lets tests go on in any order.
func takeOverParallel() (int, error) {
	flag.Parse() //nolint:revive // TestMain calls this, and has to parse flags itself to read them.
	parallel := flag.Lookup("test.parallel").Value
	count, err := strconv.Atoi(parallel.String())
	if err != nil || count < 1 {
		return 0, fmt.Errorf("-parallel is %s, and must be 1 or more", parallel)
	}
	return count, parallel.Set("1000")
}

// lanes lets a number of tests run at a time, the longest first.
type lanes struct {
	mutex   sync.Mutex
	free    int
	waiting []waiter
}

type waiter struct {
	takes time.Duration
	turn  chan struct{}
}

// join returns what is closed when there is a lane for this one.
func (l *lanes) join(takes time.Duration) <-chan struct{} {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	turn := make(chan struct{})
	l.waiting = append(l.waiting, waiter{takes, turn})
	slices.SortStableFunc(l.waiting, func(a, b waiter) int { return cmp.Compare(b.takes, a.takes) })
	return turn
}

// fill gives the free lanes away.
func (l *lanes) fill() {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	for ; l.free > 0 && len(l.waiting) > 0; l.free-- {
		close(l.waiting[0].turn)
		l.waiting = l.waiting[1:]
	}
}

// leave gives a lane to the next.
func (l *lanes) leave() {
	l.mutex.Lock()
	l.free++
	l.mutex.Unlock()
	l.fill()
}
