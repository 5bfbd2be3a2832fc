// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestEtcdImageWarning_ReportsUncheckedChanges(t *testing.T) {
	t.Parallel()
	assert.Len(t, etcdImageWarning("", "etcd@sha256:0"), 1)
	assert.Len(t, etcdImageWarning("etcd:latest", ""), 1)
	assert.Empty(t, etcdImageWarning("etcd:latest", "etcd:latest"))
	assert.Empty(t, etcdImageWarning("", "etcd:v3.6.14@sha256:0"))
}
