// SPDX-License-Identifier: Apache-2.0

package shard_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/shard"
)

func TestNext_HasOneResponsibleManager(t *testing.T) {
	t.Parallel()
	// want contains the steps of the default shard, a and b.
	for _, test := range []struct{ label, holder, want string }{
		{"", "", "[Manage Ignore Ignore]"},
		{"typo", "", "[Manage Ignore Ignore]"},
		{"a", "", "[HandOver Claim Ignore]"},
		{"a", "a", "[Ignore Manage Ignore]"},
		{"b", "a", "[Ignore HandOver Claim]"},
		{"", "a", "[Claim HandOver Ignore]"},
		{"removed", "removed", "[Claim Ignore Ignore]"},
	} {
		controlPlane := &controlplanev1.K0smotronControlPlane{}
		controlPlane.Labels, controlPlane.Status.Shard = map[string]string{clusterv1.WatchLabel: test.label}, test.holder
		steps := make([]shard.Step, 0, 3)
		for _, name := range []string{shard.Default, "a", "b"} {
			steps = append(steps, shard.Shard{Name: name, All: []string{"a", "b"}}.Next(controlPlane))
		}
		assert.Equal(t, test.want, fmt.Sprint(steps), test)
	}
}

func TestValidate_RejectsInconsistentFlags(t *testing.T) {
	t.Parallel()
	for _, all := range [][]string{{"a", "a"}, {"a", ""}, {"b"}} {
		require.ErrorContains(t, shard.Shard{Name: "a", All: all}.Validate(), "--shards")
	}
	require.NoError(t, shard.Shard{Name: "A_"}.Validate())
	assert.Equal(t, "x-shard-415f", shard.LeaseName("x", "A_"))
}

func TestHasLeader_UntilReleasedOrExpired(t *testing.T) {
	t.Parallel()
	now := metav1.NowMicro()
	lease := &coordinationv1.Lease{Spec: coordinationv1.LeaseSpec{
		HolderIdentity: new("pod"), RenewTime: &now, LeaseDurationSeconds: new(int32(15)),
	}}
	assert.True(t, shard.HasLeader(lease, now.Add(74*time.Second)))
	assert.False(t, shard.HasLeader(lease, now.Add(75*time.Second)))
	lease.Spec.HolderIdentity = new("")
	assert.False(t, shard.HasLeader(lease, now.Time))
	assert.False(t, shard.HasLeader(nil, now.Time))
}
