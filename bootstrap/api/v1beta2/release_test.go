// SPDX-License-Identifier: Apache-2.0

package v1beta2_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
)

const (
	pinnedChecksum = "downloadOptions: {checksums: [{arch: amd64, sha256: abc}]}, "
	mirrorURL      = "downloadURL: 'https://mirror.example.com/{version}/{arch}', "
)

func installSpec(t *testing.T, fields string) *bootstrapv1.InstallSpec {
	t.Helper()
	spec := &bootstrapv1.InstallSpec{}
	require.NoError(t, yaml.UnmarshalStrict([]byte("{"+fields+"}"), spec))
	return spec
}

func TestCheckInPlace(t *testing.T) {
	t.Parallel()
	const mirror = pinnedChecksum + mirrorURL
	for _, test := range []struct{ fields, problem string }{
		{"", ""},
		{mirror, ""},
		{mirror + "proxy: {httpProxy: 'http://p'}", ""},
		{mirror + "proxy: {httpsProxy: 'http://p', noProxy: [.example.com]}", ""},
		{"imageBundles: [{url: 'https://m/apps.tar'}]", ""},
		{mirror + "proxy: {httpsProxy: 'http://p', noProxy: [ample.com]}", "proxy"},
		{mirrorURL, ""},
		{"preInstalledK0s: true", "preInstalledK0s"},
		{pinnedChecksum + "downloadURL: 'oci://r/k0s@sha256:abc'", "http or https"},
		{pinnedChecksum + "downloadURL: 'https://u:p@m/k0s'", "credentials"},
		{pinnedChecksum + "downloadURL: 'https://m/k0s?token=t'", "credentials"},
		{"imageBundles: [{url: 'https://m/{version}.tar'}]", "imageBundles"},
	} {
		err := installSpec(t, test.fields).CheckInPlace()
		if test.problem == "" {
			require.NoError(t, err, test.fields)
		} else {
			require.ErrorContains(t, err, test.problem, test.fields)
		}
	}
}

func TestBinaryChecksum(t *testing.T) {
	t.Parallel()
	for fields, want := range map[string]string{"": "", pinnedChecksum: "abc"} {
		sum, err := installSpec(t, fields).BinaryChecksum("amd64")
		require.NoError(t, err)
		assert.Equal(t, want, sum)
	}
	for _, fields := range []string{pinnedChecksum, mirrorURL} {
		_, err := installSpec(t, fields).BinaryChecksum("arm64")
		require.ErrorContains(t, err, "arm64")
	}
}

func TestSetReleaseInputs(t *testing.T) {
	t.Parallel()
	spec := installSpec(t, "workingDir: /a, k0sBuild: 1")
	spec.SetReleaseInputs(installSpec(t, pinnedChecksum+mirrorURL+"workingDir: /b"))
	assert.Equal(t, installSpec(t, pinnedChecksum+mirrorURL+"workingDir: /a"), spec)
	assert.Equal(t, "https://mirror.example.com/v1.36.3%2Bk0s.2/arm64", spec.BinaryURL("v1.36.3+k0s.2", "arm64"))
}
