// SPDX-License-Identifier: Apache-2.0

// Package clusterconfig applies the cluster-wide configuration (ClusterConfig kube-system/k0s) to a running k0s cluster
// and reads whether k0s accepted it.
package clusterconfig

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/resourceversion"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/limits"
)

const (
	configName      = "k0s"
	configNamespace = "kube-system"
	configKind      = "ClusterConfig"

	reasonReconciled    = "SuccessfulReconcile"
	reasonNotReconciled = "FailedReconciling"
)

// Outcome is the result of k0s reconciling its configuration.
type Outcome string

const (
	// OutcomeUnknown means that k0s has not reported a result yet.
	OutcomeUnknown Outcome = ""
	// OutcomeReconciled means that the configuration is in effect.
	OutcomeReconciled Outcome = "Reconciled"
	// OutcomeRejected means that k0s failed to reconcile the configuration.
	OutcomeRejected Outcome = "Rejected"
)

// Status describes how k0s handled the last applied configuration.
type Status struct {
	// Outcome is taken from the latest Event on the ClusterConfig.
	Outcome Outcome
	// Message is the sanitized message of that Event.
	Message string
	// Applied is the time at which the configuration was last applied.
	Applied time.Time
}

// Access reads and writes the ClusterConfig of one workload cluster.
type Access struct {
	// Client must not use a cache, because Apply depends on current managedFields.
	Client client.Client
	// FieldOwner is the name under which the configuration is applied.
	FieldOwner string
	// Observer, if set, is called when Apply changes the ClusterConfig.
	Observer apply.Observer
}

// Apply applies the cluster-wide configuration and removes previously applied fields that config omits. It returns
// false if k0s has not installed the ClusterConfig CRD yet.
func (a Access) Apply(ctx context.Context, config *unstructured.Unstructured) (bool, error) {
	err := a.takeSoleOwnership(ctx, config)
	if err == nil {
		err = apply.New(a.Client, a.FieldOwner).WithObserver(a.Observer).Apply(ctx, nil, config.DeepCopy())
	}
	if meta.IsNoMatchError(err) || apierrors.IsNotFound(err) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("applying the cluster-wide configuration: %w", err)
	}
	return true, nil
}

// LiveHash identifies the fields that FieldOwner has applied. It changes when another client changes or deletes them.
func (a Access) LiveHash(ctx context.Context, group schema.GroupVersion) (string, error) {
	live := &metav1.PartialObjectMetadata{}
	live.SetGroupVersionKind(group.WithKind(configKind))
	key := client.ObjectKey{Namespace: configNamespace, Name: configName}
	if err := a.Client.Get(ctx, key, live); client.IgnoreNotFound(err) != nil {
		return "", fmt.Errorf("getting ClusterConfig %s: %w", key, err)
	}
	// The entry loses every field that another client changes, and its timestamp is that of the last apply.
	index := slices.IndexFunc(live.ManagedFields, matchEntry(a.FieldOwner, metav1.ManagedFieldsOperationApply))
	if index < 0 {
		return NeverApplied, nil
	}
	return hash(live.ManagedFields[index])
}

// Status returns the status that k0s reports for the last applied configuration.
func (a Access) Status(ctx context.Context, group schema.GroupVersion) (Status, error) {
	config := &unstructured.Unstructured{}
	config.SetGroupVersionKind(group.WithKind(configKind))
	key := client.ObjectKey{Namespace: configNamespace, Name: configName}
	if err := a.Client.Get(ctx, key, config); err != nil {
		return Status{}, fmt.Errorf("getting ClusterConfig %s: %w", key, err)
	}
	events := &corev1.EventList{}
	err := a.Client.List(ctx, events, client.InNamespace(configNamespace),
		client.MatchingFields{"involvedObject.kind": configKind, "involvedObject.name": configName})
	if err != nil {
		return Status{}, fmt.Errorf("listing events of ClusterConfig %s: %w", key, err)
	}
	applied := lastWrite(config, a.FieldOwner)
	status := latest(events.Items, applied)
	status.Applied = applied
	return status, nil
}

// lastWrite returns the time at which a field owner last changed an object.
func lastWrite(object client.Object, fieldOwner string) time.Time {
	var last time.Time
	for _, entry := range object.GetManagedFields() {
		if entry.Manager == fieldOwner && entry.Time != nil && entry.Time.After(last) {
			last = entry.Time.Time
		}
	}
	return last
}

// latest returns the status from the newest Event that is not older than since.
func latest(events []corev1.Event, since time.Time) Status {
	relevant := slices.DeleteFunc(slices.Clone(events), func(event corev1.Event) bool {
		return outcomeOf(event.Reason) == OutcomeUnknown || lastSeen(&event).Before(since.Truncate(time.Second))
	})
	if len(relevant) == 0 {
		return Status{}
	}
	last := slices.MaxFunc(relevant, compareEvents)
	return Status{Outcome: outcomeOf(last.Reason), Message: limits.Line(strings.TrimSpace(last.Message))}
}

// compareEvents orders Events by time. Timestamps are in whole seconds, so the resourceVersion breaks ties.
func compareEvents(a, b corev1.Event) int {
	if order := lastSeen(&a).Truncate(time.Second).Compare(lastSeen(&b).Truncate(time.Second)); order != 0 {
		return order
	}
	order, err := resourceversion.CompareResourceVersion(a.ResourceVersion, b.ResourceVersion)
	if err != nil {
		return 0 // Only Events that did not come from an API server lack a valid resourceVersion.
	}
	return order
}

func outcomeOf(reason string) Outcome {
	switch reason {
	case reasonReconciled:
		return OutcomeReconciled
	case reasonNotReconciled:
		return OutcomeRejected
	default:
		return OutcomeUnknown
	}
}

// lastSeen returns the time of the last occurrence, for both core/v1 and events.k8s.io Events.
func lastSeen(event *corev1.Event) time.Time {
	times := []time.Time{event.LastTimestamp.Time, event.EventTime.Time}
	if event.Series != nil {
		times = append(times, event.Series.LastObservedTime.Time)
	}
	last := slices.MaxFunc(times, time.Time.Compare)
	if last.IsZero() {
		return event.CreationTimestamp.Time
	}
	return last
}
