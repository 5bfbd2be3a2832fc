// SPDX-License-Identifier: Apache-2.0

package decide_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/conditions"
)

func TestNext_ReportsProviderIDMismatch(t *testing.T) {
	t.Parallel()
	for providerID, want := range map[string]string{
		"openstack:///1234": "False ProviderIDMismatch: Node otter has providerID openstack:///1234, " +
			"but the Machine has openstack://r/1234",
		"openstack://r/1234": "True Joinable",
		"":                   "True Joinable",
	} {
		node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "otter"}, Spec: corev1.NodeSpec{ProviderID: providerID}}
		registered := func(s *snapshot) { s.JoinStatus.Value.UnmatchedNode = node }
		d, config := given{worker, hasToken, hasData, provisioned, registered}.evaluate(t)
		require.NoError(t, d.Err())
		assert.Contains(t, describe(config, joinableCondition), want)
	}
}

func TestReady_AdvisesDeletingOutdatedWorkerThatNeverJoined(t *testing.T) {
	t.Parallel()
	outdated := func(s *snapshot) { health(clusterv1.MachineUpToDateCondition, conditions.False)(s.machine) }
	failed := func(s *snapshot) { s.JoinStatus.Value.Failure = "checksum mismatch" }
	for testName, test := range map[string]struct {
		given given
		want  bool
	}{
		"Failed":     {given{worker, outdated, hasData, provisioned, hasToken, failed}, true},
		"TimedOut":   {given{worker, outdated, hasData, hasToken, hourLater}, true},
		"NoData":     {given{worker, outdated, otherVersion}, true},
		"Booting":    {given{worker, outdated, hasData, hasToken}, false},
		"UpToDate":   {given{worker, hasData, hasToken, failed}, false},
		"Joined":     {given{worker, outdated, hasData, hasToken, joined, failed}, false},
		"Moved":      {given{worker, outdated, hasData, provisioned, hourLater}, false},
		"Controller": {given{joining, outdated, hasData, hasToken, failed}, false},
	} {
		t.Run(testName, func(t *testing.T) {
			t.Parallel()
			_, config := test.given.evaluate(t)
			ready := describe(config, bootstrapv1.ReadyCondition)
			assert.Equal(t, test.want, strings.Contains(ready, "cannot be updated in place"), ready)
		})
	}
}
