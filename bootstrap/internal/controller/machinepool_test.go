// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/state"
	"github.com/k0smotron/k0smotron/shared/jointoken"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

var poolKind = clusterv1.GroupVersion.WithKind("MachinePool")

// setUpPool creates a MachinePool, its config and their prerequisites.
func (f *fixture) setUpPool() *clusterv1.MachinePool {
	f.t.Helper()
	machine := workerMachine(f.namespace)
	pool := &clusterv1.MachinePool{
		ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: name, Labels: machine.Labels},
		Spec: clusterv1.MachinePoolSpec{
			ClusterName: testenv.ClusterName, Template: clusterv1.MachineTemplateSpec{Spec: machine.Spec},
		},
	}
	f.create(testenv.Cluster(f.namespace, testenv.Initialized("10.0.0.10", 6443)), joinInfo(f.t, f.namespace), pool)
	f.create(testenv.OwnedBy(newWorkerConfig(f.namespace), pool, poolKind))
	return pool
}

// addFileFromSecret adds the file /etc/source, with content from a Secret, to the config.
func (f *fixture) addFileFromSecret(secret string) {
	f.t.Helper()
	config := &bootstrapv1.K0sWorkerConfig{}
	require.NoError(f.t, f.management.Get(f.t.Context(), client.ObjectKey{Namespace: f.namespace, Name: name}, config))
	config.Spec.Files = []bootstrapv1.File{{
		Path: "/etc/source", ContentFrom: bootstrapv1.FileSource{SecretRef: bootstrapv1.KeyReference{Name: secret, Key: "k"}},
	}}
	require.NoError(f.t, f.management.Update(f.t.Context(), config))
}

func TestMachinePool_CreatesSharedData(t *testing.T) {
	t.Parallel()
	f := newServerFixture(t, state.Worker)
	f.setUpPool()
	assert.Equal(t, 24*time.Hour, f.settle())
	assert.True(t, f.isReady())
	assert.Contains(
		t,
		f.files()["/etc/k0smotron/parameters"],
		"v1.36.3%2Bk0s.0",
		"the version must come from the template",
	)
	assert.NotContains(
		t,
		f.files()["/etc/k0smotron/k0s-arguments"],
		"machine-name",
		"pool instances must not have the machine name label",
	)
	require.Len(t, f.tokens(), 1)
	assert.Equal(t, f.joinToken().Token.SecretName(), f.tokens()[0].Name)
}

// The token in the data must always be valid for at least another day, and rotation must not revoke the previous token.
func TestMachinePool_RotatesTokenDaily(t *testing.T) {
	t.Parallel()
	f := newServerFixture(t, state.Worker)
	f.setUpPool()
	f.settle()
	for range 3 {
		before, known := f.joinToken().Token, f.tokens()
		f.clock.Step(23 * time.Hour)
		f.settle()
		assert.Equal(t, before, f.joinToken().Token, "a token with more than a day left must not be rotated")

		f.clock.Step(time.Hour)
		assert.Equal(t, 24*time.Hour, f.settle())
		assert.NotEqual(t, before, f.joinToken().Token)
		assert.Len(t, f.tokens(), len(known)+1, "the previous token must remain until it expires")
		record := f.secret(jointoken.RecordName(name))
		assert.Equal(t, f.joinToken().Token.ID, string(record.Data["token-id"]))
	}
}

func TestMachinePool_UpdatesDataOnSpecChange(t *testing.T) {
	t.Parallel()
	f := newServerFixture(t, state.Worker)
	pool := f.setUpPool()
	f.create(&corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: "source"}, StringData: map[string]string{"k": "hello"},
	})
	f.addFileFromSecret("source")
	f.settle()
	before := f.joinToken().Token
	pool.Spec.Template.Spec.Version = "v1.36.4+k0s.0"
	require.NoError(t, f.management.Update(t.Context(), pool))
	f.settle()
	assert.Contains(t, f.files()["/etc/k0smotron/parameters"], "v1.36.4%2Bk0s.0")
	assert.Equal(t, "hello", f.files()["/etc/source"])
	assert.Equal(t, before, f.joinToken().Token)
	data := f.secret(name).ResourceVersion
	f.settle()
	assert.Equal(t, data, f.secret(name).ResourceVersion, "the Secret must be updated only once")
}

func TestMachinePool_KeepsTokenValidWithInvalidConfig(t *testing.T) {
	t.Parallel()
	f := newWorkerFixture(t)
	f.setUpPool()
	f.settle()
	before := f.joinToken().Token
	f.addFileFromSecret("gone")
	for range 5 {
		f.settle()
		assert.False(t, f.isReady())
		assert.Equal(t, before, f.joinToken().Token)
		require.Len(t, f.tokens(), 1)
		expires, err := time.Parse(time.RFC3339, string(f.tokens()[0].Data["expiration"]))
		require.NoError(t, err)
		assert.Greater(t, expires.Sub(f.clock.Now()), 23*time.Hour)
		f.clock.Step(24 * time.Hour)
	}
}

// Instances that booted while the manager was down for days must still be able to join.
func TestMachinePool_ExtendsOldTokenAfterOutage(t *testing.T) {
	t.Parallel()
	f := newWorkerFixture(t)
	f.setUpPool()
	f.settle()
	before := f.joinToken().Token
	f.clock.Step(5 * 24 * time.Hour)
	f.settle()
	for _, token := range f.tokens() {
		if token.Name == before.SecretName() {
			assert.Equal(t, f.clock.Now().Add(24*time.Hour).UTC().Format(time.RFC3339), string(token.Data["expiration"]))
			return
		}
	}
	t.Error("the previous token was deleted")
}

func TestMachinePool_RevokesTokenOnDeletion(t *testing.T) {
	t.Parallel()
	f := newWorkerFixture(t)
	pool := f.setUpPool()
	f.settle()
	pool.Finalizers = []string{"test.example.com/hold"}
	require.NoError(t, f.management.Update(t.Context(), pool))
	require.NoError(t, f.management.Delete(t.Context(), pool))
	f.settle()
	assert.Empty(t, f.tokens())
	assert.Nil(t, f.secret(jointoken.RecordName(name)))
}
