// SPDX-License-Identifier: Apache-2.0

package backup_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/backup"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/steps"
)

func restoreActions(s *state.State) []plan.Action {
	p := plan.New()
	backup.PlanRestore(s, p, desired.Etcd{Names: s.Names()})
	var actions []plan.Action
	for _, step := range p.Steps {
		actions = append(actions, step.Actions...)
	}
	return actions
}

func onlyAction[T plan.Action](t *testing.T, s *state.State) T {
	t.Helper()
	actions := restoreActions(s)
	require.Len(t, actions, 1)
	require.IsType(t, *new(T), actions[0])
	return actions[0].(T)
}

func plannedJob(t *testing.T, s *state.State) *batchv1.Job {
	t.Helper()
	return onlyAction[plan.Create](t, s).Object.(*batchv1.Job)
}

// withRestorePod returns a restore whose Job has a pod with the given status.
func withRestorePod(t *testing.T, status string) *state.State {
	t.Helper()
	s := restoring()
	s.Etcd.Members[0].Volume.Claim.Name = s.Names().EtcdClaim(3)
	job := plannedJob(t, s)
	pod := corev1.Pod{Spec: job.Spec.Template.Spec}
	pod.Labels = map[string]string{batchv1.JobNameLabel: job.Name}
	require.NoError(t, yaml.UnmarshalStrict([]byte(status), &pod.Status))
	s.Backup.RestoreJob, s.Backup.RestorePods = job, []corev1.Pod{pod}
	return s
}

const withSidecar = `containerStatuses: [{name: a-proxy, state: {running: {}}}, {name: install-data, state: {%s}}]`

func TestPlanRestore_CompletesWithSidecar(t *testing.T) {
	t.Parallel()
	assert.Empty(t, restoreActions(withRestorePod(t, fmt.Sprintf(withSidecar, "running: {}"))))
	assert.Empty(
		t,
		restoreActions(withRestorePod(t, `containerStatuses: [{name: a, state: {terminated: {exitCode: 0}}}]`)),
	)
	s := withRestorePod(t, fmt.Sprintf(withSidecar, "terminated: {exitCode: 0}"))
	volume := &s.Etcd.Members[0].Volume
	assert.Equal(t, volume.Annotations(state.VolumeSurvivor), onlyAction[plan.PatchMetadata](t, s).SetAnnotations)
	volume.State, s.Backup.Restores = state.VolumeActive, nil
	assert.Equal(t, s.Backup.RestoreJob.Name, onlyAction[plan.Delete](t, s).Object.GetName())
}

func TestPlanRestore_RetriesFailureWithSidecar(t *testing.T) {
	t.Parallel()
	s := withRestorePod(t, fmt.Sprintf(withSidecar, "terminated: {exitCode: 1, message: wrong cluster}"))
	assert.Empty(t, restoreActions(s))
	assert.Regexp(t, "^Cannot restore .*wrong cluster", backup.ActiveRestore(s).Condition(s).Message)
	s.Now = s.Now.Add(steps.RetryDelay)
	onlyAction[plan.Delete](t, s)
}

func TestPlanRestore_ReplacesJobAfterItsPodHasStopped(t *testing.T) {
	t.Parallel()
	for _, change := range []func(*state.State){
		func(s *state.State) { s.ControlPlane.Spec.Jobs.PriorityClassName = "a" },
		func(s *state.State) { s.ControlPlane.Spec.Backup.ServiceAccount, s.Backup.RestoreJob = "a", nil },
	} {
		s := withRestorePod(t, "phase: Pending")
		change(s)
		onlyAction[plan.Delete](t, s)
		s.Backup.RestoreJob, s.Backup.RestorePods[0].DeletionTimestamp = nil, new(metav1.Now())
		assert.Empty(t, restoreActions(s))
		s.Backup.RestorePods = nil
		plannedJob(t, s)
	}
}

func TestPlanRestore_SizesVolumeForKnownSnapshot(t *testing.T) {
	t.Parallel()
	for size, want := range map[int64]string{1 << 30: "5Gi", 3 << 30: "11Gi"} {
		s := restoring()
		s.Etcd.Members, s.Backup.Catalog.Entries = nil, []catalog.Entry{{Snapshot: "tiger/1.db", Size: size}}
		claim := onlyAction[plan.Create](t, s).Object.(*corev1.PersistentVolumeClaim)
		assert.Equal(t, want, claim.Spec.Resources.Requests.Storage().String())
	}
}

func TestRestoreCondition_NamesCause(t *testing.T) {
	t.Parallel()
	const exited = `initContainerStatuses: [{name: a-proxy, state: {terminated: {exitCode: 143}}},
  {name: download, state: {terminated: {exitCode: 1, %s}}}]`
	for status, want := range map[string]string{
		"message: Multi-Attach error":                           "Multi-Attach error",
		"{reason: Evicted, message: too large}":                 "was evicted: too large",
		fmt.Sprintf(exited, "reason: OOMKilled"):                "download ran out of memory",
		fmt.Sprintf(exited, "message: no space left on device"): "persistence.size, and delete the empty",
	} {
		s := withRestorePod(t, status)
		assert.Contains(t, backup.ActiveRestore(s).Condition(s).Message, want)
	}
	s := withRestorePod(t, "")
	s.Backup.RestorePods, s.Backup.JobWarning = nil, "exceeded quota"
	assert.Contains(t, backup.ActiveRestore(s).Condition(s).Message, "cannot create its pod: exceeded quota")
	s.Backup.RestoreJob.Spec.Suspend = new(true)
	assert.Contains(t, backup.ActiveRestore(s).Condition(s).Message, "is suspended")
}

func TestPlanRestore_RetriesFailedJobThatOutlivesItsTTL(t *testing.T) {
	t.Parallel()
	s := withRestorePod(t, "phase: Failed")
	s.Backup.RestoreJob.Status.Conditions = []batchv1.JobCondition{
		{Type: batchv1.JobFailed, Status: corev1.ConditionTrue, LastTransitionTime: metav1.NewTime(s.Now)},
	}
	assert.Empty(t, restoreActions(s))
	s.Now = s.Now.Add(steps.RetryDelay)
	onlyAction[plan.Delete](t, s)
}
