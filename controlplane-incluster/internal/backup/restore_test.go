// SPDX-License-Identifier: Apache-2.0

package backup_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/backup"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/stored"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
)

// restoring returns the state of an initialized control plane whose restore volume exists.
func restoring() *state.State {
	s := &state.State{
		ControlPlane: &controlplanev1.K0smotronControlPlane{}, Cluster: &state.Cluster{Name: "tiger"},
		Identity: desired.Identity{Cluster: "hash", Storage: "uid"},
	}
	s.ControlPlane.Spec.Backup.ClaimName = "snapshots"
	s.ControlPlane.Annotations = map[string]string{
		controlplanev1.RecoverFromAnnotation: s.Names().EtcdMember(3),
	}
	s.Backup.Restores = catalog.Restores{{Snapshot: "tiger/1.db", Result: controlplanev1.RestoringReason}}
	s.Etcd.Members = []*state.Member{{Ordinal: 3, Volume: state.Volume{
		Claim: &corev1.PersistentVolumeClaim{}, State: state.VolumeRestoring, Snapshot: "tiger/1.db",
	}}}
	return s
}

func TestActiveRestore_ContinuesOnceMembersAreStopped(t *testing.T) {
	t.Parallel()
	s, ready, stopped := restoring(), &corev1.Pod{}, &appsv1.StatefulSet{}
	ready.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	stored.Membership.Set(stopped, stored.MembershipRecord{Start: stored.Stopped})
	for ordinal := range 3 {
		s.Etcd.Members = append(
			s.Etcd.Members,
			&state.Member{Ordinal: ordinal, StatefulSet: &appsv1.StatefulSet{}, Pod: ready},
		)
	}
	assert.Nil(t, backup.ActiveRestore(s), "etcd has recovered by itself")
	for _, m := range s.Etcd.Members[1:] {
		m.StatefulSet, m.Pod = stopped, nil
		assert.NotNil(t, backup.ActiveRestore(s), "after stopping member %d", m.Ordinal)
	}
}

func TestPlanRestore_DeletesOnlyInterruptedJob(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		phase   corev1.PodPhase
		sandbox corev1.ConditionStatus
		exit    *corev1.ContainerStateTerminated
	}{
		"New":         {corev1.PodPending, corev1.ConditionFalse, nil},
		"Running":     {corev1.PodPending, corev1.ConditionTrue, &corev1.ContainerStateTerminated{}},
		"Failed":      {corev1.PodFailed, corev1.ConditionFalse, &corev1.ContainerStateTerminated{ExitCode: 1}},
		"Failing":     {corev1.PodPending, corev1.ConditionFalse, &corev1.ContainerStateTerminated{ExitCode: 1}},
		"Interrupted": {corev1.PodPending, corev1.ConditionFalse, &corev1.ContainerStateTerminated{}},
	} {
		s, p := restoring(), plan.New()
		job := &batchv1.Job{ObjectMeta: metav1.ObjectMeta{Name: backup.ActiveRestore(s).JobName(s)}}
		s.Backup.RestoreJob, s.Backup.RestorePods = plannedJob(t, s), []corev1.Pod{{
			ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{batchv1.JobNameLabel: job.Name}},
			Status: corev1.PodStatus{
				Phase: tc.phase, Conditions: []corev1.PodCondition{{Type: corev1.PodReadyToStartContainers, Status: tc.sandbox}},
				InitContainerStatuses: []corev1.ContainerStatus{{State: corev1.ContainerState{Terminated: tc.exit}}},
			},
		}}
		backup.PlanRestore(s, p, desired.Etcd{})
		if name != "Interrupted" {
			assert.Empty(t, p.Steps, name)
			continue
		}
		require.Len(t, p.Steps, 1)
		assert.Equal(t, []plan.Action{plan.Delete{Object: job}}, p.Steps[0].Actions)
	}
}

func TestRequestedRestore_RejectsUnsafeMovedData(t *testing.T) {
	t.Parallel()
	for snapshot, valid := range map[string]bool{"a/1.db": true, "$(ENCRYPTION_KEY)": false, "../1.db": false, "/1.db": false} {
		s := restoring()
		s.Backup.Restores = nil
		stored.MovedData.Set(s.ControlPlane, stored.MovedDataRecord{Snapshot: snapshot, Source: "source"})
		assert.Equal(t, valid, backup.RequestedRestore(s) != nil, snapshot)
	}
}
