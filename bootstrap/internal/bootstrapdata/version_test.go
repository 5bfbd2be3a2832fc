// SPDX-License-Identifier: Apache-2.0

package bootstrapdata_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/bootstrapdata"
)

func TestResolveVersion(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		config, machine string
		preInstalled    bool
		build           *int32
		want            string
		wantErr         string
	}{
		"FromMachine":                {machine: "v1.36.3", want: "v1.36.3+k0s.0"},
		"FromMachineWithSuffix":      {machine: "v1.36.3+k0s", want: "v1.36.3+k0s.0"},
		"FromMachineWithBuild":       {machine: "v1.36.3+k0s.2", want: "v1.36.3+k0s.2"},
		"FromConfig":                 {config: "v1.36.3+k0s.2", want: "v1.36.3+k0s.2"},
		"ConfigSetsBuild":            {config: "v1.36.3+k0s.2", machine: "v1.36.3+k0s", want: "v1.36.3+k0s.2"},
		"ConfigOverridesBuild":       {config: "v1.36.3+k0s.2", machine: "v1.36.3+k0s.1", want: "v1.36.3+k0s.2"},
		"K0sBuildField":              {machine: "v1.36.3+k0s", build: new(int32(2)), want: "v1.36.3+k0s.2"},
		"VersionOverridesK0sBuild":   {config: "v1.36.3+k0s.1", build: new(int32(2)), want: "v1.36.3+k0s.1"},
		"K0sBuildWithoutVersion":     {preInstalled: true, build: new(int32(2))},
		"PatchMismatch":              {config: "v1.36.2", machine: "v1.36.3", wantErr: "spec.version is v1.36.2, but spec.version of the Machine is v1.36.3"},
		"ErrorSuggestsFix":           {config: "v1.36.2", machine: "v1.36.3+k0s.1", wantErr: "set it to a build of v1.36.3"},
		"NoVersion":                  {wantErr: "no k0s version is specified; set spec.version on the config"},
		"PreInstalledWithoutVersion": {preInstalled: true},
		"PreInstalledWithVersion":    {preInstalled: true, machine: "v1.36.3", want: "v1.36.3+k0s.0"},
		"MachineUsesImageTagForm":    {machine: "v1.36.3-k0s.2", want: "v1.36.3+k0s.2"},
		"ConfigUsesImageTagForm":     {config: "v1.36.3-k0s.2", machine: "v1.36.3+k0s", want: "v1.36.3+k0s.2"},
		"InvalidMachineVersion":      {machine: "v1.36", wantErr: `spec.version of the Machine: version "v1.36"`},
		"InvalidConfigVersion":       {config: "latest", machine: "v1.36.3", wantErr: `spec.version: version "latest"`},
		"ConfigVersionTooOld":        {config: "v1.34.10", wantErr: "spec.version: version v1.34.10 is too old: use v1.35.5 or later"},
		"MachineVersionTooOld":       {machine: "v1.36.0+k0s", wantErr: "spec.version of the Machine: version v1.36.0+k0s is too old"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			install := bootstrapv1.InstallSpec{PreInstalledK0s: &test.preInstalled, K0sBuild: test.build}
			version, err := bootstrapdata.ResolveVersion(test.config, test.machine, install)
			if test.wantErr != "" {
				require.ErrorContains(t, err, test.wantErr)
				return
			}
			require.NoError(t, err)
			if test.want == "" {
				assert.True(t, version.IsZero())
				return
			}
			assert.Equal(t, test.want, version.Release())
		})
	}
}
