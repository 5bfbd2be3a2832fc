// SPDX-License-Identifier: Apache-2.0

package sandbox_test

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/shared/testenv/sandbox"
)

func TestSandbox_RunsOnlyProvidedCommands(t *testing.T) {
	t.Parallel()
	for _, shell := range sandbox.Shells() {
		s, script := sandbox.New(t, shell, "cat"), filepath.Join(t.TempDir(), "it's a script")
		s.Fake("sleep", `echo "fake $1"`)
		sandbox.WriteFile(t, script, `sleep "$1" | cat; uname 2>/dev/null; echo $?; [ "$1" = 0 ] || sh "$0" 0`, 0o600)
		output, err := s.Run(nil, script, "1")
		require.NoError(t, err, output)
		assert.Equal(t, "fake 1\n127\nfake 0\n127\n", output, shell)
	}
}
