// SPDX-License-Identifier: Apache-2.0

package quorum_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/k0smotron/k0smotron/shared/quorum"
)

func TestVotes(t *testing.T) {
	t.Parallel()
	// The index is the number of voting members, and the value is the number that may fail.
	for voting, tolerated := range []int{-1, 0, 0, 1, 1, 2, 2, 3} {
		assert.Equal(t, tolerated, quorum.Votes{Voting: voting}.FaultTolerance())
		for failed := range voting + 1 {
			votes := quorum.Votes{Voting: voting, Healthy: voting - failed}
			assert.Equal(t, failed <= tolerated, votes.HasQuorum(), "%+v", votes)
		}
	}
}
