// SPDX-License-Identifier: Apache-2.0

package etcd_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/shared/quorum"
)

func TestQuorum(t *testing.T) {
	t.Parallel()
	var (
		up        = etcd.MemberState{Exists: true, ID: 1, Healthy: true}
		down      = etcd.MemberState{Exists: true, ID: 2}
		learner   = etcd.MemberState{Exists: true, ID: 3, Learner: true}
		deleted   = etcd.MemberState{ID: 4}
		orphan    = etcd.MemberState{Exists: true, Healthy: true}
		stopped   = etcd.MemberState{Exists: true, Stopped: true}
		abandoned = etcd.MemberState{Exists: true, Stopped: true, Abandoned: true}
		survivor  = etcd.MemberState{Exists: true, Healthy: true, ForceNewCluster: true}
		restoring = etcd.MemberState{ForceNewCluster: true}
	)
	for name, tc := range map[string]struct {
		listed          bool
		members         []etcd.MemberState
		voting, healthy int
	}{
		"FailedMemberVotes":            {true, []etcd.MemberState{up, down}, 2, 1},
		"LearnerDoesNotVote":           {true, []etcd.MemberState{up, learner}, 1, 1},
		"MemberWithoutObjectsVotes":    {true, []etcd.MemberState{up, deleted}, 2, 1},
		"OrphanDoesNotVote":            {true, []etcd.MemberState{down, orphan}, 1, 0},
		"AllVoteWithoutList":           {false, []etcd.MemberState{up, down, orphan}, 3, 2},
		"AbandonedDoesNotVote":         {false, []etcd.MemberState{up, abandoned, abandoned}, 1, 1},
		"StoppedVotesBeforeNewCluster": {false, []etcd.MemberState{up, stopped, stopped, restoring}, 3, 1},
		"StoppedIsDroppedByNewCluster": {false, []etcd.MemberState{survivor, stopped, stopped}, 1, 1},
	} {
		cluster := etcd.Cluster{Listed: tc.listed, Members: tc.members}
		assert.Equal(t, quorum.Votes{Voting: tc.voting, Healthy: tc.healthy}, cluster.Quorum(), name)
	}
}
