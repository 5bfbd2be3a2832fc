// SPDX-License-Identifier: Apache-2.0

package webhook_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/webhook"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// serverSideApply applies a control plane like Flux and the ClusterClass controller do, and returns the stored object.
func serverSideApply(t *testing.T, name, spec string) *controlplanev1.K0sControlPlane {
	t.Helper()
	testenv.RequireAPIServer(t)
	var fields map[string]any
	require.NoError(t, yaml.Unmarshal([]byte(minimal+spec), &fields))
	o := &unstructured.Unstructured{Object: map[string]any{"spec": fields}}
	o.SetGroupVersionKind(controlplanev1.GroupVersion.WithKind("K0sControlPlane"))
	o.SetNamespace("default")
	o.SetName(name)
	require.NoError(
		t,
		env.Client.Apply(t.Context(), client.ApplyConfigurationFromUnstructured(o), client.FieldOwner("gitops")),
	)
	stored := &controlplanev1.K0sControlPlane{}
	require.NoError(t, env.Client.Get(t.Context(), client.ObjectKeyFromObject(o), stored))
	return stored
}

func TestKonnectivity_DefaultIsFixedAtCreation(t *testing.T) {
	t.Parallel()
	const noNodes = "k0sConfigSpec: {args: [--enable-worker=false]}"
	runs := func(c *controlplanev1.K0sControlPlane) bool { return desired.RunsKonnectivity(desired.ConfigSpec(c)) }
	for name, tc := range map[string]struct {
		created, changed, explicit string
		want                       bool
	}{
		"nodes":    {changed: noNodes, explicit: "konnectivity: Enabled"},
		"no-nodes": {created: noNodes, explicit: "konnectivity: Disabled", want: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := serverSideApply(t, name, tc.created)
			assert.Equal(t, tc.want, runs(c), "created")
			assert.Equal(t, c.ResourceVersion, serverSideApply(t, name, tc.created).ResourceVersion, "re-applied")
			assert.Equal(t, !tc.want, runs(serverSideApply(t, name, tc.explicit)), "explicit")
			c = serverSideApply(t, name, tc.changed)
			assert.Equal(t, tc.want, runs(c), "explicit value removed, and --enable-worker changed")

			c.Annotations = nil
			require.NoError(t, env.Client.Update(t.Context(), c))
			assert.Equal(t, tc.want, runs(c), "replaced")

			c.ObjectMeta = metav1.ObjectMeta{Namespace: c.Namespace, GenerateName: "moved-", Annotations: c.Annotations}
			require.NoError(t, env.Client.Create(t.Context(), c))
			assert.Equal(t, tc.want, runs(c), "moved")
		})
	}
}

func TestKonnectivity_RejectsConflictingArgument(t *testing.T) {
	t.Parallel()
	_, err := create(t, minimal+"konnectivity: Enabled\nk0sConfigSpec: {args: [--disable-components=konnectivity-server]}")
	require.ErrorContains(t, err, `spec.konnectivity: Invalid value: "Enabled"`)
}

func TestKonnectivity_WarnsWhenNeededButDisabled(t *testing.T) {
	t.Parallel()
	for mode, want := range map[controlplanev1.KonnectivityMode]int{"Enabled": 0, "Disabled": 2} {
		c := controlPlane(version, `{"spec":{"konnectivity":{"agentPort":9132}}}`, 1)
		c.Spec.Konnectivity, c.Spec.K0sConfigSpec.Args = mode, []bootstrapv1.ControllerArg{"--enable-worker=false"}
		warnings, err := webhook.ControlPlane{}.ValidateCreate(t.Context(), c)
		require.NoError(t, err)
		assert.Len(t, warnings, want)
	}
}
