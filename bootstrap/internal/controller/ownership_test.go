// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/state"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/jointoken"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// unrelatedSecret returns a Secret without labels that has the key "k".
func (f *fixture) unrelatedSecret(secretName string) *corev1.Secret {
	return &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: secretName},
		Data:       map[string][]byte{"k": []byte("v")},
	}
}

// backUpAndDelete deletes the config and its Secrets. It returns a function for each, by the keys c, d (data) and t
// (token), that restores the object like Velero: without status and owners, and only if the object does not exist.
func (f *fixture) backUpAndDelete() map[rune]func() {
	f.t.Helper()
	config := f.workerConfig()
	require.NoError(f.t, f.management.Delete(f.t.Context(), config))
	steps := map[rune]func(){'c': func() {
		f.create(newWorkerConfig(f.namespace))
		f.settle()
		adopted := f.workerConfig()
		adopted.OwnerReferences = config.OwnerReferences // Cluster API restores this reference.
		require.NoError(f.t, f.management.Update(f.t.Context(), adopted))
	}}
	for key, secret := range map[rune]*corev1.Secret{'d': f.secret(name), 't': f.secret(jointoken.RecordName(name))} {
		require.NoError(f.t, f.management.Delete(f.t.Context(), secret))
		secret.UID, secret.ResourceVersion, secret.OwnerReferences, secret.ManagedFields = "", "", nil, nil
		steps[key] = func() {
			if f.secret(secret.Name) == nil {
				f.create(secret)
			}
		}
	}
	return steps
}

func TestRestore_KeepsTokenValidInAnyOrder(t *testing.T) {
	t.Parallel()
	for owner, setUp := range map[string]func(*fixture){
		"Pool":    func(f *fixture) { f.setUpPool() },
		"Machine": func(f *fixture) { f.setUpWorker() },
	} {
		for _, order := range []string{"cdt", "ctd", "dct", "dtc", "tcd", "tdc"} {
			t.Run(owner+"/"+order, func(t *testing.T) {
				t.Parallel()
				f := newServerFixture(t, state.Worker)
				setUp(f)
				f.settle()
				restore := f.backUpAndDelete()
				for _, object := range order {
					restore[object]()
					f.settle()
				}
				assert.True(t, metav1.IsControlledBy(f.secret(name), f.config()))
				assert.True(t, metav1.IsControlledBy(f.secret(jointoken.RecordName(name)), f.config()))

				f.clock.Step(72 * time.Hour)
				f.settle()
				require.True(t, f.isReady(), f.condition(bootstrapv1.ReadyCondition))
				expiries := map[string]string{}
				for _, token := range f.tokens() {
					expiries[token.Name] = string(token.Data["expiration"])
				}
				assert.Greater(t, expiries[f.joinToken().Token.SecretName()], f.clock.Now().UTC().Format(time.RFC3339))
			})
		}
	}
}

func TestOwnership_NeverOverwritesUnrelatedSecret(t *testing.T) {
	t.Parallel()
	for _, secretName := range []string{name, jointoken.RecordName(name)} {
		f := newServerFixture(t, state.Worker)
		unrelated, pool := f.unrelatedSecret(secretName), f.setUpPool()
		pool.Spec.Template.Spec.Bootstrap.DataSecretName = new(name)
		require.NoError(t, f.management.Update(t.Context(), pool))
		f.create(unrelated)

		assert.Positive(t, f.settle(), "the Secret is not watched")
		assert.Contains(t, f.condition(bootstrapv1.ReadyCondition), "False SecretNameConflict: Secret "+secretName)
		assert.Equal(t, unrelated.ResourceVersion, f.secret(secretName).ResourceVersion)

		require.NoError(t, f.management.Delete(t.Context(), unrelated))
		f.settle()
		assert.True(t, f.isReady())
	}
}

func TestOwnership_DoesNotAdoptUnrelatedConfigMap(t *testing.T) {
	t.Parallel()
	f := newServerFixture(t, state.Controller)
	unrelated := &corev1.ConfigMap{}
	unrelated.Namespace, unrelated.Name = f.namespace, state.InitLockName(testenv.ClusterName)
	f.create(unrelated)
	f.setUpFirst()
	f.settle()
	env.Get(t, unrelated)
	assert.Empty(t, unrelated.OwnerReferences)
}

func TestOwnership_ForgedOwnerGetsNoToken(t *testing.T) {
	t.Parallel()
	f := newWorkerFixture(t)
	pool := f.setUpPool()
	pool.Spec.Template.Spec.Bootstrap.ConfigRef.Name = "other"
	require.NoError(t, f.management.Update(t.Context(), pool))
	f.settle()
	assert.Contains(t, f.condition(bootstrapv1.ReadyCondition), "False UnsupportedOwner")
	assert.Empty(t, f.tokens())
	assert.Nil(t, f.secret(name))
}

func TestFileSource_RejectsClusterCredentials(t *testing.T) {
	t.Parallel()
	f := newWorkerFixture(t)
	f.setUpPool()
	f.create(f.unrelatedSecret("tiger-ca"), f.unrelatedSecret("tiger-kubeconfig"), f.unrelatedSecret("registry-ca"))
	f.settle()
	for _, source := range []string{"tiger-ca", "tiger-kubeconfig", name, jointoken.RecordName(name)} {
		f.addFileFromSecret(source)
		f.settle()
		assert.Contains(t, f.condition(bootstrapv1.ReadyCondition), "credentials of a Cluster", source)
		assert.NotContains(t, f.files(), "/etc/source")
	}
	require.NoError(t, contract.CheckSource(t.Context(), f.management, f.secret("tiger-ca"), corev1.TLSCertKey))
	f.addFileFromSecret("registry-ca")
	f.settle()
	assert.Equal(t, "v", f.files()["/etc/source"])
}
