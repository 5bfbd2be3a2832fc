// SPDX-License-Identifier: Apache-2.0

package backup_test

import (
	"bytes"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/backup"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/stored"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/testenv/states"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/queue"
	"github.com/k0smotron/k0smotron/shared/backup/runs"
	"github.com/k0smotron/k0smotron/shared/backup/schedule"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
)

// scheduledJob returns the Job that starts when a daily schedule is first due.
func scheduledJob(t *testing.T, s *states.Snapshot) *batchv1.Job {
	t.Helper()
	s.SetSpec("backup: {claimName: snapshots, schedule: '@daily'}")
	decision, err := runs.Decide(&runs.State{
		Now:          s.Now,
		Cluster:      s.ClusterKey(),
		ControlPlane: backup.ControlPlane(s.State),
		Claim:        &corev1.PersistentVolumeClaim{},
		Stored:       catalog.Catalog{Schedule: schedule.New("@daily", s.ClusterKey(), s.Now.Add(-24*time.Hour))},
	}, queue.New(1))
	require.NoError(t, err)
	require.NotNil(t, decision.CreateJob)
	return decision.CreateJob
}

func TestDecide_UsesServingRevisionAndOwnServiceAccount(t *testing.T) {
	t.Parallel()
	s := states.Available(t, "")
	serving := s.K0s.RevisionSecrets[0].Name
	s.SetSpec("{controlPlaneFlags: [--debug], backup: {serviceAccount: backups}}")
	require.NotEqual(t, serving, desired.RevisionName(s.Advance().Deployment.Spec.Template.Spec))
	pod := scheduledJob(t, s).Spec.Template.Spec
	assert.Equal(t, serving, desired.RevisionName(pod))
	assert.Equal(t, "backups", pod.ServiceAccountName)
}

func TestDecide_ForgedRevisionStartsNoBackup(t *testing.T) {
	t.Parallel()
	const key = "revision.json"
	s := states.Available(t, "")
	data := s.K0s.RevisionSecrets[0].Data
	data[key] = bytes.Replace(data[key], []byte(`"spec":{`), []byte(`"spec":{"hostPID":true,`), 1)
	pod := scheduledJob(t, s).Spec.Template.Spec
	assert.False(t, pod.HostPID)
	assert.Equal(t, snapshots.CommandList, pod.Containers[0].Name, "only the check of the location may run")
}

func TestReportBackup_NamesCauseOfWait(t *testing.T) {
	t.Parallel()
	for cause, change := range map[string]func(*states.Snapshot){
		"hibernated":         func(s *states.Snapshot) { s.SetSpec("replicas: 0") },
		"stopped for a move": func(s *states.Snapshot) { s.ControlPlane.Annotations[controlplanev1.MoveAnnotation] = "" },
		"was moved here": func(s *states.Snapshot) {
			stored.MovedData.Set(s.ControlPlane, stored.MovedDataRecord{Snapshot: "1.db"})
		},
		"being restored": func(s *states.Snapshot) { s.Member(1).Volume.State = state.VolumeRestoring },
		"PersistentVolumeClaim snapshots does not exist": func(*states.Snapshot) {},
	} {
		s := states.Available(t, "backup: {claimName: snapshots}")
		change(s)
		object := &controlplanev1.K0smotronBackup{ObjectMeta: metav1.ObjectMeta{Name: "first"}}
		runs.ReportBackup(object, &runs.State{ControlPlane: backup.ControlPlane(s.State)}, catalog.Catalog{})
		assert.Contains(t, object.Status.Conditions[0].Message, cause)
	}
}

func TestDecide_CheckOmitsRestrictedPatches(t *testing.T) {
	t.Parallel()
	s := states.Available(t, "backup: {claimName: snapshots}")
	s.SetSpec(
		`patches: [{target: {kind: StatefulSet, component: etcd}, patch: {content: "spec: {template: {spec: {hostPID: true}}}"}}]`,
	)
	for _, allowed := range []bool{false, true} {
		s.Provider.AllowUnsafePatches = allowed
		decision, err := runs.Decide(
			&runs.State{
				Now:          s.Now,
				Cluster:      s.ClusterKey(),
				ControlPlane: backup.ControlPlane(s.State),
				Claim:        &corev1.PersistentVolumeClaim{},
			},
			queue.New(1),
		)
		require.NoError(t, err)
		assert.Equal(t, allowed, decision.CreateJob.Spec.Template.Spec.HostPID)
	}
}

func TestDecide_OnlyStalledJobYieldsItsSlot(t *testing.T) {
	t.Parallel()
	s := states.Available(t, "backup: {claimName: snapshots}")
	later := s.Now.Add(6 * time.Minute)
	running := func(name string) []corev1.Pod {
		return []corev1.Pod{{Status: corev1.PodStatus{InitContainerStatuses: []corev1.ContainerStatus{
			{Name: name, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}},
		}}}}
	}
	for name, tc := range map[string]struct {
		pods    []corev1.Pod
		warning string
		yields  bool
	}{
		"RunningStep":   {pods: running("snapshot")},
		"Evicted":       {},
		"Replaced":      {pods: []corev1.Pod{{ObjectMeta: metav1.ObjectMeta{CreationTimestamp: metav1.NewTime(later)}}}},
		"Unschedulable": {pods: []corev1.Pod{{}}, yields: true},
		"Rejected":      {warning: "exceeded quota", yields: true},
		"InjectedInit":  {pods: running("agent"), yields: true},
	} {
		b, slots := &runs.State{
			Now:          s.Now,
			Cluster:      s.ClusterKey(),
			ControlPlane: backup.ControlPlane(s.State),
			Claim:        &corev1.PersistentVolumeClaim{},
		}, queue.New(
			1,
		)
		decision, err := runs.Decide(b, slots)
		require.NoError(t, err)
		require.NotEmpty(t, slots.Acquire(queue.Job{ID: "other"}, s.Now))
		b.Now, b.Stored, b.Job, b.Pods, b.JobWarning = later, decision.Catalog, decision.CreateJob, tc.pods, tc.warning
		decision, err = runs.Decide(b, slots)
		require.NoError(t, err)
		assert.Equal(t, tc.yields, decision.DeleteJob != nil, name)
	}
}

func TestDecide_LimitsForgedDeadline(t *testing.T) {
	t.Parallel()
	s := states.Available(t, "backup: {claimName: snapshots}")
	b := &runs.State{Now: s.Now, Cluster: s.ClusterKey(), JobUnknown: true}
	b.Stored.Run = catalog.Run{ID: "1", Deadline: metav1.NewTime(s.Now.AddDate(1, 0, 0))}
	decision, err := runs.Decide(b, queue.New(1))
	require.NoError(t, err)
	assert.WithinDuration(t, s.Now.Add(time.Hour), decision.Slot.Deadline, 5*time.Minute)
}

func TestDecide_RolloutRestartsOnlyStuckBackup(t *testing.T) {
	t.Parallel()
	s := states.Available(t, "backup: {claimName: snapshots}")
	b := &runs.State{Now: s.Now, ControlPlane: backup.ControlPlane(s.State), Claim: &corev1.PersistentVolumeClaim{}}
	b.Objects = []runs.Object{&controlplanev1.K0smotronBackup{ObjectMeta: metav1.ObjectMeta{Name: "first"}}}
	started, err := runs.Decide(b, queue.New(1))
	require.NoError(t, err)
	s.SetSpec("controlPlaneFlags: [--debug]")
	s.Advance()
	s.K0s.Pods = nil
	b.Stored, b.Job, b.ControlPlane = started.Catalog, started.CreateJob, backup.ControlPlane(s.State)
	require.NotEqual(t, b.Stored.Run.Revision, b.ControlPlane.Revision)
	for problem, restarts := range map[string]bool{"": false, "the Secret of the revision was deleted": true} {
		b.Pods = []corev1.Pod{{Status: corev1.PodStatus{Message: problem}}}
		decision, err := runs.Decide(b, queue.New(1))
		require.NoError(t, err)
		assert.Equal(t, restarts, decision.DeleteJob != nil, problem)
	}
}

func TestDecide_HangingJobYieldsOnlyAdditionalSlot(t *testing.T) {
	t.Parallel()
	s := states.Available(t, "backup: {claimName: snapshots}")
	for name, tc := range map[string]struct {
		running, waiting string
		age              time.Duration
		yields           bool
	}{
		"Starving":      {"a b c", "d", 15 * time.Minute, true},
		"Recent":        {"a b c", "d", 14 * time.Minute, false},
		"OnlySlot":      {"b b c", "d", 50 * time.Minute, false},
		"WaiterHasSlot": {"a b c", "b", 50 * time.Minute, false},
	} {
		slots := queue.New(4)
		b := &runs.State{Now: s.Now, ControlPlane: backup.ControlPlane(s.State), Claim: &corev1.PersistentVolumeClaim{}}
		b.Cluster.Namespace = "a"
		b.Objects = []runs.Object{&controlplanev1.K0smotronBackup{ObjectMeta: metav1.ObjectMeta{Name: "first"}}}
		decision, err := runs.Decide(b, slots)
		require.NoError(t, err)
		for i, namespace := range strings.Fields(tc.running) {
			key := types.NamespacedName{Namespace: namespace, Name: strconv.Itoa(i)}
			slots.Update(queue.Job{Cluster: key, Deadline: s.Now.Add(time.Hour)}, s.Now)
		}
		require.NotEmpty(t, slots.Acquire(queue.Job{Cluster: types.NamespacedName{Namespace: tc.waiting}}, s.Now))
		b.Now, b.Stored, b.Job = s.Now.Add(tc.age), decision.Catalog, decision.CreateJob
		decision, err = runs.Decide(b, slots)
		require.NoError(t, err)
		assert.Equal(t, tc.yields, decision.DeleteJob != nil, name)
		assert.True(t, decision.Catalog.Pending(b.Objects[0]), "the backup must run again")
	}
}
