// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/limits"
)

func TestLimitedSource_CountsOnlyRetainedObjects(t *testing.T) {
	t.Parallel()
	node := corev1.Node{Spec: corev1.NodeSpec{ProviderID: strings.Repeat("x", maxInformerSize/3)}}
	ctx, stop := context.WithCancelCause(t.Context())
	defer stop(nil)
	s := &limitedSource{stop: stop, sizes: map[client.ObjectKey]int{}, source: &toolscache.ListWatch{
		ListWithContextFunc: func(context.Context, metav1.ListOptions) (runtime.Object, error) {
			return &corev1.NodeList{Items: []corev1.Node{node, node}}, nil
		},
	}}
	for _, change := range []watch.EventType{watch.Added, watch.Modified, watch.Deleted} {
		require.NoError(t, s.record(watch.Event{Type: change, Object: &node}))
	}
	assert.Zero(t, s.total)
	for range 2 {
		_, err := s.list(ctx, metav1.ListOptions{})
		require.NoError(t, err, "a new list replaces the previous one")
	}
	_, err := s.list(ctx, metav1.ListOptions{Continue: "next"})
	require.ErrorIs(t, err, limits.ErrTooLarge)
	assert.ErrorIs(t, context.Cause(ctx), limits.ErrTooLarge)
}
