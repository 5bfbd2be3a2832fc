// SPDX-License-Identifier: Apache-2.0

package webhook_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/webhook"
)

func controlPlane(version, config string) *controlplanev1.K0smotronControlPlane {
	c := &controlplanev1.K0smotronControlPlane{}
	c.Name = "tiger"
	c.Spec.Version = version
	c.Spec.K0sConfig.Raw = []byte(config)
	return c
}

func TestDefault(t *testing.T) {
	t.Parallel()
	for version, want := range map[string]string{
		"1.36.3":        "v1.36.3",
		"1.36.3+k0s.2":  "v1.36.3+k0s.2",
		"v1.36.3+k0s.2": "v1.36.3+k0s.2",
		"latest":        "vlatest", // The schema rejects this later.
		"":              "",
	} {
		c := controlPlane(version, "")
		others := c.DeepCopy()
		require.NoError(t, webhook.ControlPlane{}.Default(t.Context(), c))
		assert.Equal(t, want, c.Spec.Version)
		others.Spec.Version = want
		assert.Empty(t, cmp.Diff(others, c), "no other field may be defaulted")
	}
	c := controlPlane("", "")
	c.Spec.Image = "example.org:5000/k0s:v1.36.3-k0s.2"
	require.NoError(t, webhook.ControlPlane{}.Default(t.Context(), c))
	assert.Equal(t, "v1.36.3+k0s.2", c.Spec.Version, "from the tag of the image")
}

func TestCreate_ReportsAllErrorsWithPaths(t *testing.T) {
	t.Parallel()
	_, err := webhook.ControlPlane{}.ValidateCreate(t.Context(),
		controlPlane("v1.36.3+k0s.2", `{"kind":"Pod","spec":{"nonsense":1,"api":7}}`))
	require.Error(t, err)
	status, ok := err.(apierrors.APIStatus)
	require.True(t, ok)
	assert.Equal(t, "tiger", status.Status().Details.Name)
	fields := make([]string, 0, len(status.Status().Details.Causes))
	for _, cause := range status.Status().Details.Causes {
		fields = append(fields, cause.Field)
	}
	assert.GreaterOrEqual(t, len(fields), 2)
	for _, field := range fields {
		assert.Contains(t, field, "spec.k0sConfig.")
	}
}

func TestCreate_RejectsMalformedValues(t *testing.T) {
	t.Parallel()
	cases := map[string]struct{ version, config, want string }{
		"NotYAML":   {version: "v1.36.3+k0s.2", config: "{", want: "spec.k0sConfig"},
		"NotAMap":   {version: "v1.36.3+k0s.2", config: "[]", want: "spec.k0sConfig"},
		"Version":   {version: "v9", config: "{}", want: "spec.version"},
		"WrongKind": {version: "v1.36.3+k0s.2", config: `{"kind":"Pod"}`, want: "kind"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, err := webhook.ControlPlane{}.ValidateCreate(t.Context(), controlPlane(tc.version, tc.config))
			require.ErrorContains(t, err, tc.want)
		})
	}
}

// An invalid configuration that an older provider admitted was never rolled out, so its fix may change immutable fields.
func TestUpdate_AllowsFixingInvalidConfig(t *testing.T) {
	t.Parallel()
	bad := controlPlane("v1.36.3+k0s.2", `{"spec":{"nonsense":1}}`)
	good := controlPlane("v1.36.3+k0s.2", `{"spec":{"network":{"podCIDR":"10.1.0.0/16"}}}`)
	_, err := webhook.ControlPlane{}.ValidateUpdate(t.Context(), bad, good)
	require.NoError(t, err)
	_, err = webhook.ControlPlane{}.ValidateUpdate(t.Context(), bad, bad.DeepCopy())
	require.NoError(t, err, "an unchanged invalid configuration must be accepted")
	_, err = webhook.ControlPlane{}.ValidateUpdate(t.Context(), good, bad)
	require.Error(t, err)
	_, err = webhook.ControlPlane{}.ValidateDelete(t.Context(), bad)
	require.NoError(t, err)
}

func TestUpdate_RevalidatesConfigOnVersionChange(t *testing.T) {
	t.Parallel()
	const config = `{"spec":{"network":{"kubeProxy":{"healthzBindAddress":"0.0.0.0:10256"}}}}`
	_, err := webhook.ControlPlane{}.ValidateCreate(t.Context(), controlPlane("v1.36.3+k0s.2", config))
	require.NoError(t, err)
	_, err = webhook.ControlPlane{}.ValidateCreate(t.Context(), controlPlane("v1.35.7+k0s.0", config))
	require.ErrorContains(t, err, "healthzBindAddress")
	_, err = webhook.ControlPlane{}.ValidateUpdate(t.Context(),
		controlPlane("v1.36.3+k0s.2", config), controlPlane("v1.35.7+k0s.0", config))
	require.Error(t, err)
}
