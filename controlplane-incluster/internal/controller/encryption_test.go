// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"crypto/rand"
	"testing"

	"filippo.io/age"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/encryption"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/record"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func TestEncryption_KeysSurviveTheDeletionOfAllSecrets(t *testing.T) {
	t.Parallel()
	f := newFixture(t, specYAML(t, "secretsEncryption: {keyGeneration: 1}")).available()
	original := f.secret("k0s-encryption")
	keys := encryption.Read(original.Data)
	assert.Equal(t, keys.Keys.Names()[0], encryption.Read(f.revision().Data).WriteKey)
	assert.Contains(t, string(f.revision().Data["k0s.yaml"]), encryption.Flag)
	assert.EqualValues(t, 1, f.deployment().Generation, "a new cluster needs no rollout")

	require.NoError(t, env.Client.DeleteAllOf(t.Context(), &corev1.Secret{}, client.InNamespace(f.namespace)))
	for range 3 {
		f.reconcile()
	}
	assert.NotEqual(t, original.UID, f.secret("k0s-encryption").UID)
	assert.Equal(t, original.Data, f.secret("k0s-encryption").Data)
	assert.Equal(t, keys.Setup(), encryption.Read(f.revision().Data).Setup())

	generation := f.deployment().Generation
	for _, lost := range []*corev1.Secret{f.secret("k0s-encryption"), f.revision()} {
		env.Change(t, lost, func() { lost.Finalizers = nil })
		require.NoError(t, env.Client.Delete(t.Context(), lost))
	}
	f.reconcile()
	assert.Equal(
		t,
		encryption.KeysMissingReason,
		f.condition(encryption.SecretsEncryptedCondition, metav1.ConditionFalse).Reason,
	)
	assert.Equal(t, generation, f.deployment().Generation)

	// The user follows the guide.
	env.Create(
		t,
		&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: original.Name}, Data: keys.Keys},
	)
	f.reconcile()
	assert.Equal(t, keys.Setup(), encryption.Read(f.revision().Data).Setup())
	manual := f.secret("k0s-encryption")
	assert.Equal(t, original.Labels, manual.Labels)
	assert.Contains(t, manual.Finalizers, contract.DataFinalizer)

	env.Change(t, manual, func() { manual.Data[encryption.RotationFormat().Key] = []byte(`{"v":2}`) })
	_, err := f.tryReconcile()
	require.ErrorIs(t, err, record.ErrNewer)
}

func TestEncryption_RestoreNeedsOnlyTheAgeKey(t *testing.T) {
	t.Parallel()
	key, err := age.GenerateX25519Identity()
	require.NoError(t, err)
	source, err := encryption.Decide(encryption.Input{Generation: 1}, rand.Reader)
	require.NoError(t, err)
	plain := recordOf(t, "lion")
	plain.Keys = source.Keys
	sealed, err := plain.Seal(key.String())
	require.NoError(t, err)

	f := newFixture(t, fromSnapshot, specYAML(t, "secretsEncryption: {keyGeneration: 1}"))
	f.reconciler.Members = &fakeMembers{record: &sealed}
	f.reconcile()
	f.assignAddress()
	f.reconcile()
	f.completeRestoreJob()
	f.reconcile()
	f.reconcile()
	f.runEtcd(1)
	problem := func() string {
		f.reconcile()
		return f.condition(controlplanev1.AvailableCondition, metav1.ConditionFalse).Message
	}
	assert.Contains(t, problem(), "set spec.restoreFrom.keySecretName")
	f.change(specYAML(t, "restoreFrom: {keySecretName: age}"))
	assert.Contains(t, problem(), "Secret age does not exist")
	env.Create(t, testenv.Secret(f.namespace, "age", map[string]string{"encryption-key": key.String()}))
	f.reconcile()
	assert.Equal(t, source.Setup(), encryption.Read(f.revision().Data).Setup())
	assert.Equal(t, plain.Pairs[pki.KubernetesCA].Key, f.secret("ca").Data[pki.PrivateKeyKey])
}
