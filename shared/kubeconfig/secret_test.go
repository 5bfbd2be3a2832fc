// SPDX-License-Identifier: Apache-2.0

package kubeconfig_test

import (
	"context"
	"crypto/rand"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clocktesting "k8s.io/utils/clock/testing"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/kubeconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/testenv/faults"
)

const serverURL = "https://10.0.0.1:6443"

var tiger = client.ObjectKey{Namespace: "default", Name: testenv.ClusterName}

// fixture is a Store with a fake client that contains one Cluster.
type fixture struct {
	server client.WithWatch
	clock  *clocktesting.FakeClock
	store  kubeconfig.Store
	owner  *clusterv1.Cluster
	ca     pki.CA
}

func newFixture(t testing.TB) fixture {
	t.Helper()
	owner := testenv.Cluster(tiger.Namespace)
	owner.UID = "cluster-uid"
	server := fake.NewClientBuilder().WithScheme(testenv.MustScheme()).WithObjects(owner).Build()
	clock := testenv.Clock()
	issuer := pki.Issuer{Clock: clock, Random: rand.Reader}
	pair, err := issuer.Pair(pki.KubernetesCA)
	require.NoError(t, err)
	ca, err := pki.ParseCA(pair)
	require.NoError(t, err)
	return fixture{
		server: server, clock: clock, owner: owner, ca: ca,
		store: kubeconfig.Store{Reader: server, Live: server, Writer: apply.New(server, "test"), Issuer: issuer},
	}
}

func (f fixture) ensure(t *testing.T, url string) kubeconfig.Result {
	t.Helper()
	result, err := f.store.Ensure(t.Context(), f.owner, tiger, f.ca, url)
	require.NoError(t, err)
	result.Secret.TypeMeta, result.Renewal = metav1.TypeMeta{}, pki.Renewal{} // These are set only after a write.
	return result
}

func TestEnsure_IssuesOnce(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	first := f.ensure(t, serverURL)
	assert.Equal(t, first, f.ensure(t, serverURL))

	secret := &corev1.Secret{}
	require.NoError(t, f.server.Get(t.Context(), client.ObjectKey{Namespace: "default", Name: "tiger-kubeconfig"}, secret))
	assert.Equal(t, first.Kubeconfig, secret.Data["value"])
	assert.Equal(t, corev1.SecretType("cluster.x-k8s.io/secret"), secret.Type)
	assert.Equal(t, "tiger", secret.Labels["cluster.x-k8s.io/cluster-name"])
	assert.True(t, metav1.IsControlledBy(secret, f.owner))

	content, err := kubeconfig.Parse(first.Kubeconfig)
	require.NoError(t, err)
	assert.Equal(t, serverURL, content.Server)
}

func TestEnsure_Reissues(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		reason string
		change func(t *testing.T, f *fixture)
		url    string
	}{
		"OtherServer": {"the endpoint changed", func(*testing.T, *fixture) {}, "https://10.0.0.2:6443"},
		"HalfOfValidityElapsed": {
			"a downloaded copy must remain valid for six months",
			func(_ *testing.T, f *fixture) { f.clock.Step(pki.LeafValidity/2 + 24*time.Hour) }, serverURL,
		},
		"OtherCA": {
			"the kubeconfig must trust the current CA",
			func(t *testing.T, f *fixture) { t.Helper(); f.ca = newFixture(t).ca }, serverURL,
		},
		"Deleted": {
			"the Secret was deleted",
			func(t *testing.T, f *fixture) {
				t.Helper()
				require.NoError(t, f.server.Delete(t.Context(), kubeconfig.Secret(tiger, nil)))
			}, serverURL,
		},
		"Corrupted": {
			"the Secret was edited",
			func(t *testing.T, f *fixture) {
				t.Helper()
				require.NoError(t, f.server.Update(t.Context(), kubeconfig.Secret(tiger, []byte("x"))))
			}, serverURL,
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t)
			first := f.ensure(t, serverURL)
			tc.change(t, &f)
			second := f.ensure(t, tc.url)
			assert.NotEqual(t, first.Kubeconfig, second.Kubeconfig, tc.reason)
			assert.Equal(t, second, f.ensure(t, tc.url), "the new kubeconfig should be kept")
		})
	}
}

func TestEnsure_RenewsAtRenewAt(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	first := f.ensure(t, serverURL)
	f.clock.SetTime(first.RenewAt.Add(-time.Second))
	assert.Equal(t, first, f.ensure(t, serverURL))
	f.clock.SetTime(first.RenewAt)
	assert.NotEqual(t, first, f.ensure(t, serverURL))
}

func TestEnsure_DoesNotReissueWithStaleCache(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	first := f.ensure(t, serverURL)
	f.store.Reader = newFixture(t).server
	assert.Equal(t, first, f.ensure(t, serverURL), "the live read should find the kubeconfig")
}

func TestEnsure_ReturnsErrors(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.store.Live = interceptor.NewClient(f.server, interceptor.Funcs{
		Get: func(context.Context, client.WithWatch, client.ObjectKey, client.Object, ...client.GetOption) error {
			return errors.New("no API")
		},
	})
	_, err := f.store.Ensure(t.Context(), f.owner, tiger, f.ca, serverURL)
	require.ErrorContains(t, err, "getting secret tiger-kubeconfig: no API")

	f = newFixture(t)
	f.store.Writer = apply.New(fake.NewClientBuilder().Build(), "test") // The default scheme lacks the owner's kind.
	_, err = f.store.Ensure(t.Context(), f.owner, tiger, f.ca, serverURL)
	assert.Error(t, err)
}

func TestEnsure_ConvergesAfterFaults(t *testing.T) {
	t.Parallel()
	ca := newFixture(t).ca
	faults.Run(t, faults.Scenario{
		NewEnvironment: func(t testing.TB) faults.Environment {
			t.Helper()
			return faults.Environment{Management: newFixture(t).server, Namespace: tiger.Namespace}
		},
		Start: func(_ testing.TB, clients faults.Clients) faults.Reconcile {
			store := kubeconfig.Store{
				Reader: clients.Management, Live: clients.ManagementLive, Writer: apply.New(clients.Management, "test"),
				Issuer: pki.Issuer{Clock: testenv.Clock(), Random: rand.Reader},
			}
			return func(ctx context.Context) error {
				owner := &clusterv1.Cluster{}
				if err := clients.Management.Get(ctx, tiger, owner); err != nil {
					return err
				}
				_, err := store.Ensure(ctx, owner, tiger, ca, serverURL)
				return err
			}
		},
		Kinds:     []client.ObjectList{&corev1.SecretList{}},
		Normalize: func(object *unstructured.Unstructured) { delete(object.Object, "data") },
	})
}

func TestEnsure_ReportsRenewalReason(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	for _, want := range []string{pki.RenewalMissing, "", "Expiring", ""} {
		result, err := f.store.Ensure(t.Context(), f.owner, tiger, f.ca, serverURL)
		require.NoError(t, err)
		assert.Equal(t, want, result.Renewal.Reason)
		f.clock.Step(pki.LeafValidity / 3)
	}
}
