// SPDX-License-Identifier: Apache-2.0

package health_test

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	admissionv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/k0smotron/k0smotron/shared/health"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/testenv/k0scluster"
)

func at(second int) time.Time { return time.Unix(1e9+int64(second), 0) }

var scheduler = health.Target{Components: []string{"kube-scheduler"}}

// term is the second at which a leader acquires the lease, and the second at which it exits.
type term struct{ from, to int }

func crashLoop(from, to, tenure int) (terms []term) {
	for ; from < to; from += tenure + 22 {
		terms = append(terms, term{from, from + tenure})
	}
	return terms
}

func TestMonitor_Leases(t *testing.T) {
	t.Parallel()
	const stopped, exits = "kube-scheduler stopped running", "kube-scheduler keeps exiting"
	for name, test := range map[string]struct {
		terms []term
		// interruptUntil is the end of a rollout or an outage.
		interruptUntil int
		want           []string
	}{
		"SlowStart":          {terms: []term{{30, 600}}},
		"LeaderChange":       {terms: []term{{0, 100}, {130, 600}}},
		"TwoLeaderChanges":   {terms: []term{{0, 100}, {120, 125}, {145, 600}}},
		"Rollout":            {terms: append(crashLoop(0, 100, 5), term{110, 600}), interruptUntil: 100},
		"Outage":             {terms: []term{{0, 10}, {220, 600}}, interruptUntil: 200},
		"NeverStarts":        {want: []string{stopped}},
		"StopsAndRecovers":   {terms: []term{{0, 100}, {300, 600}}, want: []string{stopped, ""}},
		"ExitsImmediately":   {terms: crashLoop(0, 600, 0), want: []string{exits}},
		"ExitsAfterRenewing": {terms: crashLoop(0, 600, 12), want: []string{exits}},
		"ExitsLater":         {terms: append(crashLoop(0, 180, 1), crashLoop(190, 600, 30)...), want: []string{exits}},
		"CrashLoopEnds":      {terms: append(crashLoop(0, 200, 1), term{210, 600}), want: []string{exits, ""}},
	} {
		var monitor health.Monitor
		second, seen := 0, []string{""}
		c := interceptor.NewClient(k0scluster.InMemory(), interceptor.Funcs{
			Get: func(_ context.Context, _ client.WithWatch, _ client.ObjectKey, o client.Object, _ ...client.GetOption) error {
				for _, held := range test.terms {
					if held.from <= second { // The leader's clock is an hour behind.
						o.(*coordinationv1.Lease).Spec = coordinationv1.LeaseSpec{
							HolderIdentity: new("a"), AcquireTime: new(metav1.NewMicroTime(at(held.from - 3600))),
							RenewTime: new(metav1.NewMicroTime(at(min(second, held.to) - 3600))),
						}
					}
				}
				return nil
			},
		})
		for ; second < 600; second += 5 {
			if second < test.interruptUntil {
				monitor.Interrupt()
			}
			require.NoError(t, monitor.Check(t.Context(), c, at(second), scheduler))
			if seen = append(seen, monitor.Status().Failure); !monitor.NeedsRecheck() {
				second += 15
			}
		}
		assert.Equal(t, append([]string{""}, test.want...), slices.Compact(seen), name)
	}
}

func TestLeaderElected(t *testing.T) {
	t.Parallel()
	for section, want := range map[string][]string{
		"{}": {"kube-scheduler"}, "{extraArgs: {leader-elect: 'false'}}": nil, "{rawArgs: [--leader-elect=0]}": nil,
		"{rawArgs: [--leader-elect-resource-name, other]}": nil,
	} {
		config, err := k0sconfig.Parse([]byte("spec: {scheduler: " + section + "}"))
		require.NoError(t, err)
		assert.Equal(t, want, health.LeaderElected(config, []string{"kube-controller-manager"}), section)
	}
}

func TestMonitor_NamesWebhookAndUnblocksOnce(t *testing.T) {
	t.Parallel()
	rules := []admissionv1.RuleWithOperations{{Rule: admissionv1.Rule{APIGroups: []string{"*"}, Resources: []string{"*"}}}}
	for response, want := range map[error]string{
		errors.New(`failed calling webhook "b.example.com": no endpoints`): "b.example.com",
		context.DeadlineExceeded:     "b.example.com",
		errors.New("already exists"): "",
	} {
		cluster, leader := k0scluster.InMemory(), &coordinationv1.Lease{}
		leader.Namespace, leader.Name = corev1.NamespaceNodeLease, "k0s-endpoint-reconciler"
		require.NoError(t, cluster.Create(t.Context(), leader))
		require.NoError(t, cluster.Create(t.Context(), &admissionv1.ValidatingWebhookConfiguration{
			ObjectMeta: metav1.ObjectMeta{Name: "rules"},
			Webhooks: []admissionv1.ValidatingWebhook{
				{Name: "a.example.com", Rules: rules, NamespaceSelector: metav1.SetAsLabelSelector(map[string]string{"a": "b"})},
				{Name: "b.example.com", Rules: rules, NamespaceSelector: &metav1.LabelSelector{}},
			},
		}))
		c := interceptor.NewClient(cluster, interceptor.Funcs{
			Create: func(context.Context, client.WithWatch, client.Object, ...client.CreateOption) error { return response },
		})
		var monitor health.Monitor
		for _, second := range []int{0, 60, 120} {
			require.NoError(t, monitor.Check(t.Context(), c, at(second), scheduler))
			message, err := monitor.Unblock(t.Context(), c, at(second), "test")
			require.NoError(t, err)
			assert.Equal(t, want != "" && second == 60, message != "")
		}
		assert.Equal(t, want, monitor.Status().Webhook.Name)
		assert.Contains(t, monitor.Status().Message("check the flags"), cmp.Or(want, "check the flags"))
		require.NoError(t, cluster.Get(t.Context(), client.ObjectKeyFromObject(leader), leader))
		assert.Equal(t, want != "", leader.Spec.HolderIdentity != nil)

		monitor = health.Monitor{}
		restarting := health.Target{Components: scheduler.Components, Restarting: true}
		require.NoError(t, monitor.Check(t.Context(), c, at(0), restarting))
		message, err := monitor.Unblock(t.Context(), c, at(0), "test")
		require.NoError(t, err)
		assert.Equal(t, want != "", message != "", "a restart must not wait for the lease to expire")
	}
}

func TestMonitor_Agents(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		worker corev1.ConditionStatus
		ready  int32
		want   health.Agents
	}{
		{corev1.ConditionFalse, 0, health.AgentsWaiting},
		{corev1.ConditionTrue, 0, health.AgentsDisconnected},
		{corev1.ConditionTrue, 1, health.AgentsConnected},
	} {
		c := k0scluster.InMemory()
		require.NoError(t, c.Create(t.Context(), &corev1.Node{
			ObjectMeta: metav1.ObjectMeta{Name: "a"},
			Status:     corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: test.worker}}},
		}))
		require.NoError(t, c.Create(t.Context(), &appsv1.DaemonSet{
			ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: "konnectivity-agent"},
			Status:     appsv1.DaemonSetStatus{DesiredNumberScheduled: 1, NumberReady: test.ready},
		}))
		var monitor health.Monitor
		for _, second := range []int{0, 60, 120} {
			assert.NotEqual(t, health.AgentsDisconnected, monitor.Status().Agents)
			require.NoError(t, monitor.Check(t.Context(), c, at(second), health.Target{Konnectivity: true}))
		}
		assert.Equal(t, test.want, monitor.Status().Agents)
	}
}
