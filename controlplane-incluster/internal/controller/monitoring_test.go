// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/quorum"
)

func TestMonitoring_DistributesClientCertificateWithoutRestart(t *testing.T) {
	t.Parallel()
	f := newFixture(t, specYAML(t, "monitoring: {enabled: true}"))
	var votes quorum.Votes
	f.reconciler.RecordQuorum = func(_ client.ObjectKey, v quorum.Votes) { votes = v }
	f.reconciler.MetricsClientsFile = filepath.Join(t.TempDir(), "tls.crt")
	f.available()
	assert.Contains(t, f.configurationProblem(), "cannot read the metrics client certificate")
	assert.Equal(t, quorum.Votes{Voting: 1, Healthy: 1}, votes)
	k0s, etcd := f.k0sPodSpec(), f.etcdSet()
	for _, pod := range []corev1.PodSpec{k0s, etcd.Spec.Template.Spec} {
		assert.Equal(t, "metrics", pod.Containers[len(pod.Containers)-1].Name)
	}

	secret := &corev1.Secret{}
	f.change(specYAML(t, "monitoring: {proxyImage: nginx}"))
	for _, name := range []string{"-ca", "-proxy"} {
		pair := get(f, f.names().Cluster+name, &corev1.Secret{}).Data
		require.NoError(
			t,
			os.WriteFile(f.reconciler.MetricsClientsFile, slices.Concat(pair["tls.key"], pair["tls.crt"]), 0o600),
		)
		f.reconcile()
		assert.Equal(t, map[string][]byte{"clients.crt": pair["tls.crt"]}, get(f, f.names().MetricsClients(), secret).Data)
	}
	assert.Equal(t, k0s, f.k0sPodSpec())
	assert.Equal(t, etcd.Annotations, f.etcdSet().Annotations)

	policies := func() string {
		list := &networkingv1.NetworkPolicyList{}
		require.NoError(t, env.Client.List(t.Context(), list, inNamespace(f)))
		require.NotEmpty(t, list.Items)
		return list.Items[0].Spec.String()
	}
	assert.Contains(t, policies(), "9455")
	f.change(specYAML(t, "monitoring: {enabled: false}"))
	f.reconcile()
	assert.True(t, apierrors.IsNotFound(env.Client.Get(t.Context(), client.ObjectKeyFromObject(secret), secret)))
	assert.NotContains(t, policies(), "9455")
	assert.Len(t, f.k0sPodSpec().Containers, len(k0s.Containers)-1)
}
