// SPDX-License-Identifier: Apache-2.0

package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const sampleCRD = `
spec:
  scope: Namespaced
  names: {kind: Sample, shortNames: [s]}
  versions:
  - name: v1
    served: true
    subresources: {status: {}}
    schema:
      openAPIV3Schema:
        required: [mode]
        x-kubernetes-validations: [{rule: has(self.size), message: text}]
        properties:
          mode: {type: string, enum: [A, B], description: text}
          size: {type: integer, minimum: 2, maximum: 8, default: 3}
          list: {type: array, items: {properties: {key: {pattern: abc}}}}
`

func TestCompareCRDs(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ from, to, want string }{
		{"text", "reworded", ""},
		{"[A, B]", "[A, B, C]", ""},
		{"[mode]", "[]", ""},
		{"minimum: 2, maximum: 8", "minimum: 1, maximum: 10", ""},
		{"pattern: abc", "", ""},
		{"key:", "new: {required: [a]}, key:", ""},
		{"key:", "new: {default: 1}, key:", "new: added with a default"},
		{"key:", "renamed:", "Sample.v1.list[*].key: removed"},
		{"[A, B]", "[A]", "removed from enum: B"},
		{"[mode]", "[mode, size]", "added to required: size"},
		{"integer", "string", "type changed"},
		{"integer", "integer, enum: [3]", "enum changed"},
		{"minimum: 2", "minimum: 3", "minimum changed"},
		{"maximum: 8", "maximum: 7", "maximum changed"},
		{"array", "array, maxItems: 5", "maxItems changed"},
		{"array", "array, x-kubernetes-list-type: set", "list-type changed"},
		{", default: 3", "", "default changed"},
		{"abc", "abcd", "pattern changed"},
		{"has(self.size)", "self == oldSelf", "self == oldSelf"},
		{"served: true", "served: false", "Sample.v1: removed"},
		{"status: {}", "", "status changed"},
		{"Namespaced", "Cluster", "scope changed"},
		{"[s]", "[]", "removed from shortNames"},
	} {
		require.Contains(t, sampleCRD, test.from)
		changes, err := compareCRDs([]byte(sampleCRD), []byte(strings.ReplaceAll(sampleCRD, test.from, test.to)))
		require.NoError(t, err)
		assert.Equal(t, test.want == "", len(changes) == 0, "%v: %v", test, changes)
		assert.Contains(t, strings.Join(changes, "\n"), test.want)
	}
}

func TestCheckCRDs_ComparesWithLastRelease(t *testing.T) {
	t.Parallel()
	const file, change = "bootstrap/config/crd/bases/sample.yaml", "Sample.v1.mode: removed from enum: B"
	root := repository(t, map[string]string{crdExceptions: "", file: ""})
	mustGit := func(args ...string) {
		_, err := git(t.Context(), root, args...)
		require.NoError(t, err)
	}
	check := func() []string {
		violations, err := checkCRDs(t.Context(), root, io.Discard)
		require.NoError(t, err)
		return violations
	}
	commit := func(name, content string) {
		require.NoError(t, os.WriteFile(filepath.Join(root, name), []byte(content), 0o600))
		mustGit("add", ".")
		mustGit("-c", "user.name=a", "-c", "user.email=a@example.org", "commit", "--no-gpg-sign", "--message=change")
	}
	commit(file, sampleCRD)
	assert.Empty(t, check())
	commit(file, strings.Replace(sampleCRD, "[A, B]", "[A, C]", 1))
	assert.Contains(t, check(), change, "the API is frozen before the first release")
	mustGit("tag", "--no-sign", "bootstrap/v0.1.0")
	assert.Contains(t, check(), change, "a release is not compared with itself")
	commit(file, sampleCRD)
	mustGit("tag", "--no-sign", "bootstrap/v0.2.0-rc.1")
	commit("other", "")
	require.Contains(t, check(), "Sample.v1.mode: removed from enum: C")
	commit(crdExceptions, check()[0]+"\n")
	assert.Empty(t, check())
	mustGit("rm", file)
	assert.Contains(t, check(), file+": removed")
}
