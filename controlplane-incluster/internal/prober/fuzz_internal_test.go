// SPDX-License-Identifier: Apache-2.0

package prober

import (
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/health"
	"github.com/k0smotron/k0smotron/shared/limits"
	"github.com/k0smotron/k0smotron/shared/nodepolicy"
	"github.com/k0smotron/k0smotron/shared/testenv/fuzzing"
	"github.com/k0smotron/k0smotron/shared/workload"
)

// FuzzProber covers the probes of the API server and etcd, and package clusterconfig, which both control plane providers use.
func FuzzProber(f *testing.F) {
	server := fuzzing.NewServer(f)
	prober := New(workload.DirectOptions{Scheme: scheme.Scheme}, "owner")
	server.Fuzz(f, `
readyz: ok
kube-system: {metadata: {uid: a}}
k0s:
  apiVersion: k0s.k0sproject.io/v1beta1
  kind: ClusterConfig
  metadata:
    name: k0s
    namespace: kube-system
    uid: a
    resourceVersion: "1"
    managedFields:
    - {manager: owner, operation: Apply, time: "2030-01-01T00:00:00Z", fieldsV1: {"f:spec": {"f:a": {'k:{"b":1}': {}}}}}
    - {manager: k0s, operation: Update, fieldsV1: {"f:spec": {".": {}, "f:a": {'k:{"b":1}': {}, "i:1": {}, "v:1": {}}}}}
  spec: {a: [{b: 1}]}
events:
  items:
  - {metadata: {resourceVersion: "2"}, reason: FailedReconciling, message: a, lastTimestamp: "2031-01-01T00:00:00Z"}
  - {metadata: {resourceVersion: "1"}, reason: SuccessfulReconcile, series: {lastObservedTime: "2031-01-01T00:00:00.000000Z"}}
etcd: {alarm: NOSPACE, full: 80, index: 1, members: [{id: 1, name: a, peerURL: "https://tiger-etcd-1-0.a", learner: true}]}
`, func(t *testing.T, in fuzzing.Input) {
		t.Helper()
		target := Target{Kubeconfig: server.Kubeconfig}
		probe := prober.probeAPIServer(t.Context(), target, &health.Monitor{}, &nodepolicy.Installer{})
		status, _ := prober.ConfigStatus(t.Context(), target)
		for _, text := range []string{probe.Storage, status.Message} {
			require.Equal(t, limits.Line(text), text)
		}
		config := &unstructured.Unstructured{Object: map[string]any{"spec": map[string]any{"a": []any{"b"}}}}
		config.SetGroupVersionKind(configVersion().WithKind("ClusterConfig"))
		config.SetNamespace("kube-system")
		config.SetName("k0s")
		_, err := prober.ApplyConfig(t.Context(), target, config)

		var ordinals []int
		report, _ := getReport(t.Context(), server.Client(), server.URL+"/etcd")
		for _, member := range report.Members {
			if ordinal, ok := (desired.Names{Cluster: "tiger"}).EtcdOrdinal(member.PeerURL); ok {
				ordinals = append(ordinals, ordinal)
			}
		}
		if in.IsSeed {
			require.NoError(t, err)
			require.Equal(t, []string{"a", "a"}, []string{probe.Storage, status.Message})
			require.NotEmpty(t, probe.ConfigHash)
			require.Equal(t, []int{1}, ordinals)
		}
	})
}
