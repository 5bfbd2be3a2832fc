// SPDX-License-Identifier: Apache-2.0

package apply_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// labels returns a desired object that only sets a label on an existing Secret.
func labels(live *corev1.Secret, value string) *corev1.Secret {
	desired := &corev1.Secret{}
	desired.Namespace, desired.Name = live.Namespace, live.Name
	desired.Labels = map[string]string{"applied": value}
	return desired
}

func TestApplyExisting(t *testing.T) {
	applier, writes := countingApplier(t)
	secret := testenv.Secret(newCluster(t).Namespace, "existing", map[string]string{"k": "v"})
	env.Create(t, secret)
	assert.False(t, applier.HasApplied(secret))
	for _, value := range []string{"a", "a", "b"} {
		require.NoError(t, applier.ApplyExisting(t.Context(), secret, labels(secret, value)))
	}
	assert.EqualValues(t, 2, writes.Load(), "an unchanged object should cause no request")
	env.Get(t, secret)
	assert.True(t, applier.HasApplied(secret))
	assert.False(t, apply.New(env.Client, "another").HasApplied(secret))
	assert.Equal(t, "b", secret.Labels["applied"])
	assert.Equal(t, "v", string(secret.Data["k"]))
}

func TestApplyExisting_FailsIfDeletedOrRecreated(t *testing.T) {
	applier, _ := countingApplier(t)
	secret := testenv.Secret(newCluster(t).Namespace, "deleted", nil)
	env.Create(t, secret)
	require.NoError(t, applier.ApplyExisting(t.Context(), secret, labels(secret, "a")))
	require.NoError(t, env.Client.Delete(t.Context(), secret))

	err := applier.ApplyExisting(t.Context(), secret, labels(secret, "b"))
	assert.True(t, apierrors.IsConflict(err), "%v", err)
	missing := secret.DeepCopy()
	assert.True(t, apierrors.IsNotFound(env.Client.Get(t.Context(), client.ObjectKeyFromObject(missing), missing)))

	another := testenv.Secret(secret.Namespace, secret.Name, nil)
	env.Create(t, another)
	for _, value := range []string{"a", "b"} {
		require.ErrorContains(t, applier.ApplyExisting(t.Context(), secret, labels(secret, value)), "metadata.uid")
	}
	env.Get(t, another)
	assert.NotContains(t, another.Labels, "applied")
}

func TestApplyIfCurrent_FailsIfStale(t *testing.T) {
	applier, _ := countingApplier(t)
	secret := testenv.Secret(newCluster(t).Namespace, "stale", nil)
	env.Create(t, secret)
	require.NoError(t, applier.ApplyIfCurrent(t.Context(), secret, labels(secret, "a")))
	err := applier.ApplyIfCurrent(t.Context(), secret, labels(secret, "b"))
	assert.True(t, apierrors.IsConflict(err), "%v", err)
}
