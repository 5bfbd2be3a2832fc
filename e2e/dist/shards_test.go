// SPDX-License-Identifier: Apache-2.0

package dist_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/k0smotron/k0smotron/e2e/dist"
	"github.com/k0smotron/k0smotron/e2e/monitoring"
)

func TestHelm_AddsShards(t *testing.T) {
	t.Parallel()
	p := dist.Providers()[slices.IndexFunc(dist.Providers(), func(p dist.Provider) bool {
		return p.Product == monitoring.Hosted
	})]
	rendered, message, err := helm(t, "template", "release", chartArchive(t, p, render(t, repository, p)),
		"--set", "shards={a,b},replicas=2,extraArgs={--v=4},priorityClassName=high")
	require.NoError(t, err, message)
	objects, err := dist.Parse(rendered)
	require.NoError(t, err)
	managers := map[string]*appsv1.Deployment{}
	for _, object := range objects {
		if deployment := (&appsv1.Deployment{}); object.GetKind() == "Deployment" {
			require.NoError(t, runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, deployment))
			managers[deployment.Labels["shard"]] = deployment
		}
	}
	require.Len(t, managers, 3)
	for _, name := range []string{"a", "b"} {
		want := managers[""].DeepCopy()
		want.Name += "-" + name
		want.Labels["shard"], want.Spec.Selector.MatchLabels["shard"], want.Spec.Template.Labels["shard"] = name, name, name
		container := &want.Spec.Template.Spec.Containers[0]
		assert.Subset(t, container.Args, []string{"--shards=a", "--shards=b"})
		container.Args = slices.Insert(container.Args, 1, "--watch-filter="+name)
		assert.Equal(t, want, managers[name])
	}
}
