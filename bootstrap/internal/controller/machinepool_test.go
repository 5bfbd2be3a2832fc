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
	"github.com/k0smotron/k0smotron/shared/jointoken"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

var poolKind = clusterv1.GroupVersion.WithKind("MachinePool")

// setUpPool creates a MachinePool, its config and their prerequisites.
func (w *world) pool() *clusterv1.MachinePool {
	w.t.Helper()
	machine := workerMachine(w.namespace)
	pool := &clusterv1.MachinePool{
		ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: name, Labels: machine.Labels},
		Spec: clusterv1.MachinePoolSpec{
			ClusterName: testenv.ClusterName, Template: clusterv1.MachineTemplateSpec{Spec: machine.Spec},
		},
	}
	w.create(testenv.Cluster(w.namespace, testenv.Initialized("10.0.0.10", 6443)), joinInfo(w.t, w.namespace), pool)
	w.create(testenv.OwnedBy(newWorkerConfig(w.namespace), pool, poolKind))
	return pool
}

// addFileFromSecret adds the file /etc/source, with content from a Secret, to the config.
func (w *world) takesFileFrom(secret string) {
	w.t.Helper()
	config := &bootstrapv1.K0sWorkerConfig{}
	require.NoError(w.t, env.Client.Get(w.t.Context(), client.ObjectKey{Namespace: w.namespace, Name: name}, config))
	config.Spec.Files = []bootstrapv1.File{{
		Path: "/etc/source", ContentFrom: bootstrapv1.FileSource{SecretRef: bootstrapv1.KeyReference{Name: secret, Key: "k"}},
	}}
	require.NoError(w.t, env.Client.Update(w.t.Context(), config))
}

func TestMachinesOfAPoolShareTheirData(t *testing.T) {
	t.Parallel()
	w := newWorkers(t)
	w.pool()
	assert.Equal(t, 24*time.Hour, w.settle())
	assert.True(t, w.isReady())
	assert.Contains(t, w.files()["/etc/k0smotron/parameters"], "v1.36.3%2Bk0s.0", "the version must come from the template")
	assert.NotContains(t, w.files()["/etc/k0smotron/k0s-arguments"], "machine-name", "pool instances must not have the machine name label")
	require.Len(t, w.tokens(), 1)
	assert.Equal(t, w.joinToken().Token.SecretName(), w.tokens()[0].Name)
}

// The token in the data must always be valid for at least another day, and rotation must not revoke the previous token.
func TestAPoolCanGrowOnAnyDay(t *testing.T) {
	t.Parallel()
	w := newWorkers(t)
	w.pool()
	w.settle()
	for range 3 {
		before, known := w.joinToken().Token, w.tokens()
		w.clock.Step(23 * time.Hour)
		w.settle()
		assert.Equal(t, before, w.joinToken().Token, "a token with more than a day left must not be rotated")

		w.clock.Step(time.Hour)
		assert.Equal(t, 24*time.Hour, w.settle())
		assert.NotEqual(t, before, w.joinToken().Token)
		assert.Len(t, w.tokens(), len(known)+1, "the previous token must remain until it expires")
		record := w.secret(jointoken.RecordName(name))
		assert.Equal(t, w.joinToken().Token.ID, string(record.Data["token-id"]))
	}
}

func TestAPoolFollowsItsConfig(t *testing.T) {
	t.Parallel()
	w := newWorkers(t)
	pool := w.pool()
	w.create(&corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: "source"}, StringData: map[string]string{"k": "hello"},
	})
	w.takesFileFrom("source")
	w.settle()
	before := w.joinToken().Token
	pool.Spec.Template.Spec.Version = "v1.36.4+k0s.0"
	require.NoError(t, env.Client.Update(t.Context(), pool))
	w.settle()
	assert.Contains(t, w.files()["/etc/k0smotron/parameters"], "v1.36.4%2Bk0s.0")
	assert.Equal(t, "hello", w.files()["/etc/source"])
	assert.Equal(t, before, w.joinToken().Token)
	data := w.secret(name).ResourceVersion
	w.settle()
	assert.Equal(t, data, w.secret(name).ResourceVersion, "the Secret must be updated only once")
}

func TestAPoolWhoseConfigIsBroken(t *testing.T) {
	t.Parallel()
	w := newWorkers(t)
	w.pool()
	w.settle()
	before := w.joinToken().Token
	w.takesFileFrom("gone")
	for range 5 {
		w.settle()
		assert.False(t, w.isReady())
		assert.Equal(t, before, w.joinToken().Token)
		require.Len(t, w.tokens(), 1)
		expires, err := time.Parse(time.RFC3339, string(w.tokens()[0].Data["expiration"]))
		require.NoError(t, err)
		assert.Greater(t, expires.Sub(w.clock.Now()), 23*time.Hour)
		w.clock.Step(24 * time.Hour)
	}
}

// Instances that booted while the manager was down for days must still be able to join.
func TestAPoolThatNobodyLookedAfter(t *testing.T) {
	t.Parallel()
	w := newWorkers(t)
	w.pool()
	w.settle()
	before := w.joinToken().Token
	w.clock.Step(5 * 24 * time.Hour)
	w.settle()
	for _, token := range w.tokens() {
		if token.Name == before.SecretName() {
			assert.Equal(t, w.clock.Now().Add(24*time.Hour).UTC().Format(time.RFC3339), string(token.Data["expiration"]))
			return
		}
	}
	t.Error("the previous token was deleted")
}

func TestAPoolThatIsDeletedTakesItsTokenAlong(t *testing.T) {
	t.Parallel()
	w := newWorkers(t)
	pool := w.pool()
	w.settle()
	pool.Finalizers = []string{"test.example.com/hold"}
	require.NoError(t, env.Client.Update(t.Context(), pool))
	require.NoError(t, env.Client.Delete(t.Context(), pool))
	w.settle()
	assert.Empty(t, w.tokens())
	assert.Nil(t, w.secret(jointoken.RecordName(name)))
}
