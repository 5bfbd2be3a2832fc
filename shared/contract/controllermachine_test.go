// SPDX-License-Identifier: Apache-2.0

package contract_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// health sets a controller's conditions: "+" is True, "-" is False, "?" is Unknown and "" is absent.
func health(apiServer, k0s, etcd string) func(*clusterv1.Machine) {
	return func(machine *clusterv1.Machine) {
		for condition, status := range map[string]string{
			contract.APIServerHealthyCondition:     apiServer,
			contract.K0sControllerHealthyCondition: k0s,
			contract.EtcdMemberHealthyCondition:    etcd,
		} {
			switch status {
			case "+":
				conditions.Set(machine, condition, conditions.True("Test", ""))
			case "-":
				conditions.Set(machine, condition, conditions.False("Test", ""))
			case "?":
				conditions.Set(machine, condition, conditions.Unknown("Test", ""))
			}
		}
	}
}

func TestControllerHealth(t *testing.T) {
	t.Parallel()
	deleted := func(machine *clusterv1.Machine) { machine.DeletionTimestamp = &metav1.Time{Time: testenv.Now} }
	hook := func(machine *clusterv1.Machine) {
		machine.Annotations = map[string]string{contract.LeaveHookAnnotation: ""}
	}
	node := func(machine *clusterv1.Machine) { machine.Status.NodeRef.Name = "n" }
	for name, test := range map[string]struct {
		overrides                []func(*clusterv1.Machine)
		healthy, leaving, joined bool
	}{
		"NoConditions":    {},
		"Healthy":         {overrides: []func(*clusterv1.Machine){health("+", "+", "+")}, healthy: true, joined: true},
		"WithoutEtcd":     {overrides: []func(*clusterv1.Machine){health("+", "+", "")}, healthy: true, joined: true},
		"NoAPI":           {overrides: []func(*clusterv1.Machine){health("-", "+", "+")}, joined: true},
		"APIUnknown":      {overrides: []func(*clusterv1.Machine){health("?", "+", "+")}, joined: true},
		"APIUnreported":   {overrides: []func(*clusterv1.Machine){health("", "+", "+")}, joined: true},
		"NoLease":         {overrides: []func(*clusterv1.Machine){health("+", "-", "+")}},
		"LeaseUnreported": {overrides: []func(*clusterv1.Machine){health("+", "", "+")}},
		"Learner":         {overrides: []func(*clusterv1.Machine){health("+", "+", "-")}},
		"EtcdUnknown":     {overrides: []func(*clusterv1.Machine){health("+", "+", "?")}},
		"Deleted":         {overrides: []func(*clusterv1.Machine){health("+", "+", "+"), deleted}, joined: true},
		"Hook":            {overrides: []func(*clusterv1.Machine){health("+", "+", "+"), hook}, healthy: true, joined: true},
		"DeletedWithHook": {
			overrides: []func(*clusterv1.Machine){health("+", "+", "+"), deleted, hook}, leaving: true, joined: true,
		},
		"DeletedUnhealthy": {overrides: []func(*clusterv1.Machine){health("-", "-", "-"), deleted, hook}},
		"Node":             {overrides: []func(*clusterv1.Machine){node}, joined: true},
		"NodeAndNoLease":   {overrides: []func(*clusterv1.Machine){health("-", "-", "-"), node}, joined: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			machine := testenv.Machine(ns, "tiger-a", test.overrides...)
			assert.Equal(t, test.healthy, contract.IsHealthyMember(machine))
			assert.Equal(t, test.leaving, contract.IsLeavingMember(machine))
			assert.Equal(t, test.joined, contract.HasJoined(machine))
		})
	}
}

func TestIsControlPlaneMachine(t *testing.T) {
	t.Parallel()
	machine := testenv.Machine(ns, "tiger-a")
	assert.False(t, contract.IsControlPlaneMachine(machine))
	for _, value := range []string{"", "true"} {
		machine.Labels[clusterv1.MachineControlPlaneLabel] = value
		assert.True(t, contract.IsControlPlaneMachine(machine), "the value does not matter")
	}
}

func TestControllerMachineNames(t *testing.T) {
	t.Parallel()
	machine := testenv.Machine(ns, "tiger-a")
	machine.Annotations = map[string]string{
		"k0smotron.io/controller": `{"v":9,"membership":"left","peerAddress":"::1","new":1}`,
	}
	assert.Equal(t, contract.Member{Membership: contract.MemberLeft, PeerAddress: "::1"}, contract.MemberOf(machine))
	assert.Equal(t, "pre-terminate.delete.hook.machine.cluster.x-k8s.io/k0smotron-leave", contract.LeaveHookAnnotation)
}
