// SPDX-License-Identifier: Apache-2.0

package webhook_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/webhook"
)

func TestValidateUpdate_WarnsAboutOldContainerdDropIn(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		version, content string
		warnings         int
	}{
		{"v1.36.3", "version = 2", 1},
		{"v1.36.3", `[plugins."io.containerd.grpc.v1.cri".registry]`, 1},
		{"v1.36.3", "# version = 2\nversion = 3", 0},
		{"v1.35.8", "version = 2", 0},
	} {
		before := controlPlane("v1.35.7", "", 1)
		before.Spec.K0sConfigSpec.Files = []bootstrapv1.File{{Path: "/etc/k0s/containerd.d/a.toml", Content: &tc.content}}
		after := before.DeepCopy()
		after.Spec.Version = tc.version
		warnings, err := webhook.ControlPlane{}.ValidateUpdate(t.Context(), before, after)
		require.NoError(t, err)
		assert.Len(t, warnings, tc.warnings, "%+v", tc)
	}
}
