// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/k0smotron/k0smotron/e2e/audit"
)

// stage is a startup milestone and its time relative to the creation of the Cluster.
type stage struct {
	name  string
	after time.Duration
}

// startupTrace contains the data from which a hosted control plane's stages are computed.
type startupTrace struct {
	name string
	// requests contains the requests of all clients of the management cluster.
	requests []audit.Request
	pods     []corev1.Pod
	// logs contains the first timestamped lines of each container's log, keyed by "<pod>/<container>".
	logs map[string]string
	// ready is the time at which /readyz first returned 200.
	ready time.Time
}

// accepted returns the time at which the API server received the Cluster, which excludes kubectl's own overhead.
func (trace startupTrace) accepted() (time.Time, error) {
	at := trace.first(func(r audit.Request) bool {
		return r.Resource == "clusters" && r.Name == trace.name && r.Code == http.StatusCreated
	})
	if at.IsZero() {
		return at, fmt.Errorf("the audit log has no create request for Cluster %s", trace.name)
	}
	return at, nil
}

// unknown marks a stage for which there is no data.
const unknown = time.Duration(-1)

// stages returns the stages in their expected order. A container's start time is taken from its first log line, because pod
// status times are truncated to seconds. Init containers may log nothing, so their time comes from the status and can be
// up to a second early.
func (trace startupTrace) stages(accepted time.Time) []stage {
	controlPlane, etcd := trace.controlPlane().Name, trace.name+"-etcd-0"
	var stages []stage
	for _, s := range []struct {
		name string
		at   time.Time
	}{
		{"manager: first object created", trace.firstObject()},
		{"etcd: pod bound to a node", trace.bound(etcd)},
		{"etcd: first log line", trace.firstLine(etcd + "/etcd")},
		{"control plane: pod created (to the second)", trace.controlPlane().CreationTimestamp.Time},
		{"control plane: pod bound to a node", trace.bound(controlPlane)},
		{"control plane: init container done (to the second)", trace.initialized()},
		{"control plane: first k0s log line", trace.firstLine(controlPlane + "/k0s")},
		{"/readyz returns 200 through the endpoint", trace.ready},
	} {
		after := unknown
		if !s.at.IsZero() {
			after = max(0, s.at.Sub(accepted))
		}
		stages = append(stages, stage{s.name, after})
	}
	return stages
}

// first returns the time of the earliest matching request, or the zero time.
func (trace startupTrace) first(matches func(audit.Request) bool) time.Time {
	var first time.Time
	for _, r := range trace.requests {
		if matches(r) && (first.IsZero() || r.At.Before(first)) {
			first = r.At
		}
	}
	return first
}

func (trace startupTrace) firstObject() time.Time {
	writes := audit.Writes(audit.ForObject(trace.name, audit.ByServiceAccountNamespace(manager, trace.requests)))
	return startupTrace{requests: writes}.first(func(r audit.Request) bool {
		return r.Code == http.StatusCreated && !strings.Contains(r.Resource, "/")
	})
}

func (trace startupTrace) bound(pod string) time.Time {
	return trace.first(func(r audit.Request) bool {
		return r.Verb == "create" && r.Resource == "pods/binding" && r.Name == pod && r.Code == http.StatusCreated
	})
}

// controlPlane returns the pod that runs k0s, or an empty Pod if there is none.
func (trace startupTrace) controlPlane() corev1.Pod {
	at := slices.IndexFunc(
		trace.pods,
		func(pod corev1.Pod) bool { return pod.Labels["k0smotron.io/role"] == "controlplane" },
	)
	if at < 0 {
		return corev1.Pod{}
	}
	return trace.pods[at]
}

// firstLine returns the timestamp of a container's first log line, or the zero time.
func (trace startupTrace) firstLine(container string) time.Time {
	timestamp, _, _ := strings.Cut(trace.logs[container], " ")
	at, err := time.Parse(time.RFC3339Nano, timestamp)
	if err != nil {
		return time.Time{}
	}
	return at
}

func (trace startupTrace) initialized() time.Time {
	var last time.Time
	for _, status := range trace.controlPlane().Status.InitContainerStatuses {
		if exited := status.State.Terminated; exited != nil && exited.FinishedAt.After(last) {
			last = exited.FinishedAt.Time
		}
	}
	return last
}
