// SPDX-License-Identifier: Apache-2.0

package conditions_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/k0smotron/k0smotron/shared/conditions"
)

func TestSet(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		set  func(reason, message string) conditions.Result
		want metav1.ConditionStatus
	}{
		"True":    {conditions.True, metav1.ConditionTrue},
		"False":   {conditions.False, metav1.ConditionFalse},
		"Unknown": {conditions.Unknown, metav1.ConditionUnknown},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			target := &clusterv1.Cluster{ObjectMeta: metav1.ObjectMeta{Generation: 3}}
			assert.Nil(t, conditions.Get(target, "Ready"))
			conditions.Set(target, "Ready", tc.set("Why", "because"))

			got := conditions.Get(target, "Ready")
			require.NotNil(t, got)
			assert.Equal(t, tc.want, got.Status)
			assert.Equal(t, "Why", got.Reason)
			assert.Equal(t, "because", got.Message)
			assert.EqualValues(t, 3, got.ObservedGeneration)
			assert.Equal(t, tc.want == metav1.ConditionTrue, conditions.IsTrue(target, "Ready"))
		})
	}
}

func TestSet_KeepsTransitionTimeUntilStatusChanges(t *testing.T) {
	t.Parallel()
	earlier := metav1.NewTime(time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC))
	target := &clusterv1.Cluster{}
	target.SetConditions([]metav1.Condition{{
		Type: "Ready", Status: metav1.ConditionFalse, Reason: "Old", LastTransitionTime: earlier,
	}})
	conditions.Set(target, "Ready", conditions.False("New", "another reason"))
	assert.Equal(t, earlier, conditions.Get(target, "Ready").LastTransitionTime)
	conditions.Set(target, "Ready", conditions.True("Ready", ""))
	assert.NotEqual(t, earlier, conditions.Get(target, "Ready").LastTransitionTime)
}

func TestSummary(t *testing.T) {
	t.Parallel()
	const summary = "Available"
	cases := map[string]struct {
		reason     string
		set        func(conditions.Setter)
		status     metav1.ConditionStatus
		wantReason string
		message    string
	}{
		"AllTrue": {
			reason: "the summary is True if all conditions are",
			set: func(c conditions.Setter) {
				conditions.Set(c, "A", conditions.True("A", ""))
				conditions.Set(c, "B", conditions.True("B", "nice"))
			},
			status: metav1.ConditionTrue, wantReason: "AllTrue",
		},
		"OneFalse": {
			reason: "the summary has the reason of the False condition",
			set: func(c conditions.Setter) {
				conditions.Set(c, "A", conditions.True("A", ""))
				conditions.Set(c, "B", conditions.False("Broken", "etcd is down"))
			},
			status: metav1.ConditionFalse, wantReason: "Broken", message: "B: etcd is down",
		},
		"FalseBeatsUnknown": {
			reason: "False takes precedence, and is listed first",
			set: func(c conditions.Setter) {
				conditions.Set(c, "A", conditions.Unknown("ConnectionDown", "no contact"))
				conditions.Set(c, "B", conditions.False("Broken", "etcd is down"))
			},
			status: metav1.ConditionFalse, wantReason: "Broken", message: "B: etcd is down; A: no contact",
		},
		"UnknownIsNotHealthy": {
			reason: "an Unknown condition makes the summary Unknown",
			set: func(c conditions.Setter) {
				conditions.Set(c, "A", conditions.Unknown("ConnectionDown", ""))
				conditions.Set(c, "B", conditions.True("B", ""))
			},
			status: metav1.ConditionUnknown, wantReason: "ConnectionDown", message: "A: ConnectionDown",
		},
		"NotReported": {
			reason:     "a missing condition is Unknown",
			set:        func(c conditions.Setter) { conditions.Set(c, "A", conditions.True("A", "")) },
			status:     metav1.ConditionUnknown,
			wantReason: conditions.NotYetReported, message: "B: not yet reported",
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			target := &clusterv1.Cluster{}
			tc.set(target)
			conditions.Set(target, summary, conditions.Summary(target, "AllTrue", "A", "B"))

			got := conditions.Get(target, summary)
			require.NotNil(t, got)
			assert.Equal(t, tc.status, got.Status, tc.reason)
			assert.Equal(t, tc.wantReason, got.Reason, tc.reason)
			assert.Equal(t, tc.message, got.Message, tc.reason)
		})
	}
}

func TestEvaluate_AppliesRulesInOrder(t *testing.T) {
	t.Parallel()
	target := &clusterv1.Cluster{}
	for _, conditionType := range []string{"Kept", "Removed", "Changed"} {
		conditions.Set(target, conditionType, conditions.True("Old", ""))
	}
	conditions.Evaluate(target, "input", []conditions.Rule[string]{
		{Type: "Kept", Evaluate: func(string) conditions.Result { return conditions.Unchanged() }},
		{Type: "Removed", Evaluate: func(string) conditions.Result { return conditions.Absent() }},
		{Type: "Changed", Evaluate: func(input string) conditions.Result { return conditions.False("New", input) }},
		{Type: "Ready", Evaluate: func(string) conditions.Result { return conditions.Summary(target, "Ready", "Changed") }},
	}...)
	assert.True(t, conditions.IsTrue(target, "Kept"))
	assert.Nil(t, conditions.Get(target, "Removed"))
	assert.Equal(t, "Changed: input", conditions.Get(target, "Ready").Message)
}
