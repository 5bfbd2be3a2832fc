// SPDX-License-Identifier: Apache-2.0

package backup_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/stored"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/testenv/states"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/docs"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

const (
	etcdHealthy  = controlplanev1.EtcdClusterHealthyCondition
	fromSnapshot = "restoreFrom: {claimName: snapshots, snapshot: lion/1.db}"
)

// advance runs enough reconciles for a restore to reach its next wait. Pods stop, but no pod starts.
func advance(s *states.Snapshot) {
	for range 6 {
		s.Advance()
		for _, m := range s.MembersWhere((*state.Member).Stopped) {
			m.Pod = nil
		}
	}
}

// assertOnlyMember asserts that etcd has one StatefulSet, and that it is not scaled to zero.
func assertOnlyMember(t *testing.T, s *states.Snapshot) *state.Member {
	t.Helper()
	members := s.MembersWhere(func(m *state.Member) bool { return m.StatefulSet != nil })
	require.Len(t, members, 1)
	assert.EqualValues(t, 1, *members[0].StatefulSet.Spec.Replicas)
	return members[0]
}

func requestRestore(s *states.Snapshot, snapshot string) {
	s.Backup.RestoreRequests = []controlplanev1.K0smotronRestore{{
		ObjectMeta: metav1.ObjectMeta{Name: "outage", CreationTimestamp: metav1.NewTime(s.Now)},
		Spec:       controlplanev1.K0smotronRestoreSpec{Snapshot: snapshot},
	}}
}

// completeRestore lets the restore Job succeed, and asserts that etcd starts from the snapshot.
func completeRestore(t *testing.T, s *states.Snapshot, snapshot string) *state.Member {
	t.Helper()
	s.Backup.RestoreJob = nil // Only the Job of the current request is observed.
	advance(s)
	require.NotNil(t, s.Backup.RestoreJob)
	s.Backup.RestoreJob.Status.Succeeded = 1
	advance(s)
	m := assertOnlyMember(t, s)
	assert.Equal(t, snapshot, m.Volume.RestoredFrom())
	return m
}

func TestRestore_PrefersRetainedVolumes(t *testing.T) {
	t.Parallel()
	s := states.New(t, fromSnapshot)
	s.AddVolume(0)
	advance(s)
	assertOnlyMember(t, s)
	assert.Nil(t, s.Backup.RestoreJob)
}

func TestRestore_NewClusterAcceptsCorrectedSnapshot(t *testing.T) {
	t.Parallel()
	s := states.New(t, fromSnapshot)
	advance(s)
	s.ControlPlane.Spec.RestoreFrom.Snapshot = "lion/2.db"
	completeRestore(t, s, "lion/2.db")
}

func TestRestore_IgnoresTerminatingVolume(t *testing.T) {
	t.Parallel()
	s := states.New(t, fromSnapshot)
	s.AddVolume(0).DeletionTimestamp = new(metav1.NewTime(s.Now))
	assert.Equal(t, 1, completeRestore(t, s, "lion/1.db").Ordinal)
}

func TestRestore_CancelRestartsStoppedMember(t *testing.T) {
	t.Parallel()
	s := states.Available(t, "backup: {claimName: snapshots}")
	s.LoseQuorum()
	s.Wait(time.Hour)
	requestRestore(s, "tiger/wrong.db")
	advance(s)
	assert.Zero(t, *s.Member(0).StatefulSet.Spec.Replicas)
	s.Backup.RestoreRequests = nil
	advance(s)
	assert.Zero(t, assertOnlyMember(t, s).Ordinal)
}

// withoutVolumes returns an initialized control plane that has a bucket, but no pods and no etcd members.
func withoutVolumes(t *testing.T) *states.Snapshot {
	t.Helper()
	s := states.Available(t, "backup: {bucket: {url: 's3://backups', secretName: backups}}")
	s.Etcd, s.K0s, s.Probe = state.Etcd{}, state.K0s{}, state.Probe{}
	s.Backup.BucketSecrets = map[string]*corev1.Secret{"backups": {}}
	return s
}

func TestRestore_IsAcceptedWithoutVolumes(t *testing.T) {
	t.Parallel()
	s := withoutVolumes(t)
	s.Advance().Expect(states.False(etcdHealthy, docs.EtcdVolumesMissing))
	assert.Empty(t, s.Etcd.Members)
	requestRestore(s, "tiger/1.db")
	completeRestore(t, s, "tiger/1.db")
}

func TestMove_TargetStartsOnlyFromSnapshot(t *testing.T) {
	t.Parallel()
	const last, older = "elsewhere/last.db", "elsewhere/older.db"
	deleted := new(metav1.NewTime(testenv.Now))
	for name, tc := range map[string]struct {
		snapshot string
		ordinal  int
		change   func(*states.Snapshot)
	}{
		"LeftoverVolume": {last, 1, func(s *states.Snapshot) { s.AddVolume(0) }},
		"VolumeThatWasNeverMovedAway": {last, 1, func(s *states.Snapshot) {
			claim := s.AddVolume(0)
			claim.Finalizers = []string{contract.DataFinalizer}
			advance(s)
			s.Decide().Expect(states.False(etcdHealthy, claim.Name))
			assert.False(t, s.AnyMember(func(m *state.Member) bool { return m.StatefulSet != nil }))
			claim.DeletionTimestamp = deleted
		}},
		"RetriedWithAnotherClaim": {last, 1, func(s *states.Snapshot) {
			advance(s)
			s.Member(0).Volume.Claim.DeletionTimestamp = deleted
		}},
		"RetriedWithAnotherSnapshot": {older, 0, func(s *states.Snapshot) {
			advance(s)
			requestRestore(s, older)
			s.Advance()
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := withoutVolumes(t)
			s.ControlPlane.Annotations[controlplanev1.MoveAnnotation] = ""
			stored.MovedData.Set(s.ControlPlane, stored.MovedDataRecord{Snapshot: last, Source: "source"})
			tc.change(s)
			assert.Equal(t, tc.ordinal, completeRestore(t, s, tc.snapshot).Ordinal)
			assert.NotContains(t, s.ControlPlane.Annotations, stored.MovedData.Key)
		})
	}
}
