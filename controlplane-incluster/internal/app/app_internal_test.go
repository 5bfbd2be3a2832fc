// SPDX-License-Identifier: Apache-2.0

package app

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
)

// A random order would change the pod template with every restart of the manager.
func TestOptions_SortsPodEnv(t *testing.T) {
	t.Parallel()
	options := Options{PodEnv: map[string]string{"B": "2", "A": "1", "C": "3"}}
	want := []corev1.EnvVar{{Name: "A", Value: "1"}, {Name: "B", Value: "2"}, {Name: "C", Value: "3"}}
	for range 20 {
		assert.Equal(t, want, options.env())
	}
	assert.Empty(t, (&Options{}).env())
}

func TestProvider_RestrictsCacheByRole(t *testing.T) {
	t.Parallel()
	provider, err := Provider()
	require.NoError(t, err)
	require.Len(t, provider.Cache, 2, "Pods and PersistentVolumeClaims")
	for _, restriction := range provider.Cache {
		assert.True(t, restriction.Label.Matches(labels.Set{"k0smotron.io/role": "controlplane"}))
		assert.False(t, restriction.Label.Matches(labels.Set{"app": "something"}))
	}
}
