// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"k8s.io/apimachinery/pkg/types"
)

// TestRenewalsAreSpread: of clusters that were made together, no tenth of the time that there is for it has twice its share.
func TestRenewalsAreSpread(t *testing.T) {
	t.Parallel()
	const (
		clusters = 1000
		life     = 300 * 24 * time.Hour
		latest   = life * 2 / 3
		tenth    = life / 10 / 10
	)
	restarts := map[time.Duration]int{}
	for id := range clusters {
		early := latest - renewAfter(life, types.UID(strconv.Itoa(id)))
		assert.GreaterOrEqual(t, early, time.Duration(0))
		restarts[early/tenth]++
	}
	assert.Len(t, restarts, 10)
	for part, count := range restarts {
		assert.Less(t, count, clusters/5, "%d", part)
	}
}
