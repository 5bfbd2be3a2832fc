// SPDX-License-Identifier: Apache-2.0

package apply

import (
	"context"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"

	"github.com/k0smotron/k0smotron/shared/limits"
)

// Conditioned is an object whose status has conditions.
type Conditioned interface {
	client.Object
	// GetConditions returns the conditions.
	GetConditions() []metav1.Condition
}

// ApplyConditions applies conditions to an object whose other conditions belong to other controllers. It sends one
// request, or none if object already has the conditions. A request also removes conditions that this field owner no
// longer lists. The caller's lastTransitionTime is used only when the status changes. NotFound errors are ignored.
func (a *Applier) ApplyConditions(ctx context.Context, object Conditioned, conditions ...metav1.Condition) error {
	desired := make([]any, 0, len(conditions))
	changed := false
	for i := range conditions {
		condition := conditions[i]
		condition.Message = limits.Message(condition.Message)
		current := find(object.GetConditions(), condition.Type)
		if current != nil && current.Status == condition.Status {
			condition.LastTransitionTime = current.LastTransitionTime
		}
		changed = changed || current == nil || !sameCondition(*current, condition)
		fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&condition)
		if err != nil {
			return fmt.Errorf("converting condition %s: %w", condition.Type, err)
		}
		desired = append(desired, fields)
	}
	if !changed {
		return nil
	}
	return a.applyConditions(ctx, object, desired)
}

func (a *Applier) applyConditions(ctx context.Context, object client.Object, desired []any) error {
	gvk, err := apiutil.GVKForObject(object, a.client.Scheme())
	if err != nil {
		return fmt.Errorf("applying conditions to %T: %w", object, err)
	}
	intent := &unstructured.Unstructured{Object: map[string]any{"status": map[string]any{"conditions": desired}}}
	intent.SetGroupVersionKind(gvk)
	intent.SetNamespace(object.GetNamespace())
	intent.SetName(object.GetName())
	err = a.client.Status().Apply(ctx, client.ApplyConfigurationFromUnstructured(intent),
		client.FieldOwner(a.fieldOwner), client.ForceOwnership)
	if client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("applying conditions to %s: %w", a.name(object), err)
	}
	return nil
}

func find(conditions []metav1.Condition, conditionType string) *metav1.Condition {
	for i := range conditions {
		if conditions[i].Type == conditionType {
			return &conditions[i]
		}
	}
	return nil
}

// sameCondition ignores lastTransitionTime, which changes only with the status.
func sameCondition(a, b metav1.Condition) bool {
	return a.Status == b.Status && a.Reason == b.Reason && a.Message == b.Message &&
		a.ObservedGeneration == b.ObservedGeneration
}
