// SPDX-License-Identifier: Apache-2.0

package webhook_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func TestCreate_RejectsSpecThatConflictsWithExistingData(t *testing.T) {
	t.Parallel()
	cluster := testenv.Cluster(env.Namespace(t))
	cluster.Spec.ControlPlaneRef = clusterv1.ContractVersionedObjectReference{
		APIGroup: controlplanev1.GroupVersion.Group, Kind: "K0smotronControlPlane", Name: "recreated",
	}
	secret := desired.IdentitySecret(
		desired.Names{Namespace: cluster.Namespace, Cluster: cluster.Name},
		desired.Identity{},
		"",
	)
	constraints := desired.ConstraintsOf(&controlplanev1.K0smotronControlPlane{
		Spec: controlplanev1.K0smotronControlPlaneSpec{KubeconfigGeneration: 2},
	})
	constraints.Minors = []int{36}
	constraints.Record(secret)
	env.Create(t, cluster, secret)
	recreate := func(spec string) error {
		o := object(t, cluster.Namespace, spec)
		o.SetName("recreated")
		return env.Client.Create(t.Context(), o, client.DryRunAll)
	}
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		assert.ErrorContains(c, recreate("version: v1.35.5"), "must be v1.36")
	}, 30*time.Second, 100*time.Millisecond)
	assert.ErrorContains(t, recreate(minimal+"service: {type: NodePort}"), `must be "ClusterIP"`)
	assert.ErrorContains(t, recreate(minimal), "spec.kubeconfigGeneration is 1 but must be at least 2")
	assert.NoError(t, recreate(minimal+"replicas: 3\nkubeconfigGeneration: 2"))
}

func TestReplace_KeepsEndpointAndManifestValues(t *testing.T) {
	t.Parallel()
	const manifest = minimal + "replicas: 1\nresources: {requests: {cpu: '0.5', memory: 1024Mi}}\n"
	const stored = manifest + "controlPlaneEndpoint: {host: a.example.org, port: 443}"
	o, err := create(t, stored)
	require.NoError(t, err)
	o.Object["spec"] = object(t, "", manifest).Object["spec"]
	require.NoError(t, env.Client.Update(t.Context(), o))
	text, err := yaml.Marshal(o.Object["spec"])
	require.NoError(t, err)
	assert.YAMLEq(t, stored, string(text))
}
