// SPDX-License-Identifier: Apache-2.0

package webhook_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/gateway"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/webhook"
	"github.com/k0smotron/k0smotron/shared/identity"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func TestIngress_RejectsHostNameOfOtherNamespace(t *testing.T) {
	t.Parallel()
	owner := testenv.Cluster(env.Namespace(t))
	env.Create(t, owner)
	env.Create(t, gateway.HostLease("", owner.Namespace, client.ObjectKeyFromObject(owner)))
	spec := `{"version": "v1.36.3", "ingress": {"apiHost": "a", "konnectivityHost": "` + owner.Namespace + `"}}`
	assert.ErrorContains(t, env.Client.Create(t.Context(), object(t, "default", spec), client.DryRunAll),
		"is already used by a Cluster in another namespace")
	assert.NoError(t, env.Client.Create(t.Context(), object(t, owner.Namespace, spec), client.DryRunAll))
	restored := object(t, "default", spec)
	identity.Format().Set(restored, identity.For(restored))
	assert.NoError(t, env.Client.Create(t.Context(), restored, client.DryRunAll))
}

func TestIngress_IsImmutableAfterInitialization(t *testing.T) {
	t.Parallel()
	before := &controlplanev1.K0smotronControlPlane{}
	before.Spec.Version, before.Spec.Ingress = "v1.36.3", controlplanev1.IngressSpec{APIHost: "a", KonnectivityHost: "b"}
	endpoint := desired.IngressEndpoint(before.Spec.Ingress)
	update := func(ingress controlplanev1.IngressSpec) error {
		before.Annotations = map[string]string{identity.Annotation: desired.Identity{Endpoint: endpoint}.String()}
		after := before.DeepCopy()
		after.Spec.Ingress = ingress
		_, err := webhook.ControlPlane{}.ValidateUpdate(t.Context(), before, after)
		return err
	}
	renamed := controlplanev1.IngressSpec{APIHost: "a", KonnectivityHost: "c"}
	require.NoError(t, update(renamed))
	before.Status.Initialization.ControlPlaneInitialized = new(true)
	assert.NoError(t, update(controlplanev1.IngressSpec{APIHost: "a", KonnectivityHost: "b", Port: 443, ClassName: "a"}))
	assert.ErrorContains(t, update(renamed), "must keep")
	assert.ErrorContains(t, update(controlplanev1.IngressSpec{}), "must keep")
	endpoint.KonnectivityHost = ""
	assert.ErrorContains(t, update(renamed), "cannot be added")
}

func TestIngress_UnknownAnnotationsRequireFlag(t *testing.T) {
	t.Parallel()
	for key, value := range map[string]string{
		"nginx.ingress.kubernetes.io/auth-url":             "http://a",
		"nginx.ingress.kubernetes.io/proxy-ssl-secret":     "other/name",
		"traefik.ingress.kubernetes.io/router.middlewares": "other-name",
		"external-dns.alpha.kubernetes.io/target":          "a",
		"haproxy.org/timeout-server":                       "1s\nserver a",
	} {
		c := &controlplanev1.K0smotronControlPlane{}
		c.Spec.Version = "v1.36.3"
		c.Spec.Ingress = controlplanev1.IngressSpec{
			APIHost:          "a",
			KonnectivityHost: "b",
			Annotations:      map[string]string{key: value},
		}
		_, err := webhook.ControlPlane{}.ValidateCreate(t.Context(), c)
		assert.ErrorContains(t, err, key)
		_, err = webhook.ControlPlane{AllowUnsafePatches: true}.ValidateCreate(t.Context(), c)
		assert.NoError(t, err)
	}
}
