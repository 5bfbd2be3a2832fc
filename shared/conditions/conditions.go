// SPDX-License-Identifier: Apache-2.0

// Package conditions computes status conditions for all three providers.
//
// A provider lists its conditions as [Rule] values and passes them to [Evaluate]. Each rule is a pure function from the
// observed state to a [Result]. Code that performs I/O returns [Waiting] and [Failure] errors, which [FromError]
// converts to results.
package conditions

import (
	"cmp"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	capiconditions "sigs.k8s.io/cluster-api/util/conditions"

	"github.com/k0smotron/k0smotron/shared/limits"
)

// Getter reads the conditions of an object.
type Getter = capiconditions.Getter

// Setter reads and writes the conditions of an object.
type Setter = capiconditions.Setter

// NotYetReported is the reason for a condition that has not been evaluated yet.
const NotYetReported = "NotYetReported"

// Result is the outcome of evaluating one condition. The zero value is [Unchanged].
type Result struct {
	// Status is empty for [Unchanged] and [Absent].
	Status metav1.ConditionStatus
	// Reason is a CamelCase identifier.
	Reason string
	// Message describes the state, its cause and the action to take. It may be empty.
	Message string

	absent bool
}

// True returns a result with status True.
func True(reason, message string) Result {
	return Result{Status: metav1.ConditionTrue, Reason: reason, Message: message}
}

// False returns a result with status False.
func False(reason, message string) Result {
	return Result{Status: metav1.ConditionFalse, Reason: reason, Message: message}
}

// Unknown returns a result for a state that could not be determined.
func Unknown(reason, message string) Result {
	return Result{Status: metav1.ConditionUnknown, Reason: reason, Message: message}
}

// Unchanged returns a result that keeps the current condition, if there is one.
func Unchanged() Result { return Result{} }

// Absent returns a result that removes the condition.
func Absent() Result { return Result{absent: true} }

// Condition converts the result to a condition with a sanitized and truncated message. It does not set
// lastTransitionTime or observedGeneration.
func (r Result) Condition(conditionType string) metav1.Condition {
	return metav1.Condition{Type: conditionType, Status: r.Status, Reason: r.Reason, Message: limits.Message(r.Message)}
}

// Rule computes one condition from an input of type T.
type Rule[T any] struct {
	// Type is the condition type.
	Type string
	// Evaluate must not perform I/O or modify its input.
	Evaluate func(T) Result
}

// Evaluate runs the rules in order and sets each result on target before it runs the next rule. List a summary after
// the conditions that it summarizes.
func Evaluate[T any](target Setter, input T, rules ...Rule[T]) {
	for _, rule := range rules {
		Set(target, rule.Type, rule.Evaluate(input))
	}
}

// Set sets one condition on target. lastTransitionTime changes only when the status changes.
func Set(target Setter, conditionType string, result Result) {
	switch {
	case result.absent:
		target.SetConditions(slices.DeleteFunc(target.GetConditions(), func(condition metav1.Condition) bool {
			return condition.Type == conditionType
		}))
	case result.Status != "":
		capiconditions.Set(target, result.Condition(conditionType))
	}
}

// IsTrue reports whether the condition exists and is True.
func IsTrue(target Getter, conditionType string) bool {
	return capiconditions.IsTrue(target, conditionType)
}

// Get returns the condition, or nil if it is not set.
func Get(target Getter, conditionType string) *metav1.Condition {
	return capiconditions.Get(target, conditionType)
}

// Summary combines conditions of target. The result has the status and reason of the first False condition, or else of
// the first Unknown or missing condition. If all are True, it is True with trueReason. The message lists the False
// conditions and then the Unknown ones, each in the given order.
func Summary(target Getter, trueReason string, conditionTypes ...string) Result {
	summary := True(trueReason, "")
	messages := map[metav1.ConditionStatus][]string{}
	for _, conditionType := range conditionTypes {
		condition := Get(target, conditionType)
		if condition == nil {
			condition = new(Unknown(NotYetReported, "not yet reported").Condition(conditionType))
		}
		if condition.Status == metav1.ConditionTrue {
			continue
		}
		if summary.Status != metav1.ConditionFalse && summary.Status != condition.Status {
			summary.Status, summary.Reason = condition.Status, condition.Reason
		}
		message := conditionType + ": " + cmp.Or(condition.Message, condition.Reason)
		messages[condition.Status] = append(messages[condition.Status], message)
	}
	summary.Message = strings.Join(slices.Concat(messages[metav1.ConditionFalse], messages[metav1.ConditionUnknown]), "; ")
	return summary
}
