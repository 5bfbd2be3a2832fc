// SPDX-License-Identifier: Apache-2.0

package autopilot_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/k0smotron/k0smotron/shared/autopilot"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func TestResumed_Golden(t *testing.T) {
	t.Parallel()
	testenv.GoldenRecord(t, autopilot.Resumed, autopilot.Progress{
		ID: "k0smotron-1", Target: "0a1b", Stage: autopilot.Restart, Since: testenv.Now,
		Failures: 1, Failure: "the download failed", RetryAt: testenv.Now,
	})
}

func TestProgress_OnlyLaterStagesExtendDeadline(t *testing.T) {
	t.Parallel()
	later := testenv.Now.Add(time.Minute)
	p := autopilot.Progress{}.Advance("a", autopilot.Restart, testenv.Now)
	for stage, overdue := range map[autopilot.Stage]bool{
		autopilot.Downloading: true, autopilot.Failed: true, autopilot.Unknown: true, autopilot.Restart: true,
		autopilot.UnCordoning: false,
	} {
		assert.Equal(t, overdue, p.Advance("a", stage, later).IsOverdue(time.Minute, later), stage)
		assert.Equal(t, stage, p.Advance("b", stage, later).Stage, "another attempt")
	}
	assert.False(t, p.End().IsOverdue(time.Minute, later))
}

func TestProgress_BacksOffPerTarget(t *testing.T) {
	t.Parallel()
	var p autopilot.Progress
	for _, minutes := range append([]float64{1, 2, 4, 8, 16}, slices.Repeat([]float64{30}, 70)...) {
		p = p.WithTarget("a").Fail("cause", testenv.Now)
		assert.InDelta(t, minutes, p.RetryAt.Sub(testenv.Now).Minutes(), 0)
	}
	assert.Equal(t, autopilot.Progress{Target: "b"}, p.WithTarget("b"))
}
