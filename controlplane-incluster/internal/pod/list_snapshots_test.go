// SPDX-License-Identifier: Apache-2.0

package pod_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/pod"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func TestCheckLatest_RejectsOutdatedSnapshot(t *testing.T) {
	t.Parallel()
	volume := t.TempDir()
	old, newer := "ns/lion/b/"+snapshots.Name(testenv.Now, 7), "ns/lion/a/"+snapshots.Name(testenv.Now.Add(time.Hour), 7)
	check := func(dir, snapshot string) error {
		return pod.Run(
			t.Context(),
			[]string{snapshots.CommandCheckLatest, "--volume=" + volume, "--dir=" + dir, "--snapshot=" + snapshot},
		)
	}
	require.NoError(t, os.MkdirAll(filepath.Join(volume, filepath.Dir(newer)), 0o755))
	require.NoError(t, snapshots.Volume(volume).Touch(t.Context(), newer))
	require.NoError(t, check("ns/lion", old), "the newer snapshot is not verified")
	require.NoError(t, snapshots.Volume(volume).Touch(t.Context(), newer+snapshots.VerifiedSuffix))
	require.ErrorContains(t, check("ns/lion", old), newer)
	require.NoError(t, check("ns/lion", newer))
	require.NoError(t, check("ns/copy", old), "a Cluster with another name can start from any snapshot")
}
