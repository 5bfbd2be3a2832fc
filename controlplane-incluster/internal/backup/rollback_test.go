// SPDX-License-Identifier: Apache-2.0

package backup_test

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/testenv/states"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/rollback"
)

func TestRollback_UndoesUpgradeAndItself(t *testing.T) {
	t.Parallel()
	s := newSimulator(t, oldVersion, 1)
	s.backupError = "disk full"
	s.SetSpec("version: " + newVersion)
	summary, err := decide.Preview(s.State, s.Issuer())
	require.NoError(t, err)
	assert.Equal(t, []string{"waits for a verified backup", "restarts the API server without downtime"}, summary.Actions)
	s.settle()
	s.Decide().Expect(states.False(controlplanev1.ConfigurationAppliedCondition, "disk full"))
	require.Equal(t, 35, s.serving.minor)
	s.backupError = ""
	s.Wait(5 * time.Minute)
	s.settle()
	require.Equal(t, 36, s.serving.minor)

	s.Backup.Workers.Nodes = []rollback.Node{{Name: "orphan", Machine: "deleted"}}
	s.request("back", s.Backup.Catalog.Latest(catalog.Entry.Verified).Snapshot, oldVersion)
	s.settle()
	require.Equal(t, 35, s.serving.minor)
	assert.Contains(t, s.result("back").Cause, "orphan")
	s.request("undo", s.result("back").Undo, newVersion)
	s.settle()
	assert.Equal(t, controlplanev1.RestoredReason, s.result("undo").Result)
	assert.Equal(t, 36, s.RunningMinor())
}

func TestRollback_FailureChangesNothing(t *testing.T) {
	t.Parallel()
	for cause, change := range map[string]func(*simulator){
		"damaged":     func(s *simulator) { s.restoreError = "damaged" },
		"disk full":   func(s *simulator) { s.backupError = "disk full" },
		"Node worker": func(s *simulator) { s.Backup.Workers.Nodes = []rollback.Node{{Name: "worker", Minor: 36}} },
		"missing Secret": func(s *simulator) {
			s.SetSpec("version: " + oldVersion)
			s.gitVersion, s.Settings.Err = "", errors.New("missing Secret")
		},
		"timed out": func(s *simulator) { s.gitVersion = "" },
	} {
		t.Run(cause, func(t *testing.T) {
			t.Parallel()
			s := newSimulator(t, newVersion, 1)
			pod, spec := s.Member(0).Pod, s.request("first", oldSnapshot, oldVersion)
			s.run(1)
			change(s)
			s.settle()
			s.Wait(3 * time.Hour)
			s.settle()
			assert.Equal(t, controlplanev1.RestoreFailedReason, s.result("first").Result)
			assert.Contains(t, s.result("first").Cause, cause)
			s.create("copy", spec)
			s.settle()
			assert.Contains(t, s.result("copy").Cause, "already used")
			require.Len(t, s.Etcd.Members, 1)
			assert.Same(t, pod, s.Member(0).Pod)
		})
	}
}

func TestRollback_OwnOutageAdmitsNoOtherRequest(t *testing.T) {
	t.Parallel()
	s := newSimulator(t, newVersion, 1)
	s.request("first", oldSnapshot, "")
	for s.AnyMember((*state.Member).Ready) {
		require.True(t, s.run(1) || s.Rollback().Phase != "")
	}
	s.create("unconfirmed", controlplanev1.K0smotronRestoreSpec{Snapshot: "tiger/other.db"})
	s.settle()
	assert.Equal(t, controlplanev1.SkippedReason, s.result("unconfirmed").Result)
	assert.Equal(t, controlplanev1.RestoredReason, s.result("first").Result)
}

func TestRollback_IsSkippedDuringOutage(t *testing.T) {
	t.Parallel()
	s := newSimulator(t, newVersion, 1)
	s.request("first", oldSnapshot, "")
	s.original.damaged = true
	s.settle()
	assert.Contains(t, s.result("first").Cause, "cannot be backed up")
}
