// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/encryption"
	"github.com/k0smotron/k0smotron/shared/record"
)

func TestEncryption_ProtectsKeys(t *testing.T) {
	t.Parallel()
	f := newFixture(t, func(c *controlplanev1.K0sControlPlane) { c.Spec.SecretsEncryption.KeyGeneration = 1 }).settled()
	secret := func(suffix string) *corev1.Secret { return get(f, "tiger-k0s-"+suffix, &corev1.Secret{}) }
	original, names := secret("encryption"), f.names()
	keys := encryption.Read(original.Data)
	assert.Equal(
		t,
		keys.Keys.Names()[0],
		get(f, names[0], &bootstrapv1.K0sControllerConfig{}).Spec.SecretsEncryption.WriteKey,
	)

	require.NoError(t, env.Client.DeleteAllOf(t.Context(), &corev1.Secret{}, client.InNamespace(f.namespace)))
	f.steps(4)
	assert.NotEqual(t, original.UID, secret("encryption").UID)
	assert.Equal(t, original.Data, secret("encryption").Data)
	assert.Equal(t, keys.Keys, encryption.KeysIn(secret("recovery").Data))

	for _, lost := range []*corev1.Secret{secret("encryption"), secret("recovery")} {
		env.Change(t, lost, func() { lost.Finalizers = nil })
		require.NoError(t, env.Client.Delete(t.Context(), lost))
	}
	f.change(replicas(3))
	f.steps(4)
	assert.Equal(t, encryption.KeysMissingReason, f.condition(encryption.SecretsEncryptedCondition).Reason)
	assert.Equal(t, names, f.names())

	// The user follows the guide.
	f.change(replicas(1))
	manual := &corev1.Secret{Data: keys.Keys}
	manual.Namespace, manual.Name = f.namespace, original.Name
	env.Create(t, manual)
	f.steps(5)
	manual = secret("encryption")
	assert.Equal(t, keys.Setup(), encryption.Read(manual.Data).Setup())
	assert.Equal(t, original.Labels, manual.Labels)
	assert.Contains(t, manual.Finalizers, contract.DataFinalizer)
	assert.Equal(t, names, f.names())

	env.Change(t, manual, func() { manual.Data[encryption.RotationFormat().Key] = []byte(`{"v":2}`) })
	_, err := f.tryReconcile()
	require.ErrorIs(t, err, record.ErrNewer)
	assert.Equal(t, record.UnreadableReason, f.condition(controlplanev1.AvailableCondition).Reason)
}
