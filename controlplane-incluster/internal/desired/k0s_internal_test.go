// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

func TestContainer_AddsCapabilityOnlyForPrivilegedPort(t *testing.T) {
	t.Parallel()
	for port, want := range map[int]bool{443: true, 1023: true, 1024: false, 6443: false} {
		added := K0s{}.container(Provider{}, k0sconfig.Ports{API: port}).SecurityContext.Capabilities.Add
		assert.Equal(t, want, slices.Contains(added, "NET_BIND_SERVICE"), "port %d", port)
	}
}
