// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/health"
)

func TestAvailable_RequiresComponentsButNotAgents(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	observe := func(status health.Status, want metav1.ConditionStatus) string {
		f.workload.result.Health = status
		f.reconcile()
		return f.condition(controlplanev1.AvailableCondition, want).Message
	}
	const failure = "kube-controller-manager keeps exiting"
	assert.Contains(t, observe(health.Status{Failure: failure}, metav1.ConditionFalse), failure)
	assert.Contains(t, observe(health.Status{}, metav1.ConditionFalse), failure, "after a manager restart")

	observe(health.Status{Verified: true, Agents: health.AgentsDisconnected}, metav1.ConditionTrue)
	assert.Contains(t, f.condition(controlplanev1.KonnectivityReachableCondition, metav1.ConditionFalse).Message,
		address+":30132")
	observe(health.Status{Verified: true, Agents: health.AgentsWaiting}, metav1.ConditionTrue)
	f.condition(controlplanev1.KonnectivityReachableCondition, metav1.ConditionTrue)

	f.workload.result.Restarting = true
	assert.Contains(t, observe(health.Status{}, metav1.ConditionFalse), "Waiting for the scheduler")
}
