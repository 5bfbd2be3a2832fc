// SPDX-License-Identifier: Apache-2.0

package k0sconfig_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

func TestCheckForMachines_VirtualIP(t *testing.T) {
	t.Parallel()
	for instance, rejected := range map[string]string{
		"{virtualIPs: [192.0.2.10/24], authPass: eight-ch}":  "",
		"{virtualIPs: [192.0.2.10/24], authPass: nine-char}": "authPass",
		"{virtualIPs: [192.0.2.10/24]}":                      "authPass",
		"{virtualIPs: [192.0.2.10], authPass: a}":            "virtualIPs",
		"{authPass: a}": "virtualIPs",
		"{virtualIPs: [192.0.2.10/24], authPass: a, unicastSourceIP: 192.0.2.1}": "unicastSourceIP",
	} {
		document, err := k0sconfig.Parse([]byte(
			"spec: {network: {controlPlaneLoadBalancing: {enabled: true, keepalived: {vrrpInstances: [" + instance + "]}}}}"))
		require.NoError(t, err)
		if err := k0sconfig.CheckForMachines(document, false); rejected == "" {
			assert.NoError(t, err)
		} else {
			assert.ErrorContains(t, err, "vrrpInstances[0]."+rejected)
		}
	}
}
