// SPDX-License-Identifier: Apache-2.0

package jointoken_test

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clocktesting "k8s.io/utils/clock/testing"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/jointoken"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/testenv/faults"
)

const ns = "default"

// fixture is a Store with fake management and workload clusters. A Machine stands in for the bootstrap config.
type fixture struct {
	store                jointoken.Store
	management, workload client.WithWatch
	clock                *clocktesting.FakeClock
	config               client.Object
}

func newFixture() fixture {
	config := testenv.Machine(ns, "worker-1")
	config.UID = "config-uid"
	management := fake.NewClientBuilder().WithScheme(testenv.MustScheme()).WithObjects(config).Build()
	clock := testenv.Clock()
	return fixture{
		store:      store(management, management, clock),
		management: management,
		workload:   fake.NewClientBuilder().WithScheme(testenv.MustScheme()).Build(),
		clock:      clock,
		config:     config,
	}
}

func store(c client.WithWatch, live client.Reader, clock *clocktesting.FakeClock) jointoken.Store {
	return jointoken.Store{
		Reader: c, Live: live, Management: apply.New(c, "test"), FieldOwner: "test",
		Clock: clock, Random: rand.NewChaCha8([32]byte{1}),
	}
}

func (f fixture) record(t *testing.T) jointoken.Record {
	t.Helper()
	record, err := f.store.Record(t.Context(), f.config, testenv.ClusterName, jointoken.Worker)
	require.NoError(t, err)
	return record
}

func (f fixture) tokens(t *testing.T) []corev1.Secret {
	t.Helper()
	list := &corev1.SecretList{}
	require.NoError(t, f.workload.List(t.Context(), list, client.InNamespace(jointoken.Namespace)))
	return list.Items
}

func TestRecord_CreatesOneToken(t *testing.T) {
	t.Parallel()
	f := newFixture()
	_, found, err := f.store.Find(t.Context(), f.config)
	require.NoError(t, err)
	require.False(t, found)

	first := f.record(t)
	assert.Equal(t, testenv.Now.Add(15*time.Minute), first.Expires)
	assert.Equal(t, jointoken.Worker, first.Role)
	assert.Equal(t, first, f.record(t), "the second call should return the same token")
	got, found, err := f.store.Find(t.Context(), f.config)
	require.NoError(t, err)
	assert.True(t, found)
	assert.Equal(t, first, got)

	secret := &corev1.Secret{}
	require.NoError(t, f.management.Get(t.Context(), client.ObjectKey{Namespace: ns, Name: "worker-1-token"}, secret))
	assert.True(t, metav1.IsControlledBy(secret, f.config), "the config should own the Secret")
	assert.Equal(t, testenv.ClusterName, secret.Labels[clusterv1.ClusterNameLabel], "the cache requires this label")
	assert.Empty(t, f.tokens(t), "Record should not write to the workload cluster")
}

func TestRecord_HandlesStaleCache(t *testing.T) {
	t.Parallel()
	f := newFixture()
	first := f.record(t)
	stale := f.store
	stale.Reader = fake.NewClientBuilder().WithScheme(testenv.MustScheme()).Build()

	second, err := stale.Record(t.Context(), f.config, testenv.ClusterName, jointoken.Worker)
	require.NoError(t, err)
	assert.Equal(t, first, second, "the live read should find the existing token")

	stale.Live = stale.Reader
	_, err = stale.Record(t.Context(), f.config, testenv.ClusterName, jointoken.Worker)
	require.Error(t, err, "the Secret exists but no reader finds it")
	assert.Contains(t, err.Error(), "created and deleted concurrently")
}

func TestRecord_RejectsInvalidSecret(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		change func(*corev1.Secret)
		err    string
	}{
		"NotOwned": {func(s *corev1.Secret) { s.OwnerReferences, s.Labels = nil, nil }, "is not owned by this config"},
		"BadToken": {func(s *corev1.Secret) { s.Data["token-id"] = []byte("X") }, "reading secret worker-1-token"},
		"BadTime": {
			func(s *corev1.Secret) { s.Data["expiration"] = []byte("soon") },
			"key expiration is not an RFC 3339 timestamp",
		},
		"BadRole": {func(s *corev1.Secret) { s.Data["role"] = []byte("king") }, "neither worker nor controller"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture()
			record := f.record(t)
			secret := &corev1.Secret{}
			require.NoError(t, f.management.Get(t.Context(), client.ObjectKey{Namespace: ns, Name: "worker-1-token"}, secret))
			tc.change(secret)
			require.NoError(t, f.management.Update(t.Context(), secret))

			_, err := f.store.Record(t.Context(), f.config, testenv.ClusterName, jointoken.Worker)
			require.ErrorContains(t, err, tc.err)
			assert.NotContains(t, err.Error(), record.Token.Secret, "errors appear in conditions and must not contain the token")
		})
	}
}

func TestEnsure_IsIdempotent(t *testing.T) {
	t.Parallel()
	f := newFixture()
	record := f.record(t)
	require.NoError(t, f.store.Ensure(t.Context(), f.workload, record))
	first := f.tokens(t)
	require.Len(t, first, 1)
	assert.Equal(t, corev1.SecretTypeBootstrapToken, first[0].Type)
	assert.Equal(t, record.Token.Secret, string(first[0].Data["token-secret"]))

	require.NoError(t, f.store.Ensure(t.Context(), f.workload, record))
	assert.Equal(t, first[0].ResourceVersion, f.tokens(t)[0].ResourceVersion, "an unchanged token should not be written")

	require.NoError(t, f.workload.Delete(t.Context(), &first[0]))
	require.NoError(t, f.store.Ensure(t.Context(), f.workload, record))
	assert.Len(t, f.tokens(t), 1, "a deleted token should be recreated")
}

func TestExtend(t *testing.T) {
	t.Parallel()
	f := newFixture()
	record := f.record(t)
	assert.Equal(t, 7*time.Minute+30*time.Second, f.store.ExtendAfter(record))

	f.clock.Step(7 * time.Minute)
	same, err := f.store.Extend(t.Context(), f.config, testenv.ClusterName, record)
	require.NoError(t, err)
	assert.Equal(t, record, same, "more than half of the TTL remains")

	f.clock.Step(time.Minute)
	assert.Zero(t, f.store.ExtendAfter(record))
	later, err := f.store.Extend(t.Context(), f.config, testenv.ClusterName, record)
	require.NoError(t, err)
	assert.Equal(t, record.Token, later.Token, "the token must not change, because the machine already has it")
	assert.Equal(t, testenv.Now.Add(23*time.Minute), later.Expires)
	assert.Equal(t, later, f.record(t), "the new expiry time should be stored")

	require.NoError(t, f.store.Ensure(t.Context(), f.workload, later))
	assert.Equal(t, "2030-01-01T12:23:00Z", string(f.tokens(t)[0].Data["expiration"]))

	f.store.TTL = time.Hour
	f.clock.Step(time.Hour)
	longer, err := f.store.Extend(t.Context(), f.config, testenv.ClusterName, later)
	require.NoError(t, err)
	assert.Equal(t, f.clock.Now().Add(time.Hour), longer.Expires)
}

func TestRevoke(t *testing.T) {
	t.Parallel()
	f := newFixture()
	record := f.record(t)
	require.NoError(t, f.store.Ensure(t.Context(), f.workload, record))
	for range 2 {
		require.NoError(t, f.store.Revoke(t.Context(), f.workload, f.config, record))
		assert.Empty(t, f.tokens(t))
		_, found, err := f.store.Find(t.Context(), f.config)
		require.NoError(t, err)
		assert.False(t, found)
	}
}

func TestInvalidate_DeletesTokenAndKeepsRecord(t *testing.T) {
	t.Parallel()
	f := newFixture()
	record := f.record(t)
	for range 2 {
		require.NoError(t, f.store.Ensure(t.Context(), f.workload, record))
		valid, err := f.store.IsValid(t.Context(), f.workload, record)
		require.NoError(t, err)
		assert.True(t, valid)
		require.NoError(t, f.store.Invalidate(t.Context(), f.workload, record))
		valid, err = f.store.IsValid(t.Context(), f.workload, record)
		require.NoError(t, err)
		assert.False(t, valid)
		_, found, err := f.store.Find(t.Context(), f.config)
		require.NoError(t, err)
		assert.True(t, found)
	}
}

func TestRevoke_KeepsRecordIfWorkloadClusterIsUnreachable(t *testing.T) {
	t.Parallel()
	f := newFixture()
	record := f.record(t)
	unreachable := interceptor.NewClient(f.workload, interceptor.Funcs{
		Delete: func(context.Context, client.WithWatch, client.Object, ...client.DeleteOption) error {
			return apierrors.NewServiceUnavailable("unreachable")
		},
	})
	err := f.store.Revoke(t.Context(), unreachable, f.config, record)
	require.ErrorContains(t, err, "revoking join token "+record.Token.ID)
	_, found, err := f.store.Find(t.Context(), f.config)
	require.NoError(t, err)
	assert.True(t, found)
}

func TestRecord_ReturnsErrors(t *testing.T) {
	t.Parallel()
	f := newFixture()
	f.store.Reader = interceptor.NewClient(f.management, interceptor.Funcs{
		Get: func(context.Context, client.WithWatch, client.ObjectKey, client.Object, ...client.GetOption) error {
			return errors.New("no cache")
		},
	})
	_, err := f.store.Record(t.Context(), f.config, testenv.ClusterName, jointoken.Worker)
	require.ErrorContains(t, err, "getting secret worker-1-token: no cache")

	f = newFixture()
	f.store.Random = io.LimitReader(f.store.Random, 0)
	_, err = f.store.Record(t.Context(), f.config, testenv.ClusterName, jointoken.Worker)
	assert.Error(t, err)
}

func TestStore_ConvergesAfterFaults(t *testing.T) {
	t.Parallel()
	faults.Run(t, faults.Scenario{
		NewEnvironment: func(testing.TB) faults.Environment {
			f := newFixture()
			return faults.Environment{Management: f.management, Workload: f.workload, Namespace: ns}
		},
		Start: func(_ testing.TB, clients faults.Clients) faults.Reconcile {
			// Each manager generates different tokens, so only the record prevents a second token.
			s := store(clients.Management, clients.ManagementLive, testenv.Clock())
			s.Random = rand.NewChaCha8([32]byte{byte(rand.Int())})
			return func(ctx context.Context) error { return reconcileToken(ctx, s, clients) }
		},
		Kinds:         []client.ObjectList{&corev1.SecretList{}, &clusterv1.MachineList{}},
		WorkloadKinds: []client.ObjectList{&corev1.SecretList{}},
	})
}

// reconcileToken reconciles a config whose machine joins as soon as its token is valid.
func reconcileToken(ctx context.Context, s jointoken.Store, clients faults.Clients) error {
	config := &clusterv1.Machine{}
	if err := clients.Management.Get(ctx, client.ObjectKey{Namespace: ns, Name: "worker-1"}, config); err != nil {
		return err
	}
	joined := config.Annotations["joined"] != ""
	if joined {
		record, found, err := s.Find(ctx, config)
		if err != nil || !found {
			return err
		}
		return s.Revoke(ctx, clients.Workload, config, record)
	}
	record, err := s.Record(ctx, config, testenv.ClusterName, jointoken.Worker)
	if err != nil {
		return err
	}
	if err := s.Ensure(ctx, clients.Workload, record); err != nil {
		return err
	}
	config.Annotations = map[string]string{"joined": "yes"}
	return clients.Management.Update(ctx, config)
}

func TestStore_ReportsTokenChanges(t *testing.T) {
	t.Parallel()
	f := newFixture()
	var got []apply.Operation
	f.store.Observer = func(_ context.Context, change apply.Change) { got = append(got, change.Operation) }
	record := f.record(t)
	for _, extension := range []time.Duration{0, 0, time.Hour, 0} {
		record.Expires = record.Expires.Add(extension)
		require.NoError(t, f.store.Ensure(t.Context(), f.workload, record))
	}
	for range 2 {
		require.NoError(t, f.store.Revoke(t.Context(), f.workload, f.config, record))
	}
	assert.Equal(t, []apply.Operation{apply.Created, apply.Updated, apply.Deleted}, got)
}

// Both the bootstrap provider and the provider for control planes on Machines read this Secret.
func TestRecord_Golden(t *testing.T) {
	t.Parallel()
	f := newFixture()
	f.store.Random = strings.NewReader(strings.Repeat("\x01", 256))
	f.record(t)
	secret := &corev1.Secret{}
	require.NoError(t, f.management.Get(t.Context(), client.ObjectKey{Namespace: ns, Name: "worker-1-token"}, secret))
	testenv.GoldenObjects(t, testenv.MustScheme(), "testdata/record.yaml", secret)
}
