// SPDX-License-Identifier: Apache-2.0

package decide_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/rollback"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
)

func TestSimulation_MinorUpgradeWaitsForBackup(t *testing.T) {
	t.Parallel()
	bucket := catalog.Destination{Location: "s3://backups"}
	for _, strategy := range []controlplanev1.UpdateStrategy{
		controlplanev1.UpdateStrategyRecreate, controlplanev1.UpdateStrategyRecreateDeleteFirst, controlplanev1.UpdateStrategyInPlace,
	} {
		for _, skip := range []bool{false, true} {
			sim := newSimulator(profile{members: 3, replicas: 3, strategy: strategy}, decide.Checks(), nil)
			sim.converge()
			sim.cp = sim.cp.DeepCopy()
			sim.cp.Spec.Backup.Bucket.URL = bucket.Location
			sim.setRevision("version", revision{version: nextMinor})
			finish := func(result string, age time.Duration) {
				end := metav1.NewTime(at(sim.now).Add(-age))
				sim.backups = catalog.Catalog{Destination: bucket, Entries: []catalog.Entry{{
					Destination: bucket, Time: end, Finished: end, Result: result,
					Label: snapshots.Label{Purpose: snapshots.BeforeUpgrade, Minor: 36},
				}}}
			}
			for result, age := range map[string]time.Duration{catalog.SnapshotNotVerifiedReason: 0, catalog.SnapshotVerifiedReason: time.Hour} {
				finish(result, age)
				var action decide.Action
				for range 20 {
					sim.advance(tick)
					action = sim.reconcile(reconcileFaults{crash: never})
					require.False(t, action.Mutates(), "%s: %+v", strategy, action)
				}
				require.Equal(t, rollback.WaitingForBackupReason, action.Reason, strategy)
			}
			if skip {
				sim.cp = sim.cp.DeepCopy()
				metav1.SetMetaDataAnnotation(&sim.cp.ObjectMeta, rollback.SkipBackupAnnotation, "v1.37")
			} else {
				finish(catalog.SnapshotVerifiedReason, 0)
			}
			for ticks := 0; !sim.keepsMinor("v1.37."); ticks++ {
				require.Less(t, ticks, 500, "the upgrade does not start: %s", strategy)
				sim.advance(tick)
				sim.reconcile(reconcileFaults{crash: never})
			}
			sim.backups = catalog.Catalog{} // An upgrade that has started needs no further backup.
			sim.converge()
			sim.checkFinalState()
			assert.Empty(t, sim.violation, strategy)
			assert.False(t, sim.keepsMinor("v1.36."), strategy)
		}
	}
}

func TestDecide_AdvisesRevertIfUpgradeBlocksRepair(t *testing.T) {
	t.Parallel()
	s := healthyState(2, withReplicas(3), allOutdated)
	s.UpgradeBlocker = "waiting"
	assert.Contains(t, decide.Decide(&s).Message, "revert spec.version")
}
