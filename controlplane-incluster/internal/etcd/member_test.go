// SPDX-License-Identifier: Apache-2.0

package etcd_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"k8s.io/apimachinery/pkg/api/resource"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
)

// The quota must be reached before the volume fills up, and must leave space for the copy that defragmentation writes.
func TestQuota(t *testing.T) {
	t.Parallel()
	for size, want := range map[string]int64{
		"1Gi": 256 << 20, "2Gi": 768 << 20, "5Gi": 2 << 30, "20Gi": 8 << 30, "100Gi": 8 << 30,
	} {
		assert.Equal(t, want, etcd.Quota(resource.MustParse(size)), size)
	}
}

// Surplus learners may never catch up, so their removal must not wait for a promotion.
func TestNext_RemovesSurplusLearners(t *testing.T) {
	t.Parallel()
	cluster := etcd.Cluster{Replicas: 1, Listed: true, NextOrdinal: 3, Members: []etcd.MemberState{
		{Ordinal: 0, ID: 1, Exists: true, Started: true, Healthy: true, Leader: true},
		{Ordinal: 1, ID: 2, Exists: true, Started: true, Learner: true},
		{Ordinal: 2, ID: 3, Exists: true, Started: true, Learner: true},
	}}
	next := cluster.Next()
	assert.Equal(t, etcd.Remove, next.Kind, next.Message)
}

func TestNext_EmptySurvivorNamesRecoveryAnnotation(t *testing.T) {
	t.Parallel()
	cluster := etcd.Cluster{Replicas: 3, Members: []etcd.MemberState{
		{Exists: true, Survivor: true, ForceNewCluster: true, Empty: true},
	}}
	assert.Contains(t, cluster.Next().Message, controlplanev1.RecoverFromAnnotation)
}
