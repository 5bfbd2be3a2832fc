// SPDX-License-Identifier: Apache-2.0

package faults

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	corev1apply "k8s.io/client-go/applyconfigurations/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/testenv"
)

func TestCacheReads_MatchesUnderlyingClient(t *testing.T) {
	t.Parallel()
	ctx, plain := t.Context(), newEnvironment(t).Management
	c := CacheReads(plain)
	secret := testenv.Secret(ns, "one", nil)
	labels := map[string]string{"team": "blue"}
	for _, write := range []func() error{
		func() error { return c.Create(ctx, secret) },
		func() error { secret.Labels = labels; return c.Update(ctx, secret) },
		func() error { return c.Apply(ctx, corev1apply.Secret("two", ns), client.FieldOwner("test")) },
		func() error { return c.Delete(ctx, secret) },
		func() error { return c.DeleteAllOf(ctx, &corev1.Secret{}, client.InNamespace(ns)) },
	} {
		require.NoError(t, write())
		for range 3 {
			for _, only := range []client.ListOption{
				client.InNamespace(ns), client.InNamespace("other"), client.MatchingLabels(labels),
			} {
				want, got := &corev1.SecretList{}, &corev1.SecretList{}
				require.NoError(t, plain.List(ctx, want, only))
				require.NoError(t, c.List(ctx, got, only))
				assert.Equal(t, want, got)
				clear(got.Items) // Modifying a result must not affect the cache.
			}
			want, got := &corev1.Secret{}, &corev1.Secret{}
			assert.Equal(t, plain.Get(ctx, key("one"), want), c.Get(ctx, key("one"), got))
			assert.Equal(t, want, got)
		}
	}
}
