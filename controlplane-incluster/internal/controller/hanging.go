// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/conditions"
)

const (
	// hanging is how long a pod may take for a step of its start until we look for the reason. No status has it.
	hanging = 10 * time.Second
	// tailLines is how much of a log is read. k0s starts a component that ends every 5 s.
	tailLines = 200
)

// LogReader reads logs.
type LogReader interface {
	// Tail is what a container said last.
	Tail(ctx context.Context, pod client.ObjectKey, container string) (string, error)
}

// readHanging gives pods that hang the reason as the message of their status. Nothing wakes us for it, and without an answer
// the next look finds it.
func (r *Reconciler) readHanging(ctx context.Context, s *state) {
	ctx, cancel := context.WithTimeout(ctx, questionTime)
	defer cancel()
	for _, pod := range slices.Concat(pointers(s.pods), pointers(s.etcdPods), pointers(s.canaryPods)) {
		since, read := r.hangs(pod)
		if since.IsZero() {
			continue
		}
		// Seldom looked at again when it has not started for long.
		s.lookAfter(max(hanging, s.now.Sub(since)/2))
		if s.now.Sub(since) >= hanging {
			pod.Status.Message = cmp.Or(read(ctx), pod.Status.Message)
		}
	}
	for _, one := range s.seats {
		if one.set == nil || one.set.Status.ObservedGeneration == 0 || one.set.Status.Replicas > 0 {
			continue
		}
		s.lookAfter(hanging)
		if why := r.warning(ctx, one.set.Namespace, one.set.UID); why != "" {
			s.etcdRefused = refused(why)
		}
	}
}

func pointers(pods []corev1.Pod) []*corev1.Pod {
	all := make([]*corev1.Pod, 0, len(pods))
	for i := range pods {
		all = append(all, &pods[i])
	}
	return all
}

// hangs tells since when a pod waits for its volumes, or k0s for its components, and who knows why; the zero time when neither.
func (r *Reconciler) hangs(pod *corev1.Pod) (since time.Time, read func(context.Context) string) {
	for _, condition := range pod.Status.Conditions {
		if condition.Type == corev1.PodReadyToStartContainers && condition.Status == corev1.ConditionFalse &&
			pod.DeletionTimestamp.IsZero() {
			return condition.LastTransitionTime.Time, func(ctx context.Context) string {
				return r.warning(ctx, pod.Namespace, pod.UID)
			}
		}
	}
	for _, status := range pod.Status.ContainerStatuses {
		if status.Name == desired.ContainerK0s && status.State.Running != nil && status.Started != nil && !*status.Started {
			return status.State.Running.StartedAt.Time, func(ctx context.Context) string {
				log, err := r.Logs.Tail(ctx, client.ObjectKeyFromObject(pod), status.Name)
				if err != nil {
					return ""
				}
				return lastFailure(log)
			}
		}
	}
	return time.Time{}, nil
}

// warning is the one that was repeated most about an object: others come and go.
func (r *Reconciler) warning(ctx context.Context, namespace string, uid types.UID) string {
	events := &corev1.EventList{}
	err := r.Live.List(ctx, events, client.InNamespace(namespace),
		client.MatchingFields{"involvedObject.uid": string(uid), "type": corev1.EventTypeWarning})
	if err != nil || len(events.Items) == 0 {
		return ""
	}
	return conditions.Stable(slices.MaxFunc(events.Items, func(a, b corev1.Event) int {
		return cmp.Or(cmp.Compare(a.Count, b.Count), a.LastTimestamp.Compare(b.LastTimestamp.Time))
	}).Message)
}

// lastFailure is what a component of k0s said before it ended; k0s starts it again and again, and says nothing itself.
func lastFailure(log string) string {
	said, failure := map[string]string{}, ""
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
			said[component] = message
		case strings.Contains(message, "terminated unexpectedly"):
			failure = component + " ends: " + cmp.Or(said[component], "why stands in the log of the container k0s")
		}
	}
	return conditions.Stable(failure[:min(len(failure), mostWords)])
}

// PodLogs reads logs through the API server.
type PodLogs struct {
	// Client reaches the management cluster.
	Client corev1client.PodsGetter
}

// Tail implements LogReader.
func (l PodLogs) Tail(ctx context.Context, pod client.ObjectKey, container string) (string, error) {
	log, err := l.Client.Pods(pod.Namespace).GetLogs(pod.Name, &corev1.PodLogOptions{
		Container: container, TailLines: new(int64(tailLines)),
	}).DoRaw(ctx)
	if err != nil {
		return "", fmt.Errorf("reading the log of pod %s: %w", pod.Name, err)
	}
	return string(log), nil
}
