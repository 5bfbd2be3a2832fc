// SPDX-License-Identifier: Apache-2.0

package state_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
)

func newState(members ...*state.Member) *state.State {
	return &state.State{
		ControlPlane: &controlplanev1.K0smotronControlPlane{},
		Cluster:      &state.Cluster{Name: "tiger"},
		Etcd:         state.Etcd{Members: members},
	}
}

func TestVolumeOf_ReadsRecordedState(t *testing.T) {
	t.Parallel()
	assert.Equal(t, state.VolumeMissing, state.VolumeOf(nil).State)
	claim := &corev1.PersistentVolumeClaim{}
	assert.Equal(t, state.VolumeActive, state.VolumeOf(claim).State)

	const snapshot = "tiger/12:00.db"
	claim.Annotations = state.Volume{Snapshot: snapshot}.Annotations(state.VolumeRestoring)
	assert.False(t, state.VolumeOf(claim).HasData())
	assert.Empty(t, state.VolumeOf(claim).RestoredFrom())

	claim.Annotations = state.VolumeOf(claim).Annotations(state.VolumeSurvivor)
	assert.True(t, state.VolumeOf(claim).HasData())
	assert.Equal(t, snapshot, state.VolumeOf(claim).RestoredFrom())

	claim.Annotations = state.Volume{}.Annotations("Unknown")
	assert.Equal(t, state.VolumeAbandoned, state.VolumeOf(claim).State)
}

func TestNeedsStatefulSet_OnlyForUsableVolumes(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		volume               state.Volume
		ifNew, ifInitialized bool
	}{
		"Missing":              {},
		"Protected":            {state.Volume{State: state.VolumeActive, Protected: true}, true, true},
		"ProtectedAndDeleting": {state.Volume{State: state.VolumeActive, Protected: true, Deleting: true}, true, true},
		"Leftover":             {state.Volume{State: state.VolumeActive}, true, false},
		"LeftoverAndDeleting":  {volume: state.Volume{State: state.VolumeActive, Deleting: true}},
		"Survivor":             {state.Volume{State: state.VolumeSurvivor, Protected: true}, true, true},
		"Restoring":            {volume: state.Volume{State: state.VolumeRestoring, Protected: true}},
		"Stopped":              {volume: state.Volume{State: state.VolumeStopped, Protected: true}},
		"Abandoned":            {volume: state.Volume{State: state.VolumeAbandoned, Protected: true}},
	} {
		m := &state.Member{Volume: tc.volume}
		s := newState(m)
		assert.Equal(t, tc.ifNew, s.NeedsStatefulSet(m), "%s in a new cluster", name)
		s.Identity = desired.Identity{Cluster: "hash", Storage: "uid"}
		assert.Equal(t, tc.ifInitialized, s.NeedsStatefulSet(m), "%s in an initialized cluster", name)
		s.Probe.Etcd.Members = []etcd.Member{{ID: 1}}
		assert.False(t, s.NeedsStatefulSet(m), "%s missing from the member list", name)
	}
}

func TestEtcdCluster_WaitsForEvictedPod(t *testing.T) {
	t.Parallel()
	deleted := metav1.Now()
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{DeletionTimestamp: &deleted}}
	pod.Status.Conditions = []corev1.PodCondition{{
		Type: corev1.DisruptionTarget, Status: corev1.ConditionTrue, Reason: "DeletionByTaintManager",
	}}
	s := newState(&state.Member{StatefulSet: &appsv1.StatefulSet{}, Pod: pod})
	for elapsed, lost := range map[time.Duration]bool{0: false, 10 * time.Second: false, 20 * time.Second: true} {
		s.Now = deleted.Add(elapsed)
		assert.Equal(t, lost, s.EtcdCluster(s.Etcd.Members).Members[0].LostReason != "", elapsed)
	}
}
