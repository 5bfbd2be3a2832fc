// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/backup/runner"
	"github.com/k0smotron/k0smotron/shared/backup/steps"
	"github.com/k0smotron/k0smotron/shared/podstatus"
)

const (
	// stuckAfter is how long a startup stage may take before Events and logs are searched for the cause.
	stuckAfter = 10 * time.Second
	// tailLines covers at least one restart of a failing component, which k0s restarts every five seconds.
	tailLines = 200
)

// LogReader reads container logs.
type LogReader interface {
	// Tail returns the last lines of a container's log.
	Tail(ctx context.Context, pod client.ObjectKey, container string) (string, error)
}

// diagnoseStuckPods finds startup problems that appear only in Events or logs. It stores each cause in the status
// message of the snapshot's copy of the pod.
func (r *Reconciler) diagnoseStuckPods(ctx context.Context, s *state.State) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	for _, pods := range [][]corev1.Pod{s.K0s.Pods, s.Etcd.Pods, s.Etcd.CanaryPods, s.Backup.RestorePods, s.Backup.Pods} {
		for i := range pods {
			pods[i].Status.Message = cmp.Or(r.diagnose(ctx, s, &pods[i]), pods[i].Status.Message)
		}
	}
	s.Backup.JobWarning = r.jobWarning(ctx, s, cmp.Or(s.Backup.RestoreJob, s.Backup.MoveJob))
	for _, m := range s.Etcd.Members {
		if set := m.StatefulSet; set != nil && set.Status.ObservedGeneration > 0 && set.Status.Replicas == 0 {
			poll(s, stuckAfter)
			s.Etcd.PodWarning = cmp.Or(runner.Warning(ctx, r.Live, set), s.Etcd.PodWarning)
		}
	}
}

// jobWarning explains why a Job, which may be nil, has never had a pod. It returns "" otherwise.
func (r *Reconciler) jobWarning(ctx context.Context, s *state.State, job *batchv1.Job) string {
	if job == nil || job.Status.Active+job.Status.Succeeded+job.Status.Failed > 0 ||
		s.Now.Sub(job.CreationTimestamp.Time) < stuckAfter {
		return ""
	}
	return runner.Warning(ctx, r.Live, job)
}

// diagnose explains why a pod is waiting for its volumes, or why k0s is waiting for a component. It returns "" otherwise.
func (r *Reconciler) diagnose(ctx context.Context, s *state.State, pod *corev1.Pod) string {
	stuck := func(since metav1.Time) bool {
		if since.IsZero() {
			return false
		}
		elapsed := s.Now.Sub(since.Time)
		poll(s, max(stuckAfter, elapsed/2)) // Back off for pods that have been stuck for a long time.
		return elapsed >= stuckAfter
	}
	if problem := steps.InitProblem(pod, s.Now); problem != "" || !steps.Active(*pod) {
		return problem
	}
	sandbox := podstatus.Condition(pod, corev1.PodReadyToStartContainers)
	if sandbox.Status == corev1.ConditionFalse && pod.DeletionTimestamp.IsZero() && stuck(sandbox.LastTransitionTime) {
		return runner.Warning(ctx, r.Live, pod)
	}
	for _, c := range pod.Status.ContainerStatuses {
		starting := c.Name == desired.ContainerK0s && c.State.Running != nil && !ptr.Deref(c.Started, true)
		if starting && stuck(c.State.Running.StartedAt) {
			if log, err := r.Logs.Tail(ctx, client.ObjectKeyFromObject(pod), c.Name); err == nil {
				return lastComponentFailure(log)
			}
		}
	}
	return ""
}

// lastComponentFailure extracts the last output of a component that exited from the k0s log. k0s restarts such a
// component indefinitely and does not fail itself.
func lastComponentFailure(log string) string {
	lastOutput, failure := map[string]string{}, ""
	for line := range strings.Lines(log) {
		_, name, _ := strings.Cut(line, " component=")
		_, rest, _ := strings.Cut(line, " msg=")
		quoted, err := strconv.QuotedPrefix(rest)
		if err != nil {
			continue
		}
		message, err := strconv.Unquote(quoted)
		component, stream, _ := strings.Cut(strings.TrimSpace(name), " ")
		switch {
		case err != nil || component == "":
		case strings.HasPrefix(stream, "stream="):
			lastOutput[component] = message
		case strings.Contains(message, "terminated unexpectedly"):
			failure = component + " keeps exiting: " + cmp.Or(lastOutput[component], "see the logs of the k0s container")
		}
	}
	return podstatus.Excerpt(failure)
}

// PodLogs reads logs through the management cluster's API server.
type PodLogs struct{ Client corev1client.PodsGetter }

// Tail implements [LogReader].
func (l PodLogs) Tail(ctx context.Context, pod client.ObjectKey, container string) (string, error) {
	log, err := l.Client.Pods(pod.Namespace).GetLogs(pod.Name, &corev1.PodLogOptions{
		Container: container, TailLines: new(int64(tailLines)),
	}).DoRaw(ctx)
	if err != nil {
		return "", fmt.Errorf("reading the log of pod %s: %w", pod.Name, err)
	}
	return string(log), nil
}
