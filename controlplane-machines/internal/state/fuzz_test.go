// SPDX-License-Identifier: Apache-2.0

package state_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/shared/testenv/fuzzing"
)

// FuzzK0sObjects passes the workload cluster's responses through the parsers to the decision.
func FuzzK0sObjects(f *testing.F) {
	server := fuzzing.NewServer(f)
	c := server.WorkloadClient(f)
	server.Fuzz(f, `
kube-system: {apiVersion: meta.k8s.io/v1, kind: PartialObjectMetadata, metadata: {uid: a}}
etcdmembers:
  apiVersion: etcd.k0sproject.io/v1beta1
  kind: EtcdMemberList
  items:
  - metadata: {name: m1, labels: {k0s.k0sproject.io/controller-lease: k0s-ctrl-m1, k0s.k0sproject.io/shutdown-on-leave: a}}
    status: {peerAddress: 10.0.0.1, conditions: [{type: Joined, status: "True"}]}
  - metadata: {name: m2}
    spec: {leave: true}
    status: {peerAddress: 10.0.0.2, message: a, conditions: [{type: Joined, status: "False"}]}
controlnodes:
  apiVersion: autopilot.k0sproject.io/v1beta2
  kind: ControlNodeList
  items: [{metadata: {name: m1}, status: {k0sVersion: v1.36.3+k0s.2}}]
k0s-ctrl-m1: &lease {metadata: {name: k0s-ctrl-m1}, spec: {holderIdentity: a, renewTime: "2030-01-01T00:00:00.000000Z"}}
leases: {items: [*lease]}
etcdmembers.etcd.k0sproject.io:
  apiVersion: apiextensions.k8s.io/v1
  kind: CustomResourceDefinition
  metadata:
    annotations:
      k0smotron-requested: "2030-01-01T00:00:00Z"
      k0smotron-completed: "2030-01-01T00:00:00Z"
      k0smotron-remove: 10.0.0.2
      k0smotron-members: '{"members": {"m1": "https://10.0.0.1:2380"}}'
      k0smotron-alive: https://10.0.0.1:2380
`, func(t *testing.T, in fuzzing.Input) {
		t.Helper()
		reader := k0snode.Reader{Objects: c, Leases: c}
		read, err := reader.Read(t.Context())
		read.List, _ = reader.MemberList(t.Context())
		if in.IsSeed {
			require.NoError(t, err)
			require.Len(t, read.Leases, 1)
			require.Len(t, read.List.Peers, 1)
		}
		o := healthyObjects(t, 2)
		o.Workload = &read
		decide.Decide(new(build(o)))
		last(&o).DeletionTimestamp = stamped(stopped)
		decide.Decide(new(build(o)))
	})
}
