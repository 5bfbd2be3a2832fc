// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestTheLongestGetTheLanesFirst(t *testing.T) {
	two := &lanes{free: 2}
	var turns []<-chan struct{}
	for _, takes := range []time.Duration{time.Second, time.Hour, 2 * time.Second, time.Minute} {
		turns = append(turns, two.join(takes))
	}
	begun := func() []bool {
		have := make([]bool, len(turns))
		for i, turn := range turns {
			select {
			case <-turn:
				have[i] = true
			default:
			}
		}
		return have
	}
	assert.Equal(t, []bool{false, false, false, false}, begun(), "while others have the lab for themselves")
	two.fill()
	two.fill()
	assert.Equal(t, []bool{false, true, false, true}, begun())
	two.leave()
	assert.Equal(t, []bool{false, true, true, true}, begun())
}
