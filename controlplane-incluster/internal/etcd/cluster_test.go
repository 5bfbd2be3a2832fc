// SPDX-License-Identifier: Apache-2.0

package etcd_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
)

// A member that remained stopped would keep the restore active, and the next outage would roll back live data.
func TestNext_RestartsStoppedMemberWhenQuorumReturnsDuringRestore(t *testing.T) {
	t.Parallel()
	cluster := etcd.Cluster{Replicas: 3, Listed: true, NextOrdinal: 4, Members: []etcd.MemberState{
		{Ordinal: 0, ForceNewCluster: true}, // The target of the restore.
		{Ordinal: 1, ID: 1, Exists: true, Started: true, Stopped: true},
		{Ordinal: 2, ID: 2, Exists: true, Started: true, Healthy: true, Leader: true},
		{Ordinal: 3, ID: 3, Exists: true, Started: true, Healthy: true},
	}}
	step := cluster.Next()
	assert.Equal(t, etcd.StartNormally, step.Kind)
	assert.Equal(t, 1, step.Ordinal)
}
