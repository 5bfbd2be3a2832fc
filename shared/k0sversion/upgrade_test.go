// SPDX-License-Identifier: Apache-2.0

package k0sversion_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

func TestCheckUpgrade(t *testing.T) {
	t.Parallel()
	cases := map[string]struct{ from, to, wantErr string }{
		"Same":               {"v1.36.3", "v1.36.3", ""},
		"SameOtherForm":      {"v1.36.3", "v1.36.3+k0s.0", ""},
		"NextBuild":          {"v1.36.3+k0s.1", "v1.36.3+k0s.2", ""},
		"PreviousBuild":      {"v1.36.3+k0s.2", "v1.36.3+k0s.1", ""},
		"NextPatch":          {"v1.36.2", "v1.36.3", ""},
		"PreviousPatch":      {"v1.36.3", "v1.36.2", ""},
		"NextMinor":          {"v1.35.7", "v1.36.0", ""},
		"TwoMinors":          {"v1.34.9", "v1.36.3", "upgrade to v1.35 first"},
		"ManyMinors":         {"v1.31.0", "v1.36.3", "upgrade to v1.32 first"},
		"LowerMinor":         {"v1.36.0", "v1.35.7", "cannot be downgraded"},
		"LowerMinorNewPatch": {"v1.36.0+k0s.0", "v1.35.99+k0s.9", "cannot be downgraded"},
	}
	for name, test := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			err := k0sversion.CheckUpgrade(parse(t, test.from), parse(t, test.to))
			if test.wantErr == "" {
				require.NoError(t, err)
				return
			}
			require.ErrorContains(t, err, test.wantErr)
			assert.ErrorContains(t, err, test.to)
		})
	}
}

func TestCheckChange(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		running []string
		to      string
		wantErr string
	}{
		"NoRunningVersion": {nil, "v1.35.5", ""},
		"TooOld":           {nil, "v1.36.0", "too old: use v1.36.1"},
		"Next":             {[]string{"v1.35.7", "v1.36.3"}, "v1.36.4", ""},
		"OneIsBehind":      {[]string{"v1.35.7", "v1.36.3"}, "v1.37.0", "v1.37.0 skips a minor version after v1.35.7"},
		"OneIsAhead":       {[]string{"v1.35.7", "v1.36.3"}, "v1.35.8", ""},
		"AllAreAhead":      {[]string{"v1.36.2", "v1.36.3"}, "v1.35.8", "v1.35.8 has a lower minor version than v1.36.2"},
		"OneIsTwoAhead":    {[]string{"v1.37.0", "v1.35.7"}, "v1.35.7", "v1.35.7 has a lower minor version than v1.37.0"},
		"RevertToRunning":  {[]string{"v1.35.7"}, "v1.35.7", ""},
	}
	for name, test := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var running []clusterv1.StatusVersion
			for _, version := range test.running {
				running = append(running, clusterv1.StatusVersion{Version: version})
			}
			err := k0sversion.CheckChange(running, parse(t, test.to))
			if test.wantErr == "" {
				require.NoError(t, err)
				return
			}
			require.ErrorContains(t, err, test.wantErr)
		})
	}
}

func TestReported(t *testing.T) {
	t.Parallel()
	cases := map[string]struct{ spec, running, want string }{
		"PlainSpec":            {"v1.36.3", "v1.36.3+k0s.2", "v1.36.3"},
		"PlainSpecUpgrading":   {"v1.37.0", "v1.36.3+k0s.2", "v1.36.3"},
		"K0sSpec":              {"v1.36.3+k0s", "v1.36.3+k0s.2", "v1.36.3+k0s"},
		"K0sSpecUpgrading":     {"v1.37.0+k0s", "v1.36.3+k0s.2", "v1.36.3+k0s"},
		"BuildSpecSame":        {"v1.36.3+k0s.2", "v1.36.3+k0s.2", "v1.36.3+k0s.2"},
		"BuildSpecRunsOther":   {"v1.36.3+k0s.2", "v1.36.3+k0s.0", "v1.36.3+k0s.0"},
		"BuildSpecUpgrading":   {"v1.37.0+k0s.1", "v1.36.3+k0s.2", "v1.36.3+k0s.2"},
		"BuildSpecRunsNoBuild": {"v1.36.3+k0s.2", "v1.36.3", "v1.36.3+k0s.0"},
		"TagSpec":              {"v1.36.3-k0s.2", "v1.36.3+k0s.2", "v1.36.3-k0s.2"},
		"TagSpecUpgrading":     {"v1.37.0-k0s.1", "v1.36.3+k0s.2", "v1.36.3-k0s.2"},
		"BuildZero":            {"v1.36.3+k0s.0", "v1.36.3+k0s.0", "v1.36.3+k0s.0"},
	}
	for name, test := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			assert.Equal(t, test.want, k0sversion.Reported(parse(t, test.spec), parse(t, test.running)))
		})
	}
}

// Cluster API considers an upgrade complete when the two strings are equal.
func TestReported_EqualsSpecAfterUpgrade(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"v1.36.3", "v1.36.3+k0s", "v1.36.3+k0s.0", "v1.36.3+k0s.2", "v1.36.3-k0s.2", "v1.36.3-k0s"} {
		spec := parse(t, text)
		assert.Equal(t, text, k0sversion.Reported(spec, parse(t, spec.ImageTag())))
	}
}
