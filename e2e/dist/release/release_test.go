// SPDX-License-Identifier: Apache-2.0

package release_test

import (
	"os"
	"os/exec"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/dist/githubtest"
	"github.com/k0smotron/k0smotron/e2e/dist/release"
)

func TestParseTag_RejectsInvalidTags(t *testing.T) {
	t.Parallel()
	for _, tag := range []string{"", "v0.1.0", "bootstrap/", "shared/v0.1.0", "bootstrap/v0.1", "bootstrap/v0.1.0+a"} {
		_, err := release.ParseTag(tag)
		assert.ErrorContains(t, err, "invalid tag", tag)
	}
}

func TestCheck(t *testing.T) {
	t.Parallel()
	const setup = `
git init -q && git add . && git -c user.name=test -c user.email=test@example.org commit -qm initial
git tag shared/v0.3.0 && git tag other/v0.4.0
bump() { sed -i.old "s/:v0.1.0/:$1/" bootstrap/config/default/manager.yaml; }
`
	tests := map[string]struct{ version, change, want string }{
		"Unchanged":                  {"v0.1.0", "", ""},
		"PreRelease":                 {"v0.1.1-rc.1", "bump v0.1.1-rc.1", ""},
		"SiblingChangeIsNotImported": {"v0.1.0", "echo >shared/a_test.go; echo >other/main.go", ""},
		"WrongImageTag":              {"v0.1.1", "", "is v0.1.0; set it to v0.1.1"},
		"MissingReleaseSeries":       {"v0.2.0", "bump v0.2.0", "releaseSeries has no entry for v0.2"},
		"MissingSiblingTag":          {"v0.1.0", "git tag -d shared/v0.3.0", "tag shared/v0.3.0 not found"},
		"SharedChanged":              {"v0.1.0", "echo >shared/a.go", "changed after shared/v0.3.0"},
		"SiblingAPIChanged":          {"v0.1.0", "echo >other/api/types.go", "changed after other/v0.4.0"},
		"MissingMajorSuffix": {
			"v2.0.0", "bump v2.0.0; echo 'releaseSeries: [{major: 2}]' >bootstrap/metadata.yaml", "major version",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			root := t.TempDir()
			require.NoError(t, os.CopyFS(root, os.DirFS("../testdata/repo")))
			require.NoError(t, os.CopyFS(root, fstest.MapFS{
				"shared/a.go": {}, "shared/a_test.go": {}, "other/main.go": {}, "other/api/types.go": {},
				"bootstrap/go.mod": {Data: []byte(`module github.com/k0smotron/k0smotron/bootstrap
require github.com/k0smotron/k0smotron/shared v0.3.0
require github.com/k0smotron/k0smotron/other v0.4.0`)},
			}))
			cmd := exec.CommandContext(t.Context(), "sh", "-ec", setup+test.change)
			cmd.Dir, cmd.Env = root, []string{"PATH=" + os.Getenv("PATH")}
			output, err := cmd.CombinedOutput()
			require.NoError(t, err, "%s", output)

			r, err := release.ParseTag("bootstrap/" + test.version)
			require.NoError(t, err)
			if err := r.Check(t.Context(), root); test.want == "" {
				assert.NoError(t, err)
			} else {
				assert.ErrorContains(t, err, test.want)
			}
		})
	}
}

func TestDraft_StaysHiddenUntilARetrySucceeds(t *testing.T) {
	t.Parallel()
	const asset = "../testdata/repo/bootstrap/metadata.yaml"
	user := githubtest.Start(t).Client()
	maintainer := user.WithAuthToken(githubtest.Token)
	r, err := release.ParseTag("bootstrap/v0.1.0-rc.1")
	require.NoError(t, err)

	draft, err := r.CreateDraft(t.Context(), maintainer)
	require.NoError(t, err)
	require.ErrorContains(t, draft.Publish(t.Context(), []string{asset, "missing"}), "uploading missing")
	releases, _, err := user.Repositories.ListReleases(t.Context(), "k0smotron", "k0smotron-bootstrap", nil)
	require.NoError(t, err)
	assert.Empty(t, releases)

	draft, err = r.CreateDraft(t.Context(), maintainer)
	require.NoError(t, err)
	require.NoError(t, draft.Publish(t.Context(), []string{asset}))
	_, err = r.CreateDraft(t.Context(), maintainer)
	assert.ErrorContains(t, err, "already published")

	releases, _, err = maintainer.Repositories.ListReleases(t.Context(), "k0smotron", "k0smotron-bootstrap", nil)
	require.NoError(t, err)
	require.Len(t, releases, 1)
	assert.Equal(t, "v0.1.0-rc.1", releases[0].GetTagName())
	assert.True(t, releases[0].GetPrerelease())
	assert.Len(t, releases[0].Assets, 1)
}
