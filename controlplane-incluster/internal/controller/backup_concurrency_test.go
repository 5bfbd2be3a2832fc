// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/backup/queue"
	"github.com/k0smotron/k0smotron/shared/backup/steps"
	"github.com/k0smotron/k0smotron/shared/conditions"
)

func TestBackup_LimitSurvivesRestart(t *testing.T) {
	t.Parallel()
	running, waiting := newBackupFixture(t, daily), newBackupFixture(t, daily)
	env.Create(t, newBackup(running.namespace, "second"))
	running.reconcileBackups()
	require.Len(t, running.jobs(), 1)

	slots, offered := queue.New(1), ""
	slots.OnOffer(func(cluster client.ObjectKey) { offered = cluster.Namespace })
	waiting.reconciler.Namespace = running.namespace // Excludes the Jobs of other tests.
	request := newBackup(waiting.namespace, "second")
	env.Create(t, request)
	waiting.reconcileBackupsWith(slots)
	assert.Empty(t, waiting.jobs(), "the limit must apply before the other cluster is reconciled")
	assert.Contains(t, conditions.Get(get(waiting.fixture, "second", request), controlplanev1.VerifiedCondition).Message,
		"--max-concurrent-backups=1")

	env.Change(t, running.cluster, func() { running.cluster.Spec.Paused = new(true) })
	running.reconcileBackupsWith(slots)
	assert.Empty(t, offered, "the Job of a paused cluster keeps running")
	running.discard(&running.jobs()[0])
	running.reconcileBackupsWith(slots)
	assert.Equal(t, waiting.namespace, offered)
	waiting.reconcileBackupsWith(slots)
	assert.Len(t, waiting.jobs(), 1)
}

func TestBackup_YieldsClaimToRestoreOfAnotherCluster(t *testing.T) {
	t.Parallel()
	f := newBackupFixture(t, daily)
	f.clock.SetTime(f.controlPlane.Status.Backup.NextScheduleTime.Time)
	f.reconcileBackups()
	restore := verifiedPod(&f.jobs()[0], "")
	restore.Spec.NodeName, restore.Labels = "other", desired.Names{Cluster: "lion"}.Selector(desired.RoleRestore)
	restore.Labels[batchv1.JobNameLabel] = "lion-restore"
	env.Create(t, restore)
	f.reconcileBackups()
	f.step(steps.BackupTimeout)
	f.expect(
		controlplanev1.ScheduleMissedReason,
		"restore Job lion-restore has priority for PersistentVolumeClaim snapshots",
	)
	assert.Empty(t, f.jobs())
	env.ChangeStatus(t, restore, func() { restore.Status.Phase = corev1.PodSucceeded })
	f.runJobs()
	f.expect(controlplanev1.SnapshotVerifiedReason, "")
}
