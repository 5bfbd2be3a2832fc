// SPDX-License-Identifier: Apache-2.0

package apply_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/k0smotron/k0smotron/shared/apply"
)

func TestWithObserver_ReportsEachChangeOnceWithStaleCache(t *testing.T) {
	t.Parallel()
	ns, ctx := env.Namespace(t), t.Context()
	var cached, live *corev1.ConfigMap
	var got []apply.Operation
	applier := apply.New(interceptor.NewClient(env.Client, interceptor.Funcs{
		Get: func(_ context.Context, _ client.WithWatch, key client.ObjectKey, o client.Object, _ ...client.GetOption) error {
			if cached == nil {
				return apierrors.NewNotFound(corev1.Resource("configmaps"), key.Name)
			}
			cached.DeepCopyInto(o.(*corev1.ConfigMap))
			return nil
		},
	}), fieldOwner).WithObserver(func(_ context.Context, change apply.Change) { got = append(got, change.Operation) })
	applyTwice := func(name, value string) []apply.Operation {
		got = nil
		for range 2 {
			live = configMap(ns, name)
			live.Data["a"] = value
			require.NoError(t, applier.Apply(ctx, nil, live))
		}
		cached = live
		return got
	}
	created, updated := []apply.Operation{apply.Created}, []apply.Operation{apply.Updated}

	env.Create(t, configMap(ns, "uncached"))
	assert.Equal(t, updated, applyTwice("uncached", "2"), "an uncached object is not new")
	cached = nil
	assert.Equal(t, created, applyTwice("c", "1"))
	assert.Empty(t, applyTwice("c", "1"))
	assert.Equal(t, updated, applyTwice("c", "2"))
	env.Change(t, cached, func() { cached.Data["a"] = "drift" })
	assert.Equal(t, updated, applyTwice("c", "2"), "reverting drift is an update")
	cached.Data["a"] = "rewritten by a webhook"
	assert.Empty(t, applyTwice("c", "2"), "a request without effect is not a change")
	require.NoError(t, env.Client.Delete(ctx, live))
	assert.Equal(t, created, applyTwice("c", "3"), "the deleted object is still cached")

	got = nil
	require.ErrorIs(t, applier.Create(ctx, nil, configMap(ns, "c")), apply.ErrExists)
	require.NoError(t, applier.Delete(ctx, configMap(ns, "missing")))
	require.NoError(t, applier.EnsureFinalizer(ctx, live, "k0smotron.io/test"))
	for range 2 {
		require.NoError(t, applier.Delete(ctx, live.DeepCopy()))
	}
	assert.Equal(t, []apply.Operation{apply.Deleted}, got)
}
