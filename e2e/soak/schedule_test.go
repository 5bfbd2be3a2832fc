// SPDX-License-Identifier: Apache-2.0

package soak

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestRound_DependsOnSeedAndNumber(t *testing.T) {
	first := Round(1, 1)
	assert.Equal(t, first, Round(1, 1))
	assert.NotEqual(t, first, Round(2, 1))
	assert.NotEqual(t, first, Round(1, 2))
}

func TestRound_OverlapsAllKindsAndLosesOneVolume(t *testing.T) {
	overlaps := map[[2]Kind]bool{}
	for seed := range uint64(100) {
		counts, faults := map[Kind]int{}, Round(seed, 1)
		for i, fault := range faults {
			counts[fault.Kind]++
			if i > 0 && fault.Start < faults[i-1].Start+faults[i-1].Duration {
				overlaps[[2]Kind{faults[i-1].Kind, fault.Kind}] = true
			}
		}
		assert.Len(t, counts, 8)
		assert.Equal(t, 1, counts[VolumeLoss])
	}
	assert.Len(t, overlaps, 8*7)
}
