// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
)

// podLog is a LogReader that returns the same log for every container.
type podLog string

func (l podLog) Tail(context.Context, client.ObjectKey, string) (string, error) {
	return string(l), nil
}

// crashLog is the output of k0s v1.36 for an API server with an invalid flag.
const crashLog = `time="2026-12-19 01:05:51" level=info msg="Started successfully, go nuts pid 100" component=kube-apiserver
time="2026-12-19 01:05:51" level=info msg="{\"level\":\"info\"}" component=etcd stream=stderr
time="2026-12-19 01:05:51" level=info msg="Error: unknown flag: \"--no-such-flag\"" component=kube-apiserver stream=stderr
time="2026-12-19 01:05:51" level=error msg="Process terminated unexpectedly: exit status 1" component=kube-apiserver
time="2026-12-19 01:05:51" level=info msg="respawning in 5s" component=kube-apiserver
time="2026-12-19 01:05:51" level=info msg=Staging path=/var/lib/k0s/bin/kube-scheduler
`

// warn creates a warning Event for an object.
func (f *fixture) warn(name string, uid types.UID, message string, count int32) {
	f.t.Helper()
	env.Create(f.t, &corev1.Event{
		ObjectMeta:     metav1.ObjectMeta{Namespace: f.namespace, GenerateName: name + "-"},
		InvolvedObject: corev1.ObjectReference{Namespace: f.namespace, Name: name, UID: uid},
		Type:           corev1.EventTypeWarning, Message: message, Count: count,
	})
}

func TestStuckPod_ReportsCauseFromEventsAndLogs(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	since := metav1.NewTime(f.clock.Now())
	f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.ControlPlaneFlags = []string{"--debug"} })
	f.reconcile()
	f.runPod("next", corev1.ConditionFalse)
	pod := get(f, "next", &corev1.Pod{})
	rollingOut := func() string {
		t.Helper()
		assert.NotZero(t, f.reconcile().RequeueAfter, "Events and logs must be polled")
		return f.condition(controlplanev1.RollingOutCondition, metav1.ConditionTrue).Message
	}

	pod.Status.Conditions = append(pod.Status.Conditions, corev1.PodCondition{
		Type: corev1.PodReadyToStartContainers, Status: corev1.ConditionFalse, LastTransitionTime: since,
	})
	require.NoError(t, env.Client.Status().Update(t.Context(), pod))
	f.warn(pod.Name, pod.UID, `secret "nowhere" not found`, 9)
	f.warn(pod.Name, pod.UID, "timed out", 1)
	assert.NotContains(t, rollingOut(), "nowhere", "a pod is not stuck immediately")
	f.step(time.Minute)
	assert.Contains(t, rollingOut(), `pod next cannot start: secret "nowhere" not found`)

	pod.Status.Conditions = pod.Status.Conditions[:1]
	pod.Status.ContainerStatuses = []corev1.ContainerStatus{
		{
			Name:    "k0s",
			Started: new(false),
			State:   corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: since}},
		},
	}
	require.NoError(t, env.Client.Status().Update(t.Context(), pod))
	f.reconciler.Logs = podLog(crashLog)
	assert.Contains(t, rollingOut(), `cannot start: kube-apiserver keeps exiting: Error: unknown flag: "--no-such-flag"`)
}

// Unlike a Deployment, a StatefulSet reports this only in Events.
func TestStuckPod_ReportsRejectedEtcdPod(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.reconcile()
	set := f.etcdSet()
	env.ChangeStatus(t, set, func() { set.Status = appsv1.StatefulSetStatus{ObservedGeneration: set.Generation} })
	f.warn(set.Name, set.UID, "exceeded quota: tenant", 1)
	assert.NotZero(t, f.reconcile().RequeueAfter)
	condition := f.condition(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionFalse)
	assert.Contains(t, condition.Message, "the management cluster rejected the pod: exceeded quota: tenant")
}
