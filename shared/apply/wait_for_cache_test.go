// SPDX-License-Identifier: Apache-2.0

package apply_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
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
