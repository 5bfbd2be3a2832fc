// SPDX-License-Identifier: Apache-2.0

package gateway_test

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/gateway"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
)

func withAnnotation(key, value string) controlplanev1.IngressSpec {
	return controlplanev1.IngressSpec{APIHost: "a", KonnectivityHost: "b", Annotations: map[string]string{key: value}}
}

func TestAnnotations_TakeEffectOrAreReported(t *testing.T) {
	t.Parallel()
	const nginx = "nginx.ingress.kubernetes.io/"
	for _, tc := range []struct {
		key, class                            string
		tlsRoute, external, rejected, warning bool
	}{
		{key: nginx + "allowlist-source-range", rejected: true},
		{key: nginx + "denylist-source-range", rejected: true},
		{key: nginx + "whitelist-source-range", rejected: true},
		{key: "traefik.ingress.kubernetes.io/whitelist-source-range", rejected: true},
		{key: "allow-list", rejected: true},
		{key: "haproxy.org/allow-list", tlsRoute: true, rejected: true},
		{key: "haproxy.router.openshift.io/ip_allowlist", tlsRoute: true, rejected: true},
		{key: "haproxy.org/deny-list", external: true, rejected: true},
		{key: "haproxy.org/allowlist-source-range", rejected: true},
		{key: "haproxy.router.openshift.io/allow-list", rejected: true},
		{key: "haproxy.org/allow-list", class: "traefik", rejected: true},
		{key: "haproxy.router.openshift.io/ip_allowlist", class: "openshift-default", warning: true},
		{key: "haproxy-ingress.github.io/allowlist-source-range", warning: true},
		{key: "haproxy.org/allow-list", warning: true},
		{key: nginx + "proxy-read-timeout", warning: true},
		{key: "haproxy.org/timeout-server", tlsRoute: true, warning: true},
		{key: "haproxy.org/timeout-server"},
		{key: nginx + "ssl-passthrough"},
	} {
		s := &state.State{ControlPlane: &controlplanev1.K0smotronControlPlane{}, Cluster: &state.Cluster{Name: "tiger"}}
		spec := &s.ControlPlane.Spec
		spec.Ingress = withAnnotation(tc.key, "192.0.2.1/32")
		spec.Ingress.Deploy, spec.Ingress.ClassName = new(!tc.external), tc.class
		if tc.tlsRoute {
			require.NoError(t, json.Unmarshal([]byte(`[{"name": "shared"}]`), &spec.Ingress.ParentRefs))
		}
		for _, s.Provider.AllowUnsafePatches = range []bool{false, true} {
			p := plan.New()
			gateway.Plan(s, p)
			assert.Equal(t, tc.rejected, len(p.Blocked) > 0, "%+v", tc)
			assert.Equal(t, tc.rejected, len(gateway.Validate(*spec, s.Provider.AllowUnsafePatches)) > 0, "%+v", tc)
		}
		assert.Equal(t, tc.rejected || tc.warning, len(gateway.Warnings(spec.Ingress)) > 0, "%+v", tc)
	}
}

func TestRoutes_HaveNoPathOnOpenShift(t *testing.T) {
	t.Parallel()
	spec := withAnnotation("route.openshift.io/termination", "passthrough")
	rules := gateway.Routes(desired.Names{}, spec, &corev1.Service{})[0].(*networkingv1.Ingress).Spec.Rules
	require.Len(t, rules, 2)
	for _, rule := range rules {
		assert.Empty(t, rule.HTTP.Paths[0].Path)
		assert.Equal(t, networkingv1.PathTypeImplementationSpecific, *rule.HTTP.Paths[0].PathType)
	}
}
