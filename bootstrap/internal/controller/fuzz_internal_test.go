// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/state"
	"github.com/k0smotron/k0smotron/shared/jointoken"
	"github.com/k0smotron/k0smotron/shared/limits"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/testenv/fuzzing"
	"github.com/k0smotron/k0smotron/shared/workload"
)

type liveCluster struct {
	workload.Clusters

	live client.Client
}

func (c liveCluster) Live(context.Context, client.ObjectKey) (client.Client, error) {
	return c.live, nil
}

// FuzzJoinStatus covers failure reports, worker profiles and the token Secret.
func FuzzJoinStatus(f *testing.F) {
	server := fuzzing.NewServer(f)
	c := server.WorkloadClient(f)
	server.Fuzz(f, `
node: {metadata: {name: node, annotations: &report {k0smotron.io/bootstrap-error: "a\nb"}}, spec: {providerID: a}}
nodes: {items: []}
certificatesigningrequests:
  items: [{metadata: {annotations: *report, creationTimestamp: "2030-01-01T00:00:00Z"}, spec: {username: "system:bootstrap:a"}}]
configmaps: {apiVersion: meta.k8s.io/v1, kind: PartialObjectMetadataList, items: [{metadata: {name: worker-config-a-1.36}}]}
bootstrap-token-a: {apiVersion: v1, kind: Secret, metadata: {name: a, annotations: {a: b}}, data: {token-id: YQ==}}
`, func(t *testing.T, in fuzzing.Input) {
		t.Helper()
		r, record := &Reconciler{Workload: liveCluster{live: c}}, jointoken.Record{Token: jointoken.Token{ID: "a"}}
		s := &state.State{Config: &bootstrapv1.K0sWorkerConfig{}}
		s.Owner.Value, s.Token.Value = state.MachineOwner(testenv.Machine("default", "a")), &record
		for _, s.Owner.Value.NodeName = range []string{"", "node"} {
			status, err := r.getJoinStatus(t.Context(), c, s)
			require.Equal(t, limits.Message(status.Failure), status.Failure, "a report must be short and printable")
			require.True(t, !in.IsSeed || status.Failure != "", err)
		}
		profiles, _ := listWorkerConfigMaps(t.Context(), c)
		if err := (jointoken.Store{FieldOwner: "a"}).Ensure(t.Context(), c, record); in.IsSeed {
			require.NoError(t, err)
			require.Len(t, profiles, 1)
		}
	})
}

func TestQuantityLimit_CoversAllDecodedTypes(t *testing.T) {
	t.Parallel()
	fuzzing.AssertQuantitiesLimited(t, testenv.MustScheme(bootstrapv1.AddToScheme))
}
