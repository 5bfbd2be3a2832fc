// SPDX-License-Identifier: Apache-2.0

package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/conditions"
)

// findings collects the messages that make a summary condition False or Unknown.
type findings struct {
	failures, unknown []string
}

// add collects the conditions of a Machine that are not True. Conditions with the same message share one line.
func (f *findings) add(m *state.Machine, reported ...metav1.Condition) {
	f.failures = append(f.failures, lines(m, metav1.ConditionFalse, reported)...)
	f.unknown = append(f.unknown, lines(m, metav1.ConditionUnknown, reported)...)
}

func lines(m *state.Machine, status metav1.ConditionStatus, reported []metav1.Condition) []string {
	types := map[string][]string{}
	var messages []string
	for i := range reported {
		if reported[i].Status != status {
			continue
		}
		message := reported[i].Message
		if _, known := types[message]; !known {
			messages = append(messages, message)
		}
		types[message] = append(types[message], reported[i].Type)
	}
	for i, message := range messages {
		messages[i] = fmt.Sprintf("Machine %s: %s: %s", m.Name, strings.Join(types[message], ", "), message)
	}
	return messages
}

// addOrphanedMember reports an etcd member without a Machine. It affects quorum, so it is reported even if it is
// healthy.
func (f *findings) addOrphanedMember(member *state.Machine) {
	if !member.MayVote() {
		return
	}
	health := "health unknown"
	switch member.Health {
	case state.Healthy:
		health = "healthy"
	case state.Unhealthy:
		health = "unhealthy"
	case state.HealthUnknown:
	}
	if member.Leave.Requested {
		health += ", leaving"
	}
	f.failures = append(f.failures, "EtcdMember "+member.Name+" has no Machine ("+health+")")
}

// addCondition collects a condition of the control plane that is False or Unknown. A missing condition is ignored.
func (f *findings) addCondition(controlPlane conditions.Getter, conditionType string) {
	reported := conditions.Get(controlPlane, conditionType)
	if reported == nil {
		return
	}
	line := conditionType + ": " + cmp.Or(reported.Message, reported.Reason)
	switch reported.Status {
	case metav1.ConditionFalse:
		f.failures = append(f.failures, line)
	case metav1.ConditionUnknown:
		f.unknown = append(f.unknown, line)
	case metav1.ConditionTrue:
	}
}

// summarizeHealth is like summarize, but uses the reason ConnectionDown while the workload cluster is unreachable.
func (f *findings) summarizeHealth(in Input) conditions.Result {
	if len(in.machines()) == 0 && len(f.failures) == 0 {
		f.unknown = append(f.unknown, "No Machine exists")
	}
	unknown := controlplanev1.HealthUnknownReason
	if !in.State.Reachable && (!in.State.LastReachable.IsZero() || in.ControlPlane.Initialized()) {
		unknown = controlplanev1.ConnectionDownReason
	}
	return f.summarize(controlplanev1.HealthyReason, controlplanev1.NotHealthyReason, unknown)
}

// summarize returns False if there are failures, otherwise Unknown if there are unknowns, and otherwise True. The
// message lists all findings.
func (f *findings) summarize(trueReason, falseReason, unknownReason string) conditions.Result {
	result := conditions.True(trueReason, "")
	if len(f.unknown) > 0 {
		result.Status, result.Reason = metav1.ConditionUnknown, unknownReason
	}
	if len(f.failures) > 0 {
		result.Status, result.Reason = metav1.ConditionFalse, falseReason
	}
	result.Message = bulletList(slices.Concat(f.failures, f.unknown))
	return result
}

func bulletList(lines []string) string {
	if len(lines) == 0 {
		return ""
	}
	return "* " + strings.Join(lines, "\n* ")
}
