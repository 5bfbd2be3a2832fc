// SPDX-License-Identifier: Apache-2.0

package pki_test

import (
	"context"
	"crypto/elliptic"
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

var tiger = client.ObjectKey{Namespace: "default", Name: testenv.ClusterName}

// userSecret returns a Secret like the one that `kubectl create secret tls` creates.
func userSecret(purpose pki.Purpose, pair pki.Pair) *corev1.Secret {
	return &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: tiger.Namespace, Name: purpose.SecretName(tiger.Name)},
		Type:       corev1.SecretTypeTLS,
		Data:       map[string][]byte{"tls.crt": pair.Cert, "tls.key": pair.Key},
	}
}

func TestLoad_ReportsMissingPair(t *testing.T) {
	t.Parallel()
	pair := newPair(t, pki.KubernetesCA)
	server := fake.NewFakeClient(userSecret(pki.KubernetesCA, pair))
	pairs, err := pki.Load(t.Context(), server, tiger, now, pki.KubernetesCA)
	require.NoError(t, err)
	assert.Equal(t, pair, pairs[pki.KubernetesCA])
	_, err = pki.Load(t.Context(), server, tiger, now, pki.KubernetesCA, pki.ServiceAccount)
	assert.Equal(t, &pki.MissingError{Secret: "tiger-sa"}, err)
}

func TestLoad_RejectsInvalidPairs(t *testing.T) {
	t.Parallel()
	good, other := newPair(t, pki.KubernetesCA), newPair(t, pki.KubernetesCA)
	old, err := issuerAt(now.Add(-2 * pki.CAValidity)).Pair(pki.KubernetesCA)
	require.NoError(t, err)
	cases := map[string]struct {
		purpose pki.Purpose
		pair    pki.Pair
	}{
		"MismatchedKey": {pki.KubernetesCA, pki.Pair{Cert: good.Cert, Key: other.Key}},
		"NoKey":         {pki.KubernetesCA, pki.Pair{Cert: good.Cert}},
		"Expired":       {pki.KubernetesCA, old},
		"NotPEM":        {pki.ServiceAccount, pki.Pair{Cert: []byte("x"), Key: []byte("y")}},
		"UnknownName":   {pki.FrontProxyCA, newUserCA(t, ecKey(t, elliptic.P256())).pair(t)},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := fake.NewFakeClient(userSecret(tc.purpose, tc.pair))
			require.NoError(t, client.IgnoreAlreadyExists(server.Create(t.Context(), userSecret(pki.KubernetesCA, good))))
			_, err := pki.Load(t.Context(), server, tiger, now, pki.KubernetesCA, tc.purpose)
			var invalid *pki.InvalidError
			require.ErrorAs(t, err, &invalid)
			assert.ErrorContains(t, err, "secret "+tc.purpose.SecretName("tiger"), "the error should name the Secret")
		})
	}
}

func TestLoad_ReturnsReadErrors(t *testing.T) {
	t.Parallel()
	reader := interceptor.NewClient(fake.NewFakeClient(), interceptor.Funcs{
		Get: func(context.Context, client.WithWatch, client.ObjectKey, client.Object, ...client.GetOption) error {
			return errors.New("no cache")
		},
	})
	_, err := pki.Load(t.Context(), reader, tiger, now, pki.KubernetesCA)
	require.ErrorContains(t, err, "getting secret tiger-ca: no cache")
}
