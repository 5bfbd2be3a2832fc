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

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/state"
	"github.com/k0smotron/k0smotron/shared/jointoken"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func TestWorker_CreatesBootstrapData(t *testing.T) {
	t.Parallel()
	f := newServerFixture(t, state.Worker)
	f.setUpWorker(func(config *bootstrapv1.K0sWorkerConfig) {
		config.Spec.SecretMetadata = bootstrapv1.SecretMetadata{
			Labels:      map[string]bootstrapv1.LabelValue{"team": "blue"},
			Annotations: map[string]bootstrapv1.AnnotationValue{"note": "hello"},
		}
	})
	f.settle()

	config := f.workerConfig()
	assert.Equal(t, name, config.Status.DataSecretName)
	assert.True(t, *config.Status.Initialization.DataSecretCreated)
	assert.Equal(t, config.Generation, config.Status.ObservedGeneration)
	assert.Equal(t, "True Ready", f.condition(bootstrapv1.ReadyCondition))
	assert.Equal(t, "True Available", f.condition(bootstrapv1.DataSecretAvailableCondition))
	assert.Equal(t, "True Available", f.condition(bootstrapv1.CertificatesAvailableCondition))
	assert.Equal(t, "True Joinable", f.condition(bootstrapv1.ControlPlaneJoinableCondition))
	assert.Equal(t, "False NotPaused", f.condition(bootstrapv1.PausedCondition))

	secret := f.secret(name)
	require.NotNil(t, secret)
	assert.Equal(t, clusterv1.ClusterSecretType, secret.Type)
	assert.Equal(t, map[string]string{clusterv1.ClusterNameLabel: testenv.ClusterName, "team": "blue"}, secret.Labels)
	assert.Equal(t, "hello", secret.Annotations["note"])
	assert.Equal(t, "cloud-config", string(secret.Data["format"]))
	assert.Equal(t, "K0sWorkerConfig/"+name, controllerOf(secret))
	assert.Contains(t, f.files()["/etc/k0smotron/parameters"], "v1.36.3%2Bk0s.0", "the version must come from the Machine")
	assert.Contains(t, f.files()["/etc/k0smotron/k0s-arguments"], "k0smotron.io/machine-name="+name)
}

func TestWorker_UsesRecordedToken(t *testing.T) {
	t.Parallel()
	f := newWorkerFixture(t)
	f.setUpWorker()
	f.settle()

	join := f.joinToken()
	assert.Equal(t, jointoken.Worker, join.Role)
	assert.Equal(t, "https://10.0.0.10:6443", join.URL)
	record := f.secret(jointoken.RecordName(name))
	require.NotNil(t, record)
	assert.Equal(t, join.Token.ID, string(record.Data["token-id"]))
	assert.Equal(t, "K0sWorkerConfig/"+name, controllerOf(record))

	tokens := f.tokens()
	require.Len(t, tokens, 1)
	assert.Equal(t, join.Token.SecretName(), tokens[0].Name)
	assert.Equal(t, join.Token.Secret, string(tokens[0].Data["token-secret"]))
}

// After an interruption, the next reconcile must continue with the same token.
func TestWorker_RecordsTokenBeforeUse(t *testing.T) {
	t.Parallel()
	f := newWorkerFixture(t)
	f.setUpWorker()
	_, err := f.reconcile(name)
	require.NoError(t, err)
	assert.NotNil(t, f.secret(jointoken.RecordName(name)))
	assert.Empty(t, f.tokens(), "the reconcile must stop after recording the token")
	assert.Nil(t, f.secret(name))
}

func TestReconcile_WritesNothingAtRest(t *testing.T) {
	t.Parallel()
	f := newServerFixture(t, state.Worker)
	f.setUpWorker()
	result := f.settle()
	assert.Equal(t, time.Minute, result, "the join status must be polled")
	before := f.versions()
	for range 3 {
		_, err := f.reconcile(name)
		require.NoError(t, err)
	}
	assert.Equal(t, before, f.versions(), "nothing may be written")

	f.changeMachine(name, hasNode)
	result = f.settle()
	assert.Zero(t, result, "no requeue is expected after the join")
	before = f.versions()
	_, err := f.reconcile(name)
	require.NoError(t, err)
	assert.Equal(t, before, f.versions())
}

func TestWorker_ExtendsTokenUntilJoin(t *testing.T) {
	t.Parallel()
	f := newServerFixture(t, state.Worker)
	f.setUpWorker()
	f.settle()
	data := f.secret(name)
	for range 5 {
		f.clock.Step(8 * time.Minute)
		f.settle()
		tokens := f.tokens()
		require.Len(t, tokens, 1)
		expires, err := time.Parse(time.RFC3339, string(tokens[0].Data["expiration"]))
		require.NoError(t, err)
		assert.WithinDuration(t, f.clock.Now().Add(jointoken.DefaultTTL), expires, time.Second)
	}
	assert.Equal(t, data.ResourceVersion, f.secret(name).ResourceVersion, "the bootstrap data must not change")
}

// The Kubernetes token cleaner may delete the token before it is extended, and the machine has no other token.
func TestWorker_RecreatesExpiredToken(t *testing.T) {
	t.Parallel()
	f := newWorkerFixture(t)
	f.setUpWorker()
	f.settle()
	token := f.joinToken().Token
	require.NoError(t, f.workload.Delete(t.Context(), &f.tokens()[0]))
	f.clock.Step(time.Hour)

	f.settle()
	require.Len(t, f.tokens(), 1)
	assert.Equal(t, token.SecretName(), f.tokens()[0].Name)
	assert.Equal(t, token.Secret, string(f.tokens()[0].Data["token-secret"]))
}

func TestWorker_RevokesTokenAfterJoin(t *testing.T) {
	t.Parallel()
	f := newWorkerFixture(t)
	f.setUpWorker()
	f.settle()
	f.changeMachine(name, hasNode)
	f.settle()
	assert.Empty(t, f.tokens())
	assert.Nil(t, f.secret(jointoken.RecordName(name)))
	assert.NotNil(t, f.secret(name), "the bootstrap data must be retained")
	assert.True(t, f.isReady())
}

func TestWorker_RevokesTokenOnMachineDeletion(t *testing.T) {
	t.Parallel()
	f := newWorkerFixture(t)
	f.setUpWorker()
	f.settle()
	machine := f.machine(name)
	machine.Finalizers = []string{"test.example.com/hold"}
	require.NoError(t, f.management.Update(t.Context(), machine))
	require.NoError(t, f.management.Delete(t.Context(), machine))

	f.settle()
	assert.Empty(t, f.tokens())
	assert.Nil(t, f.secret(jointoken.RecordName(name)), "no new token may be created")
}

// The workload cluster may never become reachable again, so retries stop when the token expires.
func TestWorker_RetriesRevocationUntilExpiry(t *testing.T) {
	t.Parallel()
	f := newWorkerFixture(t)
	f.setUpWorker()
	f.settle()
	f.clusters.connected = nil
	f.changeMachine(name, hasNode)
	result := f.settle()
	assert.NotZero(t, result, "the revocation must be retried")
	assert.True(t, f.isReady(), "a pending revocation must not affect Ready")

	f.clock.Step(time.Hour)
	assert.Zero(t, f.settle(), "retries must stop after the token expires")

	f.clusters.connected = f.workload
	f.settle()
	assert.Empty(t, f.tokens(), "the token must be revoked after reconnecting")
}

func TestWorker_DoesNotUpdateBootstrapData(t *testing.T) {
	t.Parallel()
	f := newServerFixture(t, state.Worker)
	f.setUpWorker()
	f.settle()
	before := f.secret(name)

	config := f.workerConfig()
	config.Spec.PreK0sCommands = []string{"echo new"}
	config.Spec.Version = "v1.35.7" // The version is no longer validated against the Machine.
	require.NoError(t, f.management.Update(t.Context(), config))
	f.settle()
	assert.Equal(t, before.ResourceVersion, f.secret(name).ResourceVersion)
	assert.True(t, f.isReady())
	assert.Equal(t, f.workerConfig().Generation, f.workerConfig().Status.ObservedGeneration)
}

// clusterctl move does not copy the status.
func TestWorker_RebuildsStatus(t *testing.T) {
	t.Parallel()
	f := newServerFixture(t, state.Worker)
	f.setUpWorker()
	f.settle()
	before, data := f.workerConfig().Status, f.secret(name)

	config := f.workerConfig()
	config.Status = bootstrapv1.ConfigStatus{}
	require.NoError(t, f.management.Status().Update(t.Context(), config))
	f.settle()
	after := f.workerConfig().Status
	assert.Equal(t, before.DataSecretName, after.DataSecretName)
	assert.Equal(t, before.Initialization, after.Initialization)
	assert.Equal(t, data.ResourceVersion, f.secret(name).ResourceVersion)
	assert.Len(t, f.tokens(), 1)
}

func TestWorker_RecreatesDataSecretWithSameToken(t *testing.T) {
	t.Parallel()
	f := newWorkerFixture(t)
	f.setUpWorker()
	f.settle()
	token := f.joinToken().Token
	require.NoError(t, f.management.Delete(t.Context(), f.secret(name)))
	f.settle()
	assert.Equal(t, token, f.joinToken().Token)
	assert.Len(t, f.tokens(), 1)
}

func TestWorker_IgnoresDeletedConfig(t *testing.T) {
	t.Parallel()
	f := newWorkerFixture(t)
	f.setUpWorker(func(config *bootstrapv1.K0sWorkerConfig) { config.Finalizers = []string{"test.example.com/hold"} })
	require.NoError(t, f.management.Delete(t.Context(), f.workerConfig()))
	f.settle()
	assert.Nil(t, f.secret(name))
	assert.Nil(t, f.secret(jointoken.RecordName(name)))
	assert.Empty(t, f.workerConfig().Status.Conditions)
}

func TestWorker_IgnoresMissingConfig(t *testing.T) {
	t.Parallel()
	f := newWorkerFixture(t)
	result, err := f.reconcile(name)
	require.NoError(t, err)
	assert.Zero(t, result)
}

func TestWorker_ReadsFileFromUnlabeledSecret(t *testing.T) {
	t.Parallel()
	f := newWorkerFixture(t)
	unlabeled := &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: f.namespace,
			Name:      "credentials",
		},
		Data: map[string][]byte{"k": []byte("s3cret")},
	}
	f.create(unlabeled)
	f.setUpWorker(func(config *bootstrapv1.K0sWorkerConfig) {
		config.Spec.Files = []bootstrapv1.File{{
			Path: "/etc/secret", ContentFrom: bootstrapv1.FileSource{
				SecretRef: bootstrapv1.KeyReference{Name: "credentials", Key: "k"},
			},
		}}
	})
	f.settle()
	assert.Equal(t, "s3cret", f.files()["/etc/secret"])
}
