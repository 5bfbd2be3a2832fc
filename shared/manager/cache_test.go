// SPDX-License-Identifier: Apache-2.0

package manager_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/features"
	featuretesting "k8s.io/client-go/features/testing"
	toolscache "k8s.io/client-go/tools/cache"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/limits"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// smallCache starts a cache of 1 MiB. size returns the bytes that it stores for the Secrets of a namespace.
func smallCache(t *testing.T) (cached cache.Cache, size func(namespace string) int) {
	t.Helper()
	installCRD(t, label)
	options, started := localOptions(t), make(chan cache.Cache, 1)
	options.CacheLimitMiB = 1
	run(t, provider(), options, func(_ context.Context, m ctrl.Manager) error { started <- m.GetCache(); return nil })
	cached = <-started
	require.True(t, cached.WaitForCacheSync(t.Context()))
	informer, err := cached.GetInformerForKind(t.Context(), corev1.SchemeGroupVersion.WithKind("Secret"))
	require.NoError(t, err)
	return cached, func(namespace string) (total int) {
		for _, object := range informer.(toolscache.SharedIndexInformer).GetStore().List() {
			if secret := object.(*corev1.Secret); secret.Namespace == namespace {
				total += secret.Size()
			}
		}
		return total
	}
}

func createSecrets(t *testing.T, namespace string, count int, content string) {
	t.Helper()
	for range count {
		secret := testenv.Secret(namespace, strings.ToLower(rand.Text()), map[string]string{"a": content})
		for i := range 100 {
			secret.Labels[fmt.Sprint("padding-", i)] = rand.Text()
		}
		env.Create(t, secret)
	}
	t.Cleanup(func() {
		require.NoError(t, env.Client.DeleteAllOf(context.Background(), &corev1.Secret{}, client.InNamespace(namespace)))
	})
}

func TestCache_LimitsMemoryPerNamespace(t *testing.T) {
	content := make([]byte, 32<<10)
	_, _ = rand.Read(content)
	for name, streams := range map[string]bool{"Streamed": true, "Paged": false} {
		t.Run(name, func(t *testing.T) {
			featuretesting.SetFeatureDuringTest(t, features.WatchListClient, streams)
			hostile, other := env.Namespace(t), env.Namespace(t)
			createSecrets(t, hostile, 60, string(content))
			cached, size := smallCache(t)
			assert.Less(t, size(hostile), 512<<10)

			list := &corev1.SecretList{}
			require.NoError(t, cached.List(t.Context(), list, client.InNamespace(hostile)))
			require.Len(t, list.Items, 60)
			for _, listed := range list.Items {
				read := &corev1.Secret{}
				require.NoError(t, cached.Get(t.Context(), client.ObjectKeyFromObject(&listed), read))
				require.Equal(t, [][]byte{content, content}, [][]byte{listed.Data["a"], read.Data["a"]})
			}

			createSecrets(t, other, 1, string(content))
			require.Eventually(t, func() bool { return size(other) > len(content) }, time.Minute, 20*time.Millisecond)

			require.NoError(t, env.Client.DeleteAllOf(t.Context(), &corev1.Secret{}, client.InNamespace(hostile)))
			require.Eventually(t, func() bool { return size(hostile) == 0 }, time.Minute, 20*time.Millisecond)
			createSecrets(t, hostile, 3, string(content))
			require.Eventually(t, func() bool { return size(hostile) > len(content) }, time.Minute, 20*time.Millisecond,
				"deleted objects must not count against the limit")
		})
	}
}

func TestCache_LimitsDecompressedList(t *testing.T) {
	namespace := env.Namespace(t)
	createSecrets(t, namespace, 17, strings.Repeat("0", 1<<20))
	cached, _ := smallCache(t)
	require.ErrorIs(t, cached.List(t.Context(), &corev1.SecretList{}, client.InNamespace(namespace)), limits.ErrTooLarge)
}
