// SPDX-License-Identifier: Apache-2.0

package schedule_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/types"

	"github.com/k0smotron/k0smotron/shared/backup/schedule"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

var tiger = types.NamespacedName{Namespace: "zoo", Name: "tiger"}

func TestNew_SpreadsClustersWithoutSkippingTimes(t *testing.T) {
	t.Parallel()
	for text, interval := range map[string]time.Duration{
		"@daily": 24 * time.Hour, "*/10 * * * *": 10 * time.Minute, "* * * * *": time.Minute, "@every 90m": 90 * time.Minute,
	} {
		quarters := map[time.Duration]int{}
		for i := range 200 {
			cluster := types.NamespacedName{Namespace: "zoo", Name: fmt.Sprint("cluster-", i)}
			s := schedule.New(text, cluster, testenv.Now)
			due := s.Due()
			later := schedule.New(text, cluster, due.Add(time.Second))
			require.Equal(t, due.Add(interval), s.Next(due), text)
			require.Equal(t, due.Add(interval), later.Due(), "the offset of %s must be stable", text)
			quarters[4*due.Sub(due.Truncate(interval))/min(interval, time.Hour)]++
		}
		assert.Len(t, quarters, 4, text)
		for _, count := range quarters {
			assert.InDelta(t, 50, count, 20, text)
		}
	}
}

func TestDue_RetriesWithBackoffUntilNextTime(t *testing.T) {
	t.Parallel()
	s := schedule.New("@daily", tiger, testenv.Now)
	regular := s.Due()
	for _, minutes := range []float64{1, 2, 4, 8, 16, 32, 64, 64} {
		s.RecordFailure(testenv.Now)
		assert.InDelta(t, minutes, s.Due().Sub(testenv.Now).Minutes(), 0)
	}
	s.RecordSuccess()
	assert.Equal(t, regular, s.Due())
	s.RecordFailure(regular.Add(-time.Second))
	assert.Equal(t, regular, s.Due())

	removed := schedule.New("", tiger, testenv.Now)
	removed.RecordFailure(testenv.Now)
	assert.Zero(t, removed.Due())
}
