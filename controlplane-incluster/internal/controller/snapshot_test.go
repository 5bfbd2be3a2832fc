// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/k0smotron/k0smotron/shared/testenv"
)

// The simulated restore covers creation, backup, quorum recovery and restore.
func TestReconcile_DoesNotModifySnapshot(t *testing.T) {
	t.Parallel()
	sim := &simulator{override: inBucket, backups: true}
	sim.user = sim.loseData
	environment := sim.newEnvironment(t)
	source := sitesOf(environment)[0]
	run := sim.manager(source.name, source, source)
	readOnly := interceptor.NewClient(environment.Management, interceptor.Funcs{
		// The fake client ignores the dry-run option of a server-side apply.
		Apply: func(context.Context, client.WithWatch, runtime.ApplyConfiguration, ...client.ApplyOption) error {
			return nil
		},
	})
	for i := range 30 {
		controlPlane, err := controlPlaneIn(t.Context(), source)
		require.NoError(t, err)
		cluster := &fakeWorkload{}
		cluster.up()
		cluster.result.Etcd.Members = sim.data.members[source.name]
		before, after, err := newReconciler(source, testenv.Clock(), cluster).DryRun(t.Context(), readOnly, controlPlane)
		require.NoError(t, err)
		require.Equal(t, before, after, "reconcile %d", i)
		require.NoError(t, run(t.Context()))
		require.NoError(t, sim.advance(t.Context(), environment))
	}
	assert.Contains(t, sim.data.volumes, "source/data-tiger-etcd-1-0", "the restore must have completed")
}
