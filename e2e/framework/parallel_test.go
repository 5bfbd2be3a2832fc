// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestScheduler_StartsLongestTestsFirst(t *testing.T) {
	s := &scheduler{free: 2}
	var readyChannels []<-chan struct{}
	for _, estimate := range []time.Duration{time.Second, time.Hour, 2 * time.Second, time.Minute} {
		readyChannels = append(readyChannels, s.enqueue(estimate))
	}
	started := func() []bool {
		states := make([]bool, len(readyChannels))
		for i, ready := range readyChannels {
			select {
			case <-ready:
				states[i] = true
			default:
			}
		}
		return states
	}
	assert.Equal(t, []bool{false, false, false, false}, started(), "no test may start before the first dispatch")
	s.dispatch()
	s.dispatch()
	assert.Equal(t, []bool{false, true, false, true}, started())
	s.release()
	assert.Equal(t, []bool{false, true, true, true}, started())
}
