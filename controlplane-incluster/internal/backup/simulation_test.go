// SPDX-License-Identifier: Apache-2.0

package backup_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/testenv/states"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/testenv/exhaustive"
)

// secondActor is a user or tool that acts while the manager is down.
type secondActor struct {
	name string
	// mayCancel is false if the restore must still complete.
	mayCancel bool
	act       func(*simulator)
}

func secondActors() []secondActor {
	return []secondActor{
		{"ReplaceControlPlane", false, func(s *simulator) {
			s.ControlPlane.Annotations = map[string]string{}
			s.ControlPlane.UID, s.ControlPlane.Status = s.newUID(), controlplanev1.K0smotronControlPlaneStatus{}
		}},
		{
			"DeleteIdentityAndCatalog",
			false,
			func(s *simulator) { s.IdentitySecret, s.Backup.Catalog = nil, catalog.Catalog{} },
		},
		{"PruneWorkloads", false, func(s *simulator) {
			s.K0s.Deployment, s.Backup.RestoreJob = nil, nil
			for _, m := range s.Etcd.Members {
				m.StatefulSet = nil
			}
		}},
		{"RecreateRequest", true, func(s *simulator) { s.Backup.RestoreRequests[0].UID = s.newUID() }},
		{"DeleteNewVolume", true, func(s *simulator) {
			for _, m := range s.MembersWhere(func(m *state.Member) bool { return m.Volume.State == state.VolumeRestoring }) {
				m.Volume.Claim.DeletionTimestamp = new(metav1.NewTime(s.Now))
			}
		}},
		{"Hibernate", true, func(s *simulator) {
			s.SetSpec("replicas: 0")
			s.settle()
			s.SetSpec("replicas: 1")
		}},
		{"Pause", true, func(s *simulator) { s.Wait(3 * time.Hour) }},
		{"RevertRecordsLater", false, func(s *simulator) {
			saved := s.IdentitySecret.Annotations[catalog.ResultAnnotation]
			s.settle()
			restored := s.serving
			s.IdentitySecret.Annotations[catalog.ResultAnnotation] = saved
			s.ControlPlane.Annotations[catalog.ResultAnnotation] = saved
			s.settle()
			require.Same(s.t, restored, s.serving, "the request ran twice")
		}},
	}
}

type restoreCase struct {
	name, version string
	members       int
	outage        bool
}

// The manager exits after each write of a restore in turn, and each second actor acts before it starts again.
// Without EXHAUSTIVE=1, the actors take turns instead.
func TestSimulation_InterruptsEveryWrite(t *testing.T) {
	t.Parallel()
	for _, tc := range []restoreCase{{"Rollback", "", 3, false}, {"Downgrade", oldVersion, 1, false}, {"Outage", "", 1, true}} {
		for i, actor := range secondActors() {
			t.Run(tc.name+"/"+actor.name, func(t *testing.T) {
				t.Parallel()
				writes, stride := 1, 1
				if !exhaustive.Enabled() {
					writes, stride = 1+i, len(secondActors())
				}
				for more := true; more; writes += stride {
					more = false
					t.Run(fmt.Sprint(writes), func(t *testing.T) { more = tc.interrupt(t, writes, actor) && !testing.Short() })
				}
			})
		}
	}
}

// interrupt returns false if the restore needs fewer writes.
func (tc restoreCase) interrupt(t *testing.T, writes int, actor secondActor) bool {
	t.Helper()
	s := newSimulator(t, newVersion, tc.members)
	if tc.outage {
		s.original.damaged = true
		s.settle()
		s.Wait(time.Hour)
	}
	s.request("first", oldSnapshot, tc.version)
	interrupted := s.run(writes)
	actor.act(s)
	s.settle()
	s.Wait(2 * time.Minute)
	s.settle()
	require.False(t, s.result("first").Active(), "%+v", s.result("first"))
	if s.serving == s.original {
		require.True(t, actor.mayCancel, "%+v", s.result("first"))
		require.NotEqual(t, controlplanev1.RestoredReason, s.result("first").Result)
		s.original.damaged = false
		s.SetSpec("version: " + newVersion)
		s.settle()
	} else if tc.version != "" {
		require.Equal(t, 35, s.serving.minor)
	}
	s.Decide().Expect(states.True(controlplanev1.AvailableCondition))
	require.Len(t, s.MembersWhere((*state.Member).Ready), tc.members)
	require.False(t, s.AnyMember(func(m *state.Member) bool { return m.Volume.State == state.VolumeRestoring }))
	return interrupted
}
