// SPDX-License-Identifier: Apache-2.0

package decide_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
)

// BenchmarkDecide measures a decision about five machines.
func BenchmarkDecide(b *testing.B) {
	for name, s := range map[string]state.State{
		"Nothing": healthyState(5, inDomains("a", "b", "c", "a", "b")),
		"Create":  healthyState(5, allOutdated, reserved("cp-9"), inDomains("a", "b", "c", "a", "b")),
		"Delete":  healthyState(5, withReplicas(3), inDomains("a", "b", "c", "a", "b")),
		"Wait":    healthyState(5, withReplicas(3), machine("cp-2", unhealthyMember)),
	} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				require.Equal(b, name, string(decide.Decide(&s).Kind))
			}
		})
	}
}
