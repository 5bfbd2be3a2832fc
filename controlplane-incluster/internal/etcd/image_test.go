// SPDX-License-Identifier: Apache-2.0

package etcd_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
)

func TestCheckUpgrade(t *testing.T) {
	t.Parallel()
	cases := map[string]struct{ current, next, want string }{
		"Same":       {current: etcd.Image, next: etcd.Image},
		"OtherPatch": {current: "quay.io/coreos/etcd:v3.6.14", next: "registry.example.org:5000/etcd:3.6.2"},
		"NextMinor":  {current: "etcd:v3.6.14", next: "registry.k8s.io/etcd:3.7.0-0"},
		"TwoMinors": {
			current: "etcd:v3.6.14",
			next:    "etcd:v3.8.1",
			want:    "v3.6.14 is in use; upgrade to v3.7 first",
		},
		"Downgrade":           {current: "etcd:v3.7.1", next: "etcd:v3.6.14", want: "use v3.7 or later"},
		"DowngradeWithDigest": {current: "etcd:v3.7.1@sha256:00", next: "etcd:v3.6.14@sha256:11", want: "v3.7 or later"},
		"DigestOnly":          {current: "etcd@sha256:00", next: "etcd:v3.6.14"},
		"PortOnly":            {current: "registry.example.org:5000/etcd", next: "etcd:v3.9.0"},
		"TagIsNotAVersion":    {current: "etcd:latest", next: "etcd:v3.9.0"},
		"NewCluster":          {next: "etcd:v3.9.0"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			err := etcd.CheckUpgrade(tc.current, tc.next)
			if tc.want == "" {
				require.NoError(t, err)
				return
			}
			assert.ErrorContains(t, err, tc.want)
		})
	}
}
