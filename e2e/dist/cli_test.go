// SPDX-License-Identifier: Apache-2.0

package dist_test

import (
	"debug/buildinfo"
	"os"
	"path/filepath"
	"runtime/debug"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/dist"
)

func TestBuildCLI_BuildsAnAssetForEachPlatform(t *testing.T) {
	t.Parallel()
	root, layout, hosted := t.TempDir(), dist.Layout{Out: t.TempDir()}, dist.Providers()[1]
	require.NoError(t, os.CopyFS(filepath.Join(root, hosted.Directory), fstest.MapFS{
		"go.mod":                        {Data: []byte("module example.org/cli\n")},
		"cmd/k0smotron-migrate/main.go": {Data: []byte("package main\nfunc main() {}\n")},
	}))
	assets, err := layout.Assets(hosted, "v0.1.0")
	require.NoError(t, err)
	require.Len(t, hosted.CLIPlatforms(), 4)
	for _, platform := range hosted.CLIPlatforms() {
		path := layout.CLI(hosted, "v0.1.0", platform)
		assert.Contains(t, assets, path)
		require.NoError(t, dist.BuildCLI(t.Context(), root, hosted, platform, path))
		info, err := buildinfo.ReadFile(path)
		require.NoError(t, err)
		assert.Subset(t, info.Settings,
			[]debug.BuildSetting{{Key: "GOOS", Value: platform.OS}, {Key: "GOARCH", Value: platform.Arch}})
	}
}
