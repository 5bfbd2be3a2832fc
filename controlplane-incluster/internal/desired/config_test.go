// SPDX-License-Identifier: Apache-2.0

package desired_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
)

func TestCheckNetworkChange(t *testing.T) {
	t.Parallel()
	config := func(values map[string]any) map[string]any {
		return map[string]any{"spec": map[string]any{"network": values}}
	}
	cases := map[string]struct {
		before, after map[string]any
		want          string
	}{
		"Unchanged":       {},
		"ExplicitDefault": {after: config(map[string]any{"podCIDR": "10.244.0.0/16", "provider": "kuberouter"})},
		"DefaultDropped":  {before: config(map[string]any{"serviceCIDR": "10.96.0.0/12"})},
		"Pods":            {after: config(map[string]any{"podCIDR": "10.1.0.0/16"}), want: "spec.network.podCIDR"},
		"Services": {
			before: config(map[string]any{"serviceCIDR": "10.1.0.0/16"}),
			want:   "spec.network.serviceCIDR",
		},
		"Domain":            {after: config(map[string]any{"clusterDomain": "a.b"}), want: "from cluster.local to a.b"},
		"Provider":          {after: config(map[string]any{"provider": "calico"}), want: "spec.network.provider"},
		"MutableField":      {after: config(map[string]any{"kubeProxy": map[string]any{"disabled": true}})},
		"SpecIsNotAnObject": {before: map[string]any{"spec": 7}, after: map[string]any{"spec": []any{}}},
		"ValueIsNotAString": {after: config(map[string]any{"podCIDR": 7})},
		"ReportsFirstChange": {
			after: config(map[string]any{"provider": "calico", "podCIDR": "10.1.0.0/16"}),
			want:  "podCIDR",
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			err := desired.CheckNetworkChange(tc.before, tc.after)
			if tc.want == "" {
				require.NoError(t, err)
				return
			}
			require.ErrorContains(t, err, tc.want)
			assert.ErrorContains(t, err, "new Cluster")
		})
	}
}

func TestConfig_RejectsInvalidDocuments(t *testing.T) {
	t.Parallel()
	cases := map[string]struct{ document, want string }{
		"NotYAML":        {"{", "spec.k0sConfig"},
		"Contradiction":  {`{"spec":{"storage":{"kine":{"dataSource":"sqlite://a"}}}}`, "spec.storage.kine.dataSource"},
		"UnknownSection": {`{"spec":{"nonsense":1}}`, "spec.nonsense"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			k0s := readInput(t, "kine-clusterip").k0s(t)
			k0s.Settings.K0sConfig.Raw = []byte(tc.document)
			_, err := k0s.Config()
			require.ErrorContains(t, err, tc.want)
			assert.NotContains(t, err.Error(), "password")
		})
	}
}

func TestConfig_RejectsChartsOnOldReleases(t *testing.T) {
	t.Parallel()
	k0s := readInput(t, "kine-clusterip").k0s(t)
	k0s.Settings.K0sConfig.Raw = []byte(
		`{"spec":{"extensions":{"helm":{"charts":[{"name":"a","chartname":"b/a","namespace":"c"}]}}}}`,
	)
	_, err := k0s.Config()
	require.NoError(t, err)
	k0s.Release, err = desired.ReleaseOf("v1.35.7", "", nil)
	require.NoError(t, err)
	_, err = k0s.Config()
	require.ErrorContains(t, err, "would be uninstalled at each restart")
}

func TestRevision_MergesControlPlaneFlags(t *testing.T) {
	t.Parallel()
	const defaults = "--disable-components=autopilot,control-api,update-prober"
	cases := map[string]struct{ flags, want []string }{
		"None": {want: []string{defaults}},
		"MoreDisabled": {
			flags: []string{"--disable-components=coredns,kube-proxy", "--disable-components=metrics-server"},
			want:  []string{"--disable-components=autopilot,control-api,coredns,kube-proxy,metrics-server,update-prober"},
		},
		"DisabledTwice": {flags: []string{"--disable-components=autopilot"}, want: []string{defaults}},
		"OrderIsKept": {
			flags: []string{"--debug", "--logging=etcd=debug", "--a=b"},
			want:  []string{defaults, "--debug", "--logging=etcd=debug", "--a=b"},
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			in := readInput(t, "kine-clusterip")
			in.ControlPlane.Spec.ControlPlaneFlags = tc.flags
			revision, _ := in.revision(t)
			want := append([]string{"--config=/var/lib/k0s/k0s.yaml", "--enable-dynamic-config"}, tc.want...)
			assert.Empty(t, cmp.Diff(want, revision.Template.Spec.Containers[0].Args))
		})
	}
}
