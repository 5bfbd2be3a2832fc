// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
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

// starting returns a control plane whose pod exists but is not ready.
func starting(t *testing.T) *fixture {
	t.Helper()
	f := newFixture(t)
	f.reconcile()
	f.assignAddress()
	f.reconcile()
	f.runK0s(0)
	f.reconcile()
	return f
}

// setContainers updates the pod's container statuses, reconciles, and reports whether the control plane was written.
func (f *fixture) setContainers(copyFiles, k0s corev1.ContainerStatus) (written bool) {
	f.t.Helper()
	pod := get(f, f.podName(), &corev1.Pod{})
	copyFiles.Name, k0s.Name = "copy-files", "k0s"
	pod.Status.InitContainerStatuses = []corev1.ContainerStatus{copyFiles}
	pod.Status.ContainerStatuses = []corev1.ContainerStatus{k0s}
	require.NoError(f.t, env.Client.Status().Update(f.t.Context(), pod))
	before := f.controlPlane.ResourceVersion
	f.reconcile()
	return f.controlPlane.ResourceVersion != before
}

func TestStatus_IgnoresNormalPodStartup(t *testing.T) {
	t.Parallel()
	f := starting(t)
	for _, stage := range []struct{ copyFiles, k0s corev1.ContainerState }{
		{containerWaiting(""), containerWaiting("")},
		{containerWaiting("PodInitializing"), containerWaiting("PodInitializing")},
		{containerWaiting("ContainerCreating"), containerWaiting("PodInitializing")},
		{containerRunning(), containerWaiting("PodInitializing")},
		{containerExited(0), containerWaiting("PodInitializing")},
		{containerExited(0), containerWaiting("ContainerCreating")},
		{containerExited(0), containerRunning()},
	} {
		written := f.setContainers(corev1.ContainerStatus{State: stage.copyFiles}, corev1.ContainerStatus{State: stage.k0s})
		assert.False(t, written, "%v %v", stage.copyFiles, stage.k0s)
	}
	f.runK0s(1)
	f.reconcile()
	assert.Equal(t, int32(1), *f.controlPlane.Status.ReadyReplicas)
	assert.Equal(t, "v1.36.3+k0s.2", f.controlPlane.Status.Version, "the version must be reported together with readiness")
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
			f := starting(t)
			assert.True(t, f.setContainers(done, tc.first), "the first failure must be reported")
			condition := f.condition(controlplanev1.ControlPlaneComponentsHealthyCondition, metav1.ConditionFalse)
			assert.Contains(t, condition.Message, tc.want)
			for _, status := range tc.retries {
				assert.False(t, f.setContainers(done, status), "%v", status.State)
			}
		})
	}
}
