// SPDX-License-Identifier: Apache-2.0

package apply_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/k0smotron/k0smotron/shared/apply"
)

// lagging returns a client whose reads return the given resource versions in order and then repeat the last one.
func lagging(versions ...string) (client.Client, *int) {
	reads := 0
	return fake.NewClientBuilder().WithInterceptorFuncs(interceptor.Funcs{
		Get: func(_ context.Context, _ client.WithWatch, _ client.ObjectKey, object client.Object, _ ...client.GetOption) error {
			version := versions[min(reads, len(versions)-1)]
			reads++
			switch version {
			case "gone":
				return apierrors.NewNotFound(schema.GroupResource{Resource: "configmaps"}, "tiger")
			case "broken":
				return errors.New("no cache")
			}
			object.SetResourceVersion(version)
			return nil
		},
	}).Build(), &reads
}

func TestWaitForCache(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		reason   string
		versions []string
		reads    int
	}{
		"Current":        {"the cache is up to date", []string{"100"}, 1},
		"Stale":          {"polling continues until the cache is up to date", []string{"98", "99", "100"}, 3},
		"Newer":          {"versions are compared numerically", []string{"99", "1000"}, 2},
		"Deleted":        {"NotFound stops polling", []string{"99", "gone"}, 2},
		"ReadError":      {"an error stops polling", []string{"99", "broken"}, 2},
		"InvalidVersion": {"a non-numeric version stops polling", []string{"new"}, 1},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cache, reads := lagging(tc.versions...)
			written := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "tiger", ResourceVersion: "100"}}
			apply.New(cache, "test").WaitForCache(t.Context(), written)
			assert.Equal(t, tc.reads, *reads, tc.reason)
			assert.Equal(t, "100", written.ResourceVersion)
		})
	}
}

func TestWaitForCache_TimesOut(t *testing.T) {
	t.Parallel()
	cache, reads := lagging("99")
	written := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "tiger", ResourceVersion: "100"}}
	started := time.Now()
	apply.New(cache, "test").WaitForCache(t.Context(), written)
	assert.Greater(t, time.Since(started), 500*time.Millisecond)
	assert.Less(t, *reads, 20, "polling should back off")

	stopped, stop := context.WithCancel(t.Context())
	stop()
	*reads = 0
	apply.New(cache, "test").WaitForCache(stopped, written)
	assert.LessOrEqual(t, *reads, 1, "a canceled context should stop polling")
}

// TestLimited: each pass goes on where the last one has ended, and does not end before a cache shows what it has made.
func TestLimited(t *testing.T) {
	t.Parallel()
	namespace := env.Namespace(t)
	named := func(name string) client.Object {
		return &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name}}
	}
	applier, writes := countingApplier()
	pass := func() error { return applier.Limited(2).Apply(t.Context(), nil, named("a"), named("b"), named("c")) }
	require.ErrorIs(t, pass(), apply.ErrLimit)
	assert.EqualValues(t, 2, writes.Load())
	require.NoError(t, pass())
	assert.EqualValues(t, 3, writes.Load())

	cache, reads := lagging("gone", "gone", "1")
	one := apply.New(cache, fieldOwner).Limited(1)
	require.NoError(t, one.Create(t.Context(), nil, named("a")))
	require.ErrorIs(t, one.Create(t.Context(), nil, named("b")), apply.ErrLimit)
	assert.Equal(t, 3, *reads)

	other := applier.Limited(2)
	require.NoError(t, other.Apply(t.Context(), nil, named("a")))
	require.NoError(t, other.Yield(t.Context()), "nothing was written")
	require.NoError(t, other.Apply(t.Context(), nil, named("d")))
	require.ErrorIs(t, other.Yield(t.Context()), apply.ErrLimit)
}

// TestLimitedGetsPastAdmission: an object that never comes back as it was sent does not use up the limit of every pass.
func TestLimitedGetsPastAdmission(t *testing.T) {
	t.Parallel()
	desired := &corev1.ConfigMap{ObjectMeta: meta(env.Namespace(t), "a"), Data: map[string]string{"image": "ours"}}
	rewritten := interceptor.NewClient(env.Client, interceptor.Funcs{
		Get: func(ctx context.Context, c client.WithWatch, k client.ObjectKey, o client.Object, _ ...client.GetOption) error {
			err := c.Get(ctx, k, o)
			o.(*corev1.ConfigMap).Data = map[string]string{"image": "of a mirror"}
			return err
		},
	})
	for _, want := range []error{apply.ErrLimit, nil} {
		pass := apply.New(rewritten, fieldOwner).Limited(1)
		require.NoError(t, pass.Apply(t.Context(), nil, desired.DeepCopy()))
		require.ErrorIs(t, pass.Yield(t.Context()), want)
	}
}
