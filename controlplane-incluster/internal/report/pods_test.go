// SPDX-License-Identifier: Apache-2.0

package report_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/testenv/states"
)

func containerWaiting(reason string) corev1.ContainerState {
	return corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason}}
}

func containerExited(code int32) corev1.ContainerState {
	return corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: code}}
}

func containerRunning() corev1.ContainerState {
	return corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}
}

// starting returns a new control plane whose pod is not ready.
func starting(t *testing.T) *states.Snapshot {
	t.Helper()
	s := states.New(t, "")
	s.Advance()
	s.AddK0sPod("k0s", corev1.ConditionFalse)
	s.Advance()
	return s
}

// setContainers updates the pod's container statuses, and reports whether the status of the control plane changes.
func setContainers(s *states.Snapshot, copyFiles, k0s corev1.ContainerStatus) bool {
	copyFiles.Name, k0s.Name = "copy-files", "k0s"
	s.K0s.Pods[0].Status.InitContainerStatuses = []corev1.ContainerStatus{copyFiles}
	s.K0s.Pods[0].Status.ContainerStatuses = []corev1.ContainerStatus{k0s}
	before := s.ControlPlane.Status
	return !equality.Semantic.DeepEqual(before, s.Advance().Status)
}

func TestStatus_IgnoresNormalPodStartup(t *testing.T) {
	t.Parallel()
	s := starting(t)
	for _, stage := range []struct{ copyFiles, k0s corev1.ContainerState }{
		{containerWaiting(""), containerWaiting("")},
		{containerWaiting("PodInitializing"), containerWaiting("PodInitializing")},
		{containerWaiting("ContainerCreating"), containerWaiting("PodInitializing")},
		{containerRunning(), containerWaiting("PodInitializing")},
		{containerExited(0), containerWaiting("PodInitializing")},
		{containerExited(0), containerWaiting("ContainerCreating")},
		{containerExited(0), containerRunning()},
	} {
		written := setContainers(s, corev1.ContainerStatus{State: stage.copyFiles}, corev1.ContainerStatus{State: stage.k0s})
		assert.False(t, written, "%v %v", stage.copyFiles, stage.k0s)
	}
	s.RunK0s()
	s.Advance()
	assert.Equal(t, int32(1), *s.ControlPlane.Status.ReadyReplicas)
	assert.Equal(t, "v1.36.3+k0s.2", s.ControlPlane.Status.Version, "the version must be reported together with readiness")
}

func TestStatus_StableDuringCrashLoop(t *testing.T) {
	t.Parallel()
	done := corev1.ContainerStatus{State: containerExited(0)}
	cases := map[string]struct {
		first   corev1.ContainerStatus
		retries []corev1.ContainerStatus
		want    string
	}{
		"Crash": {
			first: corev1.ContainerStatus{State: containerExited(2)},
			retries: []corev1.ContainerStatus{
				{State: containerWaiting("CrashLoopBackOff"), LastTerminationState: containerExited(2)},
				{State: containerRunning(), LastTerminationState: containerExited(2)},
				{State: containerExited(2), LastTerminationState: containerExited(2)},
			},
			want: "container k0s exited with code 2",
		},
		"Pull": {
			first: corev1.ContainerStatus{State: containerWaiting("ErrImagePull")},
			retries: []corev1.ContainerStatus{
				{State: containerWaiting("ImagePullBackOff")},
				{State: containerWaiting("ErrImagePull")},
			},
			want: "container k0s is waiting: ImagePullBackOff",
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := starting(t)
			assert.True(t, setContainers(s, done, tc.first), "the first failure must be reported")
			s.Decide().Expect(states.False(componentsHealthy, tc.want))
			for _, status := range tc.retries {
				assert.False(t, setContainers(s, done, status), "%v", status.State)
			}
		})
	}
}

func TestStatus_ReportsPodProblems(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		status corev1.PodStatus
		want   string
	}{
		"Unschedulable": {
			status: corev1.PodStatus{Conditions: []corev1.PodCondition{{
				Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Message: "0/3 nodes are available",
			}}},
			want: "cannot be scheduled: 0/3 nodes are available",
		},
		"ImagePull": {
			status: corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{{
				Name: "k0s", Image: "typo", State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{
					Reason: "ImagePullBackOff", Message: "Back-off 10s",
				}},
			}}},
			want: "container k0s is waiting: ImagePullBackOff for image typo; check its name and the imagePullSecrets",
		},
		"InitContainerFailed": {
			status: corev1.PodStatus{InitContainerStatuses: []corev1.ContainerStatus{{
				Name: "copy-files", State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 1}},
			}}},
			want: "container copy-files exited with code 1",
		},
		"Starting": {
			status: corev1.PodStatus{
				InitContainerStatuses: []corev1.ContainerStatus{{
					Name: "copy-files", State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{}},
				}},
				ContainerStatuses: []corev1.ContainerStatus{{
					Name: "k0s", State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "PodInitializing"}},
				}},
			},
			want: "to become ready",
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := starting(t)
			s.K0s.Pods[0].Status = tc.status
			message := s.Decide().Expect(states.False(componentsHealthy)).Condition(componentsHealthy).Message
			assert.True(t, strings.HasSuffix(message, tc.want), message)
		})
	}
}
