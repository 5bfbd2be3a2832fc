// SPDX-License-Identifier: Apache-2.0

package workload_test

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/health"
	"github.com/k0smotron/k0smotron/shared/kubeconfig"
	"github.com/k0smotron/k0smotron/shared/limits"
	"github.com/k0smotron/k0smotron/shared/nodepolicy"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/testenv/fuzzing"
	"github.com/k0smotron/k0smotron/shared/workload"
)

func FuzzKubeconfig(f *testing.F) {
	fuzzing.Documents(f, []string{string(fuzzing.NewServer(f).Kubeconfig)}, func(t *testing.T, in fuzzing.Input) {
		t.Helper()
		_, _ = kubeconfig.Parse(in.Edited)
		if _, err := workload.NewDirect(in.Edited, workload.DirectOptions{}); in.IsSeed {
			require.NoError(t, err)
		}
	})
}

// FuzzInformer covers discovery, lists and watch events.
func FuzzInformer(f *testing.F) {
	server := fuzzing.NewServer(f)
	server.Fuzz(f, `
api: {versions: [v1]}
apis: {groups: [{name: a, versions: [{groupVersion: a/v1, version: v1}]}]}
v1: {groupVersion: v1, resources: [{name: nodes, kind: Node}]}
nodes: # Serves as a list and as a watch event.
  items: [&node {apiVersion: v1, kind: Node, metadata: {name: a}, status: {capacity: {cpu: "1"}}}]
  type: MODIFIED
  object: *node
`, func(t *testing.T, in fuzzing.Input) {
		t.Helper()
		direct, err := workload.NewDirect(server.Kubeconfig, workload.DirectOptions{Scheme: scheme.Scheme})
		require.NoError(t, err)
		defer direct.Close()
		if events, err := direct.ListAndWatchNodes(t.Context()); in.IsSeed {
			require.NoError(t, err)
			require.Equal(t, 1, events)
		}
	})
}

// FuzzComponentHealth covers the Leases, agents and webhook configurations that package health reads, and
// the Node admission policy.
func FuzzComponentHealth(f *testing.F) {
	server := fuzzing.NewServer(f)
	c := server.WorkloadClient(f)
	server.Fuzz(f, `
kube-scheduler: &lease
  metadata: {name: k0s-endpoint-reconciler, resourceVersion: "1"}
  spec: {holderIdentity: a, leaseDurationSeconds: 15, renewTime: &time "2030-01-01T00:00:00.000000Z", acquireTime: *time}
k0s-endpoint-reconciler: *lease
konnectivity-agent: {status: {numberReady: 0, desiredNumberScheduled: 1}}
nodes: {items: [{metadata: {name: a}, status: &ready {conditions: [{type: Ready, status: "True"}]}}]}
pods: {items: [{spec: {nodeName: a, containers: [{resources: {limits: {cpu: "1"}}}]}, status: *ready}]}
mutatingwebhookconfigurations: &webhooks
  items:
  - metadata: {name: a}
    webhooks:
    - name: a
      rules: [{apiGroups: ["*"], resources: [clusterconfigs]}]
      namespaceSelector: {matchExpressions: [{key: a, operator: NotIn, values: [b]}]}
validatingwebhookconfigurations: *webhooks
k0smotron-node-restriction:
  apiVersion: admissionregistration.k8s.io/v1
  kind: ValidatingAdmissionPolicy
  metadata: {name: a, annotations: {a: b}}
  spec: {validations: [{expression: a}]}
POST: {apiVersion: v1, kind: Status, status: Failure, code: 504, reason: Timeout, message: webhook "b"}
`, func(t *testing.T, in fuzzing.Input) {
		t.Helper()
		monitor, later := &health.Monitor{}, testenv.Now.Add(time.Hour)
		target := health.Target{Components: []string{"kube-scheduler"}, Konnectivity: true}
		err := errors.Join(monitor.Check(t.Context(), c, testenv.Now, target), monitor.Check(t.Context(), c, later, target))
		_, _ = monitor.Unblock(t.Context(), c, later, "owner")
		_ = apply.New(c, "owner").Apply(t.Context(), nil, nodepolicy.Objects()...)
		status := monitor.Status()
		require.Equal(t, limits.Message(status.Message("")), status.Message(""))
		if in.IsSeed {
			require.NoError(t, err)
			require.Equal(t, "a", status.Webhook.Name)
			require.Equal(t, health.AgentsConnected, status.Agents)
		}
	})
}
