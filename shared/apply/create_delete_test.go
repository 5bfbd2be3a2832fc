// SPDX-License-Identifier: Apache-2.0

package apply_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/apply"
)

func configMap(ns, name string) *corev1.ConfigMap {
	return &corev1.ConfigMap{ObjectMeta: meta(ns, name), Data: map[string]string{"a": "1"}}
}

func exists(t *testing.T, object client.Object) bool {
	t.Helper()
	err := env.Client.Get(t.Context(), client.ObjectKeyFromObject(object), object)
	if !apierrors.IsNotFound(err) {
		require.NoError(t, err)
	}
	return err == nil
}

func TestCreate_NeverOverwrites(t *testing.T) {
	ns := env.Namespace(t)
	parent := owner(t, ns)
	applier, _ := countingApplier(t)
	ca := &corev1.Secret{ObjectMeta: meta(ns, "ca"), Data: map[string][]byte{"tls.crt": []byte("first")}}
	require.NoError(t, applier.Create(t.Context(), parent, ca))
	assert.NotEmpty(t, ca.UID)
	assert.True(t, metav1.IsControlledBy(ca, parent))
	assert.NotContains(t, ca.Annotations, apply.Annotation(fieldOwner), "Create should not add the hash annotation")

	second := &corev1.Secret{ObjectMeta: meta(ns, "ca"), Data: map[string][]byte{"tls.crt": []byte("second")}}
	err := applier.Create(t.Context(), parent, second)

	require.ErrorIs(t, err, apply.ErrExists)
	require.True(t, exists(t, ca))
	assert.Equal(t, "first", string(ca.Data["tls.crt"]))
}

func TestCreate_ReturnsOtherErrors(t *testing.T) {
	applier, _ := countingApplier(t)
	err := applier.Create(t.Context(), nil, configMap("no-such-namespace", "c"))
	require.Error(t, err)
	require.NotErrorIs(t, err, apply.ErrExists)
	assert.True(t, apierrors.IsNotFound(err))
}

func TestDelete(t *testing.T) {
	ns := env.Namespace(t)
	applier, writes := countingApplier(t)
	config := configMap(ns, "c")
	env.Create(t, config)

	replaced := config.DeepCopy()
	replaced.UID = "another"
	err := applier.Delete(t.Context(), replaced)
	require.True(t, apierrors.IsConflict(err), "an object with a different UID must not be deleted: %v", err)
	require.True(t, exists(t, config))

	require.NoError(t, applier.Delete(t.Context(), config))
	require.False(t, exists(t, config.DeepCopy()))
	require.NoError(t, applier.Delete(t.Context(), config), "NotFound should be ignored")

	sent := writes.Load()
	terminating := configMap(ns, "terminating")
	terminating.DeletionTimestamp = new(metav1.Now())
	require.NoError(t, applier.Delete(t.Context(), terminating))
	require.NoError(t, applier.Delete(t.Context(), nil))
	assert.Equal(t, sent, writes.Load(), "a terminating or nil object should cause no request")
}
