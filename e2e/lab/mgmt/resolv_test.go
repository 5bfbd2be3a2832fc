// SPDX-License-Identifier: Apache-2.0

package mgmt

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestPodResolvConf_OmitsLoopbackServers(t *testing.T) {
	t.Parallel()
	stub, upstream := filepath.Join(t.TempDir(), "stub"), filepath.Join(t.TempDir(), "upstream")
	require.NoError(t, os.WriteFile(stub, []byte("nameserver 127.0.0.53\nnameserver ::1\nsearch lan\n"), 0o644))
	assert.Equal(t, "nameserver 10.211.0.1\n", string(podResolvConf(stub, upstream)))
	require.NoError(t, os.WriteFile(upstream, []byte("# nameserver 192.0.2.2\nnameserver 192.0.2.1\n"), 0o644))
	assert.Equal(t, "nameserver 192.0.2.1\n", string(podResolvConf(stub, upstream)))
}
