// SPDX-License-Identifier: Apache-2.0

// Package events records a controller's actions. Each call creates one Kubernetes Event and writes one log line.
//
// The package creates Events directly because both client-go recorders lose history. tools/record combines Events after
// 10 with the same reason and drops them after 25 for one object. tools/events merges Events that differ only in their
// message. This package has no such filter, so callers must record completed actions, not states that persist across
// reconciles.
//
// The manager needs the RBAC permission to create events in the core API group.
package events

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/reference"
	"k8s.io/utils/clock"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/limits"
)

const (
	// maxNamePrefix leaves room for the timestamp in a name of at most 253 characters.
	maxNamePrefix = 230
	writeTimeout  = 5 * time.Second
)

// Recorder creates Events and logs them. It is safe for concurrent use. A nil Recorder only logs.
type Recorder struct {
	client    client.Client
	component string
	clock     clock.PassiveClock

	mutex      sync.Mutex
	lastSuffix int64
}

// NewRecorder returns a Recorder whose Events have component as their source.
func NewRecorder(c client.Client, component string) *Recorder {
	return &Recorder{client: c, component: component, clock: clock.RealClock{}}
}

// Normal records an action on the object that owns it. reason is a CamelCase constant. message states the action and
// its cause, and is reduced to one line of at most 1 KiB. keysAndValues are added to the log line.
//
// Normal blocks for at most five seconds. If the Event cannot be created, the error is logged and not retried.
func (r *Recorder) Normal(ctx context.Context, owner client.Object, reason, message string, keysAndValues ...any) {
	r.record(ctx, owner, &corev1.Event{Type: corev1.EventTypeNormal, Reason: reason, Message: message}, keysAndValues)
}

// Warning is like [Recorder.Normal], for an action that responds to a failure or discards data.
func (r *Recorder) Warning(ctx context.Context, owner client.Object, reason, message string, keysAndValues ...any) {
	r.record(ctx, owner, &corev1.Event{Type: corev1.EventTypeWarning, Reason: reason, Message: message}, keysAndValues)
}

// Observer returns an observer that records every change on owner, with a reason such as ServiceCreated and a message
// such as "Created Service demo: <cause>". cause may be empty.
func (r *Recorder) Observer(owner client.Object, cause string) apply.Observer {
	return func(ctx context.Context, change apply.Change) {
		message := fmt.Sprintf("%s %s %s", change.Operation, change.Kind, change.Object.GetName())
		if cause != "" {
			message += ": " + cause
		}
		r.Normal(ctx, owner, change.Kind+string(change.Operation), message, "object", change.Object.GetName())
	}
}

func (r *Recorder) record(ctx context.Context, owner client.Object, event *corev1.Event, keysAndValues []any) {
	event.Message = limits.Line(event.Message)
	log := ctrl.LoggerFrom(ctx).WithCallDepth(2).WithValues("type", event.Type, "reason", event.Reason)
	log.WithValues("message", event.Message).Info("Event occurred", keysAndValues...)
	if r == nil {
		return
	}
	// A terminating namespace rejects all new objects, including Events.
	if err := r.create(ctx, owner, event); err != nil && !apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause) {
		log.Error(err, "Failed to create Event")
	}
}

func (r *Recorder) create(ctx context.Context, owner client.Object, event *corev1.Event) error {
	involved, err := reference.GetReference(r.client.Scheme(), owner)
	if err != nil {
		return err
	}
	now := metav1.NewTime(r.clock.Now())
	event.Namespace, event.Name = owner.GetNamespace(), r.nextName(owner.GetName(), now.Time)
	event.InvolvedObject = *involved
	event.Source.Component, event.ReportingController = r.component, r.component
	event.FirstTimestamp, event.LastTimestamp, event.Count = now, now, 1
	// The action has already happened, so record it even if the manager is shutting down.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), writeTimeout)
	defer cancel()
	return r.client.Create(ctx, event) //nolint:forbidigo // An Event is not a child object.
}

// nextName returns a unique name that sorts after the owner's earlier Events. Event timestamps are in whole seconds, so
// the name determines the order within a second.
func (r *Recorder) nextName(owner string, now time.Time) string {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.lastSuffix = max(r.lastSuffix+1, now.UnixNano())
	return fmt.Sprintf("%s.%016x", strings.TrimRight(owner[:min(len(owner), maxNamePrefix)], "-."), r.lastSuffix)
}
