// SPDX-License-Identifier: Apache-2.0

package dist_test

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/dist"
)

func TestInPlace_ChartOptionMatchesReleaseAsset(t *testing.T) {
	t.Parallel()
	manifests, layout := render(t, repository, bootstrap()), dist.Layout{Out: t.TempDir()}
	require.NoError(t, dist.WriteRepository(repository, layout, bootstrap(), manifests))
	assets, err := layout.Assets(bootstrap(), manifests.Version)
	require.NoError(t, err)
	assert.Contains(t, assets, filepath.Join(layout.Repository(bootstrap(), manifests.Version), dist.InPlaceComponents))
	assert.NotContains(t, string(manifests.InPlace), "${", "kubectl does not expand variables")

	objects, err := dist.Parse(manifests.InPlace)
	require.NoError(t, err)
	chart := newChart(t, bootstrap(), manifests)
	values := map[string]any{"inPlaceUpdates": map[string]any{"enabled": true, "extraArgs": []any{}}}
	assertSame(t, append(objects, manifests.Objects...), evaluate(t, chart, "default", values))

	values["namespace"] = "custom"
	extension := find(t, evaluate(t, chart, "default", values), "ExtensionConfig")
	assert.Equal(t, "custom/k0smotron-bootstrap-in-place-cert",
		extension.GetAnnotations()["runtime.cluster.x-k8s.io/inject-ca-from-secret"])
}
