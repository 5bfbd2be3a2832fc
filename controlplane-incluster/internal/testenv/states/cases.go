// SPDX-License-Identifier: Apache-2.0

package states

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/report"
	"github.com/k0smotron/k0smotron/shared/conditions"
)

// Case is a change to an available control plane, and the expected result of the next reconcile.
type Case struct {
	// Spec contains the spec fields with which the control plane starts, and Update those that change afterward.
	Spec, Update string
	// Change modifies the snapshot after Update.
	Change func(*Snapshot)
	// Writes is the complete content of [Result.Writes].
	Writes     []string
	Conditions []Condition
}

// Run runs each case as a parallel subtest.
func Run(t *testing.T, cases map[string]Case) {
	t.Helper()
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := Available(t, tc.Spec)
			s.SetSpec(tc.Update)
			if tc.Change != nil {
				tc.Change(s)
			}
			assert.ElementsMatch(t, tc.Writes, s.Decide().Expect(tc.Conditions...).Writes)
		})
	}
}

// Result is the plan and the status for a snapshot.
type Result struct {
	*plan.Plan

	Status controlplanev1.K0smotronControlPlaneStatus
	// Writes describes the actions that have an effect, in order, such as "create Secret tiger-k0s-*" or "Add member 1".
	// It omits changes to owner references.
	Writes []string

	t *testing.T
}

var hashSuffix = regexp.MustCompile(`-[0-9a-f]{10}$`)

// Decide computes the plan and the status, without executing the plan.
func (s *Snapshot) Decide() Result {
	s.t.Helper()
	s.derive()
	p, target := decide.Decide(s.State, s.Issuer()), s.ControlPlane.DeepCopy()
	require.Empty(s.t, p.Failed)
	report.Status(target, s.State, p)
	result := Result{Plan: p, Status: target.Status, t: s.t}
	for _, action := range Actions[plan.Action](result) {
		if write := s.describe(action); write != "" {
			result.Writes = append(result.Writes, hashSuffix.ReplaceAllString(write, "-*"))
		}
	}
	return result
}

// Actions returns the actions of type T in a plan.
func Actions[T plan.Action](result Result) []T {
	var actions []T
	for _, step := range result.Steps {
		for _, action := range step.Actions {
			if typed, ok := action.(T); ok {
				actions = append(actions, typed)
			}
		}
	}
	return actions
}

// Condition is an expected condition. Its texts must be substrings of "<reason>: <message>".
type Condition struct {
	conditionType string
	status        metav1.ConditionStatus
	texts         []string
}

// True expects a condition to be True.
func True(conditionType string, texts ...string) Condition {
	return Condition{conditionType, metav1.ConditionTrue, texts}
}

// False expects a condition to be False.
func False(conditionType string, texts ...string) Condition {
	return Condition{conditionType, metav1.ConditionFalse, texts}
}

// Unknown expects a condition to be Unknown.
func Unknown(conditionType string, texts ...string) Condition {
	return Condition{conditionType, metav1.ConditionUnknown, texts}
}

// Expect asserts conditions and returns r.
func (r Result) Expect(expected ...Condition) Result {
	r.t.Helper()
	for _, want := range expected {
		got := r.Condition(want.conditionType)
		assert.Equal(r.t, want.status, got.Status, "%s: %s", got.Type, got.Message)
		for _, text := range want.texts {
			assert.Contains(r.t, got.Reason+": "+got.Message, text, got.Type)
		}
	}
	return r
}

// Condition returns a condition, which must exist.
func (r Result) Condition(conditionType string) *metav1.Condition {
	r.t.Helper()
	condition := conditions.Get(&controlplanev1.K0smotronControlPlane{Status: r.Status}, conditionType)
	require.NotNil(r.t, condition, "condition %s is missing", conditionType)
	return condition
}
