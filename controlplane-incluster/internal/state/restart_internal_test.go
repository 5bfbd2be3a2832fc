// SPDX-License-Identifier: Apache-2.0

package state

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"k8s.io/apimachinery/pkg/types"
)

func TestRenewalAge_SpreadsRestartsEvenly(t *testing.T) {
	t.Parallel()
	const (
		clusters = 1000
		validity = 300 * 24 * time.Hour
		latest   = validity * 2 / 3
		tenth    = validity / 10 / 10
	)
	restarts := map[time.Duration]int{}
	for id := range clusters {
		early := latest - renewalAge(validity, types.UID(strconv.Itoa(id)))
		assert.GreaterOrEqual(t, early, time.Duration(0))
		restarts[early/tenth]++
	}
	assert.Len(t, restarts, 10)
	for bucket, count := range restarts {
		assert.Less(t, count, clusters/5, "%d", bucket)
	}
}
