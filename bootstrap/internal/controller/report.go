// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"errors"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/conditions"
)

// report fills the status from what the pass has seen and done. Nothing else does.
func report(s *state, d decision, failed error, after Config) {
	if failed != nil {
		d.blockers = append([]blocker{{conditionOf(d.step), failed}}, d.blockers...)
	} else {
		after.SetObservedGeneration(after.GetGeneration())
	}
	if causes := s.pausedBy(); causes != "" {
		conditions.Set(after, bootstrapv1.PausedCondition, conditions.True(clusterv1.PausedReason, causes))
		return // Pausing takes nothing away.
	}
	conditions.Set(after, bootstrapv1.PausedCondition, conditions.False(clusterv1.NotPausedReason, ""))
	if s.isOver() && !s.owner.value.joined {
		return // The machine goes; nobody acts on what its config says.
	}
	if name := s.dataSecretName(); name != "" {
		status := statusOf(after)
		status.DataSecretName, status.Initialization.DataSecretCreated = name, new(true)
	}
	if s.owner.value.joined && s.mayArrive() && s.workload.err != nil {
		return // What the Node has said last stays.
	}
	for _, condition := range []string{dataCondition, certificatesCondition, joinableCondition} {
		set(after, condition, s.verdict(condition, d))
	}
	set(after, bootstrapv1.ReadyCondition, s.summary(d))
}

func set(after Config, conditionType string, verdict metav1.Condition) {
	switch verdict.Status {
	case metav1.ConditionTrue:
		conditions.Set(after, conditionType, conditions.True(verdict.Reason, verdict.Message))
	case metav1.ConditionFalse:
		conditions.Set(after, conditionType, conditions.False(verdict.Reason, verdict.Message))
	default:
		conditions.Set(after, conditionType, conditions.Unknown(verdict.Reason, verdict.Message))
	}
}

// conditionOf is where the failure of a step is reported.
func conditionOf(failed step) string {
	switch failed {
	case makeData, stay:
		return dataCondition
	case revokeToken:
		return "" // The machine does not need it any more.
	case takeLock, dropLock, recordToken, forgetToken, keepToken:
	}
	return joinableCondition
}

// dataSecretName is what core tells the owner. A machine that has joined may have lost it since.
func (s *state) dataSecretName() string {
	if s.hasData() {
		return s.secret.value.Name
	}
	if s.owner.value.joined {
		return s.owner.value.dataSecret
	}
	return ""
}

// verdict is one condition: the first problem that belongs to it; else True, if what it is about is there.
func (s *state) verdict(condition string, d decision) metav1.Condition {
	if condition == dataCondition && (s.owner.value.joined || s.hasData()) {
		return s.fulfilled(condition)
	}
	for _, b := range d.blockers {
		if b.condition == condition {
			return judge(b.err)
		}
	}
	switch {
	case s.owner.value.joined, s.hasData(), condition == certificatesCondition && prerequisite(s) == nil:
		return s.fulfilled(condition)
	case condition == dataCondition && s.lacksPromisedData():
		return metav1.Condition{
			Status: metav1.ConditionFalse, Reason: bootstrapv1.DataSecretMissingReason,
			Message: "Secret " + s.owner.value.dataSecret + " is gone, it is made again once the control plane can be joined",
		}
	}
	if len(d.blockers) == 0 {
		return metav1.Condition{Status: metav1.ConditionUnknown, Reason: conditions.NotYetReported}
	}
	first := judge(d.blockers[0].err)
	return metav1.Condition{Status: metav1.ConditionUnknown, Reason: first.Reason, Message: first.Message}
}

func (s *state) fulfilled(condition string) metav1.Condition {
	reason := bootstrapv1.AvailableReason
	if condition == joinableCondition {
		reason = bootstrapv1.JoinableReason
		if s.isFirst() {
			reason = bootstrapv1.CreatesClusterReason
		}
	}
	return metav1.Condition{Status: metav1.ConditionTrue, Reason: reason}
}

// summary is Ready: core copies it to the Machine. It has the reason of the first problem and the messages of all.
func (*state) summary(d decision) metav1.Condition {
	result := metav1.Condition{Status: metav1.ConditionTrue, Reason: bootstrapv1.ReadyReason}
	var messages []string
	for _, b := range d.blockers {
		if b.condition == "" {
			continue
		}
		problem := judge(b.err)
		if len(messages) == 0 {
			result = problem
		}
		messages = append(messages, problem.Message)
	}
	result.Message = strings.Join(messages, "; ")
	return result
}

// judge says what a problem means: something is awaited or known to be wrong, or nobody knows.
func judge(err error) metav1.Condition {
	if wait, waits := errors.AsType[*conditions.WaitError](err); waits {
		return metav1.Condition{Status: metav1.ConditionFalse, Reason: wait.Reason, Message: wait.Message}
	}
	if failure, failed := errors.AsType[*conditions.FailureError](err); failed {
		return metav1.Condition{
			Status:  metav1.ConditionFalse,
			Reason:  failure.Reason,
			Message: conditions.Stable(err.Error()),
		}
	}
	return metav1.Condition{
		Status: metav1.ConditionUnknown, Reason: conditions.InternalError, Message: conditions.Stable(err.Error()),
	}
}
